// One group's copy of the routing table, and the checks that reject misrouted commands. The system group decides on the
// table, and partitions receive it through their logs (section H of docs/design/rules.md).

import type { RoutingRule } from '../../../proto/gen/hexkeep.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import type { DeleteRangeRequest, PutRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { spansOf } from '../eval/request-checks.js';
import { metaKey } from '../format/state-records.js';
import { Followed } from './observable-record.js';

/** Which keys a routing table assigns to one group. */
export interface KeyOwnership {
  /** The group may own keys, under the current rules or a pending change. */
  readonly isOwner: boolean;
  /**
   * Whether reads of current data go to this group. If false, only reads of past revisions do. Under a table of a
   * release before 0.1.0 it is true for every group, whatever it owns. [compat:data]
   */
  readonly isAsked: boolean;
  /** Whether the key may be put into the group. */
  mayPut(key: Uint8Array): boolean;
  /** Whether a placement rule keeps the key's values in another partition (L3). */
  mustNotLog(key: Uint8Array): boolean;
  /** Whether the ID is in a range that the group has given up, or is giving up, to another partition (F10). */
  refusesLease(id: bigint): boolean;
  /**
   * Whether all keys of [key, rangeEnd) are in the group, and have been since `revision` (0 checks only the present).
   */
  holds(key: Uint8Array, rangeEnd: Uint8Array, revision: number): boolean;
}

/**
 * Who assigns revisions to writes. A cluster that grows automatically starts with one partition, which holds all keys
 * and assigns consecutive revisions at apply time. The sequencer takes over before keys move to other partitions (rule
 * I11 of docs/design/rules.md).
 */
export const Numbering = {
  /** The sequencer assigns revisions, or the partition does if the cluster will only ever have one. */
  settled: 0,
  /** The first partition assigns revisions. The sequencer is not used. */
  first: 1,
  /** Handover: the first partition has stopped assigning revisions, and the sequencer has not started yet. */
  passing: 2,
} as const;

/** Derives a group's key ownership from a table. Returns undefined if no key can belong to another group. */
export type KeyOwnershipOf = (table: RoutingTable) => KeyOwnership | undefined;

export type RoutingRecordView = Readonly<
  Pick<
    RoutingRecord,
    'table' | 'onChange' | 'numbersItself' | 'isInReserve' | 'ownsKeys' | 'refusesLease' | 'mustNotLog'
  >
>;

/** A number that orders routing tables. A version's pending table comes before its final one. */
export const rankOf = ({ version, pending }: Pick<RoutingTable, 'version' | 'pending'>): number =>
  2 * version + (pending ? 0 : 1);

/** Whether `table` is a later step of the same pending change as `before`, with more keys moved. */
export const isLaterStepOf = (table: RoutingTable, before: RoutingTable): boolean =>
  rankOf(table) === rankOf(before) && table.step > before.step;

const ROUTING = metaKey('routing');

/**
 * The initial routing table of a cluster; undefined if it needs none. If the cluster adds partitions automatically
 * (`grows`), the first partition starts with all keys and assigns revisions, and is the home of all leases
 * outside the table's lease ranges.
 */
export function firstTable(rules: readonly RoutingRule[], grows: boolean): RoutingTable | undefined {
  if (rules.length === 0 && !grows) return undefined;
  const growing = { slots: [{ first: 0, partition: FIRST_PARTITION }], numbering: Numbering.first, leaseHomes: 1 };
  return RoutingTable.decode(RoutingTable.encode({ version: 1, rules, first: rules, ...(grows && growing) }));
}

/** Whether this is the initial table of a growing cluster, with which every group starts. */
export const isFirstTable = ({ version, numbering }: RoutingTable): boolean =>
  version === 1 && numbering === Numbering.first;

export function putFirstTable(batch: StateBatch, table: RoutingTable | undefined): void {
  if (table !== undefined) batch.put(ROUTING, RoutingTable.encode(table));
}

export const storedTable = (state: Pick<GroupState, 'getSync'>): RoutingTable =>
  RoutingTable.decode(state.getSync(ROUTING) ?? EMPTY);

export class RoutingRecord extends Followed {
  table = RoutingTable.empty();
  readonly #by: KeyOwnershipOf;
  /** Invariant: derived from the current `table`. */
  #belonging: KeyOwnership | undefined;

  constructor(by: KeyOwnershipOf = () => undefined) {
    super();
    this.#by = by;
  }

  load(state: GroupState): void {
    this.#set(storedTable(state));
  }

  /** Stores a newer table. A stale or duplicate table is ignored. */
  change(batch: StateBatch, table: RoutingTable): void {
    if (rankOf(table) <= rankOf(this.table) && !isLaterStepOf(table, this.table)) return;
    batch.put(ROUTING, RoutingTable.encode(table));
    this.#set(table);
  }

  #set(table: RoutingTable): void {
    const isOther = rankOf(table) !== rankOf(this.table) || table.step !== this.table.step;
    this.table = table;
    this.#belonging = this.#by(table);
    if (isOther) this.changed();
  }

  /** Whether the group assigns revisions itself, as it applies writes. */
  get numbersItself(): boolean {
    return this.table.numbering === Numbering.first;
  }

  /** Whether the group is out of use: it is queried only for past revisions, not for current data (H8). */
  get isInReserve(): boolean {
    return this.#belonging?.isAsked === false;
  }

  /** Whether the group may own keys, according to this replica's table. */
  get ownsKeys(): boolean {
    return this.#belonging?.isOwner !== false;
  }

  /** F10: whether the group must neither grant this lease ID nor report that it does not exist. */
  refusesLease(id: bigint): boolean {
    return this.#belonging?.refusesLease(id) === true;
  }

  /** L3: whether a request that names this key must stay out of the group's log. */
  mustNotLog(key: Uint8Array): boolean {
    return this.#belonging?.mustNotLog(key) === true;
  }

  // ---- H1: checked at apply time, because the sender may have used other rules. These throw misrouted. ----

  admitPut(request: PutRequest): PutRequest {
    if (this.#belonging?.mayPut(request.key) === false) throw errors.misrouted();
    return request;
  }

  admitDelete(request: DeleteRangeRequest): DeleteRangeRequest {
    if (this.#belonging?.holds(request.key, request.rangeEnd, 0) === false) throw errors.misrouted();
    return request;
  }

  admitTxn(request: TxnRequest): TxnRequest {
    const belonging = this.#belonging;
    if (belonging === undefined) return request;
    for (const { key, rangeEnd, revision, isPut } of spansOf(request)) {
      if (!(isPut ? belonging.mayPut(key) : belonging.holds(key, rangeEnd, revision))) throw errors.misrouted();
    }
    return request;
  }
}
