// Tests of locks, semaphores and elections. They run against Hexkeep and etcd.

import { spawnSync } from 'node:child_process';
import { beforeAll, expect, test } from 'vitest';
import { type Client, Code, type HeldLock, op, RpcError, type Session } from '../../src/client/index.js';
import type { Cluster } from '../support/harness/cluster.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { LONG_WAIT, sleep, until } from '../support/harness/wait.js';

const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

export async function rejection(promise: Promise<unknown>): Promise<RpcError> {
  try {
    await promise;
  } catch (error) {
    expect(error).toBeInstanceOf(RpcError);
    return error as RpcError;
  }
  throw new Error('it was expected to reject');
}

/** `running` is a function because the cluster does not exist yet when the tests are declared. */
export function testLocks(running: () => { readonly client: Client; readonly cluster: Cluster }): void {
  let client: Client;
  let cluster: Cluster;
  beforeAll(() => {
    ({ client, cluster } = running());
  });

  test('a lock has one holder at a time, in order of arrival, with increasing tokens', async () => {
    const sessions = await Promise.all([1, 2, 3].map(() => client.lease.session(10)));
    const order: number[] = [];
    let holders = 0;
    const tokens: number[] = [];
    const all: Promise<void>[] = [];
    /** The next candidate joins as soon as this one is queued. */
    const hold = async (i: number): Promise<void> => {
      const session = sessions[i];
      if (session === undefined) return;
      await using lock = await client.lock.acquire('mutex', session, { onQueued: () => all.push(hold(i + 1)) });
      expect(++holders).toBe(1);
      order.push(i);
      tokens.push(lock.token);
      const guarded = await client.kv
        .txn()
        .if(lock.guard())
        .do(op.put('guarded', `${i}`))
        .commit();
      expect(guarded.succeeded).toBe(true);
      await sleep(50);
      holders--;
    };
    await hold(0);
    for (const one of all) await one;
    expect(order).toEqual([0, 1, 2]);
    expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
    await Promise.all(sessions.map((session) => session.close()));
  });

  test('waiting ends with the deadline or the signal and leaves no key behind', async () => {
    const holder = await client.lease.session(10);
    const other = await client.lease.session(10);
    const lock = await client.lock.acquire('busy', holder);
    expect((await rejection(client.lock.acquire('busy', holder))).code).toBe(Code.failedPrecondition);
    expect((await rejection(client.lock.acquire('busy', other, { timeoutMs: 200 }))).code).toBe(Code.deadlineExceeded);
    const signal = AbortSignal.timeout(200);
    expect((await rejection(client.lock.acquire('busy', other, { signal }))).code).toBe(Code.canceled);
    expect((await client.kv.prefix('busy/')).count).toBe(1);
    await lock.release();
    expect((await client.kv.prefix('busy/')).count).toBe(0);
    const again = await client.lock.acquire('busy', other);
    await holder.close();
    expect(again.held).toBe(true);
    await other.close();
    expect(again.held).toBe(false);
    expect(again.signal.aborted).toBe(true);
  });

  test('a session can reacquire a lock as soon as it has released it', async () => {
    const session = await client.lease.session(10);
    let token = 0;
    for (let i = 0; i < 20; i++) {
      const lock = await client.lock.acquire('again', session);
      expect(lock.token).toBeGreaterThan(token);
      token = lock.token;
      const released = lock.release();
      const refused = await rejection(client.lock.acquire('again', session));
      expect(refused.code).toBe(Code.failedPrecondition);
      await released;
    }
    await using lock = await client.lock.acquire('again', session);
    expect((await rejection(client.election.campaign('again', 'x', session))).code).toBe(Code.failedPrecondition);
    // etcd evaluates a transaction without operations on the member's local state, which may lag.
    const guarded = client.kv.txn().if(lock.guard()).do(op.get(lock.key));
    expect((await guarded.commit()).succeeded).toBe(true);
  });

  test('readers share a lock, and readers and writers wait for each other', async () => {
    const session = (): Promise<Session> => client.lease.session(10);
    const sessions = await Promise.all([session(), session(), session(), session()]);
    const [a, b, c, d] = sessions;
    const first = await client.lock.acquire('book', a, { shared: true });
    const second = await client.lock.tryAcquire('book', b, { shared: true });
    expect(await client.lock.tryAcquire('book', c)).toBeUndefined();
    const order: string[] = [];
    const writer = client.lock.acquire('book', c).then((lock) => {
      order.push('writer');
      return lock;
    });
    while ((await client.kv.prefix('book/')).count < 3) await sleep(5);
    expect(await client.lock.tryAcquire('book', d, { shared: true })).toBeUndefined();
    const reader = client.lock.acquire('book', d, { shared: true }).then(() => order.push('reader'));
    await second?.release();
    expect(order).toEqual([]);
    await first.release();
    await (await writer).release();
    await reader;
    expect(order).toEqual(['writer', 'reader']);
    await Promise.all(sessions.map((session) => session.close()));
    expect((await client.kv.prefix('book/')).count).toBe(0);
  });

  test('a semaphore has as many holders as permits, and admits in the order of arrival', async () => {
    const sessions = await Promise.all(Array.from({ length: 7 }, () => client.lease.session(10)));
    const held: HeldLock[] = [];
    const waits: Promise<number>[] = [];
    for (const [i, session] of sessions.entries()) {
      waits.push(client.semaphore.acquire('berths', 3, session).then((lock) => held.push(lock)));
      // Waits until this candidate is queued, to fix the order of arrival.
      const isQueued = async (): Promise<boolean> =>
        (await client.kv.prefix('berths/')).kvs.some((kv) => kv.lease === session.lease);
      while (i < 3 ? held.length <= i : !(await isQueued())) await sleep(5);
    }
    for (let next = 3; next < sessions.length; next++) {
      expect(held).toHaveLength(next);
      await held[next - 3]?.release();
      await waits[next];
      expect(Buffer.from(held.at(-1)?.key ?? []).toString()).toBe(`berths/${sessions[next]?.lease.toString(16)}`);
    }
    for (const lock of held.slice(-3)) await lock.release();
    const [one, two, three] = sessions as [Session, Session, Session];
    await client.semaphore.acquire('berths', 2, one);
    expect(await client.semaphore.tryAcquire('berths', 2, two)).toBeDefined();
    expect(await client.semaphore.tryAcquire('berths', 2, three)).toBeUndefined();
    await expect(client.semaphore.acquire('berths', 0, three)).rejects.toThrow(
      'count is 0: give a number of permits between 1 and 10000',
    );
    // A candidate with a smaller count waits until enough holders have left, in any order.
    const others = sessions.slice(3, 6).map((session) => client.semaphore.acquire('docks', 3, session));
    const [first, second] = await Promise.all(others);
    const modest = client.semaphore.acquire('docks', 2, one, { timeoutMs: 5_000 });
    while ((await client.kv.prefix('docks/')).count < 4) await sleep(5);
    await first?.release();
    await second?.release();
    expect((await modest).held).toBe(true);
    await Promise.all(sessions.map((session) => session.close()));
  });

  test('competes with etcdctl for the same lock', async () => {
    const session = await client.lease.session(10);
    const lock = await client.lock.acquire('shared', session);
    // When the timeout kills a waiting etcdctl, it either dies of the signal or exits with 1.
    const etcdctl = (timeout: number): number | null | 'waited' => {
      const args = ['--endpoints', cluster.endpoints.join(','), 'lock', 'shared', 'true'];
      const { error, status } = spawnSync('etcdctl', args, { env: cleanEnvironment(), timeout });
      return (error as NodeJS.ErrnoException | undefined)?.code === 'ETIMEDOUT' ? 'waited' : status;
    };
    expect(etcdctl(1_500)).toBe('waited');
    await lock.release();
    await client.kv.deletePrefix('shared/');
    expect(etcdctl(LONG_WAIT.timeout)).toBe(0);
    await session.close();
  });

  test('campaign, proclaim, observe, resign; a stale leader is refused', async () => {
    const [first, second] = await Promise.all([client.lease.session(10), client.lease.session(10)]);
    const stop = new AbortController();
    const observed: string[] = [];
    const observing = (async () => {
      for await (const kv of client.election.observe('cell', { signal: stop.signal })) observed.push(text(kv.value));
    })();
    const one = await client.election.campaign('cell', 'one', first);
    const waiting = client.election.campaign('cell', 'two', second);
    expect((await client.election.leader('cell'))?.createRevision).toBe(one.token);
    await until('the first leader', () => observed.includes('one'));
    await one.proclaim('one again');
    await until('the proclamation', () => observed.includes('one again'));
    await one.resign();
    const two = await waiting;
    expect(two.token).toBeGreaterThan(one.token);
    const stale = await client.kv.txn().if(one.guard()).do(op.put('assigned', 'one')).commit();
    expect(stale.succeeded).toBe(false);
    expect((await rejection(one.proclaim('stale'))).message).toBe('election: not leader');
    await until('the second leader', () => observed.includes('two'));
    stop.abort();
    await observing;
    expect(observed).toEqual(['one', 'one again', 'two']);
    await Promise.all([first.close(), second.close()]);
    expect(await client.election.leader('cell')).toBeUndefined();
  });
}
