// A call that has had an effect, or may have, is not `retryable`, and its effect is not forgotten.

import { expect, it, onTestFinished, vi } from 'vitest';
import { PlacementService } from '../../../proto/gen/hexkeep.js';
import { KVService, LeaseService } from '../../../proto/gen/rpc.js';
import { EndpointsConnection } from '../../../src/client/connection/connection.js';
import { Endpoint } from '../../../src/client/connection/endpoints.js';
import { Code, RpcError } from '../../../src/client/index.js';
import { warnings } from '../../support/client-spies.js';
import { inScene } from './recipe-scene.js';

const { unary } = Endpoint.prototype;
const NO_LEADER = new RpcError(Code.unavailable, 'etcdserver: no leader', true);
const LIMIT = { timeoutMs: 300 };

/** Refuses the attempts of one method until the returned function is called. With `losesFirst`, the first is applied. */
function outage({ path }: { readonly path: string }, losesFirst = false): () => void {
  let attempts = 0;
  const spy = vi.spyOn(Endpoint.prototype, 'unary');
  spy.mockImplementation(function (this: Endpoint, isPipelined, sent, body, deadlineMs, done, metadata) {
    if (sent !== path) return unary.call(this, isPipelined, sent, body, deadlineMs, done, metadata);
    const lose = (): void => done(new RpcError(Code.unavailable, 'connection lost'), undefined);
    if (losesFirst && attempts++ === 0) return unary.call(this, isPipelined, sent, body, deadlineMs, lose, metadata);
    return this.environment.after(1, () => done(NO_LEADER, undefined));
  });
  onTestFinished(() => spy.mockRestore());
  return () => spy.mockRestore();
}

it.each([true, false])('a proclamation is retryable unless its first attempt was lost: %s', (losesFirst) =>
  inScene(async ({ client, session }) => {
    const leadership = await client.election.campaign('cell', 'old', session);
    outage(KVService.txn, losesFirst);
    await expect(leadership.proclaim('new', LIMIT)).rejects.toMatchObject({ retryable: !losesFirst });
    expect(await client.kv.getText(leadership.key)).toBe(losesFirst ? 'new' : 'old');
  }),
);

it('a read stays retryable after a lost response', () =>
  inScene(async ({ client }) => {
    outage(KVService.range, true);
    await expect(client.kv.get('a', LIMIT)).rejects.toMatchObject({ retryable: true });
  }));

it('a method without idempotency keys is not repeated after a lost response', () =>
  inScene(async ({ client }) => {
    await client.kv.put('a', '');
    outage(LeaseService.leaseGrant, true);
    await expect(client.call(LeaseService.leaseGrant, { TTL: 60 }, 'once')).rejects.toThrow(/^connection lost$/);
  }));

it('closing a session again revokes the lease that the first call could not', () =>
  inScene(async ({ client }) => {
    const session = await client.lease.session(60);
    const end = outage(LeaseService.leaseRevoke);
    await expect(session.close(LIMIT)).rejects.toMatchObject({ code: Code.unavailable, retryable: false });
    await session[Symbol.asyncDispose]();
    end();
    await session.close();
    expect((await client.lease.timeToLive(session.lease)).ttlSeconds).toBe(-1);
  }));

it('a release that continues in the background is not retryable', () =>
  inScene(async ({ client, session, sleep }) => {
    const lock = await client.lock.acquire('job', session);
    const end = outage(KVService.txn);
    await expect(lock.release(LIMIT)).rejects.toMatchObject({ code: Code.unavailable, retryable: false });
    end();
    await sleep(1_000);
    expect(await client.kv.get(lock.key)).toBeUndefined();
  }));

it('a lock that was lost with its client needs no release', () =>
  inScene(async ({ client, session }) => {
    const lock = await client.lock.acquire('job', session);
    client.close();
    await expect(lock.release()).resolves.toBeUndefined();
  }));

it('a worker that stops during a claim leaves the job with all its attempts', () =>
  inScene(async ({ client, sleep }) => {
    for (let round = 0; round < 20; round++) {
      const [queue, session, stop] = [
        client.queue.open(`q${round}`),
        await client.lease.session(),
        new AbortController(),
      ];
      await queue.enqueue('job', { attemptsMax: 1 });
      const worker = queue.work(session, () => {}, { signal: stop.signal }).finally(() => session.close());
      await sleep(round / 2);
      stop.abort();
      await worker;
      const { ready, active, dead } = await queue.counts();
      expect([active, dead, ready <= 1]).toEqual([0, 0, true]);
    }
  }));

it('sessions have streams of their own, up to a limit', () =>
  inScene(async ({ client }) => {
    const spy = vi.spyOn(EndpointsConnection.prototype, 'stream');
    onTestFinished(() => spy.mockRestore());
    for (let i = 0; i < 40; i++) await client.lease.session();
    // The scene's own session has the first.
    expect(spy).toHaveBeenCalledTimes(31);
  }));

it('a placement rule that was accepted is not retryable', () =>
  inScene(async ({ client }) => {
    const spy = vi.spyOn(EndpointsConnection.prototype, 'unary');
    spy.mockImplementation(async ({ path }) => (path === PlacementService.list.path ? Promise.reject(NO_LEADER) : {}));
    onTestFinished(() => spy.mockRestore());
    await expect(client.placement.set('a/', { regions: ['east'] })).rejects.toMatchObject({ retryable: false });
  }));

it('a hook that fails does not hide the response', () =>
  inScene(async ({ cluster }) => {
    const warned = warnings();
    for (const ended of [7 as never, () => JSON.parse('')])
      expect(await cluster.client('other', { onAttempt: () => ended }).kv.put('a', '')).toHaveProperty('revision');
    await cluster.client('other', { onAttempt: () => JSON.parse('') }).kv.put('a', '');
    expect(warned).toContainEqual(expect.stringContaining('the result of onAttempt failed'));
  }));
