// Limits of lease checkpoints (docs/design/lease.md). Use them through src/limits.ts.

import { fixed, local, POLICY, shared } from './declare.js';
export const leaseCheckpointLimits = {
  /** The interval between checkpoints of a lease that is not renewed (etcd's figure). Longer leases are *long*. */
  leaseCheckpointIntervalMs: shared(300_000, [50, 400]),
  /** A new leader gives a checkpointed lease at least this long, because its holder could not renew without a leader. */
  leaseCheckpointGraceMs: shared(60_000, [1, 100]),
  /** After short terms, the earliest time in a term at which inherited leases get a checkpoint. */
  leaseCheckpointEarliestMs: local(250, [20, 100]),
  /** That time for a member that has seen no earlier term since it started. */
  leaseCheckpointAfterStartMs: fixed(5_000, POLICY),
  /** The pause between two entries with such checkpoints. */
  leaseCheckpointPauseMs: fixed(100, POLICY),
  /** Leases in one checkpoint entry. */
  leaseCheckpointsPerEntryMax: shared(1_000, [1, 5]),
  /** Leases that one event-loop tick examines for checkpoints, or for expiry. After an election all are due together. */
  leasesExaminedMax: local(10_000, [1, 5]),
} as const;
