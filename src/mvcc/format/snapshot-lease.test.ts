import { expect, it } from 'vitest';
import { SnapshotLease } from '../../../proto/gen/snapshot.js';
import { toSnapshotLease, ttlSecondsOf } from './snapshot-lease.js';

it.each([0.1, 1.5, 60, 9_000_000_000])(
  'keeps a TTL of %d s, and never shortens it for earlier releases',
  (ttlSeconds) => {
    const lease = toSnapshotLease({ id: 1n, ttlSeconds, grantIndex: 1, revoking: false, partitions: [] });
    const decoded = SnapshotLease.decode(SnapshotLease.encode(lease));
    expect(ttlSecondsOf(decoded)).toBe(ttlSeconds);
    expect(decoded.ttl).toBeGreaterThanOrEqual(ttlSeconds);
  },
);
