// Queries on a table of routing rules and slots.

import type { RoutingPast, RoutingTable } from '../../../proto/gen/routing.js';
import { FIRST_PARTITION, overlaps, SlotMap } from '../../../proto/slots.js';
import { leaseRangeOf } from '../../mvcc/tables/lease-ranges.js';
import { type KeyOwnership, rankOf } from '../../mvcc/tables/routing-record.js';

/** `runs` holds pairs of first and last slot. An empty list matches all slots. */
function isAmong(slot: number | undefined, runs: readonly number[]): boolean {
  if (slot === undefined || runs.length === 0) return true;
  return runs.some((first, i) => i % 2 === 0 && first <= slot && slot <= (runs[i + 1] as number));
}

const NOTHING: readonly RoutingPast[] = [];

const union = (...lists: readonly (readonly number[])[]): readonly number[] =>
  lists.length === 1 ? (lists[0] as readonly number[]) : [...new Set(lists.flat())].sort((a, b) => a - b);

/**
 * Finds the partitions of keys and ranges under one routing table, also while a routing change is pending, and the
 * partitions that store their old revisions (H4, H6 and H8 of docs/design/rules.md).
 */
export class RoutingView {
  table: RoutingTable;
  /** Increases with every step of a routing change. */
  readonly rank: number;
  /** The slot map under the current rules. */
  readonly slots: SlotMap;
  /** The slot map under the pending change. Same as `slots` if there is none. */
  readonly next: SlotMap;
  /** Cursor of the key move: all keys before it are in their new partitions. Undefined if no keys are moving. */
  #moved: Uint8Array | undefined;
  readonly #past: readonly RoutingPast[];
  /** The revision since which all keys moved by completed changes are in their current partitions. */
  readonly pastUntil: number;
  readonly #all: readonly number[];
  /**
   * H8: whether the table records which partitions may hold keys. With `--partitions auto`, only the first does until
   * the first key move.
   */
  readonly #holdersKnown: boolean;
  /** Partitions that own keys now or under the pending change. */
  readonly owners: readonly number[];
  /** Those of `owners` that own placed prefixes and no slots. */
  readonly placedOwners: readonly number[];

  constructor(partitions: number, table: RoutingTable) {
    this.table = table;
    this.rank = rankOf(table);
    this.slots = new SlotMap(partitions, table.rules, table.slots, table.placed);
    const several = partitions > 1;
    this.next =
      table.pending && several ? new SlotMap(partitions, table.next, table.nextSlots, table.nextPlaced) : this.slots;
    this.#moved = table.moving ? table.moved : undefined;
    this.#past = several ? table.past : [];
    this.pastUntil = Math.max(0, ...this.#past.map(({ until }) => until));
    this.#all = Array.from({ length: partitions }, (_, i) => i + 1);
    this.#holdersKnown = table.holdersKnown || (table.leaseHomes > 0 && !table.hasMoved);
    this.owners = this.next === this.slots ? this.slots.owners : union(this.slots.owners, this.next.owners);
    const slotOwners = union(this.slots.slotOwners, this.next.slotOwners);
    this.placedOwners = this.owners.filter((partition) => !slotOwners.includes(partition));
  }

  /** H8: the partitions that may hold any key now, or held one since `revision`, by number. */
  holdersSince(revision: number): readonly number[] {
    return this.#with(
      this.owners,
      this.#past.filter(({ until }) => revision <= until),
    );
  }

  /** The partitions that may store leases, by number. */
  get leaseHomes(): readonly number[] {
    const { leaseHomes, leaseRanges } = this.table;
    const ranged = leaseRanges.map(({ partition }) => partition);
    return union(this.#all.slice(0, leaseHomes || this.#all.length), ranged);
  }

  /** H8: the last revision at which the partition may hold data. Infinity if it may still receive some. */
  heldUntil(partition: number): number {
    if (!this.#holdersKnown || this.owners.includes(partition)) return Number.POSITIVE_INFINITY;
    const held = this.#past.filter(({ partitions }) => partitions.length === 0 || partitions.includes(partition));
    return Math.max(0, ...held.map(({ until }) => until));
  }

  #with(now: readonly number[], past: readonly RoutingPast[]): readonly number[] {
    // Tables written by releases before 0.1.0 do not record which partitions store keys, so assume all partitions.
    // [compat:data]
    if (!this.#holdersKnown || past.some(({ partitions }) => partitions.length === 0)) return this.#all;
    return past.length === 0 ? now : union(now, ...past.map(({ partitions }) => partitions));
  }

  /** Advances the cursor of the key move to that of `table`. Reads go to the same partitions as before. */
  moveOn(table: RoutingTable): void {
    this.table = table;
    this.#moved = table.moved;
  }

  /** Whether the pending change would put the key in a different partition. */
  isMoving(key: Uint8Array): boolean {
    return this.next !== this.slots && this.next.partitionOf(key) !== this.slots.partitionOf(key);
  }

  /** L3: the partition outside of which the key's values must not be stored. Undefined if no rule in effect says so. */
  confinedTo(key: Uint8Array): number | undefined {
    const partition = this.slots.placedIn(key);
    return partition !== undefined && this.next.placedIn(key) === partition ? partition : undefined;
  }

  /**
   * The partition that has the key, if the key exists, and that accepts puts of it (I2). Undefined if the key has no
   * owner until a pending routing change is committed or dropped.
   */
  ownerOf(key: Uint8Array): number | undefined {
    const now = this.slots.partitionOf(key);
    if (this.next === this.slots) return now;
    const next = this.next.partitionOf(key);
    if (next === now) return now;
    if (this.#moved === undefined) return undefined;
    return Buffer.compare(key, this.#moved) < 0 ? next : now;
  }

  /** Like `ownerOf`, but a key without an owner belongs to its partition under the current rules. */
  holderOf(key: Uint8Array): number {
    return this.ownerOf(key) ?? this.slots.partitionOf(key);
  }

  /** The partitions that may hold keys of [key, rangeEnd) now or held some since `revision` (0: now), by number. */
  partitionsOf(key: Uint8Array, rangeEnd: Uint8Array, revision = 0): readonly number[] {
    const now = this.slots.partitionOfRange(key, rangeEnd);
    const then = this.next === this.slots ? now : this.next.partitionOfRange(key, rangeEnd);
    const past = this.#pastOf(key, rangeEnd, revision);
    if (now === undefined || then === undefined) return this.#with(this.#ownersOfRange(key, rangeEnd), past);
    const both = then === now ? [now] : now < then ? [now, then] : [then, now];
    return past.length === 0 ? both : this.#with(both, past);
  }

  /** H8: the owners of slots, and the partitions of the placed prefixes that overlap [key, rangeEnd). */
  #ownersOfRange(key: Uint8Array, rangeEnd: Uint8Array): readonly number[] {
    if (this.placedOwners.length === 0) return this.owners;
    const maps = this.next === this.slots ? [this.slots] : [this.slots, this.next];
    const placed = maps.flatMap(({ placed }) => placed.filter(({ prefix }) => overlaps(prefix, key, rangeEnd)));
    return union(
      ...maps.map(({ slotOwners }) => slotOwners),
      placed.map(({ partition }) => partition),
    );
  }

  /** The routing changes at or after `revision` that may have moved keys of [key, rangeEnd) (H6). */
  #pastOf(key: Uint8Array, rangeEnd: Uint8Array, revision: number): readonly RoutingPast[] {
    if (revision === 0 || revision > this.pastUntil) return NOTHING;
    const slot = this.slots.slotOfRange(key, rangeEnd);
    return this.#past.filter(
      ({ prefix, until, slots }) => revision <= until && overlaps(prefix, key, rangeEnd) && isAmong(slot, slots),
    );
  }

  /**
   * H1: describes which keys belong to `partition`. Undefined if there is one partition or the routing has never
   * changed.
   */
  belongingTo(partition: number): KeyOwnership | undefined {
    if (this.table.version === 0 || this.slots.partitions === 1) return undefined;
    return {
      isOwner: this.owners.includes(partition),
      isAsked: this.heldUntil(partition) === Number.POSITIVE_INFINITY,
      mayPut: (key) => this.ownerOf(key) === partition,
      mustNotLog: (key) => (this.confinedTo(key) ?? partition) !== partition,
      refusesLease: (id) => partition === FIRST_PARTITION && leaseRangeOf(this.table, id) !== undefined,
      holds: (key, rangeEnd, revision) => {
        // A single key is in exactly one partition, even during a key move.
        if (rangeEnd.length === 0 && revision === 0 && this.ownerOf(key) === partition) return true;
        const found = this.partitionsOf(key, rangeEnd, revision);
        return found.length === 1 && found[0] === partition;
      },
    };
  }
}
