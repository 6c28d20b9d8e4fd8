// A real member that starts without a quorum.

import { expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';

it("responds to probes at once, and holds a client's request until it has joined", { timeout: 60_000 }, async () => {
  await using cluster = await Cluster.create({ kind: 'hexkeep' });
  const first = cluster.members[0] ?? expect.fail('no member');
  const get = (path: string): Promise<Response> => fetch(`http://${first.endpoint}${path}`);
  first.start();
  await until('the port to open', () => get('/livez').catch(() => undefined), 20_000);
  const responses = await Promise.all(['/livez', '/version', '/metrics', '/health', '/readyz'].map(get));
  expect(responses.map(({ status }) => status)).toEqual([200, 200, 200, 503, 503]);
  expect(await responses[2]?.text()).toContain('etcd_server_has_leader 0');
  expect(first.log).not.toContain('ready to serve client requests');

  const client = new Client({ endpoints: [first.endpoint], connectTimeoutMs: 30_000, callTimeoutMs: 30_000 });
  try {
    const body = JSON.stringify({ key: btoa('b') });
    const early = [
      client.kv.put('a', '1'),
      fetch(`http://${first.endpoint}/v3/kv/put`, { method: 'POST', body }),
    ] as const;
    await cluster.startAll();
    expect((await Promise.all(early))[1].status).toBe(200);
    expect((await get('/readyz')).status).toBe(200);
  } finally {
    client.close();
  }
});
