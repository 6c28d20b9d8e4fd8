// Some code runs only when certain requests, limits and faults meet. Independent draws rarely combine them, so half of the
// seeds have a focus, which adds one such combination to what the seed draws anyway.

import type { LimitName } from '../../../src/limits.js';
import type { FaultKind } from '../../nemesis/types.js';
import type { Profile } from '../model/profile.js';

export interface Focus {
  readonly name: string;
  readonly nodes?: readonly number[];
  /** Whether all members report a high utilization. */
  readonly isBusy?: boolean;
  /** Whether the memory accounts of callers are often full. */
  readonly fillsAccounts?: boolean;
  readonly partitions?: readonly number[];
  readonly replicationFactor?: number;
  readonly grows?: boolean;
  readonly sharedLimits?: readonly LimitName[];
  /** Local limits, which each member draws from their test ranges. */
  readonly limits: readonly LimitName[];
  readonly faults: readonly FaultKind[];
  readonly weights?: Partial<Profile['weights']>;
  readonly chances?: Partial<Profile['chances']>;
  readonly profile?: Partial<Omit<Profile, 'weights' | 'chances'>>;
}

const SWEEPS: readonly LimitName[] = [
  'massDeletionKeys',
  'massDeletionSliceKeys',
  'historyRevisionEventsMax',
  'flushRecords',
];
const LEASE_WEIGHTS = { grant: 8, revoke: 10, keepAlive: 25, timeToLive: 8, put: 30, txn: 5 };
const MANY_WATCHES = { watchStreams: 5, watchesPerStream: 6, watchActionChance: 0.3 };

export const FOCUSES: readonly Focus[] = [
  {
    name: 'leases across partitions',
    partitions: [2, 3, 4],
    limits: [
      'leaseStubCheckIntervalMs',
      'leaseRevocationsPerSecondMax',
      'leaseKeysUnsortedMax',
      'leaseTurnKeys',
      'leaseCutKeysMax',
    ],
    faults: ['moveLeader', 'moveSlots', 'delay', 'reset', 'isolate'],
    weights: LEASE_WEIGHTS,
    chances: { lease: 0.9, shortTtl: 0.5, fillLease: 0.1 },
    profile: { folders: 4, keys: 40 },
  },
  {
    name: 'leases while the cluster grows',
    partitions: [3, 4],
    grows: true,
    limits: ['leaseStubCheckIntervalMs'],
    faults: ['moveSlots', 'moveSlots', 'delay', 'slowDisk', 'block'],
    weights: { ...LEASE_WEIGHTS, grant: 30 },
    chances: { lease: 0.7, shortTtl: 0.3, fillLease: 0 },
    profile: { folders: 4, keys: 20 },
  },
  {
    name: 'large responses from other members',
    partitions: [2],
    replicationFactor: 1,
    sharedLimits: ['applyReadKeysMax', 'applyReadBytesMax'],
    limits: [],
    faults: ['moveReplica'],
    weights: { txn: 30, putMany: 5, deleteMany: 8 },
    chances: { wide: 0.6, rangeInTxn: 0.5, prevKv: 0.7, idempotent: 0.3, lease: 0.05 },
    profile: { folders: 1, keys: 60 },
  },
  {
    name: 'leases during sweeps',
    partitions: [1, 1, 2],
    limits: [...SWEEPS, 'sweepSliceBytes', 'sweepMergeKeys'],
    faults: ['slowDisk', 'slowDisk', 'moveLeader'],
    weights: { ...LEASE_WEIGHTS, putMany: 4, deleteMany: 4 },
    chances: { lease: 0.8, shortTtl: 0.3, fillLease: 1 },
    profile: { keys: 100 },
  },
  {
    name: 'slow watches of large revisions',
    limits: [
      ...SWEEPS,
      'watchSliceEvents',
      'watchStreamBufferBytesMax',
      'watchBlockedStreamsBytes',
      'watchCatchUpEvents',
      'watchCatchUpSkippedBytes',
      'keySummaryBlocks',
    ],
    faults: ['clientsDelay', 'slowDisk'],
    weights: { putMany: 4, deleteMany: 6, compact: 3 },
    chances: { slowWatch: 1, wide: 0.3 },
    profile: { ...MANY_WATCHES, keys: 60 },
  },
  {
    name: 'reads and watches without a local replica',
    partitions: [2, 3],
    replicationFactor: 1,
    limits: [
      'remoteFollowBytesMax',
      'remoteResponseBytesMax',
      'remoteCursorsMax',
      'historyRevisionEventsMax',
      'txnReadPageKeys',
    ],
    faults: ['moveReplica', 'moveReplica', 'delay', 'reset', 'diskFills'],
    weights: { list: 20, putMany: 3, deleteMany: 3, compact: 3 },
    chances: { wide: 0.4, rangeInTxn: 0.5, prevKv: 0.5 },
    profile: MANY_WATCHES,
  },
  {
    name: 'gets at the followers of busy leaders',
    nodes: [5, 5, 6],
    partitions: [2, 2, 3],
    replicationFactor: 3,
    grows: false,
    isBusy: true,
    limits: ['batchedReadsMax', 'unbatchedGetsMs'],
    faults: ['moveLeader', 'moveReplica', 'slowDisk', 'delay'],
    weights: { get: 250, put: 60, txn: 5 },
    chances: { past: 0.01, filter: 0.01, recentKey: 0.5 },
    profile: { folders: 4, keys: 20, callers: 150 },
  },
  {
    name: 'serializable reads at members without a quorum',
    partitions: [2, 3, 4],
    replicationFactor: 3,
    grows: false,
    limits: [],
    faults: ['isolate', 'isolateLeader', 'halves'],
    weights: { put: 60, list: 60, get: 20 },
    chances: { serializable: 0.95, wide: 0.5, past: 0.01 },
    profile: { folders: 4, keys: 20, callers: 100 },
  },
  {
    name: 'waits for memory',
    partitions: [1, 2, 3],
    fillsAccounts: true,
    limits: ['smallCallBytes', 'largeMessageBytes', 'memoryTickBytes'],
    faults: ['moveSlots', 'moveReplica', 'moveReplica', 'moveLeader'],
    weights: { get: 40, list: 20, readTxn: 10, put: 30, txn: 8 },
    chances: { wide: 0.3, rangeInTxn: 0.4, prevKv: 0.5 },
    profile: { keys: 40, valueBytesMax: 4_000, callers: 60 },
  },
  {
    name: 'key moves that fall behind',
    partitions: [2, 3],
    limits: [
      'movePageKeys',
      'movePageScanKeys',
      'idempotencyPageBytes',
      'moveDebtBytesMax',
      'moveThrottleMs',
      'moveStallsRepeat',
      'moveLeasesMs',
    ],
    faults: ['moveSlots', 'moveSlots', 'moveLeader', 'lateOutcomes'],
    chances: { idempotent: 0.7, lease: 0.5 },
    profile: { folders: 8 },
  },
  {
    name: 'large transactions',
    partitions: [2, 4],
    limits: ['txnChangesBytesMax', 'txnResponseBytesMax', 'txnPrepareTimeoutMsMin', 'txnOutcomePollMs'],
    faults: ['moveLeader', 'lateOutcomes', 'reset', 'slowDisk'],
    weights: { txn: 60, putMany: 5 },
    chances: { wide: 0.3, rangeInTxn: 0.5, idempotent: 0.5, prevKv: 0.5 },
    profile: { folders: 6, valueBytesMax: 4_000, keyPaddingBytes: 1_000 },
  },
  {
    name: 'full queues',
    limits: [
      'uncommittedBytesMax',
      'proposalsQueueMin',
      'proposalWindowMin',
      'leaseCallsPendingMax',
      'leaseStubsMax',
      'txnsWaitingMax',
    ],
    faults: ['slowDisk', 'delay', 'diskFills', 'hungDisk'],
    weights: LEASE_WEIGHTS,
    profile: { callers: 200, leases: 30, valueBytesMax: 4_000 },
  },
  {
    name: 'fragments across reconnections',
    limits: ['peerFrameBytesMax', 'peerWindowFirstBytes', 'snapshotChunkBytes'],
    faults: ['narrowLinks', 'repeatedResets', 'stalls', 'blackhole', 'moveLeader'],
    weights: { txn: 20, grant: 3, revoke: 3, keepAlive: 8 },
    profile: { valueBytesMax: 4_000 },
  },
  {
    name: 'damage in compacted data',
    partitions: [1],
    limits: ['segmentBlockBytes', 'flushRecords', 'inlineValueBytesMax'],
    faults: ['flipBit'],
    weights: { put: 100, compact: 3 },
    profile: { keys: 100, skew: 5 },
  },
];
