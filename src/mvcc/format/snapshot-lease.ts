// Leases as snapshots and change streams carry them.

import type { SnapshotLease } from '../../../proto/gen/snapshot.js';
import type { LeaseRecord } from '../state-machine-types.js';

export const toSnapshotLease = ({ id, ttlSeconds, revoking, owner }: LeaseRecord): SnapshotLease => ({
  ID: id,
  ttl: Math.ceil(ttlSeconds),
  ttlMs: Number.isInteger(ttlSeconds) ? 0 : Math.round(ttlSeconds * 1_000),
  ending: revoking,
  owner: owner?.name ?? '',
  ownerRevision: owner?.revision ?? 0,
});

export const ttlSecondsOf = ({ ttl, ttlMs }: Pick<SnapshotLease, 'ttl' | 'ttlMs'>): number =>
  ttlMs > 0 ? ttlMs / 1_000 : ttl;

/**
 * Stands in for a lease that has ended while keys still refer to it. A restored cluster revokes it as soon as it has a
 * leader, and a standby at promotion.
 */
export const ENDED_LEASE: Omit<SnapshotLease, 'ID'> = { ttl: 1, ttlMs: 0, ending: true, owner: '', ownerRevision: 0 };
