// Decides which stored keys a mass deletion has already deleted for readers (deletion-sweep.ts).

import type { KeyValue } from '../../../proto/gen/kv.js';
import { toName } from '../../bytes.js';
import type { DeferredDeletion } from '../format/deferred-deletions.js';
import { type Interval, mergeIntervals, NO_END } from '../format/key-range.js';
import type { LeaseKeys } from '../tables/lease-keys.js';

/** Up to this many leases are searched for a key or a range. With more, each search would be too slow for a read. */
const SEARCHED_LEASES_MAX = 8;

/** The deletions of one command. It does not change as the sweep advances, so a scan may keep using it. */
export class PendingDeletions {
  readonly all: DeferredDeletion[] = [];
  /** The keys that were attached to each lease in `all`. */
  readonly leaseKeys = new Map<bigint, LeaseKeys>();
  /** Resolves when the keys have been removed, and rejects if that has failed. */
  readonly swept: Promise<void>;
  #settle: ((sweep: Promise<void>) => void) | undefined;
  readonly #ranges: DeferredDeletion[] = [];

  constructor() {
    this.swept = new Promise((resolve) => {
      this.#settle = resolve;
    });
    // The store reports a failure itself, even if no reader is waiting.
    this.swept.catch(() => {});
  }

  /** Settles `swept` like `sweep`. */
  follow(sweep: Promise<void>): void {
    this.#settle?.(sweep);
  }

  add(deletion: DeferredDeletion, keysOf: (lease: bigint) => LeaseKeys): void {
    this.all.push(deletion);
    if (deletion.leases.length === 0) this.#ranges.push(deletion);
    for (const id of deletion.leases) this.leaseKeys.set(id, keysOf(id));
  }

  hides({ key, lease }: KeyValue): boolean {
    const name = toName(key);
    if (this.leaseKeys.size <= SEARCHED_LEASES_MAX) return this.deletes(name);
    return this.isInRange(name) || this.leaseKeys.get(lease)?.has(name) === true;
  }

  /** Searches all leases, because an attachment that an earlier release left may not match the key's lease. */
  deletes(name: string): boolean {
    for (const keys of this.leaseKeys.values()) if (keys.has(name)) return true;
    return this.isInRange(name);
  }

  isInRange(name: string): boolean {
    return this.#ranges.some(({ start, end }) => start <= name && name < end);
  }

  /** The union of `intervals` and the deleted ranges, sorted and disjoint. */
  withRanges(intervals: readonly Interval[]): Interval[] {
    return mergeIntervals([...intervals, ...this.#ranges]);
  }

  /** Whether a key in [start, end) may be hidden. */
  overlaps(start: string, end: string): boolean {
    if (this.leaseKeys.size > SEARCHED_LEASES_MAX) return true;
    const bound = end === NO_END ? undefined : end;
    for (const keys of this.leaseKeys.values()) if (keys.names(start, bound, 1).length > 0) return true;
    return this.#ranges.some((range) => range.start < end && start < range.end);
  }

  async *filter(scan: AsyncIterable<readonly KeyValue[]>): AsyncGenerator<KeyValue[]> {
    for await (const kvs of scan) yield kvs.filter((kv) => !this.hides(kv));
  }
}
