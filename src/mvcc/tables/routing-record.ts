// The routing rules as one group knows them, and what they refuse of its commands. The system group decides about them,
// the partitions follow by their logs (section H of docs/design/rules.md).

import type { RoutingRule } from '../../../proto/gen/hexkeep.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import type { DeleteRangeRequest, PutRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import type { GroupState, StateBatch } from '../../storage/types.js';
import { spansOf } from '../eval/request-checks.js';
import { metaKey } from '../format/state-records.js';
import { Followed } from './observable-record.js';

/** What a table says about the keys of one group. */
export interface Belonging {
  /** Some keys may belong there, also by a pending change. */
  readonly isOwner: boolean;
  /** It is asked for what there is now, too. By a table of an earlier release all are, whatever they own. */
  readonly isAsked: boolean;
  /** Nothing else may be put into the group. */
  mayPut(key: Uint8Array): boolean;
  /** All that there is in [key, rangeEnd) lies in the group, now and since `revision` (0: now). */
  holds(key: Uint8Array, rangeEnd: Uint8Array, revision: number): boolean;
}

/**
 * Who gives writes their revisions. A cluster that grows by itself begins with one partition that holds everything and numbers
 * its writes densely, as they are applied. Before keys move to others, the sequencer takes over (rule I11 of
 * docs/design/rules.md).
 */
export const Numbering = {
  /** The sequencer; with one partition for good, that one. */
  settled: 0,
  /** The first partition. Nobody asks the sequencer. */
  first: 1,
  /** The first partition numbers no more, and the sequencer does not yet. */
  passing: 2,
} as const;

/** Undefined: nothing can lie elsewhere. */
export type BelongingBy = (table: RoutingTable) => Belonging | undefined;

export type RoutingRecordView = Readonly<
  Pick<RoutingRecord, 'table' | 'onChange' | 'numbersItself' | 'isInReserve' | 'ownsKeys'>
>;

/** Tables in the order in which they follow each other: a change is pending before it is decided. */
export const rankOf = ({ version, pending }: Pick<RoutingTable, 'version' | 'pending'>): number =>
  2 * version + (pending ? 0 : 1);

/** Whether a table is that of the same pending change, which has moved more keys by then. */
export const followsOn = (table: RoutingTable, before: RoutingTable): boolean =>
  rankOf(table) === rankOf(before) && table.step > before.step;

const ROUTING = metaKey('routing');

/**
 * With what a cluster begins. Where it `grows`, the first partition has everything and gives the revisions, and leases stay
 * there, whatever comes. Undefined: with nothing.
 */
export function firstTable(rules: readonly RoutingRule[], grows: boolean): RoutingTable | undefined {
  if (rules.length === 0 && !grows) return undefined;
  const growing = { slots: [{ first: 0, partition: FIRST_PARTITION }], numbering: Numbering.first, leaseHomes: 1 };
  return RoutingTable.decode(RoutingTable.encode({ version: 1, rules, first: rules, ...(grows && growing) }));
}

/** That of a cluster which grows: every group has begun with it. */
export const isFirstTable = ({ version, numbering }: RoutingTable): boolean =>
  version === 1 && numbering === Numbering.first;

export function putFirstTable(batch: StateBatch, table: RoutingTable | undefined): void {
  if (table !== undefined) batch.put(ROUTING, RoutingTable.encode(table));
}

export const storedTable = (state: Pick<GroupState, 'getSync'>): RoutingTable =>
  RoutingTable.decode(state.getSync(ROUTING) ?? EMPTY);

export class RoutingRecord extends Followed {
  table = RoutingTable.empty();
  readonly #by: BelongingBy;
  /** Invariant: what `table` says. */
  #belonging: Belonging | undefined;

  constructor(by: BelongingBy = () => undefined) {
    super();
    this.#by = by;
  }

  load(state: GroupState): void {
    this.#set(storedTable(state));
  }

  /** One that comes late, or again, changes nothing. */
  change(batch: StateBatch, table: RoutingTable): void {
    if (rankOf(table) <= rankOf(this.table) && !followsOn(table, this.table)) return;
    batch.put(ROUTING, RoutingTable.encode(table));
    this.#set(table);
  }

  #set(table: RoutingTable): void {
    const isOther = rankOf(table) !== rankOf(this.table) || table.step !== this.table.step;
    this.table = table;
    this.#belonging = this.#by(table);
    if (isOther) this.changed();
  }

  /** The group gives its writes their revisions, as it applies them. */
  get numbersItself(): boolean {
    return this.table.numbering === Numbering.first;
  }

  /** H8: nobody asks it for anything but history. */
  get isInReserve(): boolean {
    return this.#belonging?.isAsked === false;
  }

  /** As far as this replica knows. */
  get ownsKeys(): boolean {
    return this.#belonging?.isOwner !== false;
  }

  // ---- H1: checked when commands are applied, since whoever sent them may have known other rules. They throw misrouted. ----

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
