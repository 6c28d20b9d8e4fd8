import { Registry } from '@prometheus-io/client';
import { expect, it } from 'vitest';
import { FakeCluster } from '../../../test/support/fakes/group.js';
import { testJobs } from '../../../test/support/fakes/jobs.js';
import type { NodeServices } from '../../kv/node-services.js';
import { createLessor } from '../../lease/lessor.js';
import { Sources } from '../sources.js';
import { addLeaseMetrics } from './lease-metrics.js';

it('counts an expiry as a takeover, but not a revocation', async () => {
  const cluster = new FakeCluster();
  const { router, host } = cluster.leader;
  const lessor = createLessor({
    router,
    runtime: host.runtime,
    jobs: testJobs(router.system, host.runtime),
    minTtlSeconds: 2,
  });
  const registry = new Registry();
  addLeaseMetrics(new Sources(registry), { router, lessor } as NodeServices);
  const requests = Promise.all([lessor.grant(1n, 5), lessor.grant(2n, 5)]).then(() => lessor.revoke(2n));
  await cluster.scheduler.advance(10_000);
  await requests;
  expect((await registry.metrics()).split('\n')).toEqual(
    expect.arrayContaining([
      'etcd_debugging_lease_granted_total 2',
      'etcd_debugging_lease_revoked_total 2',
      'etcd_debugging_server_lease_expired_total 1',
      'hexkeep_takeover_seconds_bucket{le="0.025"} 1',
    ]),
  );
});
