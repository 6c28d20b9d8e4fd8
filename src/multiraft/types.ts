// A group as the services of a node see it: replicate, read, ask the leader.

import type { MvccStore } from '../mvcc/store.js';
import type { ApplyResult, CommandKind } from '../mvcc/types.js';
import type { NodeId, RaftStatus } from '../raft/types.js';
import type { ReplicaReader } from './remote/replica-reader.js';
import type { ClosedRevision } from './replica/closed-revision.js';

/** Requests that only a group's leader can answer; see multiraft/transport/wire.ts for their bodies. */
export const PeerMethod = {
  propose: 1,
  readIndex: 2,
  leaseKeepAlive: 3,
  leaseTimeToLive: 4,
  snapshotChunk: 5,
  /** Of the system group: revisions, or the newest one. */
  sequence: 6,
  /** Of the system group: a MemberChange, checked and replicated. */
  changeMember: 7,
  /** Of the system group, about placement: where replicas are, one move, balancing. See proto/hexkeep.proto. */
  placementRing: 8,
  placementMove: 9,
  placementBalance: 10,
  /** Of a partition: how its replicas are. */
  replicas: 11,
  /** Of a node, not of a group: Notice (proto/peer.proto). */
  notice: 12,
  /** Of a partition: attach keys to leases with another home; cut leases off; attach nothing more to them. */
  leaseAttach: 20,
  leaseCut: 21,
  leaseSettle: 24,
  /** Of a lease's home: its holder is gone. */
  leaseAbandon: 25,
  /** Of a lease's home: register a partition; which incarnation there is. */
  leaseRegister: 22,
  leaseIncarnation: 23,
  /** Of a lease's home: a partition wants to reopen its stub. */
  leaseReopen: 26,
  /** Routing rules: of the system group, a change; of a partition, to follow one. See proto/routing.proto. */
  routingChange: 30,
  routingFollow: 31,
  /** Of the system group: may this member serve; does every member know a change of users? See auth/permits.ts. */
  usersPermit: 32,
  usersSettled: 33,
  /** Transactions over partitions: at the coordinator, at a participant, about an outcome, for one. */
  txnExecute: 40,
  txnPrepare: 41,
  txnOutcome: 42,
  txnQuery: 43,
  /** Of a prepared participant: what it holds; the next keys that a change of routing takes from it. */
  txnRead: 44,
  txnMove: 45,
  /** For nodes that hold no replica of the partition; see proto/remote.proto. */
  submit: 60,
  closedRevision: 61,
  readRange: 62,
  readHistory: 63,
  follow: 64,
  hashKv: 65,
  leaseKeys: 66,
  leaseIds: 67,
  standing: 68,
  readPart: 69,
  /** What lies below a prefix: see server/limits/usage.ts. */
  usage: 70,
  /** As `submit`, several; only of a node with PeerFeature.submitMany. */
  submitMany: 71,
  /** Of a group: the comparison of its replicas' state hashes. */
  stateHash: 72,
} as const;
export type PeerMethod = (typeof PeerMethod)[keyof typeof PeerMethod];

/** Runs at the leader. `body` and result are opaque to multiraft. May throw RpcError. */
export type LeaderHandler = (body: Uint8Array) => Promise<Uint8Array> | Uint8Array;

export interface Leadership {
  readonly term: number;
  readonly leader: NodeId;
  readonly isLeader: boolean;
  /** isLeader, and the no-op of the term is applied. */
  readonly ready: boolean;
}

/** What closing a revision must wait for beside the group's log and its asks (B4.2c). */
export interface OpenWork {
  /**
   * Calls back when everything that is open now has ended: with the index of the last entry that ended it (0: none),
   * or undefined when that can not be told here any more. False: nothing is open.
   */
  whenFinished(fn: (index: number | undefined) => void): boolean;
}

export interface EntryOptions {
  /** What the entry carries, for who has asked for it by himself; such a command waits for no other. */
  readonly revision?: number;
  /** U6: under which the request was authorized; see requester.ts. */
  readonly fence?: number;
  /** With `onlyInTerm`: called when it is in this leader's log, before anything else gets behind it. */
  readonly onAppended?: () => void;
}

/** One group on this node, whichever node leads it. */
export interface GroupHandle {
  readonly id: number;
  /** The replica of this node. Unless `isHere` it may be empty, or old: services read by `reader` instead. */
  readonly store: MvccStore;
  /** Whether this node holds a replica that takes part. Always, for the system group and with one partition. */
  readonly isHere: boolean;
  /** Reads of the group, wherever its replicas are. */
  readonly reader: ReplicaReader;
  /** Called after every change of `isHere`. */
  onMoved(fn: () => void): void;
  /**
   * Replicates a command and resolves with its outcome once it is applied **on this node**, if it has a replica.
   * Forwards to the leader, and repeats by itself where the first attempt is known to be void
   * (never applied twice). Rejects with RpcError (timeout, noLeader, tooManyRequests, stopped).
   *
   * With `onlyInTerm` the command is appended only by this node as leader of that term, never forwarded
   * or repeated in another: it rejects with leaderChanged where it would have to be.
   */
  propose(
    kind: CommandKind,
    payload: Uint8Array,
    timeoutMs?: number,
    onlyInTerm?: number,
    entry?: EntryOptions,
  ): Promise<ApplyResult>;
  /**
   * Resolves when this node's applied state holds everything acknowledged before this call (ReadIndex). Rejects with
   * replicaGone where there is none, or none any more: `reader` reads elsewhere then.
   * With a sequencer: to a revision at which, or before which, nothing is still to come in this group, and which is
   * at least what the node knew when this was called. Else to 0.
   */
  readIndex(timeoutMs?: number): Promise<number>;
  /** What is known of this node's state without asking anybody. */
  readonly closed: ClosedRevision;
  /**
   * Nobody else leads now: this node's lease says so (A3), which is renewed in time while this is asked. Else nothing is known, see
   * confirmLeadership.
   */
  isLeased?(): boolean;
  /** At the leader only: resolves after a quorum confirmed leadership since this call. */
  confirmLeadership(): Promise<void>;
  /** The same, and this node's applied state holds everything acknowledged before this call: readIndex without closing a revision. */
  confirmState(): Promise<void>;
  /**
   * Runs the leader's handler for `method`, here or over the node-to-node stream, again while leaders change.
   * `once`: never again where it may have begun; the outcome is open then.
   * `keeper`: who has answered before and keeps the rest, whether or not it still leads. Others are asked when it does not.
   */
  callLeader(
    method: PeerMethod,
    body: Uint8Array,
    timeoutMs?: number,
    once?: boolean,
    keeper?: NodeId,
  ): Promise<Uint8Array>;
  /** `keeps`: what a body asks for is the rest of an answer that this node gave as leader, and is served whoever leads. */
  setLeaderHandler(method: PeerMethod, handler: LeaderHandler, keeps?: (body: Uint8Array) => boolean): void;
  readonly leadership: Leadership;
  /** Called after every change of `leadership`. */
  onLeadership(fn: (l: Leadership) => void): void;
  /** Resolves when `to` leads; rejects with notLeader, badLeaderTransferee or timeout. */
  transferLeadership(to: NodeId): Promise<void>;
  status(): RaftStatus;
}
