// Computes what a pending routing change moves: which keys, between which partitions, and the routing table after each
// step.

import type { KeyMove, SlotRun } from '../../../proto/gen/hexkeep.js';
import type { RoutingPast, RoutingStamp, RoutingTable, SlotMove } from '../../../proto/gen/routing.js';
import { prefixEnd, SLOTS, SlotMap } from '../../../proto/slots.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import { changedPrefixes } from '../regions/placed-prefixes.js';
import { differing, isUndecided, outermost } from '../routing/routing-rules.js';
import type { RoutingView } from '../routing/routing-view.js';

export interface KeyRange {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
}

export interface PagePlan {
  /**
   * Identifies the routing table that this page (batch of keys to move) was planned on, and the term of the system
   * group's leader that drives the move.
   */
  readonly stamp: RoutingStamp;
  /** Maximum keys that one partition moves in this batch. 0: the default limit. */
  readonly keysMax: number;
  /** Maximum bytes of keys and values from all partitions, unless one key is larger. Default: `movePageBytes`. */
  readonly bytesMax?: number;
  /** Called once the partitions have applied the page, unless it was the last one. */
  readonly onApplied?: (cost: PageCost) => void;
}

/** What one page carried, and how long it delayed writers. */
export interface PageCost {
  /** How much of its limits the page has used, judged by the source that used most of its share. */
  readonly keys: number;
  readonly bytes: number;
  /** The time to lock the partitions. That takes one log entry in each, so it is about the latency of a write. */
  readonly prepareMs: number;
  /** The time from the request for the lock until the partitions' leaders had applied the page. */
  readonly lockedMs: number;
  /** Nothing else in the cluster has taken a revision since the previous page. */
  readonly isAlone: boolean;
  /** Writers add work faster than the move does it. */
  readonly isBehind: boolean;
}

/**
 * The result of moving one page (batch) of keys. `behind`: the page was committed, but the move lags and the next page
 * is due immediately. `stuck`: no key could move.
 */
export type PageOutcome = 'moved' | 'behind' | 'stuck';

const TO_LAST = Buffer.of(0);
const FIRST_KEY = Buffer.of(0);

type Pending = Pick<RoutingTable, 'rules' | 'next' | 'moved' | 'placed' | 'nextPlaced'>;

/** The prefixes whose routing rule or placement rule changes. None if slots move. */
const prefixesOf = ({ rules, next, placed, nextPlaced }: Pending): Uint8Array[] =>
  [...differing(rules, next), ...changedPrefixes(placed, nextPlaced)].map(({ prefix }) => prefix);

const ascending = (partitions: readonly number[]): number[] => [...new Set(partitions)].sort((a, b) => a - b);

/** The key ranges that may still contain keys to move, in key order. */
export function rangesToMove(table: Pending): KeyRange[] {
  const { moved } = table;
  const prefixes = outermost(prefixesOf(table)).sort(Buffer.compare);
  const ranges =
    prefixes.length === 0
      ? [{ key: FIRST_KEY, end: TO_LAST }]
      : prefixes.map((prefix) => ({ key: prefix, end: prefixEnd(prefix) ?? TO_LAST }));
  return ranges.flatMap(({ key, end }) => {
    if (end !== TO_LAST && Buffer.compare(end, moved) <= 0) return [];
    return [{ key: Buffer.compare(key, moved) < 0 ? moved : key, end }];
  });
}

/**
 * The partitions involved in a move: all slot owners for a rule change, together with the rule's partition for a
 * placement rule, or the old and new slot owners for a slot change.
 */
export function partitionsOfMove(table: Pending, now: SlotMap, then: SlotMap): readonly number[] {
  const placed = changedPrefixes(table.placed, table.nextPlaced).map(({ partition }) => partition);
  if (prefixesOf(table).length > 0) return ascending([...now.slotOwners, ...placed]);
  const found = new Set(
    movedRuns(now, then).flatMap(({ first }) => [now, then].map((map) => map.partitionOfSlot(first))),
  );
  return [...found].sort((a, b) => a - b);
}

/** The partitions that may lose keys in the move. */
export function sourcePartitions(table: Pending, now: SlotMap, then: SlotMap): readonly number[] {
  const { placed, nextPlaced } = table;
  // One change either adds placement rules or removes one.
  if (nextPlaced.length < placed.length) return changedPrefixes(placed, nextPlaced).map(({ partition }) => partition);
  return prefixesOf(table).length === 0 ? ownersOf(movedRuns(now, then), now) : now.slotOwners;
}

/** The distinct owners of the slot runs. */
const ownersOf = (runs: readonly { first: number }[], map: SlotMap): number[] => [
  ...new Set(runs.map(({ first }) => map.partitionOfSlot(first))),
];

/** The slot runs whose owner differs between the two maps. */
function movedRuns(now: SlotMap, then: SlotMap): { first: number; last: number }[] {
  // Between two consecutive boundaries, each map has a single owner.
  const firsts = [...new Set([...now.runs, ...then.runs].map(({ first }) => first))].sort((a, b) => a - b);
  return firsts.flatMap((first, i) => {
    if (now.partitionOfSlot(first) === then.partitionOfSlot(first)) return [];
    return [{ first, last: (firsts[i + 1] ?? SLOTS) - 1 }];
  });
}

/** Describes the current key move for status output. Undefined if no keys are moving. */
export function currentKeyMove(view: Pick<RoutingView, 'table' | 'slots' | 'next'>): KeyMove | undefined {
  const { table, slots: now, next: then } = view;
  if (!table.moving) return undefined;
  const { keysMoved } = table;
  const [run] = movedRuns(now, then);
  if (run === undefined) return { from: 0, to: 0, all: false, keysMoved };
  const from = now.partitionOfSlot(run.first);
  return { from, to: then.partitionOfSlot(run.first), all: then.slotsOf(from) === 0, keysMoved };
}

/** Returns the slot table after half, all or a range of the slots of `from` have moved to `to`. */
export function movedSlots(now: SlotMap, move: Pick<SlotMove, 'from' | 'to' | 'all'> & Partial<SlotMove>): SlotRun[] {
  const { from, to, all, firstSlot = 0, endSlot = 0 } = move;
  const known = (partition: number): boolean => partition >= 1 && partition <= now.partitions;
  if (!known(from) || !known(to)) throw errors.noSuchPartition();
  const total = now.slotsOf(from);
  if (total === 0) throw errors.partitionEmpty();
  if (from === to) throw errors.movesToItself();
  if (!all && total < 2) throw errors.noSlots();
  let stay = all ? 0 : Math.ceil(total / 2);
  const runs: SlotRun[] = [];
  const add = (first: number, partition: number): void => {
    if (runs.at(-1)?.partition !== partition) runs.push({ first, partition });
  };
  if (endSlot > 0) {
    for (let slot = 0; slot < SLOTS; slot++) {
      const owner = now.partitionOfSlot(slot);
      add(slot, owner === from && slot >= firstSlot && slot < endSlot ? to : owner);
    }
    if (movedRuns(now, new SlotMap(now.partitions, [], runs)).length === 0) throw errors.noSlots();
    return runs;
  }
  for (const [i, { first, partition }] of now.runs.entries()) {
    if (partition !== from) {
      add(first, partition);
      continue;
    }
    const size = (now.runs[i + 1]?.first ?? SLOTS) - first;
    if (stay > 0) add(first, from);
    if (stay < size) add(first + stay, to);
    stay = Math.max(0, stay - size);
  }
  return runs;
}

/** The routing table after the pending change has been dropped. */
export const tableAfterDrop = (pending: RoutingTable): RoutingTable => ({
  ...pending,
  pending: false,
  next: [],
  nextSlots: [],
  nextPlaced: [],
  moving: false,
});

/**
 * Collapses the `past` records (former locations of moved keys) whose revisions are all compacted into one record,
 * which is kept because a lagging member may still serve reads at those revisions. If the table does not list the
 * former partitions, those records are dropped.
 */
export function retainedPast({ past, holdersKnown }: RoutingTable, compactRevision: number): RoutingPast[] {
  const isGone = ({ until }: RoutingPast): boolean => until < compactRevision;
  const gone = past.filter(isGone);
  const partitions = [...new Set(gone.flatMap((one) => one.partitions))];
  const rest = past.filter((one) => !isGone(one));
  if (!holdersKnown || partitions.length === 0) return rest;
  return [{ prefix: EMPTY, until: Math.max(...gone.map(({ until }) => until)), slots: [], partitions }, ...rest];
}

/**
 * The pending routing table after another page (batch) of keys has moved: all keys before `moved` are in their new
 * partitions.
 */
export const tableAfterPage = (table: RoutingTable, moved: Uint8Array, keys: number): RoutingTable => ({
  ...table,
  step: table.step + 1,
  moved,
  keysMoved: table.keysMoved + keys,
});

/**
 * The routing table after the pending change has taken effect. `past` records which partitions store the older
 * revisions of moved keys.
 */
export const tableAfterChange = (pending: RoutingTable, past: readonly RoutingPast[]): RoutingTable => ({
  ...pending,
  pending: false,
  rules: pending.next,
  next: [],
  slots: pending.nextSlots,
  nextSlots: [],
  placed: pending.nextPlaced,
  nextPlaced: [],
  past: [...past],
  first: isUndecided(pending) ? pending.next : pending.first,
  moving: false,
  step: 0,
  moved: EMPTY,
  keysMoved: 0,
  throttled: false,
});

/**
 * The `past` records for a routing change that took effect at revision `until`. They locate the older revisions of
 * moved keys, which stay in the keys' former partitions (H6).
 */
export function pastOf(pending: RoutingTable, now: SlotMap, then: SlotMap, until: number): readonly RoutingPast[] {
  const { past } = pending;
  const runs = movedRuns(now, then);
  if (runs.length > 0) {
    const slots = runs.flatMap(({ first, last }) => [first, last]);
    return [...past, { prefix: EMPTY, until, slots, partitions: ownersOf(runs, now) }];
  }
  // If one partition has always owned all keys, it also has all their old revisions, so there is nothing to record.
  if (now.owners.length === 1 && then.owners.length === 1 && past.length === 0) return past;
  const prefixes = prefixesOf(pending);
  const others = past.filter((one) => one.slots.length > 0 || !prefixes.some((prefix) => isSame(prefix, one.prefix)));
  // Under the old rules a key hashed to a different slot, so slots cannot locate its old revisions: list all former
  // owners.
  const known = past.every((one) => one.partitions.length > 0);
  const partitions = known
    ? [...new Set([...sourcePartitions(pending, now, then), ...past.flatMap((one) => one.partitions)])]
    : [];
  return [...others, ...prefixes.map((prefix) => ({ prefix, until, slots: [], partitions }))];
}

const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;
