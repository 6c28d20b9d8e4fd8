// Limits of Raft, its log, snapshots and the traffic between members. Use them through src/limits.ts.

import { CONTRACT, fixed, local, NO_BRANCH, REAL_IO, SAFETY, SETTING, TIMEOUT } from './declare.js';
import { KiB, MiB } from './units.js';

export const replicationLimits = {
  /** Total bytes of the entries in one append message, and of the commands in one request that forwards them. */
  appendBytesMax: local(1 * MiB, [100, 2_000]),
  /** Raft: how far the term of a message may exceed that of its receiver, which is 0 for a new replica. */
  termSkipMax: fixed(2 ** 33, SAFETY),
  /** Raft: append messages in flight to one follower. */
  inflightAppendsMax: local(256, [1, 4]),
  inflightAppendBytesMax: local(16 * MiB, [200, 5_000]),
  /** Raft: bytes of uncommitted entries; beyond this, proposals are dropped. */
  uncommittedBytesMax: local(64 * MiB, [2_000, 20_000], 'rejects'),
  /** Raft: bytes of committed entries in one Ready. */
  committedBytesPerReadyMax: local(4 * MiB, [100, 2_000]),
  /** Raft: ReadIndex rounds that wait for their quorum. */
  readIndexPendingMax: local(4_096, [1, 4], 'rejects'),

  /** Log entries kept for slow followers after a snapshot point (etcd: 5,000 catch-up entries). */
  logCatchUpEntries: fixed(5_000, SETTING),
  /**
   * Log entries that are still needed are retained up to this multiple of the normal retention, so that a reader that never
   * catches up cannot fill the disk.
   */
  logRetentionFactorMax: local(10, [1, 3]),
  /** The bounds of the budget for the logs of all groups of a node. Between them, it follows the free space. */
  logBytesMin: local(2 * MiB, [5_000, 20_000]),
  logBytesMax: local(256 * MiB, [20_000, 200_000]),
  /** Bytes of recent log entries cached in memory, in total for all groups of a node. */
  logCacheBytesMax: local(16 * MiB, [500, 5_000]),

  /** Bytes of state in one message: of a snapshot, or of the keys that a partition recovery restores. */
  snapshotChunkBytes: local(256 * KiB, [200, 2_000]),
  /** Snapshots that a node sends to one peer concurrently. A joining member needs a snapshot of every group. */
  snapshotsPerPeerMax: local(4, [1, 2]),
  /** Snapshot chunks sent and not yet acknowledged by the transport. */
  snapshotChunksInFlightMax: local(8, [1, 3]),
  /** Cluster snapshots that one node streams to clients concurrently. Each holds a storage snapshot open. */
  snapshotsForClientsMax: fixed(4, CONTRACT),
  /** Bytes that a cluster snapshot reads ahead in each partition without a local replica. */
  snapshotPartAheadBytes: local(MiB, [50, 5_000]),
  /** Leases or key changes in one block of a cluster snapshot. A block also ends at `snapshotChunkBytes`. */
  snapshotBlockRecords: local(500, [1, 5]),

  /** A member that is being removed keeps participating for this long, so that its clients can switch to other members. */
  removedMemberDrainMs: fixed(300, CONTRACT),
  /** How long a joining node keeps contacting the existing members before it gives up. */
  joinTimeoutMs: fixed(10_000, TIMEOUT),
  /** etcd's HealthInterval: a member counts as healthy once it has been connected for this long. */
  healthyAfterMs: fixed(5_000, CONTRACT),
  /** Default of --max-learners, as in etcd. */
  learnersMax: fixed(1, SETTING),

  /** Bytes queued for one peer; beyond this, Raft messages to the peer are dropped (Raft retransmits them). */
  peerQueueBytesMax: fixed(64 * MiB, 'It must exceed the largest message.'),
  /** Bytes of data in one frame. Larger messages are sent in fragments. */
  peerFrameBytesMax: local(2 * MiB, [300, 5_000]),
  /** The first and the largest size of a stream's window, which limits its unacknowledged data. */
  peerWindowFirstBytes: local(32 * KiB, [1_000, 10_000]),
  peerWindowBytesMax: local(16 * MiB, [64 * KiB, 256 * KiB]),
  /** The window aims to delay control messages by no more than this. */
  peerQueueDelayMs: fixed(100, NO_BRANCH),
  /** Total bytes of partially received frames from all peers; a peer whose frame exceeds this is disconnected. */
  peerFramesAssemblingBytesMax: fixed(512 * MiB, REAL_IO),
  /** Requests to one peer, such as forwarded client requests, that await a response. */
  peerCallsPendingMax: local(50_000, [8, 64], 'rejects'),

  /**
   * Bytes of keys and values in one response to a node that has no replica. Larger responses are sent in parts, and at most
   * `remoteCursorsMax` of them may be unfinished.
   */
  remoteResponseBytesMax: local(4 * MiB, [100, 1_000]),
  remoteCursorsMax: local(64, [1, 4], 'rejects'),
  /** A long poll for events from a node without a replica gets a response after this time even if there are no events. */
  remoteFollowMs: fixed(2_000, TIMEOUT),
  /** Bytes of events that a partition's leader keeps in memory until those nodes have fetched them. */
  remoteFollowBytesMax: local(16 * MiB, [100, 5_000]),

  /** Peers that get closed revisions per heartbeat. Larger clusters rotate, to avoid a quadratic number of messages. */
  closedRevisionPeersPerBeat: local(4, [1, 2]),
  /** Maximum claims per group that wait for their index. Beyond that, a new claim replaces the newest one. */
  closedRevisionsWaitingMax: local(4, [2, 3]),
  /**
   * Maximum batches read by one size-limited `entries` call, or one step of log cleaning. Reads block the event loop,
   * and a batch may hold only one entry of the group.
   */
  logBatchesReadMax: local(64, [1, 4]),
  /** The initial size of the buffer for a batch of the log. */
  logBufferFirstBytes: local(64 * KiB, [64, 256]),
  /** A buffer larger than this is freed after its batch. */
  logBufferKeptBytes: local(4 * MiB, [256, 2_000]),
  /** A batch of this size accepts no more writes, because reading one entry reads its whole batch. */
  logBatchBytes: local(1 * MiB, [100, 2_000]),
  /** Number of recently read batches that are cached. Old entries are usually read sequentially. */
  logCachedBatches: local(4, [1, 2]),
  /** Voters of the system group in a larger cluster, unless the replication factor is higher. */
  systemVoters: fixed(5, SAFETY),
  /** The interval at which a leadership transfer checks for its outcome. */
  leaderTransferPollMs: fixed(5, NO_BRANCH),
} as const;
