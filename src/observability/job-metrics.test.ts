import { expect, it } from 'vitest';
import { FakeNode } from '../../test/support/fakes/node.js';
import { createMetrics } from './metrics.js';

it('reports the last success and the failures of each background job', async () => {
  const { services, scheduler } = await FakeNode.create();
  const metrics = createMetrics(services, { process: false });
  services.jobs.onEveryMember('flaky', 1_000, () => (scheduler.nowMs > 2_000 ? Promise.reject(new Error('no')) : 0));
  services.jobs.onEveryMember('rare', 60_000, () => 0);
  await scheduler.advance(5_000);
  expect((await metrics.text()).split('\n').filter((line) => line.startsWith('hexkeep_job_'))).toEqual([
    'hexkeep_job_last_success_timestamp_seconds{task="flaky"} 2',
    'hexkeep_job_last_success_timestamp_seconds{task="rare"} 0',
    'hexkeep_job_failures_total{task="flaky"} 3',
    'hexkeep_job_failures_total{task="rare"} 0',
  ]);
});
