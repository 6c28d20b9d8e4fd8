// Limits of leases, locks and elections. Use them through src/limits.ts.

import { CONTRACT, fixed, local, NO_BRANCH, REAL_IO, REPORTING, shared, TIMEOUT } from './declare.js';
import { MiB } from './units.js';

export const leaseLimits = {
  leaseTtlSecondsMax: fixed(9_000_000_000, CONTRACT),
  /** The minimum TTL of a lease that is granted in milliseconds (hexkeep.v1.Sessions). */
  leaseTtlMsMin: fixed(100, CONTRACT),
  /** Lease revocations that the leader proposes per second (etcd's figure). */
  leaseRevocationsPerSecondMax: local(1_000, [20, 100], 'slows'),
  /** The keys of ending leases that a member has in the log at a time, in each lane of src/lease/turns.ts. */
  leaseTurnKeys: local(1_000, [2, 20], 'slows'),
  /** A lane admits `leaseTurnKeys` more for each such time that its next lease has waited. */
  leaseTurnGrowthMs: local(60_000, [100, 1_000]),
  /** For each lane, the time after which a turn ends even if its keys are not deleted yet. */
  leaseSmallTurnMsMax: fixed(250, TIMEOUT),
  leaseLargeTurnMsMax: fixed(1_000, TIMEOUT),
  leaseSweptTurnMsMax: fixed(5_000, TIMEOUT),
  /** The shortest turn, and the longest pause at its end. */
  leaseTurnMsPerKeyMin: fixed(0.02, NO_BRANCH),
  leaseTurnRestMsMax: fixed(1_000, NO_BRANCH),
  /** The keys that a partition deletes at a time for one request of a home. */
  leaseCutKeysMax: local(4_000, [1, 20], 'slows'),
  leasesMax: shared(2_000_000, [20, 100], 'rejects'),
  /** Keep-alive requests on one node that await the leader's response. Time-to-live requests and revocations each have a limit of the same size. */
  leaseCallsPendingMax: local(100_000, [2, 16], 'rejects'),
  /** Requests on one node that wait for a lock. Election campaigns have a separate limit of the same size. */
  lockWaitersMax: local(100_000, [2, 8], 'rejects'),
  /**
   * The Lock and Election services each log at most one warning in this time about an unrelated key that blocks a queue
   * of waiters.
   */
  foreignKeyLogIntervalMs: fixed(60_000, REPORTING),
  /** Leader values queued for one election observer; beyond this, the oldest is dropped. */
  observedEventsMax: local(256, [1, 5]),
  /** Lease IDs batched into one message to the leader, and such messages in flight. */
  leaseCallsPerMessageMax: local(4_096, [1, 5]),
  leaseMessagesInFlightMax: local(16, [1, 3]),
  /** Leases of which a member remembers that partitions without a local replica have their stubs. */
  acceptedLeasesMax: local(100_000, [1, 8]),
  /** Lease stubs in one partition. A stub records a lease that has keys in this partition but is stored in another. */
  leaseStubsMax: local(2_000_000, [5, 50], 'rejects'),
  /**
   * How often a partition's leader checks whether the leases that it uses but that other partitions store still exist.
   * A check wakes those partitions, so the interval must leave them time to become quiescent.
   */
  leaseStubCheckIntervalMs: local(10_000, [3_000, 5_000]),
  /**
   * How long the end of a lease waits for an unreachable partition. A revocation then proceeds in the other partitions,
   * and the lease of a client that has disconnected lasts for its full TTL.
   */
  leasePartitionWaitMs: fixed(1_000, TIMEOUT),
  /** The maximum backoff between attempts to revoke a lease in an unreachable partition. */
  leaseRetryPauseMsMax: local(2_000, [50, 200]),
  /** Pending keep-alive requests on one stream; at this number the server stops reading from the stream. */
  keepAlivesPerStreamPendingMax: local(1_024, [1, 4]),
  /** Unapplied log entries that one message of keep-alives searches for revocations. Its retry continues from there. */
  leaseScanBytesMax: local(64 * MiB, [1, 500]),
  /** How long a message of keep-alives waits for an entry that concerns one of its leases. That lease is then retried. */
  leaseApplyWaitMs: fixed(10, TIMEOUT),
  /** While a member stores a lease with at most this TTL, it does not write its log on the event loop. */
  leaseTimeCriticalTtlMsMax: fixed(10_000, REAL_IO),
} as const;
