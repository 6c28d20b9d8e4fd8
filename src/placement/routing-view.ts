// What a table of routing rules and slots says about keys and ranges.

import type { RoutingPast, RoutingTable } from '../../proto/gen/routing.js';
import { overlaps, SlotMap } from '../../proto/slots.js';
import { type Belonging, rankOf } from '../mvcc/routing-record.js';

/** `runs`: first and last slots; none: all. */
function isAmong(slot: number | undefined, runs: readonly number[]): boolean {
  if (slot === undefined || runs.length === 0) return true;
  return runs.some((first, i) => i % 2 === 0 && first <= slot && slot <= (runs[i + 1] as number));
}

const NOTHING: readonly RoutingPast[] = [];

const union = (...lists: readonly (readonly number[])[]): readonly number[] =>
  lists.length === 1 ? (lists[0] as readonly number[]) : [...new Set(lists.flat())].sort((a, b) => a - b);

/**
 * What a table of routing rules says about keys and ranges: where they lie, also while a change is pending and nobody knows yet
 * whether it comes, and where their history lies (H4, H6 and H8 of docs/design/rules.md).
 */
export class RoutingView {
  table: RoutingTable;
  /** Grows with every step of a change. */
  readonly rank: number;
  /** By the rules in force. */
  readonly slots: SlotMap;
  /** By those of a pending change, if there is one. */
  readonly next: SlotMap;
  /** The pending change moves keys: all before this one are where it puts them. Undefined: it moves none. */
  #moved: Uint8Array | undefined;
  readonly #past: readonly RoutingPast[];
  /** Since then all that the rules in force have moved lies where they say. */
  readonly pastUntil: number;
  readonly #all: readonly number[];
  /** H8: the table says which partitions may hold keys. Before keys have ever moved in a cluster that grows, only the first does. */
  readonly #holdersKnown: boolean;
  /** Partitions that own keys, also by a pending change. */
  readonly owners: readonly number[];

  constructor(partitions: number, table: RoutingTable) {
    this.table = table;
    this.rank = rankOf(table);
    this.slots = new SlotMap(partitions, table.rules, table.slots);
    const several = partitions > 1;
    this.next = table.pending && several ? new SlotMap(partitions, table.next, table.nextSlots) : this.slots;
    this.#moved = table.moving ? table.moved : undefined;
    this.#past = several ? table.past : [];
    this.pastUntil = Math.max(0, ...this.#past.map(({ until }) => until));
    this.#all = Array.from({ length: partitions }, (_, i) => i + 1);
    this.#holdersKnown = table.holdersKnown || (table.leaseHomes > 0 && !table.hasMoved);
    this.owners = this.next === this.slots ? this.slots.owners : union(this.slots.owners, this.next.owners);
  }

  /** H8: the partitions that may hold any key now, or held one since `revision`, by number. */
  holdersSince(revision: number): readonly number[] {
    return this.#with(
      this.owners,
      this.#past.filter(({ until }) => revision <= until),
    );
  }

  /** H8: the last revision at which the partition may hold something: infinity while it may get more. */
  heldUntil(partition: number): number {
    if (!this.#holdersKnown || this.owners.includes(partition)) return Number.POSITIVE_INFINITY;
    const held = this.#past.filter(({ partitions }) => partitions.length === 0 || partitions.includes(partition));
    return Math.max(0, ...held.map(({ until }) => until));
  }

  #with(now: readonly number[], past: readonly RoutingPast[]): readonly number[] {
    // As members of earlier releases tell it.
    if (!this.#holdersKnown || past.some(({ partitions }) => partitions.length === 0)) return this.#all;
    return past.length === 0 ? now : union(now, ...past.map(({ partitions }) => partitions));
  }

  /** The pending change has moved more keys. Who reads asks the same partitions as before. */
  moveOn(table: RoutingTable): void {
    this.table = table;
    this.#moved = table.moved;
  }

  /** The key belongs elsewhere if the pending change comes. */
  isMoving(key: Uint8Array): boolean {
    return this.next !== this.slots && this.next.partitionOf(key) !== this.slots.partitionOf(key);
  }

  /**
   * I2: the partition that has the key, if it exists, and where it may be put. Undefined: nowhere, until a pending change is
   * decided.
   */
  ownerOf(key: Uint8Array): number | undefined {
    const now = this.slots.partitionOf(key);
    if (this.next === this.slots) return now;
    const next = this.next.partitionOf(key);
    if (next === now) return now;
    if (this.#moved === undefined) return undefined;
    return Buffer.compare(key, this.#moved) < 0 ? next : now;
  }

  /** The partitions that may hold something of [key, rangeEnd) now or held it since `revision` (0: now), by number. */
  partitionsOf(key: Uint8Array, rangeEnd: Uint8Array, revision = 0): readonly number[] {
    const now = this.slots.partitionOfRange(key, rangeEnd);
    const then = this.next === this.slots ? now : this.next.partitionOfRange(key, rangeEnd);
    const past = this.#pastOf(key, rangeEnd, revision);
    if (now === undefined || then === undefined) return this.#with(this.owners, past);
    const both = then === now ? [now] : now < then ? [now, then] : [then, now];
    return past.length === 0 ? both : this.#with(both, past);
  }

  /** H6: changes behind `revision` that may have moved something of [key, rangeEnd). */
  #pastOf(key: Uint8Array, rangeEnd: Uint8Array, revision: number): readonly RoutingPast[] {
    if (revision === 0 || revision > this.pastUntil) return NOTHING;
    const slot = this.slots.slotOfRange(key, rangeEnd);
    return this.#past.filter(
      ({ prefix, until, slots }) => revision <= until && overlaps(prefix, key, rangeEnd) && isAmong(slot, slots),
    );
  }

  /** H1. Undefined: there were never other rules than those of every node. */
  belongingTo(partition: number): Belonging | undefined {
    if (this.table.version === 0 || this.slots.partitions === 1) return undefined;
    return {
      isOwner: this.owners.includes(partition),
      isAsked: this.heldUntil(partition) === Number.POSITIVE_INFINITY,
      mayPut: (key) => this.ownerOf(key) === partition,
      holds: (key, rangeEnd, revision) => {
        // One key is in one partition, also while keys move.
        if (rangeEnd.length === 0 && revision === 0 && this.ownerOf(key) === partition) return true;
        const found = this.partitionsOf(key, rangeEnd, revision);
        return found.length === 1 && found[0] === partition;
      },
    };
  }
}
