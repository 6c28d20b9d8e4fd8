// Applies decided cross-partition transactions, including pages of key moves, to replicas that have not received them.

import type { RoutingTable } from '../../../proto/gen/routing.js';
import { StandbyDelivery } from '../../../proto/gen/standby_log.js';
import { TxnDecision, TxnName, TxnOutcome, type TxnPart, TxnStaged } from '../../../proto/gen/txn.js';
import { FIRST_PARTITION, SYSTEM_GROUP } from '../../../proto/slots.js';
import { stamp, unrequestedCommand } from '../../mvcc/format/command.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { isLaterStepOf, rankOf } from '../../mvcc/tables/routing-record.js';
import { commitEntryOf, outcomeFor } from '../../mvcc/tables/txn-outcome.js';
import { nameIn, txnId } from '../../mvcc/tables/txn-table.js';
import { EntryType } from '../../raft/raft-types.js';
import type { GroupLog } from '../../storage/storage-types.js';
import { commandsFrom } from './stopped-replica.js';

/**
 * Yields the commit decisions in revision order. The state has only those that are still being delivered. A decision in
 * the log may have been rejected when it was applied, so it counts only if a later entry records its delivery.
 */
function* decisionsOf(system: MvccStore, log: GroupLog): Generator<TxnDecision> {
  const undelivered = new Map([...system.txns.decisions()].map((decision) => [txnId(nameIn(decision)), decision]));
  const delivered = new Set<string>();
  for (const { kind, payload } of commandsFrom(log, log.firstIndex)) {
    if (kind === CommandKind.txnForget) delivered.add(txnId(TxnName.decode(payload)));
  }
  const logged = function* (): Generator<TxnDecision> {
    for (const { kind, payload } of commandsFrom(log, log.firstIndex)) {
      if (kind === CommandKind.txnDecide) yield TxnDecision.decode(payload);
    }
  };
  const pending = [...undelivered.values()].sort((a, b) => a.revision - b.revision);
  for (const decision of logged()) {
    if (!delivered.has(txnId(nameIn(decision)))) continue;
    while (pending[0] !== undefined && pending[0].revision < decision.revision) yield pending.shift() as TxnDecision;
    yield decision;
  }
  yield* pending;
}

type Stores = ReadonlyMap<number, MvccStore>;

/** What the partitions' logs say about transactions. */
interface Outcomes {
  /** The revisions of the logged commits of each partition, by transaction ID. */
  readonly committed: Map<number, Map<string, number>>;
  /** `GROUP TRANSACTION` for each transaction that a partition prepared and then aborted. */
  readonly aborted: Set<string>;
  /** For each partition, the revision up to which it may have commits that are no longer in its log. */
  readonly unloggedUntil: Map<number, number>;
}

function outcomesIn(logs: ReadonlyMap<number, GroupLog>, stores: Stores): Outcomes {
  const outcomes: Outcomes = { committed: new Map(), aborted: new Set(), unloggedUntil: new Map() };
  for (const [group, log] of logs) {
    const committed = new Map<string, number>();
    let [prepared, firstRevision] = ['', 0];
    for (const { kind, payload, revision } of commandsFrom(log, log.firstIndex)) {
      firstRevision ||= revision;
      if (kind === CommandKind.txnPrepare) prepared = txnId(TxnName.decode(payload));
      if (kind === CommandKind.txnPrepareStaged) prepared = txnId(nameIn(TxnStaged.decode(payload)));
      if (kind === CommandKind.txnCommit) committed.set(txnId(nameIn(TxnOutcome.decode(payload))), revision);
      if (kind === CommandKind.txnAbort && txnId(TxnName.decode(payload)) === prepared && !committed.has(prepared))
        outcomes.aborted.add(`${group} ${prepared}`);
    }
    outcomes.committed.set(group, committed);
    const store = stores.get(group) as MvccStore;
    // A restored log starts at index 2, after a state that is complete.
    if (log.firstIndex > 2 && store.txns.hasSeen(TxnName.empty()))
      outcomes.unloggedUntil.set(group, firstRevision || store.revision);
  }
  return outcomes;
}

/** Applies one part of a decision. Returns false if the replica is too far behind to take it. */
async function finishPart(
  store: MvccStore,
  decision: TxnDecision,
  part: TxnPart,
  table: RoutingTable,
): Promise<boolean> {
  const name = nameIn(decision);
  const commands: Buffer[] = [];
  if (!store.txns.isPrepared(name)) {
    if (store.txns.hasSeen(name)) return true;
    // This replica may lack keys that a page moves, or has moved to it. Its revision must stay below the move, because
    // the snapshot then keeps the old partition's version of those keys.
    if (decision.route !== undefined || isNewerTable(table, store.routing.table)) return false;
    const { prepared } = store.txns;
    if (prepared !== undefined) commands.push(unrequestedCommand(CommandKind.txnAbort, TxnName.encode(prepared.name)));
    commands.push(unrequestedCommand(CommandKind.txnPrepare, TxnName.encode(name)));
  }
  const entry = commitEntryOf(outcomeFor(decision, part.group), store);
  if (entry === undefined) return false;
  commands.push(stamp(unrequestedCommand(CommandKind.txnCommit, entry), decision.revision));
  await applyTo(store, commands);
  return true;
}

async function applyTo(store: MvccStore, commands: readonly Buffer[]): Promise<void> {
  const first = store.appliedIndex + 1;
  const term = store.appliedTerm;
  await store.apply(commands.map((data, i) => ({ type: EntryType.normal, index: first + i, term, data })));
}

/** Delivers a standby's last decided batch (Y2). Returns the partitions that may still lack their part of a batch. */
export async function finishBatch(stores: Stores): Promise<number[]> {
  const first = stores.get(FIRST_PARTITION);
  if (first === undefined) return [];
  const delivery = StandbyDelivery.encode({ decided: first.standby.part.name });
  const following = [...stores].filter(([group, { standby }]) => group !== SYSTEM_GROUP && standby.isReadOnly);
  for (const [, store] of following)
    if (store !== first) await applyTo(store, [unrequestedCommand(CommandKind.standbyDeliver, delivery)]);
  const newest = Math.max(...following.map(([, { revision }]) => revision));
  return following.filter(([, { revision }]) => revision < newest).map(([group]) => group);
}

export const isNewerTable = (table: RoutingTable, than: RoutingTable): boolean =>
  rankOf(table) > rankOf(than) || isLaterStepOf(table, than);

/**
 * Returns the partitions that may still lack their part of a transaction that another partition has. `table` is the
 * newest routing table. The stores then have applied entries that are in no log, so they must never rejoin their Raft
 * groups.
 */
export async function finishTransactions(
  logs: ReadonlyMap<number, GroupLog>,
  stores: Stores,
  table: RoutingTable,
): Promise<Set<number>> {
  const incomplete = new Set<number>();
  const [system, systemLog] = [stores.get(SYSTEM_GROUP), logs.get(SYSTEM_GROUP)];
  if (system === undefined || systemLog === undefined) return incomplete;
  const partitionLogs = new Map([...logs].filter(([group]) => group !== SYSTEM_GROUP));
  const { committed, aborted, unloggedUntil } = outcomesIn(partitionLogs, stores);
  const ends = new Map([...partitionLogs.keys()].map((group) => [group, (stores.get(group) as MvccStore).revision]));
  for (const decision of decisionsOf(system, systemLog)) {
    const id = txnId(nameIn(decision));
    // The decision is from the end of a deposed leader's log, and was never committed.
    if (decision.parts.some(({ group }) => aborted.has(`${group} ${id}`))) continue;
    for (const ofGroup of committed.values()) ofGroup.delete(id);
    for (const part of decision.parts) {
      const store = stores.get(part.group);
      if (store === undefined || store.revision >= decision.revision) continue;
      // A later commit would raise the replica's revision, and so hide that it lacks this one.
      if (incomplete.has(part.group) || !(await finishPart(store, decision, part, table))) incomplete.add(part.group);
    }
  }
  // A commit does not name the other participants. Without its decision, any partition that ends earlier may be one.
  for (const [group, undecided] of committed) {
    let until = unloggedUntil.get(group) ?? 0;
    for (const revision of undecided.values()) until = Math.max(until, revision);
    for (const [other, end] of ends) if (other !== group && end < until) incomplete.add(other);
  }
  return incomplete;
}
