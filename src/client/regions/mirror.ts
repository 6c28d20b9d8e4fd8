// Makes one cluster's keys under a prefix equal to another's. It compares states instead of replaying events, so it
// recovers from any outage, compaction or failover in the same way.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { RequestOpInit } from '../../../proto/gen/rpc.js';
import { regionalErrors } from '../../errors/regional-client.js';
import { nameOf, textOf } from '../base/bytes.js';
import { whenAborted } from '../base/cancellation.js';
import { WRITES_PER_TXN_MAX } from '../base/limits.js';
import { pause } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import { Kv } from '../kv/kv.js';
import { op, when } from '../kv/txn.js';
import { snapshotThenWatch } from '../watch/near-cache.js';
import { Watches } from '../watch/watch.js';
import { firstEvent } from '../watch/watcher.js';
import { LINK_PREFIX } from './key-map.js';

/** One transaction stays below the servers' default limit of 1.5 MiB. */
const BYTES_PER_TXN_MAX = 1024 * 1024;
/** The keys are compared at least this often, because a watch of a restored cluster may miss changes. */
const COMPARE_MS_MAX = 60_000;

/** The transactions that turn `copy` into `original`. */
export function changesBetween(copy: readonly KeyValue[], original: readonly KeyValue[]): RequestOpInit[][] {
  const stale = new Map(copy.map((kv) => [nameOf(kv.key), kv]));
  const batches: RequestOpInit[][] = [];
  let batchBytes = 0;
  const add = (change: RequestOpInit, bytes: number): void => {
    const last = batches.at(-1);
    batchBytes += bytes;
    if (last !== undefined && last.length < WRITES_PER_TXN_MAX && batchBytes <= BYTES_PER_TXN_MAX) last.push(change);
    else {
      batches.push([change]);
      batchBytes = bytes;
    }
  };
  for (const { key, value } of original) {
    const found = stale.get(nameOf(key));
    stale.delete(nameOf(key));
    if (found === undefined || Buffer.compare(found.value, value) !== 0)
      add(op.put(key, value), key.length + value.length);
  }
  for (const { key } of stale.values()) add(op.delete(key), key.length);
  return batches;
}

export class Mirror {
  readonly #source: Connection;
  readonly #destination: Connection;
  readonly #prefix: string;

  constructor(source: Connection, destination: Connection, prefix: string) {
    this.#source = source;
    this.#destination = destination;
    this.#prefix = prefix;
  }

  /**
   * Updates the copy and calls `onEqual`. If nothing differed, it waits until either side changes or a watch is
   * interrupted. Returns whether the next round should wait, because something differed or was interrupted.
   *
   * Invariant: the copy never goes back, however many links run. Each reads the marker before the source, and writes only
   * while the marker is unchanged, so what it writes is newer than what the previous writer had read.
   */
  async round(closed: AbortSignal, onEqual: () => void): Promise<boolean> {
    const ended = new AbortController();
    const { signal } = ended;
    const stopListening = whenAborted(closed, () => ended.abort());
    const snapshot = (side: Connection) => snapshotThenWatch(new Kv(side), new Watches(side), this.#prefix, signal);
    const kv = new Kv(this.#destination);
    const marker = `${LINK_PREFIX}mirrored/${this.#prefix}`;
    try {
      const marked = await kv.get(marker, { signal });
      let markerRevision = marked?.modRevision ?? 0;
      const copy = await snapshot(this.#destination);
      const original = await snapshot(this.#source);
      const batches = changesBetween(copy.kvs, original.kvs);
      // A deletion would have raised the source's revision. This is a new cluster, for example one that awaits its restore.
      const copiedRevision = marked === undefined ? 0 : Number(textOf(marked.value));
      if (batches.length > 0 && original.kvs.length === 0 && original.revision < copiedRevision)
        throw regionalErrors.emptySource(this.#prefix, original.revision, copiedRevision);
      for (const changes of batches) {
        const txn = kv.txn().if(when.modRevision(marker, '=', markerRevision));
        const { succeeded, header } = await txn
          .do(...changes, op.put(marker, String(original.revision)))
          .commit({ signal });
        if (!succeeded) return true;
        markerRevision = header?.revision ?? 0;
      }
      onEqual();
      if (batches.length > 0) return true;
      const timeout = pause(this.#source.environment, COMPARE_MS_MAX, signal);
      // The next round then either finds the copy current or fails.
      const interrupted = new Promise<'interrupted'>((resolve) => {
        for (const { watch } of [original, copy])
          watch.sync.onChange(({ state }) => state === 'stale' && resolve('interrupted'));
      });
      const reason = await Promise.race([firstEvent(original.watch), firstEvent(copy.watch), timeout, interrupted]);
      return reason === 'interrupted';
    } finally {
      stopListening();
      ended.abort();
    }
  }
}
