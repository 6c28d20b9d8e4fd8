// The one watch of a lane, and the reads that must fit in with it.

import { EventType, type KeyValue } from '../../../../../proto/gen/kv.js';
import { clientErrors } from '../../../../errors.js';
import { keyOfName, nameOfText, prefixEnd } from '../../../base/bytes.js';
import { whenAborted } from '../../../base/cancellation.js';
import { Serial } from '../../../base/serial.js';
import { isTransient } from '../../../base/timing.js';
import { PAGE_KEYS_DEFAULT, readFitting, readPages } from '../../../kv/paged-range.js';
import { op } from '../../../kv/txn.js';
import type { WatchBatch } from '../../../watch/watcher.js';
import type { GroupAccess } from '../../ownership/context.js';
import type { OwnedResource } from '../../ownership/owned.js';
import { type Change, changeOf, deletionOf } from '../stored/entry.js';
import type { LaneKeys } from '../stored/keys.js';
import type { LaneRead, LaneReads } from '../stored/lane-batcher.js';

/** A range with more keys takes requests of its own. */
const SHARED_READ_KEYS = 128;
/** How long a cell waits for a change that is known to be on its way, and for the proof that its partition responds. */
const BRIEF_MS = 1_000;

/** What a read has found at `revision`, in the order of the keys. The watch has delivered the last change of each. */
export interface Page {
  readonly found: readonly Change[];
  readonly more: boolean;
  readonly revision: number;
}

type Serving = GroupAccess & { readonly reads: LaneReads };

interface Waiter {
  readonly isOver: () => boolean;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

export class LaneWatch {
  /** All changes up to this revision have been delivered. */
  revision = 0;
  /** That of the latest commit of the lane's cells. The watch does not see one that changes none of its keys. */
  committedRevision = 0;
  /** The owner key has changed, which the ownership is about to learn. */
  hasLostLane = false;
  readonly #serving: Serving;
  readonly #keys: LaneKeys;
  readonly #token: number;
  readonly #ending = new AbortController();
  /** Aborts when the ownership ends, the watch fails, or an assertion does. */
  readonly signal: AbortSignal = this.#ending.signal;
  readonly #waiters: Waiter[] = [];
  /** Large cells are loaded one at a time, because their size is known only afterwards. */
  readonly #largeReads: Serial;

  constructor(serving: Serving, keys: LaneKeys, resource: OwnedResource) {
    this.#serving = serving;
    this.#keys = keys;
    this.#token = resource.token;
    this.#largeReads = new Serial(serving.connection.environment);
    const stopListening = whenAborted(resource.signal, () => this.fail(resource.signal.reason));
    whenAborted(this.signal, () => {
      stopListening();
      for (const { reject } of this.#waiters.splice(0)) reject(this.signal.reason);
    });
    if (resource.signal.aborted) this.fail(resource.signal.reason);
  }

  fail(reason: unknown): void {
    this.#ending.abort(reason);
  }

  /** Reads the waiting calls, from which on the watch follows. It sets `revision`. */
  async begin(): Promise<readonly Change[]> {
    const { kvs, revision } = await this.#readRange(this.#keys.calls);
    this.revision = revision;
    return kvs.map(changeOf);
  }

  /** Passes each later change to `apply`, and calls `onDelivered` after whole revisions. It ends the lane when the watch ends. */
  async follow(apply: (change: Change) => void, onDelivered: () => void): Promise<void> {
    const owner = nameOfText(this.#keys.owner);
    const deliver = ({ events, revision }: WatchBatch): void => {
      for (const { type, kv } of events) {
        if (kv === undefined) continue;
        const change = type === EventType.DELETE ? deletionOf(kv) : changeOf(kv);
        if (change.name !== owner) apply(change);
        else this.hasLostLane = change.entry?.createRevision !== this.#token;
      }
      this.revision = revision;
      onDelivered();
      this.#wakeWaiters();
    };
    try {
      const watch = this.#serving.watches.prefix(this.#keys.owner, {
        startRevision: this.revision + 1,
        signal: this.signal,
      });
      watch.wantsProgress = () => false;
      watch.onBatch = (batch) => {
        try {
          if (batch.events.length > 0 && !this.signal.aborted) deliver(batch);
        } catch (error) {
          this.fail(error);
        }
      };
      await watch[Symbol.asyncIterator]().next();
      this.fail(clientErrors.closed());
    } catch (error) {
      this.fail(error);
    }
  }

  #wakeWaiters(): void {
    if (this.#waiters.length === 0) return;
    for (const waiter of this.#waiters.splice(0)) {
      if (waiter.isOver()) waiter.resolve();
      else this.#waiters.push(waiter);
    }
  }

  /** Resolves when the watch has delivered `revision`, which must have changed one of its keys. Rejects when the lane ends. */
  reached(revision: number): Promise<void> {
    return this.#until(() => this.revision >= revision);
  }

  #until(isOver: () => boolean): Promise<void> {
    if (isOver()) return Promise.resolve();
    if (this.signal.aborted) return Promise.reject(this.signal.reason);
    return new Promise((resolve, reject) => void this.#waiters.push({ isOver, resolve, reject }));
  }

  /** Waits a short time for changes after which `isOver` holds, and resolves to whether it does. */
  async briefly(isOver: () => boolean): Promise<boolean> {
    let isLate = false;
    const timer = this.#serving.connection.environment.after(BRIEF_MS, () => {
      isLate = true;
      this.#wakeWaiters();
    });
    await this.#until(() => isLate || isOver()).finally(() => timer.cancel());
    return !isLate;
  }

  /** Whether the lane's partition answers a read promptly. */
  isStoreResponsive(): Promise<boolean> {
    const options = { signal: this.signal, timeoutMs: BRIEF_MS };
    return this.#serving.reads.add(this.#keys, op.get(this.#keys.owner), options).then(
      () => true,
      (error: unknown) => !isTransient(error) && !this.signal.aborted,
    );
  }

  /** The first keys under a watched prefix. With `from`, the `nameOf` a key, it begins there and leaves the values out. */
  async readFirst(prefix: string, limit: number, from?: string): Promise<Page> {
    const key = from === undefined ? Buffer.from(prefix) : keyOfName(from);
    const { range, revision } = await this.#readShared(key, prefixEnd(prefix), limit, from !== undefined);
    return await this.#delivered(range.kvs, range.more, revision);
  }

  /** All keys under a watched prefix. */
  async readAll(prefix: string): Promise<Page> {
    const { kvs, revision } = await this.#readRange(prefix);
    return await this.#delivered(kvs, false, revision);
  }

  /** It finds fewer than `keysMax` keys if their values are too large for one response. */
  #readShared(key: Uint8Array, rangeEnd: Uint8Array, keysMax: number, keysOnly = false): Promise<LaneRead> {
    const { signal } = this;
    return readFitting(keysMax, (limit) =>
      this.#serving.reads.add(this.#keys, { requestRange: { key, rangeEnd, limit, keysOnly } }, { signal }),
    );
  }

  async #readRange(prefix: string): Promise<{ readonly kvs: readonly KeyValue[]; readonly revision: number }> {
    const { kv } = this.#serving;
    const { signal } = this;
    const [key, rangeEnd] = [Buffer.from(prefix), prefixEnd(prefix)];
    const { range, revision } = await this.#readShared(key, rangeEnd, SHARED_READ_KEYS);
    const last = range.kvs.at(-1);
    if (!range.more || last === undefined) return { kvs: range.kvs, revision };
    return await this.#largeReads.run({ signal }, async () => {
      const kvs = [...range.kvs];
      const rest = { key: Buffer.concat([last.key, Buffer.of(0)]), limit: PAGE_KEYS_DEFAULT, revision };
      for await (const page of readPages(rest, ({ key, ...page }) => kv.range(key, rangeEnd, { ...page, signal })))
        kvs.push(...page.kvs);
      return { kvs, revision };
    });
  }

  async #delivered(kvs: readonly KeyValue[], more: boolean, revision: number): Promise<Page> {
    const found = kvs.map(changeOf);
    const newest = found.reduce((highest, one) => Math.max(highest, one.revision), 0);
    if (newest > this.revision) await this.reached(newest);
    return { found, more, revision };
  }
}
