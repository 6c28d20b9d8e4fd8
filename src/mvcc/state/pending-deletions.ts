// Decides which stored keys a mass deletion has already deleted for readers and commands (deletion-sweep.ts).

import { toName } from '../../bytes.js';
import { firstIndex } from '../../collections.js';
import { limits } from '../../limits.js';
import type { DeferredDeletion } from '../format/deferred-deletions.js';
import { type Interval, NO_END, overlapsAny } from '../format/key-range.js';
import { type Current, sinceOf } from '../format/state-records.js';
import type { ChangeRef } from '../history/history-types.js';
import type { LeaseKeys } from '../tables/lease-keys.js';
import { KeySet } from './key-set.js';

function boundsOf(sets: Iterable<LeaseKeys>): Interval | undefined {
  let [first, last] = [NO_END, ''];
  for (const keys of sets) {
    for (const name of keys.outerNames()) {
      if (name < first) first = name;
      if (name > last) last = name;
    }
  }
  return first === NO_END ? undefined : { start: first, end: `${last}\0` };
}

export class PendingDeletion {
  readonly record: DeferredDeletion;
  /** The keys that were attached to each of its leases. Empty for a range. */
  readonly leaseKeys: ReadonlyMap<bigint, LeaseKeys>;
  /** Invariant: the sweep adds no change outside these bounds to the history. */
  readonly bounds: Interval;
  /** The key and the sub-revision with which the sweep continues. */
  next: { readonly start: string; readonly sub: number };
  /** Keys that are no longer stored as current, and whose change is not in the history yet. */
  readonly unlinkedNames = new KeySet();
  readonly unlinked = new Map<string, ChangeRef>();
  /** The keys of its range that have been put with each lease since. */
  readonly attachedSince = new Map<bigint, Set<string>>();
  /** Whether the key index may still list its keys. */
  isIndexed = true;
  /** Resolves when the keys have been removed, and rejects if that has failed. */
  readonly swept: Promise<void>;
  #settle: ((sweep: Promise<void>) => void) | undefined;

  constructor(record: DeferredDeletion, keysOf: (lease: bigint) => LeaseKeys) {
    this.record = this.next = record;
    this.leaseKeys = new Map(record.leases.map((id) => [id, keysOf(id)]));
    this.bounds = boundsOf(this.leaseKeys.values()) ?? { start: record.start, end: record.end };
    this.swept = new Promise((resolve) => {
      this.#settle = resolve;
    });
    // The store reports a failure itself, even if no reader is waiting.
    this.swept.catch(() => {});
  }

  /** Starts the sweep, unless it has been started. */
  start(sweep: () => Promise<void>): void {
    const settle = this.#settle;
    this.#settle = undefined;
    settle?.(sweep());
  }

  get isRange(): boolean {
    return this.leaseKeys.size === 0;
  }

  /**
   * Searches all leases, because an attachment that a release before 0.1.0 left may not match the key's lease.
   * [compat:data]
   */
  covers(name: string): boolean {
    if (this.isRange) return this.record.start <= name && name < this.record.end;
    for (const keys of this.leaseKeys.values()) if (keys.has(name)) return true;
    return false;
  }

  overlaps({ start, end }: Interval): boolean {
    if (this.isRange) return this.record.start < end && start < this.record.end;
    for (const keys of this.leaseKeys.values())
      if (keys.names(start, end === NO_END ? undefined : end, 1).length > 0) return true;
    return false;
  }

  addUnlinked(name: string, previous: ChangeRef): void {
    this.unlinked.set(name, previous);
    this.unlinkedNames.add(name);
  }
}

/** The unfinished deletions at one moment, oldest first. It is replaced instead of changed, so a scan may keep using it. */
export class PendingDeletions {
  readonly all: readonly PendingDeletion[];
  readonly isEmpty: boolean;
  /** The number of ranges and leases. */
  readonly #parts: number;

  constructor(all: readonly PendingDeletion[] = [], parts = all.reduce((sum, one) => sum + partsOf(one), 0)) {
    this.all = all;
    this.isEmpty = all.length === 0;
    this.#parts = parts;
  }

  with(later: PendingDeletions): PendingDeletions {
    return new PendingDeletions(this.all.concat(later.all), this.#parts + later.#parts);
  }

  withoutOldest(): PendingDeletions {
    return new PendingDeletions(this.all.slice(1), this.#parts - partsOf(this.all[0] as PendingDeletion));
  }

  /** Resolves when all of them have been swept. */
  get swept(): Promise<void> | undefined {
    return this.all.at(-1)?.swept;
  }

  /** Like `swept`, for those up to a revision. */
  sweptUpTo(revision: number): Promise<void> | undefined {
    return this.all.findLast(({ record }) => record.revision <= revision)?.swept;
  }

  /** The oldest one with a revision in [from, to] that may have keys in `intervals`, which are sorted and disjoint. */
  firstIn(from: number, to: number, intervals?: readonly Interval[]): PendingDeletion | undefined {
    const { all } = this;
    for (let at = firstIndex(0, all.length, (i) => (all[i] as PendingDeletion).record.revision >= from); ; at++) {
      const one = all[at];
      if (one === undefined || one.record.revision > to) return undefined;
      if (intervals === undefined || overlapsAny(intervals, one.bounds)) return one;
    }
  }

  get delaysCommands(): boolean {
    return (
      this.#parts > limits.pendingDeletionsSearchedMax ||
      this.all.some(({ unlinked }) => unlinked.size > limits.unsweptWritesMax)
    );
  }

  /** The deletion that has deleted this version of a key at or before `revision`. */
  of(name: string, current: Current, revision = Number.POSITIVE_INFINITY): PendingDeletion | undefined {
    const since = sinceOf(current);
    return this.all.find((one) => since < one.record.revision && one.record.revision <= revision && one.covers(name));
  }

  /** Like `of`, but quick however many leases there are. Only reads are served while there are many. */
  hides(current: Current, revision?: number): boolean {
    if (this.isEmpty) return false;
    const { key, lease } = current.kv;
    if (this.#parts <= limits.pendingDeletionsSearchedMax) return this.of(toName(key), current, revision) !== undefined;
    const likely = this.all.filter((one) => one.isRange || (lease !== 0n && one.leaseKeys.has(lease)));
    return new PendingDeletions(likely, 0).of(toName(key), current, revision) !== undefined;
  }

  covers(name: string): boolean {
    return this.all.some((one) => one.covers(name));
  }

  /** Records that a key was put with a lease. */
  attached(id: bigint, name: string): void {
    for (const one of this.all)
      if (one.isRange && one.covers(name)) one.attachedSince.getOrInsertComputed(id, () => new Set()).add(name);
  }

  /** The keys in deleted ranges that have been put with this lease since. They may have lost it again. */
  attachedSince(id: bigint): string[] {
    return this.all.flatMap(({ attachedSince }) => [...(attachedSince.get(id) ?? [])]);
  }

  get ranges(): Interval[] {
    return this.all.filter(({ isRange }) => isRange).map(({ record }) => record);
  }

  /** Whether a key in the interval may be hidden. With `isIndexed`, only by a deletion that the key index lacks. */
  overlaps(interval: Interval, isIndexed = false): boolean {
    return (
      this.#parts > limits.pendingDeletionsSearchedMax ||
      this.all.some((one) => (one.isIndexed || !isIndexed) && one.overlaps(interval))
    );
  }
}

const partsOf = ({ leaseKeys }: PendingDeletion): number => Math.max(1, leaseKeys.size);
