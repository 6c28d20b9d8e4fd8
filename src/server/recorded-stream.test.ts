import { expect, it, vi } from 'vitest';
import { KVService } from '../../proto/gen/rpc.js';
import { eventually, FakeCaller } from '../../test/support/fakes/call.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { Code } from '../errors.js';
import { limits } from '../limits.js';
import { createMetrics } from '../observability/metrics.js';
import { observeRequests } from '../observability/requests/observe-requests.js';
import type { RpcMethod } from '../rpc/handlers.js';
import { createApi } from './api.js';
import { createMethods } from './methods.js';

const ALL = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') };

async function start() {
  const node = await FakeNode.create();
  const services = { ...node.services, config: { ...node.services.config, maxRequestBytes: 200_000 } };
  const api = createApi(services);
  const caller = new FakeCaller(createMethods(api));
  const value = Buffer.alloc(limits.largeResponseBytes / 16);
  for (let i = 0; i < 20; i++) await caller.unary(KVService.put.path, { key: Buffer.from(`k${i}`), value });
  const { slow } = observeRequests(services.runtime, [], {});
  const metrics = createMetrics(services, { process: false });
  const completed = vi.fn((call) => metrics.observer.timed?.(call.method as RpcMethod, 0, call.responseBytes));
  for (const observer of [slow, { completed }]) api.interceptor.observe(observer);
  return { node, caller, slow, metrics, completed };
}

it('logs a range stream whose client reads slowly, and counts its small messages as one large response', async () => {
  const { node, caller, slow, metrics, completed } = await start();
  const stream = caller.stream(KVService.rangeStream.path, ALL);
  stream.full = true;
  const waitFor = (condition: () => boolean): Promise<void> =>
    eventually(() => {
      for (const fn of node.host.deferred.splice(0)) fn();
      return condition();
    });
  await waitFor(() => stream.sent.length === 1);
  await node.scheduler.advance(2_000);
  stream.drain();
  await waitFor(() => stream.status !== undefined);
  stream.context?.cancel();
  expect(slow.recent()).toMatchObject([{ method: KVService.rangeStream.path, code: 0, stages: { send: 2_000 } }]);
  expect([slow.slowApplies, completed.mock.calls.length]).toEqual([0, 1]);
  const responseBytes = slow.recent()[0]?.responseBytes;
  expect(responseBytes).toBeGreaterThan(limits.largeResponseBytes);
  expect(await metrics.text()).toContain(
    `hexkeep_large_response_bytes_total{grpc_type="server_stream",grpc_service="etcdserverpb.KV",grpc_method="RangeStream"} ${responseBytes}\n`,
  );
});

it('records the status of a range stream that is invalid or cancelled', async () => {
  const { caller, completed } = await start();
  caller.stream(KVService.rangeStream.path, { ...ALL, minModRevision: 1 });
  caller.stream(KVService.rangeStream.path, ALL).context?.cancel();
  expect(completed.mock.calls.map(([{ code }]) => code)).toEqual([Code.unimplemented, Code.canceled]);
});
