import { expect, it, vi } from 'vitest';
import { FakeCaller } from '../../test/support/fakes/call.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { Code, type ErrorStatus, errors, RpcError } from '../errors.js';
import { createApi } from './api.js';
import { createMethods } from './methods.js';

const WATCH = '/etcdserverpb.Watch/Watch';
const key = Buffer.from('k');

/** Every entry of the table. The one argument serves as a number, a text and a list. */
const ALL = Object.values(errors).map((entry) => (entry as (...args: unknown[]) => RpcError)([1], [1], [1]));
const PASSING = ALL.filter(({ code, retryable }) => code === Code.unavailable || retryable);

/** The decisions of etcd's Go client. */
const reopensWatch = ({ code, message }: ErrorStatus): boolean =>
  (code === Code.unavailable || code === Code.internal) && message !== 'etcdserver: no leader';
const repeatsLogin = (status: ErrorStatus): boolean =>
  reopensWatch(status) && !status.message.startsWith('etcdserver:');

async function start() {
  const node = await FakeNode.create();
  const api = createApi(node.services);
  return { node, api, call: new FakeCaller(createMethods(api)) };
}

it.each([{}, { hasleader: 'true' }])('no passing error ends a watch or a keep-alive for good: %o', async (metadata) => {
  const { node, call } = await start();
  const open = vi.spyOn(node.services.watch, 'open');
  const keepAlive = vi.spyOn(node.services.lessor, 'keepAlive');
  expect(PASSING.length).toBeGreaterThan(30);
  for (const error of PASSING) {
    const watch = call.stream(WATCH, {}, metadata);
    open.mock.lastCall?.[0].fail?.(error);
    expect(watch.status, error.message).toSatisfy(reopensWatch);
    keepAlive.mockRejectedValue(error);
    const leases = call.stream('/etcdserverpb.Lease/LeaseKeepAlive', {}, metadata);
    leases.write({ ID: 1n });
    await node.scheduler.advance(1);
    expect(leases.status?.message).toContain(error.message);
    expect(leases.status?.message).not.toBe('etcdserver: no leader');
  }
});

it("no passing error of a Go client's login ends its watches, and other errors are unchanged", async () => {
  const { node, call } = await start();
  const authenticate = vi.spyOn(node.services.auth, 'authenticate');
  const logIn = (metadata = {}) => call.unary('/etcdserverpb.Auth/Authenticate', {}, metadata).catch((error) => error);
  for (const error of ALL) {
    expect(error).toBeInstanceOf(RpcError);
    authenticate.mockRejectedValue(error);
    const reported = await logIn({ 'client-api-version': '3.5' });
    if (PASSING.includes(error) && !errors.learnerUnsupported.is(error)) expect(reported).toSatisfy(repeatsLogin);
    else expect(reported).toBe(error);
    expect(await logIn()).toBe(error);
  }
});

it('a rate limit delays the requests of a watch stream, in their order', async () => {
  const { node, call } = await start();
  await call.unary('/hexkeep.v1.Limits/Set', { limit: { name: 'slow', rate: 1 } });
  const watch = call.stream(WATCH);
  for (const watchId of [1, 2]) watch.write({ createRequest: { key, watchId } });
  watch.write({ cancelRequest: { watchId: 2 } });
  await node.scheduler.advance(900);
  expect([watch.sent.length, watch.paused]).toEqual([1, 1]);
  await node.scheduler.advance(1_200);
  expect(watch.sent.map(({ watchId, canceled }) => `${watchId} ${canceled}`)).toEqual(['1 false', '2 false', '2 true']);
  expect([watch.status, watch.paused]).toEqual([undefined, 0]);
});

it('a client that reconnects at its quota of watches gets them again', async () => {
  const { node, call } = await start();
  await call.unary('/hexkeep.v1.Limits/Set', { limit: { name: 'one', prefix: key, watches: 1 } });
  for (let connection = 0; connection < 2; connection++) {
    const watch = call.stream(WATCH);
    for (let i = 0; i < 2; i++) watch.write({ createRequest: { key } });
    await node.scheduler.advance(10);
    expect(watch.sent.map(({ canceled }) => canceled)).toEqual([false, true]);
    watch.context?.cancel();
  }
});
