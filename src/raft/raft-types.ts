// Types of the consensus core. See docs/design/raft.md for how a host drives it.

/** A member of the cluster; 0n means "none". */
export type NodeId = bigint;
export const NO_NODE: NodeId = 0n;

export const EntryType = { normal: 0, confChange: 1 } as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

/** One entry of the replicated log. An empty `normal` entry is the no-op of a new leader's term. */
export interface Entry {
  readonly term: number;
  readonly index: number;
  readonly type: EntryType;
  readonly data: Uint8Array;
}

/** A node's persistent state (thesis figure 3.1: currentTerm, votedFor), plus the commit index. */
export interface HardState {
  readonly term: number;
  readonly vote: NodeId;
  readonly commit: number;
}

/** A configuration; `votersOutgoing` is not empty while it is joint (thesis section 4.3). */
export interface ConfState {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  /** Voters of the outgoing half that become learners when the joint configuration is left. */
  readonly learnersNext: readonly NodeId[];
  readonly autoLeave: boolean;
}

export interface SnapshotMeta {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  /** Identifies one transfer of the snapshot's chunks. Chosen by the sending host; 0 if there is no transfer. */
  readonly id: number;
}

export const MessageType = {
  append: 1,
  appendResponse: 2,
  vote: 3,
  voteResponse: 4,
  preVote: 5,
  preVoteResponse: 6,
  heartbeat: 7,
  heartbeatResponse: 8,
  /** Metadata only: the host transfers the state itself, in chunks. */
  snapshot: 9,
  timeoutNow: 10,
  // 11 and 12 are no longer used. A follower asks the leader to transfer leadership to the sender.
  transferLeader: 13,
} as const;
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

export interface Message {
  readonly type: MessageType;
  readonly from: NodeId;
  readonly to: NodeId;
  /** 0 only for messages that belong to no term (none go over the network). */
  readonly term: number;
  readonly logTerm: number;
  readonly index: number;
  readonly commit: number;
  readonly reject: boolean;
  /** On a rejected append: the highest index at which the logs may agree (fast back-off). */
  readonly rejectHint: number;
  /** Marks a vote request that is part of a leadership transfer. Overrides leader stickiness (thesis 4.2.3, 3.10). */
  readonly force: boolean;
  /** On a heartbeat and its response: the ReadIndex round, or 0 for none. On an append: COMMIT_ONLY or 0. */
  readonly context: number;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta | undefined;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface SoftState {
  readonly role: Role;
  readonly leader: NodeId;
}

/** The linearizable read identified by `context` may be served once `index` is applied. */
export interface ReadState {
  readonly context: number;
  readonly index: number;
}

/** Why a proposal or a read was rejected. It had no effect and is safe to retry. */
export type DropReason =
  | 'notLeader'
  | 'noLeader'
  | 'transferring'
  | 'uncommittedFull'
  | 'diskStalled'
  | 'confChangePending'
  | 'readsFull'
  | 'noVoters'
  | 'noopPending';

export type ProposeResult =
  | { readonly ok: true; readonly term: number; readonly firstIndex: number }
  | { readonly ok: false; readonly reason: DropReason };

/** One step of a membership change. Several together make a joint change. */
export interface ConfChange {
  readonly type: 'addVoter' | 'addLearner' | 'remove';
  readonly node: NodeId;
}

/**
 * What the host has to do, in this order: send `messages` (at any time); write `hardState`,
 * `snapshot` and `entries` durably as one; then send `messagesAfterPersist` and call
 * `persisted`; apply `committed` in order, then call `applied`.
 */
export interface Ready {
  readonly softState: SoftState | undefined;
  readonly hardState: HardState | undefined;
  /** To append; entries already stored from entries[0].index on are replaced. */
  readonly entries: readonly Entry[];
  /** A snapshot to install before any later entry is applied. The host already has its chunks. */
  readonly snapshot: SnapshotMeta | undefined;
  readonly messages: readonly Message[];
  readonly messagesAfterPersist: readonly Message[];
  /**
   * Entries that are committed and locally durable, so they may be applied. Never beyond what was reported as
   * persisted.
   */
  readonly committed: readonly Entry[];
  readonly readStates: readonly ReadState[];
  /** Contexts of reads that were dropped because leadership was lost. The host should retry them. */
  readonly readsDropped: readonly number[];
  /** False when nothing in the write needs to be synced. */
  readonly mustSync: boolean;
}

/** The stored part of the log, read synchronously by the core. */
export interface LogReader {
  /** First index that is still stored (snapshot index + 1). */
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Term of an entry in [firstIndex - 1, lastIndex]; undefined outside. */
  term(index: number): number | undefined;
  /**
   * Entries [lo, hi), limited to `bytesMax` but always at least one. With a finite limit, may also stop early if
   * reading more would be slow.
   */
  entries(lo: number, hi: number, bytesMax: number): readonly Entry[];
  /** Whether the entry would have to be read from disk. If this method is absent, all entries are in memory. */
  mustRead?(index: number): boolean;
  /** Metadata of the newest snapshot point, which is sent to a follower that is too far behind. */
  snapshot(): SnapshotMeta;
}

/** Flags that describe a node's disks. A stalled node accepts no entries; a full one may soon be stalled. */
export const DiskState = { sound: 0, full: 1, stalled: 2 } as const;
/** The bits of these flags. The higher bits of a node's report say how slow its syncs are (multiraft/disk-policy.ts). */
export const DISK_FLAGS = DiskState.full | DiskState.stalled;

export interface RaftConfig {
  readonly id: NodeId;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly log: LogReader;
  readonly hardState: HardState;
  readonly confState: ConfState;
  /** Applied index that the state machine starts from. */
  readonly applied: number;
  /** Returns a uniform integer in [0, bound). Used to randomize election timeouts. */
  readonly random: (bound: number) => number;
  /**
   * Ticks since the host's groups last sent their heartbeats together, so that a new leader can align with them.
   * Default 0.
   */
  readonly heartbeatPhase?: () => number;
  /** The DiskState flags that a node last reported, if any. Default: all disks are sound. */
  readonly diskOf?: (id: NodeId) => number | undefined;
  /** The best of these active voters for a leader that abstains or has lost its vote. Default: the longest log. */
  readonly chooseSuccessor?: (voters: readonly NodeId[]) => NodeId | undefined;
  /** Whether appends to a node are still queued in the transport, where heartbeats overtake them. Default: never. */
  readonly hasQueuedAppends?: (id: NodeId) => boolean;
  /** Whether learners need a command only with the next heartbeat, ReadIndex round or other entry. Default: never. */
  readonly mayDelayForLearners?: ((command: Uint8Array) => boolean) | undefined;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  readonly appendBytesMax: number;
  readonly inflightAppendsMax: number;
  readonly inflightAppendBytesMax: number;
  readonly uncommittedBytesMax: number;
  readonly committedBytesPerReadyMax: number;
  readonly readIndexPendingMax: number;
}

export interface Progress {
  readonly match: number;
  readonly next: number;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  /** The follower has responded to this leader within an election timeout. */
  readonly recentlyActive: boolean;
  readonly learner: boolean;
  readonly inflight: number;
  readonly pendingSnapshot: number;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly term: number;
  readonly vote: NodeId;
  readonly role: Role;
  readonly leader: NodeId;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly conf: ConfState;
  /** On a leader: the log may contain an unapplied configuration change. */
  readonly confPending: boolean;
  readonly transferee: NodeId;
  /** Empty unless leader. */
  readonly progress: ReadonlyMap<NodeId, Progress>;
}

/** Which parts of the leader's log its followers still need. */
export interface FollowerNeeds {
  /** Highest index that every member is known to have on disk. */
  readonly deliveredTo: number;
  /** Some active follower still needs the entries after this index. Infinity if no follower is active. */
  readonly neededAfter: number;
}

/**
 * One replica of one group. It uses no I/O, clocks or promises: the host calls the input methods, then `ready()`.
 * Implemented by raft/raft.ts.
 */
export interface RaftCore {
  readonly id: NodeId;
  readonly term: number;
  readonly role: Role;
  readonly leader: NodeId;
  readonly commit: number;
  /** Last index of the log, including entries that are not stored yet. */
  readonly lastIndex: number;
  /** Undefined unless this node is the leader. */
  readonly needs: FollowerNeeds | undefined;
  /** This node is a leader that has applied its term's no-op, so it may serve reads (thesis 6.4). */
  readonly leaderReady: boolean;
  /**
   * This node is a leader with no outstanding work: its whole log is replicated to every member, committed and applied,
   * and no read, membership change or leadership transfer is in progress.
   */
  readonly settled: boolean;
  /** Remaining time of the leader lease, during which no other node can lead. See leased.ts. */
  readonly leaseLeftMs?: number;
  /** Members that a leader replicates to; empty unless leader. */
  readonly followers: readonly NodeId[];
  tick(): void;
  /**
   * Resumes after the host has skipped ticks. On a follower, `silentTicks` is the time since the host last knew that
   * the leader was still leading. A leader treats its followers as inactive until they respond again.
   */
  resume(silentTicks: number): void;
  step(message: Message): void;
  /** Succeeds only on the leader. Forwarding is the host's job, so a proposal is never dropped silently. */
  propose(data: readonly Uint8Array[]): ProposeResult;
  proposeConfChange(changes: readonly ConfChange[]): ProposeResult;
  /** Leaves a joint configuration that was entered without autoLeave. */
  proposeLeaveJoint(): ProposeResult;
  /** Called for each applied confChange entry; returns the new configuration. */
  applyConfChange(entry: Entry): ConfState;
  /**
   * Starts a ReadIndex round on the leader. The result is a ReadState with this `context`, which must be > 0 and unique
   * for the life of this core. All calls before the next ready() share one round.
   */
  readIndex(context: number): { readonly ok: true } | { readonly ok: false; readonly reason: DropReason };
  transferLeadership(to: NodeId): ProposeResult | { readonly ok: true };
  /**
   * While true, this replica votes and replicates but does not lead: it transfers leadership and proposes nothing. It
   * campaigns only if its longer log keeps the others from winning, in order to replicate that log.
   */
  abstain(abstains: boolean): void;
  /** Starts a (pre-)election immediately, as if the election timeout had passed. */
  campaign(): void;
  /**
   * Reports a lost connection to `node`. If that is the leader, this replica forgets it and campaigns after
   * `delayTicks` (by default a few, chosen at random). Pre-vote keeps this from disrupting a healthy leader.
   */
  peerLost(node: NodeId, delayTicks?: number): void;
  /** Reports that an append to `node` could not be sent. The leader then probes that follower. */
  reportUnreachable(node: NodeId): void;
  /** Reports whether a snapshot's chunks were delivered to `node` and installed. */
  reportSnapshot(node: NodeId, ok: boolean): void;
  hasReady(): boolean;
  /**
   * Everything new since the last call. The host may call this again before the previous Ready is persisted.
   * `moreToCome`: more proposals follow soon, so the new commit index can be sent with them.
   */
  ready(moreToCome?: boolean): Ready;
  /** Entries up to (term, index) and the hard state of that Ready are durable. */
  persisted(term: number, index: number): void;
  /** The host installed the snapshot of a Ready. */
  snapshotInstalled(meta: SnapshotMeta): void;
  applied(index: number): void;
  /**
   * Resets this replica after the host has deleted its log and state because the group no longer includes it. It
   * continues as an empty replica that keeps only its term and vote.
   */
  forget(): void;
  status(): RaftStatus;
}
