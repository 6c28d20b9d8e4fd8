// Limits of authentication, quotas, the audit log and metrics. Use them through src/limits.ts.

import { CONTRACT, fixed, local, NO_BRANCH, POLICY, REAL_IO, REPORTING, SAFETY, TIMEOUT } from './declare.js';
import { KiB, MiB } from './units.js';

export const accessLimits = {
  /** Total bytes of a cluster's users, roles and permissions. They form one record, which a flush rewrites after a change. */
  usersBytesMax: fixed(8 * MiB, CONTRACT),
  /** Hash and HashKV requests that a node serves concurrently. */
  stateHashRequestsMax: local(4, [1, 2]),
  /** Password hashes that a node computes concurrently (each takes a thread and 16 MiB), and hashes that may be queued. */
  passwordHashesMax: fixed(2, 'Simulations replace the password hash with an instant one.'),
  passwordHashesWaitingMax: fixed(1_000, 'Simulations replace the password hash with an instant one.'),
  /** Leases whose ownership check is cached on one stream; at this size the cache is cleared. */
  leasesCheckedMax: local(100_000, [1, 3]),
  /** Verified auth tokens that a node caches, so that it checks each signature only once. */
  tokensCachedMax: local(10_000, [1, 3]),

  /** Named limits (rate limits and quotas) in a cluster. */
  callLimitsMax: fixed(256, CONTRACT),
  /** Metrics: how often each peer is probed, and after what time without a response each interval counts as a failure. */
  peerProbeIntervalMs: fixed(1_000, REPORTING),
  peerProbeOverdueMs: fixed(3_000, REPORTING),
  /** Metrics: the most lock candidates whose waits a member measures at once, and the longest key of one. */
  lockCandidatesMeasuredMax: fixed(32_768, REPORTING),
  lockKeyMeasuredBytesMax: fixed(256, REPORTING),
  /** Metrics: a response of this size or more counts as large. */
  largeResponseBytes: fixed(1 * MiB, REPORTING),
  /**
   * A lock or election request reserves quota until this member applies the write of its key, and at most for this
   * long.
   */
  quotaReservationMsMax: fixed(1_000, SAFETY),
  /** A request that only exceeds a quota together with writes in flight is told to retry after this time. */
  quotaRetryMs: fixed(50, NO_BRANCH),
  /** `Limits.List` and `Limits.Get` wait this long for scans of quota usage that are still running. */
  quotaUsageWaitMs: fixed(1_000, TIMEOUT),
  /**
   * The reserve beyond a quota, for work that frees space: this fraction of the quota, and at least these amounts. The
   * minimums leave room for some hundred running jobs, and for the sessions of their workers.
   */
  quotaReserveFraction: fixed(0.1, CONTRACT),
  quotaReserveKeysMin: fixed(1_024, CONTRACT),
  quotaReserveLeasesMin: fixed(64, CONTRACT),
  quotaReserveBytesMin: fixed(1 * MiB, CONTRACT),
  /** Callers that one limit tracks separately; beyond this, the oldest is evicted. */
  callersCountedMax: fixed(10_000, SAFETY),

  /** Bytes of audit records waiting to be written; further records are dropped. */
  auditWaitingBytesMax: fixed(16 * MiB, REAL_IO),
  /** Key ranges listed in one audit record, and characters of each key. The record states how many were omitted. */
  auditRangesMax: fixed(128, REPORTING),
  auditKeyCharactersMax: fixed(1_024, REPORTING),
  /** Characters of a user name, common name or other name in a record. */
  auditNameCharactersMax: fixed(256, REPORTING),
  /** Encoded bytes of one list of ranges in a record, and the same for a refused request. A list has at least one range. */
  auditListBytesMax: fixed(16 * KiB, REPORTING),
  auditRefusedListBytesMax: fixed(1 * KiB, REPORTING),
  /** Encoded bytes of deleted keys in all records of one request or lease; further deletions are only counted. */
  auditDeletedBytesMax: fixed(4 * MiB, REPORTING),
  /** Completed lease revocations whose user the audit log remembers, for replicas that apply them late. */
  auditRevocationsKeptMax: fixed(1_024, REPORTING),
  /** Bytes of records of refused requests for each caller and window; further requests are counted in a summary. */
  auditRefusalBytesMax: fixed(16 * KiB, REPORTING),
  auditRefusalWindowMs: fixed(60_000, REPORTING),
  /**
   * Unauthenticated addresses that each get their own allowance of audit records in one window; all further addresses
   * share one allowance.
   */
  auditAnonymousCallersMax: fixed(16, REPORTING),
  /** Combinations of method, code and login name that one summary lists. */
  auditSummaryKindsMax: fixed(16, REPORTING),

  /** A call that waits longer than this for its request or for memory shows its token again: it may have expired. */
  identityReusedMsMax: local(100, [0, 1]),
  /** A cluster that can reach its missing member contacts it well within this time after that member's start. */
  firstContactMs: fixed(60_000, POLICY),
} as const;
