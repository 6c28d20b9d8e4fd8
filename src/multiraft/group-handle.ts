// The interface of a Raft group for the node's services: proposals, reads and requests to the leader.

import type { MvccStore } from '../mvcc/state-machine.js';
import type { ApplyResult, CommandKind } from '../mvcc/state-machine-types.js';
import type { LogReader, NodeId, RaftStatus } from '../raft/raft-types.js';
import type { TraceContext } from '../rpc/tracer.js';
import type { Reason } from './leadership/ranking.js';
import type { GroupReader } from './remote/group-reader.js';
import type { ClosedRevision } from './replica/closed-revision.js';

/**
 * Methods of node-to-node requests, most of which only a group's leader serves. See multiraft/transport/wire.ts for
 * their bodies.
 */
export const PeerMethod = {
  propose: 1,
  readIndex: 2,
  leaseKeepAlive: 3,
  leaseTimeToLive: 4,
  snapshotChunk: 5,
  /** To the system group: assign revisions, or return the newest one. */
  sequence: 6,
  /** To the system group: validate and replicate a MemberChange. */
  changeMember: 7,
  /** To the system group: get the placement, move one replica, or rebalance. See proto/hexkeep.proto. */
  placementRing: 8,
  placementMove: 9,
  placementBalance: 10,
  /** To a partition: get the status of its replicas. */
  replicas: 11,
  /** To a node rather than a group: a closed-revision Notice (proto/peer.proto). */
  notice: 12,
  /**
   * To a partition: attach keys to leases that another partition stores; detach leases; stop attaching keys to them.
   */
  leaseAttach: 20,
  leaseCut: 21,
  leaseSettle: 24,
  /** To the partition that stores a lease: the client that holds the lease has disconnected. */
  leaseAbandon: 25,
  /**
   * To the partition that stores a lease: register another partition that holds its keys; get the lease's grant index,
   * which identifies the current grant of its ID.
   */
  leaseRegister: 22,
  leaseIncarnation: 23,
  /** To the partition that stores a lease: another partition wants to accept keys for the lease again. */
  leaseReopen: 26,
  /** Change the routing rules (to the system group); apply such a change (to a partition). See proto/routing.proto. */
  routingChange: 30,
  routingFollow: 31,
  /**
   * To the system group: request time for which a member may serve from its copy of users and permissions; check that
   * every member has seen a change of users. See auth/permits.ts.
   */
  usersPermit: 32,
  usersSettled: 33,
  /**
   * Cross-partition transactions: execute at the coordinator, prepare a participant, deliver an outcome, query an
   * outcome.
   */
  txnExecute: 40,
  txnPrepare: 41,
  txnOutcome: 42,
  txnQuery: 43,
  /**
   * To a partition that is locked for a transaction: read its keys; get the next keys that a routing change moves away
   * from it.
   */
  txnRead: 44,
  txnMove: 45,
  /** To a prepared partition: store its final changes. */
  txnStage: 46,
  /** For nodes that hold no replica of the partition; see proto/remote.proto. */
  submit: 60,
  closedRevision: 61,
  readRange: 62,
  readHistory: 63,
  hashKv: 65,
  leaseKeys: 66,
  leaseIds: 67,
  standing: 68,
  readPart: 69,
  /** Get the storage usage under a prefix, and the sizes of some values; see server/quotas. */
  prefixUsage: 130,
  valueSizes: 131,
  /** A batch of `submit` requests. */
  submitMany: 71,
  /** To a group: compare the state hashes of its replicas. */
  stateHash: 72,
  /** A batch of single-key reads; see remote/get-server.ts. */
  getMany: 73,
  getManyAtFollower: 74,
  /**
   * Recovery of partitions without a quorum: an operator's request (to the system group), and one member's part of it
   * (to any member).
   */
  recoverPartitions: 87,
  recoverReplicas: 88,
  /** To a partition: get the grants and ends of its leases since a log index; see proto/changes.proto. */
  leaseChanges: 75,
  /** To a group: get a page of its idempotency records; see proto/changes.proto. */
  idempotencyRecords: 115,
  /** To the leader, or a follower that it names: poll the events of some ranges; see remote/follow-server.ts. */
  followRanges: 78,
  /** Like `hashKv`, without the history. */
  hashKeys: 108,
  /** To a partition: find a key's last deletion (proto/time.proto). */
  lastDeletion: 85,
  /** To the leader of a standby: report its status, or promote it (proto/standby.proto). */
  standby: 86,
  /** To a standby's system group: create partitions. To a partition: get the next keys that leave it (a TxnMove). */
  standbyPartitions: 117,
  standbyLeaving: 118,
  /** To any member: get its report, samples, events, slow requests or logs (proto/diagnostics.proto). */
  memberReport: 91,
  memberSamples: 92,
  memberEvents: 93,
  memberSlowRequests: 94,
  memberLogs: 95,
  /** Usage reports (proto/usage.proto): scan a partition; get the traffic of any member. */
  usageScan: 96,
  usageTraffic: 97,
  /** To any member: get its SpaceReport (proto/peer.proto). */
  memberSpace: 122,
  /** To any member: compact until a write fits into its quota; see kv/history-bound.ts. */
  makeRoom: 123,
  /** To any member: merge a HoldTable (proto/changes.proto), and return the result; see kv/compaction-holds.ts. */
  compactionHolds: 127,
  // The numbers 64, 70 and 107 are reserved.
} as const;
/** Open-ended, because each release may add methods. @internal */
export type PeerMethod = (typeof PeerMethod)[keyof typeof PeerMethod];

/** Runs at the leader. `body` and result are opaque to multiraft. May throw RpcError. */
export type LeaderHandler = (body: Uint8Array) => Promise<Uint8Array> | Uint8Array;

export interface Leadership {
  readonly term: number;
  readonly leader: NodeId;
  readonly isLeader: boolean;
  /** True if `isLeader` and the term's no-op entry is applied. */
  readonly ready: boolean;
}

/**
 * Work in progress, such as cross-partition transactions, that may still write. The leader waits for it before closing
 * a revision, that is, declaring that no more writes come at or below it (B4.2c).
 */
export interface OpenWork {
  /**
   * Calls `fn` when all currently open work has ended, with the index of the last entry that ended it (0 for none), or
   * with undefined if this node can no longer tell. Returns false if nothing is open.
   */
  whenFinished(fn: (index: number | undefined) => void): boolean;
}

export interface EntryOptions {
  /** The entry's revision, if the caller has already obtained one. The command then does not queue for a revision. */
  readonly revision?: number;
  /**
   * The fence of the user table that authorized the request: the revision at which a permission was last revoked. A
   * group with a newer fence rejects the command (U6; see requester.ts).
   */
  readonly fence?: number;
  /** With `onlyInTerm`: called when the entry is in this leader's log, before any later entry is appended. */
  readonly onAppended?: () => void;
  /** The trace context of a command that another node submitted. */
  readonly trace?: TraceContext | undefined;
}

export interface LeaderCallOptions {
  /** Do not retry a request that may have started. Its outcome is then unknown. */
  readonly once?: boolean;
  /** The node that holds the rest of an earlier response. It is tried first, even if it no longer leads. */
  readonly keeper?: NodeId | undefined;
  /** The traced client requests that wait for this request. By default it is the running one, if any. */
  readonly traces?: readonly TraceContext[] | undefined;
}

/** This node's handle to one group, whichever node leads it. */
export interface GroupHandle {
  readonly id: number;
  /** The local replica's store. Unless `isHere`, it may be empty or stale, and services must use `reader`. */
  readonly store: MvccStore;
  /** The local replica's Raft log, including the entries that are not on disk yet. */
  readonly raftLog: Pick<LogReader, 'entries' | 'term'>;
  /** Whether this node holds an active replica. Always true for the system group, and with one partition. */
  readonly isHere: boolean;
  /** Reads the group from the local replica or from the leader. */
  readonly reader: GroupReader;
  /** Registers a listener for changes of `isHere`. */
  onMoved(fn: () => void): void;
  /**
   * Replicates a command and resolves with its outcome once it is applied **on this node**, if it has a replica.
   * Forwards to the leader, and retries when an attempt is known to have had no effect, so a command is never applied
   * twice. Rejects with RpcError (timeout, noLeader, tooManyRequests, stopped).
   *
   * With `onlyInTerm`, only this node appends the command, as leader of that term. It rejects with leaderChanged
   * instead of forwarding or retrying in another term, and only if the command will never be applied.
   */
  propose(
    kind: CommandKind,
    payload: Uint8Array,
    timeoutMs?: number,
    onlyInTerm?: number,
    entry?: EntryOptions,
  ): Promise<ApplyResult>;
  /**
   * Resolves when the local state includes every write acknowledged before this call (ReadIndex). Rejects with
   * replicaGone if there is no local replica; `reader` then reads from the leader. With a sequencer, resolves to a
   * closed revision (no more writes come at or below it) at least as high as any that the node had seen at the time of
   * the call. Otherwise resolves to 0.
   */
  readIndex(timeoutMs?: number): Promise<number>;
  /**
   * The revision at or below which the local replica will apply no more writes, known without contacting the leader.
   */
  readonly closed: ClosedRevision;
  /**
   * True if this node's leader lease (A3) guarantees that no other node leads. Calling it renews the lease in time. On
   * false, use confirmLeadership.
   */
  isLeased(): boolean;
  /**
   * Leader only. Resolves once a quorum has confirmed the leadership after this call. Before that, `onCommitIndex` gets an
   * index that covers all writes acknowledged before this call, which may not be applied yet.
   */
  confirmLeadership(onCommitIndex?: (index: number) => void): Promise<void>;
  /**
   * Like confirmLeadership, and also waits until all writes acknowledged before this call are applied. Unlike
   * readIndex, it does not determine a revision up to which the group's writes are complete.
   */
  confirmState(): Promise<void>;
  /** Runs the leader's handler for `method`, locally or on a peer, and retries across leader changes. */
  callLeader(
    method: PeerMethod,
    body: Uint8Array,
    timeoutMs?: number,
    options?: LeaderCallOptions,
  ): Promise<Uint8Array>;
  /**
   * `keeps` returns true if a request is for the rest of a response that this node gave as leader. It is then served
   * whichever node leads.
   */
  setLeaderHandler(method: PeerMethod, handler: LeaderHandler, keeps?: (body: Uint8Array) => boolean): void;
  readonly leadership: Leadership;
  /** The local replica's term on disk, which may trail that of `leadership`. */
  readonly storedTerm: number;
  /** Registers a listener for changes of `leadership`. */
  onLeadership(fn: (l: Leadership) => void): void;
  /** Resolves when `to` leads; rejects with notLeader, badLeaderTransferee or timeout. */
  transferLeadership(to: NodeId): Promise<void>;
  /** Like transferLeadership, to the voter that leadership/ranking.ts chooses from those that `among` accepts. */
  handOver(reason: Reason, among?: (node: NodeId) => boolean): Promise<void>;
  status(): RaftStatus;
}
