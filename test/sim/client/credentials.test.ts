// Credentials that change while a client runs, and the waits that a login adds to a call.

import { getEventListeners } from 'node:events';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { APPLICATION, enableAuthentication } from '../../../jepsen-lite/sim/authentication.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { AuthService } from '../../../proto/gen/auth.js';
import { type Client, Code, type RpcError } from '../../../src/client/index.js';

let cluster: SimCluster;
let root: Client;
const wait = <T>(promise: Promise<T>, ms = 10_000): Promise<T> => cluster.world.wait(promise, ms);
const failure = (promise: Promise<unknown>, ms?: number): Promise<RpcError | undefined> =>
  wait(
    promise.then(
      () => undefined,
      (error: RpcError) => error,
    ),
    ms,
  );
const changePassword = (): Promise<unknown> => wait(root.users.changePassword(APPLICATION.username, 'new'));

beforeEach(async () => {
  cluster = new SimCluster(1, 1);
  await cluster.startAll();
  await enableAuthentication(cluster);
  root = cluster.client('root');
});
afterEach(() => cluster.closeClients());

it('a refused login ends a watch and makes a cache stale, with errors that name them', async () => {
  const client = cluster.client('app', { credentials: APPLICATION });
  const reported: unknown[] = [];
  const cache = await wait(client.cache('config/', { onError: (error) => reported.push(error) }));
  const watch = client.watch.key('fare');
  await wait(watch.ready);
  await changePassword();
  await wait(root.kv.put('fare', '12'));
  const refusal = 'etcdserver: authentication failed, invalid user ID or password';
  expect((await failure(watch[Symbol.asyncIterator]().next()))?.message).toBe(`the watch of "fare": ${refusal}`);
  await cluster.world.advance(1_000);
  const error = { code: Code.invalidArgument, message: `the cache of "config/": ${refusal}` };
  expect([cache.sync.state, cache.sync.error, reported[0]]).toMatchObject(['stale', error, error]);
  expect((await failure(cache.caughtUp(cache.revision + 1)))?.message).toBe(refusal);
});

it('a source that stays outdated is tried once a second, and given up after two minutes', async () => {
  let logins = 0;
  const client = cluster.client('app', {
    credentials: () => APPLICATION,
    onAttempt: ({ method }) => void (method === AuthService.authenticate.path && logins++),
  });
  const watch = client.watch.key('a');
  await wait(watch.ready);
  await changePassword();
  expect(await failure(client.kv.put('a', ''))).toMatchObject({ retryable: true });
  expect(logins).toBeLessThanOrEqual(6);
  await wait(root.kv.put('a', ''));
  await cluster.world.advance(110_000);
  expect(watch.sync.error?.message).toMatch(/^the watch of "a": waiting for renewed credentials/);
  expect(await failure(watch[Symbol.asyncIterator]().next(), 20_000)).toMatchObject({ code: Code.invalidArgument });
});

it('waiting requests share the calls of a source', async () => {
  let calls = 0;
  const credentials = () => {
    calls++;
    return APPLICATION;
  };
  const client = cluster.client('app', { credentials });
  await wait(client.kv.get('a'));
  await changePassword();
  await wait(Promise.allSettled(Array.from({ length: 30 }, () => client.kv.get('a', { timeoutMs: 2_000 }))));
  expect(calls).toBeLessThanOrEqual(22);
});

it('a session with a grace period and a single renewal outlast a password change', async () => {
  let current = APPLICATION;
  const [holder, idle] = [0, 1].map(() => cluster.client('app', { credentials: () => current })) as [Client, Client];
  const session = await wait(holder.lease.session(10, { graceMs: 200 }));
  const { id } = await wait(idle.lease.grant(60));
  await changePassword();
  await cluster.world.advance(2_000);
  expect(session.sync.state).toBe('stale');
  current = { ...APPLICATION, password: 'new' };
  expect(await wait(idle.lease.keepAliveOnce(id))).toBe(60);
  await cluster.world.advance(15_000);
  expect([session.alive, session.sync.state]).toEqual([true, 'current']);
});

it('wrong credentials and a failing source are reported at once if no login has succeeded', async () => {
  const sources = [
    [() => ({ ...APPLICATION, password: 'guess' }), /authentication failed/],
    [() => Promise.reject(new Error('no such file')), /options.credentials failed: no such file/],
    [() => ({ token: 'unknown.1' }), /^etcdserver: invalid auth token/],
    [() => ({ token: 'line\n' }), /token is a value of type string: give a string of printable/],
  ] as const;
  for (const [credentials, message] of sources)
    expect((await failure(cluster.client('app', { credentials }).kv.get('a'), 500))?.message).toMatch(message);
});

it('a timeout, a signal and closing the client end the wait for a source that hangs', async () => {
  const client = cluster.client('app', { credentials: () => new Promise(() => {}) });
  expect(await failure(client.kv.get('a', { timeoutMs: 100 }), 150)).toMatchObject({ code: Code.deadlineExceeded });
  const abort = new AbortController();
  cluster.world.after(100, () => abort.abort());
  expect(await failure(client.kv.get('a', { signal: abort.signal }), 150)).toMatchObject({ code: Code.canceled });
  cluster.world.after(100, () => client.close());
  expect(await failure(client.kv.get('a'), 150)).toMatchObject({ message: 'the client is closed' });
});

it('calls and closed objects leave no listener on a long-lived signal', async () => {
  const { signal } = new AbortController();
  const use = async (): Promise<void> => {
    const cache = await root.cache('a', { signal });
    const directory = await root.ownership.group('group').directory({ signal });
    const watch = root.watch.key('a', { signal });
    const other = { signal: new AbortController().signal };
    await root.atomically(async (attempt) => attempt.put('b', (await attempt.get('b', other)) ?? ''), { signal });
    await cache.caughtUp((await root.kv.put('b', '', { signal })).revision, { signal });
    await directory.waitFor('none', { signal, timeoutMs: 10 }).catch(() => {});
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    for (const one of [cache, directory, watch]) one.close();
  };
  await wait(use());
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
