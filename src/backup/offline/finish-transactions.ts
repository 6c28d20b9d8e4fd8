// Applies decided cross-partition transactions, including pages of key moves, to replicas that have not received them.

import { TxnDecision, TxnName } from '../../../proto/gen/txn.js';
import { encodeCommand, stamp } from '../../mvcc/format/command.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { nameIn, txnId } from '../../mvcc/tables/txn-table.js';
import { EntryType, NO_NODE } from '../../raft/raft-types.js';
import type { GroupLog } from '../../storage/storage-types.js';
import { outcomeFor } from '../../txn/decision-delivery.js';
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

const command = (kind: CommandKind, payload: Uint8Array): Buffer => encodeCommand(kind, NO_NODE, 0, payload);

/** The stores then have applied entries that are in no log, so they must never rejoin their Raft groups. */
export async function finishTransactions(
  system: MvccStore,
  systemLog: GroupLog,
  partitions: ReadonlyMap<number, MvccStore>,
): Promise<void> {
  for (const decision of decisionsOf(system, systemLog)) {
    const name = nameIn(decision);
    for (const part of decision.parts) {
      const store = partitions.get(part.group);
      if (store === undefined || store.revision >= decision.revision) continue;
      const commands: Buffer[] = [];
      if (!store.txns.isPrepared(name)) {
        // This replica may lack keys that the page moves. The snapshot keeps moved keys without its help.
        if (decision.route !== undefined) continue;
        const { prepared } = store.txns;
        if (store.txns.hasSeen(name)) continue;
        if (prepared !== undefined) commands.push(command(CommandKind.txnAbort, TxnName.encode(prepared.name)));
        commands.push(command(CommandKind.txnPrepare, TxnName.encode(name)));
      }
      commands.push(stamp(command(CommandKind.txnCommit, outcomeFor(decision, part)), decision.revision));
      const first = store.appliedIndex + 1;
      const term = store.appliedTerm;
      await store.apply(commands.map((data, i) => ({ type: EntryType.normal, index: first + i, term, data })));
    }
  }
}
