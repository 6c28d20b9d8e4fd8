// Metrics of leases, and of how quickly the keys of a dead holder are released.

import type { NodeServices } from '../../kv/node-services.js';
import type { Sources } from '../sources.js';
import { BUCKETS, Distribution } from './distribution.js';

export function addLeaseMetrics(sources: Sources, { router, lessor }: Pick<NodeServices, 'lessor' | 'router'>): void {
  let granted = 0;
  let revoked = 0;
  for (const group of router.groups)
    group.store.observeLeases({ granted: () => granted++, revoked: () => revoked++, revoking() {}, reset() {} });
  const takeover = new Distribution(BUCKETS.wait);
  lessor.onExpired((lateMs) => takeover.observeMs(lateMs));
  sources.gauge('hexkeep_leases', 'Leases that are granted and not yet revoked.', () =>
    router.groups.reduce((count, { store }) => count + store.leaseCount, 0),
  );
  sources.counter('etcd_debugging_lease_granted_total', 'Lease grants that this member has applied.', () => granted);
  sources.counter(
    'etcd_debugging_lease_revoked_total',
    'Lease revocations that this member has applied, including expiries.',
    () => revoked,
  );
  sources.counter(
    'etcd_debugging_server_lease_expired_total',
    'Leases that this member has expired as a leader.',
    () => takeover.count,
  );
  sources.histogram(
    'hexkeep_takeover_seconds',
    "Time from the deadline of an expired lease until its keys are deleted, which passes its locks and leaderships to the next candidates. The leader of the lease's partition reports it.",
    takeover,
  );
}
