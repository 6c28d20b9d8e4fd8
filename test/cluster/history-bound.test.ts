// Compaction by size with real members, and the warning of a worker whose cluster never compacts.

import { expect, it } from 'vitest';
import { ServerService } from '../../proto/gen/hexkeep.js';
import { Client } from '../../src/client/index.js';
import { warnings } from '../support/client-spies.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';

const QUOTA_BYTES = 4_000_000;
const VALUE = Buffer.alloc(QUOTA_BYTES / 40);
const WRITERS = 8;

it('three members take twenty times their quota in overwrites', async () => {
  const flags = [`--quota-backend-bytes=${QUOTA_BYTES}`, '--compact-before-quota'];
  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 3, flags });
  using client = new Client({ endpoints: cluster.endpoints, callTimeoutMs: 60_000 });
  const write = async (_: unknown, writer: number): Promise<void> => {
    for (let bytes = 0; bytes < (20 * QUOTA_BYTES) / WRITERS; bytes += VALUE.length)
      await client.kv.put(`k${writer}`, VALUE);
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  const pages = await Promise.all(cluster.endpoints.map(async (one) => (await fetch(`http://${one}/metrics`)).text()));
  const counts = pages.map((page) => Number(/^hexkeep_early_compactions_total (\d+)$/m.exec(page)?.[1]));
  expect(counts.reduce((sum, count) => sum + count)).toBeGreaterThanOrEqual(19);
});

it('workers warn once for each client, and only while the cluster has never compacted', async () => {
  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  const warned = warnings();
  const startWorkers = async (client: Client): Promise<void> => {
    await using first = client.queue.open('a').worker(() => {});
    await using second = client
      .namespace('app/')
      .queue.open('b')
      .worker(() => {});
    await until('the workers have started', () => [first, second].every(({ sync }) => sync.state === 'current'));
    await client.call(ServerService.describe, {}, 'read');
  };
  using queues = new Client({ endpoints: cluster.endpoints });
  await startWorkers(queues);
  await until('the queue has warned', () => warned.length > 0);

  using groups = new Client({ endpoints: cluster.endpoints });
  const session = () => groups.lease.session(600);
  await using _member = await groups.ownership.group('cells').join({ name: 'w', session }, () => {});
  await until('the group has warned', () => warned.length > 1);

  await queues.kv.compact((await queues.kv.put('k', '')).revision);
  using later = new Client({ endpoints: cluster.endpoints });
  await startWorkers(later);
  expect(warned).toEqual([expect.stringContaining('never compacts'), expect.stringContaining('never compacts')]);
});
