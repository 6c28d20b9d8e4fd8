// One member's part of a partition recovery: it reports its replicas, restarts those that were chosen, and discards the
// others (rules P2 to P4 and P7 of docs/design/rules.md). Every request may be repeated, and may come from a deposed leader.

import { RecoveryPhase } from '../../../proto/gen/hexkeep.js';
import { type Recovery, RecoveryReport, RecoveryRequest } from '../../../proto/gen/placement.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { CompactionRequest } from '../../../proto/gen/rpc.js';
import { TxnName, TxnOutcome } from '../../../proto/gen/txn.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import type { MultiRaft } from '../../multiraft/host.js';
import type { Group } from '../../multiraft/replica/group.js';
import { stamp, unrequestedCommand } from '../../mvcc/format/command.js';
import { clearingPayloads } from '../../mvcc/format/lease-checkpoints.js';
import { encodeStep } from '../../mvcc/format/standby-commands.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { commitEntryOf, outcomeFor } from '../../mvcc/tables/txn-outcome.js';
import type { Placement } from '../placement.js';
import { discardReplica, NewReplicas } from './new-replicas.js';

export interface LocalRecoveryOptions {
  readonly host: MultiRaft;
  /** The partitions' groups. */
  readonly groups: readonly Group[];
  readonly system: Group;
  readonly placement: Pick<Placement, 'driver' | 'lifecycle' | 'existing'>;
}

export class LocalRecovery {
  readonly #options: LocalRecoveryOptions;
  readonly #newReplicas: NewReplicas;

  constructor(options: LocalRecoveryOptions) {
    this.#options = options;
    this.#newReplicas = new NewReplicas(options.host.self, options.system);
    const isServedByAnyMember = (): boolean => true;
    options.system.setLeaderHandler(PeerMethod.recoverReplicas, (body) => this.#serve(body), isServedByAnyMember);
  }

  async #serve(body: Uint8Array): Promise<Uint8Array> {
    const { host, system, groups, placement } = this.#options;
    const { memberId, step, discard, keys, keysRevision } = RecoveryRequest.decode(body);
    // The sender handles a request itself if the receiver is not connected.
    if (memberId !== host.self) throw errors.timeoutConnectionLost();
    if (step === 0) return this.#report();
    const recovery = this.#recoveryAt(step);
    // P2: after a restart, this member must still refuse the lost members and keep its replicas frozen.
    await system.forced.sync();
    for (const group of groups) {
      const plan = recovery.partitions.find(({ partition }) => partition === group.id);
      if (plan === undefined) continue;
      this.#recoveryAt(step);
      const isChosen = (plan.founder ?? plan.replicas[0])?.memberId === host.self;
      const page = keys?.partition === group.id ? keys : undefined;
      if (page !== undefined) this.#newReplicas.checkOrder(group, recovery, page);
      await placement.lifecycle.whileFrozen(group.id, async () => {
        if (page !== undefined) return this.#newReplicas.load(group, recovery, page, keysRevision);
        if (recovery.phase !== RecoveryPhase.CHOSEN) return;
        if (isChosen && plan.founder !== undefined) await this.#newReplicas.createIfAbsent(group, recovery);
        if (isChosen) await this.#restart(group, recovery);
        else if (discard) await this.#discard(group, recovery);
      });
    }
    return this.#report();
  }

  #recoveryAt(step: number): Recovery {
    const { recovery } = this.#options.system.store.placement;
    if (recovery?.step !== step) throw errors.recoveryNotReady();
    return recovery;
  }

  #report(): Uint8Array {
    const { host, groups, placement } = this.#options;
    const replicas = placement.existing.among(groups).map((group) => {
      const { term, lastIndex } = group.status();
      const { appliedIndex, revision, confState, routing } = group.store;
      const { lastTerm } = group.forced;
      const position = { term, lastTerm, lastIndex, appliedIndex, revision };
      return { partition: group.id, ...position, configuration: confState, routing: routing.table };
    });
    const connected = [...host.peers].filter(({ up }) => up).map(({ id }) => ({ memberId: id }));
    return RecoveryReport.encode({ replicas, connected, revision: host.seen.revision });
  }

  /** P3: commits the replica's whole log, repairs what the lost entries may have changed, and makes it the only voter. */
  async #restart(group: Group, { term, revision }: Recovery): Promise<void> {
    const { forced, store } = group;
    // The partition has elected a leader since. This member has restarted and not yet applied the end of the recovery.
    if (group.status().term > term) return;
    if (store.appliedTerm === term && store.compactRevision >= revision && group.voters.length === 1) {
      const { learners, votersOutgoing } = store.confState;
      if (group.voters[0] === this.#options.host.self && learners.length + votersOutgoing.length === 0)
        return forced.sync();
    }
    await forced.commit(term, EMPTY);
    if (store.txns.prepared !== undefined) await forced.commit(term, this.#outcome(group, store.txns.prepared.name));
    // The cluster was a standby, and the lost entries include its promotion.
    for (const kind of [CommandKind.standbyLoaded, CommandKind.standbyPromote])
      if (store.standby.isReadOnly)
        await forced.commit(term, unrequestedCommand(kind, encodeStep(store.standby.step, 0)));
    // I11: the lost entries may include the one with which the partition stopped assigning revisions.
    const { routing } = this.#options.system.store;
    if (store.routing.numbersItself && !routing.numbersItself)
      await forced.commit(term, unrequestedCommand(CommandKind.route, RoutingTable.encode(routing.table)));
    // F8: the lost entries may have cleared a checkpoint for a keep-alive that was then acknowledged.
    for (const payload of clearingPayloads(store.leases(), limits.leaseCheckpointsPerEntryMax))
      await forced.commit(term, unrequestedCommand(CommandKind.leaseCheckpoint, payload));
    // Clients may have seen lost writes. The compaction makes them list again, and no revision is used twice.
    const compaction = unrequestedCommand(CommandKind.compact, CompactionRequest.encode({ revision }));
    await forced.commit(term, store.revision < revision ? stamp(compaction, revision) : compaction);
    await forced.removeOthers(term);
    await forced.sync();
    const { logger } = this.#options.host.runtime;
    logger.warn({ group: group.id, revision }, 'restarted the partition from the local replica');
  }

  /** The entry that ends a prepared transaction: its commit if the system group still has the decision, or else an abort. */
  #outcome(group: Group, name: TxnName): Uint8Array {
    const decision = this.#options.system.store.txns.decision(name);
    if (decision === undefined) return unrequestedCommand(CommandKind.txnAbort, TxnName.encode(name));
    const outcome = outcomeFor(decision, group.id);
    // The staged changes may be among the lost entries. They are then lost like any other write.
    const entry = commitEntryOf(outcome, group.store) ?? TxnOutcome.encode({ ...outcome, selection: undefined });
    return stamp(unrequestedCommand(CommandKind.txnCommit, entry), decision.revision);
  }

  /** P4: discards a replica from before the recovery. The partition's new leader sends a snapshot if it is still wanted. */
  async #discard(group: Group, { term }: Recovery): Promise<void> {
    const isEmpty = group.voters.length === 0 && group.status().lastIndex === 0;
    if (isEmpty || group.forced.lastTerm >= term) return;
    await discardReplica(group);
    this.#options.host.runtime.logger.warn({ group: group.id }, 'discarded the local replica of a recovered partition');
  }
}
