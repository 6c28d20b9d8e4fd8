// A member that listens but has not joined its cluster.

import { Readable } from 'node:stream';
import { beforeEach, describe, expect, it } from 'vitest';
import { FakeCaller } from '../../test/support/fakes/call.js';
import { FakeNode, MEMBER } from '../../test/support/fakes/node.js';
import { turn } from '../../test/support/fakes/scheduler.js';
import { limits } from '../limits.js';
import { StandbyPhase } from '../mvcc/tables/standby-table.js';
import { Exchange, httpHandlerFor } from '../net/listener/exchange.js';
import { createMetrics } from '../observability/metrics.js';
import type { Router } from '../placement/routing/router-types.js';
import type { HttpResponse, RpcListenerOptions } from '../rpc/handlers.js';
import { Health } from './health.js';
import { startServer } from './server.js';
import { isLoading } from './serving.js';

let node: FakeNode;
let health: Health;
let fronts: RpcListenerOptions[];

beforeEach(async () => {
  node = await FakeNode.create({ listenClientUrls: ['http://a:1'], listenMetricsUrls: ['http://a:2'] });
  node.lead(0n);
  health = new Health(node.services, false);
  fronts = [];
  const createFront = async (options: RpcListenerOptions) => {
    fronts.push(options);
    return { addresses: [], close: async () => {} };
  };
  await startServer(node.services, createMetrics(node.services, { process: false, health }), { createFront }, health);
});

function request(front: number, path: string, body?: string): Promise<HttpResponse> {
  const route = fronts[front]?.http.get(path) ?? expect.fail(`no route ${path}`);
  return route({
    method: body === undefined ? 'GET' : 'POST',
    path,
    query: new URLSearchParams(),
    headers: {},
    body: Readable.from([Buffer.from(body ?? '')]),
    peer: 'x:1',
    onClose: () => {},
    onStop: () => {},
  });
}

describe('a member that has not joined', () => {
  it.each([0, 1])('is live but neither healthy nor ready (listener %i)', async (front) => {
    const responses = ['/livez', '/version', '/metrics', '/health', '/readyz'].map((path) => request(front, path));
    await turn();
    await node.scheduler.advance(limits.healthReadTimeoutMs);
    const all = await Promise.all(responses);
    expect(all.map(({ status }) => status)).toEqual([200, 200, 200, 503, 503]);
    expect(all[2]?.body).toMatch(/^etcd_server_has_leader 0$/m);
    expect(all[3]?.body).toBe('{"health":"false","reason":"RAFT NO LEADER"}');
  });

  it.each([0, 1])(
    'responds to OPTIONS on any path with 503, and with 200 once it has joined (listener %i)',
    async (front) => {
      const handle = httpHandlerFor(fronts[front]?.http ?? new Map());
      const statuses = (): Promise<number[]> =>
        Promise.all(
          ['/health', '/readyz', '/', '*', '/v3/kv/put'].map(async (target) => {
            const line = { target, method: 'OPTIONS', headers: {}, peer: 'x:1', body: Readable.from([]) };
            return (await handle(line, new Exchange({ fail: () => {} }))).status;
          }),
        );
      expect(await statuses()).toEqual([503, 503, 503, 503, 503]);
      health.joined();
      expect(await statuses()).toEqual([200, 200, 200, 200, 200]);
    },
  );

  it('reserves connections for the metrics listener only', () => {
    expect(fronts.map(({ probeAddresses }) => probeAddresses)).toEqual([undefined, ['a:2']]);
  });

  it('handles no RPC, not even a serializable read', async () => {
    const call = new FakeCaller(fronts[0]?.methods ?? []);
    const read = { key: Buffer.from('a'), serializable: true };
    expect(await call.refusal('/etcdserverpb.KV/Range', read)).toBe('14 etcdserver: no leader');
    expect(await call.refusal('/etcdserverpb.Auth/Authenticate', { name: 'a' })).toBe('14 etcdserver: no leader');
    health.joined();
    await fronts[0]?.grpcAfter;
    expect((await call.unary('/etcdserverpb.KV/Range', read)).count).toBe(0);
  });

  it('delays gateway requests until it joins, and health checks only briefly', async () => {
    const waiting = [request(0, '/v3/kv/put', '{"key":"YQ=="}'), request(0, '/health')];
    await turn();
    expect(node.proposed).toEqual([]);
    node.lead(MEMBER);
    health.joined();
    expect((await Promise.all(waiting)).map(({ status }) => status)).toEqual([200, 200]);
  });

  it('shares one quorum read between concurrent health checks after it joins', async () => {
    node.lead(MEMBER);
    health.joined();
    await Promise.all(Array.from({ length: 50 }, () => request(0, '/health')));
    expect(node.readIndexes).toBe(1);
  });
});

it.each([true, false])("heeds a replica's phase of loading only while it is here: %s", (isHere) => {
  const first = { isHere, store: { standby: { phase: StandbyPhase.loading } } };
  const router = { system: node.services.router.system, groups: [first] } as unknown as Router;
  expect(isLoading({ router })).toBe(isHere);
});
