// Limits of lease checkpoints (docs/design/lease.md). Use them through src/limits.ts.

import { local, shared } from './declare.js';
export const leaseCheckpointLimits = {
  /** The interval between checkpoints of a lease that is not renewed (etcd's figure). Shorter leases get none. */
  leaseCheckpointIntervalMs: shared(300_000, [50, 400]),
  /** A new leader gives a checkpointed lease at least this long, because its holder could not renew without a leader. */
  leaseCheckpointGraceMs: shared(60_000, [1, 100]),
  /** Leases in one checkpoint entry. */
  leaseCheckpointsPerEntryMax: shared(1_000, [1, 5]),
  /** Leases that one event-loop tick examines for checkpoints, or for expiry. After an election all are due together. */
  leasesExaminedMax: local(10_000, [1, 5]),
} as const;
