// Opens a replica from disk and checks that its log and state are consistent before it joins its group.

import type { RoutingTable } from '../../../proto/gen/routing.js';
import type { Member } from '../../../proto/gen/rpc.js';
import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { electionTicks, hasLeases, type NodeConfig, TICKS_PER_HEARTBEAT } from '../../config.js';
import { limits } from '../../limits.js';
import { decodeCommand } from '../../mvcc/format/command.js';
import { type MvccStore, openMvcc } from '../../mvcc/state-machine.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import type { KeyOwnershipOf } from '../../mvcc/tables/routing-record.js';
import { firstConf } from '../../raft/conf-change.js';
import { type LeaseConfig, LeasedRaft } from '../../raft/leased.js';
import { createRaft } from '../../raft/raft.js';
import type { NodeId, RaftConfig } from '../../raft/raft-types.js';
import type { LogStore } from '../../storage/shared-log.js';
import type { StateStore } from '../../storage/shared-state.js';
import type { MultiRaft } from '../host.js';
import type { Group } from './group.js';
import { checkNotBehind, finishDiscard, reconcile } from './reconcile.js';
import type { RequestRevisions } from './revision-assigner.js';

export interface OpenGroupOptions {
  readonly id: number;
  /** The voters of a group that starts for the first time. If empty, the replica learns them from other members. */
  readonly voters: readonly NodeId[];
  /** For the system group: the cluster's initial members. */
  readonly members?: readonly Member[] | undefined;
  /** The initial routing table of a new group; undefined for the empty table. */
  readonly routing?: RoutingTable | undefined;
  readonly config: NodeConfig;
  readonly log: LogStore;
  readonly state: StateStore;
  readonly host: MultiRaft;
  /** Whether revisions are cluster-wide rather than per group. */
  readonly sequenced: boolean;
  /** Requests revisions for the group's writes; undefined if the group assigns its own or has no writes. */
  readonly requestRevisions?: RequestRevisions | undefined;
  readonly keyOwnershipOf?: KeyOwnershipOf | undefined;
  readonly candidacyNumber?: number | undefined;
}

export async function openGroup(options: OpenGroupOptions): Promise<Group> {
  const { id, config, host } = options;
  const { self } = host;
  const log = await options.log.openGroup(id);
  const state = await options.state.openGroup(id, log.firstIndex);
  checkNotBehind(log, state);
  await finishDiscard(log, state);
  // As in etcd's --quota-backend-bytes, a negative value means no quota. The store uses 0 for that.
  const quotaBytes = config.quotaBytes === 0 ? limits.quotaBytesDefault : Math.max(0, config.quotaBytes);
  const { logger, timers } = host.runtime;
  const { sequenced, keyOwnershipOf } = options;
  const store = await openMvcc({ self, state, quotaBytes, sequenced, keyOwnershipOf, logger, timers });
  // An initial voter that has discarded its replica must not bootstrap the group again.
  if (store.confState.voters.length === 0 && options.voters.length > 0 && !log.isDiscarded) {
    store.setConfState(firstConf(options.voters));
    if (options.members !== undefined) store.seedMembers(options.members);
    if (options.routing !== undefined) store.seedRouting(options.routing);
  }
  const sync = !config.unsafeNoFsync;
  await reconcile({ log, state, confState: store.confState, mayLoseEnd: !sync });
  const raftConfig: RaftConfig = {
    id: self,
    electionTicks: electionTicks(config),
    heartbeatTicks: TICKS_PER_HEARTBEAT,
    heartbeatPhase: () => host.heartbeatPhase,
    diskOf: host.disks.stateOf,
    chooseSuccessor: (voters) => host.transfers.choose(group, 'unfit', { among: (node) => voters.includes(node) }),
    hasQueuedAppends: (node) => host.peer(node)?.hasQueuedAppends(id) === true,
    mayDelayForLearners: id === SYSTEM_GROUP ? (command) => mayDelayForLearners(store, command) : undefined,
    log,
    hardState: log.hardState,
    confState: store.confState,
    applied: state.appliedIndex,
    random: (bound) => host.runtime.random.below(bound),
    preVote: config.preVote,
    checkQuorum: true,
    appendBytesMax: limits.appendBytesMax,
    inflightAppendsMax: limits.inflightAppendsMax,
    inflightAppendBytesMax: limits.inflightAppendBytesMax,
    uncommittedBytesMax: limits.uncommittedBytesMax,
    committedBytesPerReadyMax: limits.committedBytesPerReadyMax,
    readIndexPendingMax: limits.readIndexPendingMax,
  };
  // Only the system group uses a leader lease. It pays off there, because that leader assigns revisions.
  const isLeased = sequenced && options.requestRevisions === undefined && hasLeases(config);
  const raft = isLeased ? new LeasedRaft(raftConfig, leasesOf(host)) : createRaft(raftConfig);
  const truncateEveryEntries = config.snapshotCount;
  const catchUpEntries = config.catchUpEntries ?? limits.logCatchUpEntries;
  const group: Group = host.addGroup({
    id,
    raft,
    log,
    state,
    store,
    electionMs: config.electionMs,
    preVote: config.preVote,
    truncateEveryEntries,
    catchUpEntries,
    sync,
    requestRevisions: options.requestRevisions,
    candidacyNumber: options.candidacyNumber,
  });
  return group;
}

const leasesOf = (host: MultiRaft): LeaseConfig => ({
  nowMs: () => host.runtime.clock.monotonicMs(),
  heldMs: limits.leaseHeldMs,
  promisedMs: limits.leasePromisedMs,
  rateErrorMax: limits.clockRateErrorMax,
  isKeptBy: (node) => host.peer(node)?.keepsPromises === true,
});

export { firstConf };

/**
 * Transactions cause nearly all entries of the system group, and only its leader waits for them. The pages of a key move
 * are an exception, because every member routes by their cursor.
 */
function mayDelayForLearners({ confState, routing }: MvccStore, command: Uint8Array): boolean {
  if (confState.learners.length === 0 || confState.voters.length < limits.systemVoters) return false;
  const { kind } = decodeCommand(command);
  return kind === CommandKind.txnForget || (kind === CommandKind.txnDecide && !routing.table.pending);
}
