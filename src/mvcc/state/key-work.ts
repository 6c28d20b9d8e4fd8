// The background work on a group's keys: scanning buckets of the key index, and sweeping the keys of mass deletions.

import { fromName, toName } from '../../bytes.js';
import type { Logger } from '../../runtime/ports.js';
import { firstOf } from '../format/feed.js';
import { currentRange, keyOfCurrent, Tag } from '../format/state-records.js';
import type { RevisionEvents } from '../state-machine-types.js';
import { sweep } from './deletion-sweep.js';
import type { Memory } from './memory.js';
import type { StoredKeys } from './stored-keys.js';
import type { WriteBehind } from './write-behind.js';

interface KeyWorkHost {
  readonly memory: Memory;
  readonly writes: WriteBehind;
  readonly logger: Logger | undefined;
  /** Receives a part of the events of a mass deletion. */
  readonly announce: (part: RevisionEvents) => void;
}

export class KeyWork {
  readonly #host: KeyWorkHost;
  /** The keys whose buckets are scanned. Undefined once the scans are stopped. */
  #keys: StoredKeys | undefined;
  #scan: Promise<unknown> | undefined;

  constructor(host: KeyWorkHost) {
    this.#host = host;
  }

  /** Scans the buckets of the present state whenever they are due, one at a time. */
  startScans(): void {
    this.#keys = this.#host.memory.versions.storedKeys;
    void this.#scanWhenDue(this.#keys);
  }

  async stopScans(): Promise<void> {
    this.#keys = undefined;
    await this.#scan?.catch(() => {});
  }

  async #scanWhenDue(keys: StoredKeys): Promise<void> {
    const { memory, writes, logger } = this.#host;
    for (let hasFailed = false; keys === this.#keys;) {
      if (!keys.isScanDue) {
        await new Promise<void>((resolve) => {
          keys.onDue = resolve;
        });
        keys.onDue = undefined;
        continue;
      }
      try {
        const scan = keys.scanNext((bucket) => memory.versions.scanNames(bucket));
        this.#scan = scan;
        const lacking = await scan;
        if (lacking !== 0)
          logger?.error({ lacking }, 'a count of the key index differed from the stored keys; corrected it');
        hasFailed = false;
      } catch (error) {
        if (!hasFailed) logger?.warn({ error: String(error) }, 'a scan for the key index failed');
        hasFailed = true;
        if (!(await writes.mayRetry(error))) return;
      }
      if (keys.isScanDue || !keys.buckets.hasUnwrittenBounds || writes.isStopped) continue;
      memory.bucketsSplit();
      writes.flushEventually();
    }
  }

  /**
   * A bound of the key index is a prefix of a key, or the whole key. This removes the bounds that no flushed key starts with
   * any more.
   */
  async removeStaleBounds(): Promise<void> {
    const { memory, writes } = this.#host;
    const keys = memory.versions.storedKeys;
    const isInUse = (): boolean => keys === this.#keys && !writes.isStopped;
    // A running scan may take its bounds from keys that have been deleted since it began.
    await this.#scan?.catch(() => {});
    for (const { start } of keys.buckets.all.slice(1)) {
      if (!isInUse() || (await this.#hasKeyWith(start))) continue;
      while (isInUse() && !keys.removeBound(start)) await this.#scan?.catch(() => {});
      if (isInUse()) memory.bucketsSplit();
    }
  }

  async #hasKeyWith(prefix: string): Promise<boolean> {
    const range = { ...currentRange(Tag.current, fromName(prefix), undefined), keysOnly: true };
    const first = await firstOf(this.#host.memory.disk, range);
    return first !== undefined && toName(keyOfCurrent(first[0])).startsWith(prefix);
  }

  /** Sweeps run one after another, in revision order. */
  startSweeps(): void {
    const { memory, writes, announce } = this.#host;
    const { all } = memory.deletions;
    for (const [at, deletion] of all.entries()) {
      deletion.start(async () => {
        try {
          await all[at - 1]?.swept;
          await sweep({ memory, writes, announce }, deletion);
          if (memory.deletions.isEmpty) writes.flushed().catch(() => {});
        } catch (error) {
          writes.failed(error);
          throw error;
        }
      });
    }
  }
}
