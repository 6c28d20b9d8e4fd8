import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { REPAIRING, STARTING, WAITING_FOR_SPACE } from '../../../src/errors/waiting-reasons.js';
import { errors } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import { diagnoseEndpoint, explainTimeout, fetchMetrics } from './reach.js';

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const metrics = (...leaders: number[]): string =>
  [
    `etcd_server_has_leader ${Math.min(...leaders)}`,
    ...leaders.map((hasLeader, group) => `hexkeep_group_has_leader{group="${group}"} ${hasLeader}`),
  ].join('\n');

it.each([
  ['all groups have a leader', metrics(1, 1, 1), 'the server is healthy but did not respond in time; raise'],
  ['a partition has none', metrics(1, 1, 0), 'finds no leader of partition 2: run "kvctl doctor"'],
  ['two have none', metrics(1, 0, 0), 'finds no leader of partition 1 and partition 2:'],
  ['there are no metrics', 'Not Found', 'the server is running but did not respond in time'],
])('explains a timeout if %s', async (_, body, expected) => {
  const endpoint = await serve((_, response) => response.end(body));
  expect(await explainTimeout(endpoint, undefined)).toContain(expected);
});

it.each([
  [1_000, 500],
  [5_000, 1_000],
])('with a timeout of %i ms, gives each address of a host %i ms to connect', async (timeoutMs, addressMs) => {
  const endpoint = await serve((_, response) => response.end(metrics(1)));
  const connect = vi.spyOn(Socket.prototype, 'connect');
  onTestFinished(() => connect.mockRestore());
  await fetchMetrics(endpoint, undefined, timeoutMs);
  expect(connect.mock.calls.flat(2)).toContainEqual(
    expect.objectContaining({ autoSelectFamilyAttemptTimeout: addressMs }),
  );
});

it('waits for a health check that itself waits for a partition', async () => {
  const endpoint = await serve(({ url }, response) => {
    if (url === '/version') response.end('{"etcdserver":"3.6.0"}');
    else setTimeout(() => response.end('{"health":"false","reason":"partition 1"}'), limits.healthReadTimeoutMs + 50);
  });
  expect(await diagnoseEndpoint(endpoint, undefined)).toContain('unhealthy (partition 1)');
});

it.each([
  [STARTING, 'belongs to no cluster yet'],
  [REPAIRING, 'is repairing its state'],
  [WAITING_FOR_SPACE, 'its disk is full'],
])('explains a server that has only probes, because %s', async (reason, expected) => {
  const endpoint = await serve(({ url }, response) => {
    if (url === '/health?exclude=SWITCHOVER') response.writeHead(503).end(JSON.stringify({ health: 'false', reason }));
    else response.writeHead(404).end();
  });
  expect(await diagnoseEndpoint(endpoint, undefined)).toContain(expected);
});

it('waits for metrics that take over a second', async () => {
  const endpoint = await serve((_, response) => void setTimeout(() => response.end(metrics(0)), 1_100));
  expect(await fetchMetrics(endpoint, undefined)).toEqual({ status: 200, body: metrics(0) });
});

it("does not blame the quorum for a standby's first load", async () => {
  const health = { health: 'false', reason: `RANGE ERROR:${errors.standbyLoading().message}` };
  const endpoint = await serve(({ url }, response) =>
    response.end(JSON.stringify(url === '/version' ? { etcdserver: '3.6.14' } : health)),
  );
  expect(await diagnoseEndpoint(endpoint, undefined)).toContain('check "kvctl standby status"');
});

it('does not blame the quorum for an alarm', async () => {
  const endpoint = await serve(({ url }, response) => {
    if (url === '/health?exclude=SWITCHOVER')
      response.writeHead(503).end('{"health":"false","reason":"ALARM NOSPACE"}');
    else response.end('{"etcdserver":"3.6.14"}');
  });
  expect(await diagnoseEndpoint(endpoint, undefined)).toContain('an alarm is active');
});
