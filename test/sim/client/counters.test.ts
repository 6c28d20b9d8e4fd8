// The counter recipes on a simulated cluster.

import { describe, expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { type Client, Code } from '../../../src/client/index.js';
import { clientErrors, errors } from '../../../src/errors.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { intercept, warnings } from '../../support/client-spies.js';

interface Scene {
  readonly a: Client;
  readonly b: Client;
  readonly cluster: SimCluster;
  sleep(ms: number): Promise<void>;
}

const scene = (body: (scene: Scene) => Promise<void>) => async (): Promise<void> => {
  const cluster = new SimCluster(1, 1, { partitions: 2 });
  await cluster.startAll();
  const [a, b] = [cluster.client('a'), cluster.client('b')];
  try {
    await cluster.world.wait(body({ a, b, cluster, sleep: (ms) => sleep(cluster.world, ms) }), 300_000);
  } finally {
    vi.restoreAllMocks();
    cluster.closeClients();
  }
};

const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const sorted = (numbers: number[]): number[] => numbers.sort((x, y) => x - y);

describe('a counter', () => {
  it(
    'gives concurrent adds consecutive sums, and stays within bounds',
    scene(async ({ a, b }) => {
      const seats = times(2, (i) => (i === 0 ? a : b).namespace('app/').counter.open('seats'));
      expect(await seats[0]?.get()).toBe(0);
      const sums = await Promise.all(seats.flatMap((counter) => times(5, () => counter.add())));
      expect(sorted(sums)).toEqual(times(10, (i) => i + 1));
      await expect(seats[0]?.add(-11, { min: 0 })).rejects.toMatchObject({ code: Code.outOfRange });
      await expect(seats[0]?.add(Number.MAX_SAFE_INTEGER)).rejects.toMatchObject({ code: Code.outOfRange });
      expect(await a.kv.getText('app/seats')).toBe('10');
    }),
  );

  it(
    'uses compare-and-set on a server without an add, and tries the add again later',
    scene(async ({ a, sleep }) => {
      let adds = 0;
      const warned = warnings();
      intercept((request, send) =>
        request.success?.[0]?.requestAdd !== undefined && ++adds <= 2 ? Promise.reject(errors.keyNotFound()) : send(),
      );
      const counter = a.counter.open('n');
      await expect(counter.add(1, { idempotencyKey: 'k' })).rejects.toThrow('has no atomic add');
      await counter.add();
      expect([sorted(await Promise.all(times(4, () => counter.add()))), adds]).toEqual([[2, 3, 4, 5], 2]);
      await sleep(61_000);
      expect([await counter.add(), adds, warned]).toEqual([6, 3, []]);
    }),
  );

  it(
    'keeps the lease of its key with compare-and-set',
    scene(async ({ a }) => {
      intercept((request, send) =>
        request.success?.[0]?.requestAdd === undefined ? send() : Promise.reject(errors.keyNotFound()),
      );
      const { id: lease } = await a.lease.grant(60);
      await a.kv.put('n', '1', { lease });
      expect(await a.counter.open('n').add()).toBe(2);
      expect((await a.kv.get('n'))?.lease).toBe(lease);
    }),
  );

  it(
    'refuses invalid arguments and foreign values',
    scene(async ({ a }) => {
      expect(() => a.counter.open('')).toThrow('key');
      expect(() => a.counter.sequence('s', { blockSize: 0 })).toThrow('options.blockSize');
      expect(() => a.counter.rateLimiter('r', { limit: 1, windowSeconds: 1 })).toThrow('options.windowSeconds');
      expect(() => a.counter.rateLimiter('r', { windowSeconds: 2 } as never)).toThrow('options.limit');
      await expect(a.counter.open('n').add(0.5)).rejects.toThrow('delta');
      await expect(a.counter.open('n').add(1, { min: 2, max: 1 })).rejects.toThrow('options.min');
      await Promise.all([a.kv.put('text', 'a'), a.kv.put('m/base', 'a')]);
      const limiter = a.counter.rateLimiter('text', { limit: 1, windowSeconds: 2 });
      await expect(limiter.tryAcquire(2)).rejects.toThrow('permits');
      for (const call of [
        () => a.counter.open('text').get(),
        () => limiter.tryAcquire(),
        () => a.counter.mergeable('m').flush(),
      ]) {
        await expect(call()).rejects.toMatchObject({ code: Code.failedPrecondition });
      }
      expect(await a.kv.getText('text')).toBe('a');
    }),
  );
});

it(
  'a sequence reserves one block for many concurrent callers',
  scene(async ({ a, b }) => {
    const ids = a.counter.sequence('ids', { blockSize: 10 });
    expect(await Promise.all(times(15, () => ids.next()))).toEqual(times(15, (i) => i + 1));
    expect([await b.counter.sequence('ids').next(), await ids.next()]).toEqual([21, 16]);
  }),
);

describe('a rate limiter', () => {
  const RATE = { limit: 5, windowSeconds: 2 };

  it(
    'shares its permits, writes nothing while it refuses, and leaves nothing behind',
    scene(async ({ a, b, sleep }) => {
      const limiters = [a, b].map((client) => client.counter.rateLimiter('api', RATE));
      const round = async (): Promise<number> =>
        (await Promise.all(limiters.flatMap((one) => times(6, () => one.tryAcquire())))).filter(Boolean).length;
      expect([await round(), await round()]).toEqual([5, 0]);
      intercept(() => Promise.reject(new Error('a refusal sent a transaction')));
      expect(await round()).toBe(0);
      vi.restoreAllMocks();
      expect(await a.namespace('other/').counter.rateLimiter('api', RATE).tryAcquire(5)).toBe(true);
      expect(await a.lease.list()).toHaveLength(2);
      await sleep(3_000);
      expect([await a.lease.list(), (await a.kv.prefix('')).count]).toEqual([[], 0]);
      expect(await round()).toBe(5);
    }),
  );

  it(
    'makes a caller wait for the next window',
    scene(async ({ a, cluster }) => {
      const limiter = a.counter.rateLimiter('api', RATE);
      const startMs = cluster.world.nowMs;
      await limiter.acquire(5);
      await expect(limiter.acquire(1, { timeoutMs: 500 })).rejects.toMatchObject({ code: Code.deadlineExceeded });
      await limiter.acquire();
      expect(cluster.world.nowMs - startMs).toBeGreaterThan(2_000);
      expect(cluster.world.nowMs - startMs).toBeLessThan(3_000);
    }),
  );
});

describe('a mergeable counter', () => {
  it(
    'counts while the store is down, converges, and leaves one key',
    scene(async ({ a, b, cluster, sleep }) => {
      const onError = vi.fn();
      const [x, y] = [a.counter.mergeable('drivers', { onError }), b.counter.mergeable('drivers')];
      x.add(5);
      await x.flush();
      cluster.crash('n1');
      x.add(-1);
      y.add(10);
      await expect(x.flush()).rejects.toThrow();
      await sleep(10_000);
      expect([x.value, onError.mock.calls.length > 0]).toEqual([4, true]);
      void cluster.start('n1');
      await sleep(15_000);
      expect([x.value, y.value]).toEqual([14, 14]);
      x.add(1);
      await x.close();
      await y.close();
      expect(() => x.add(1)).toThrow('closed');
      expect([(await a.kv.prefix('drivers/')).count, await a.counter.mergeable('drivers').flush()]).toEqual([1, 15]);
    }),
  );

  it(
    'counts a write once if its response is lost and another process folds the key',
    scene(async ({ a, b, sleep }) => {
      const x = a.counter.mergeable('n', { syncMs: 100_000 });
      x.add(1);
      await x.flush();
      intercept((_, send) => send().then(() => Promise.reject(clientErrors.streamEnded())));
      x.add(10);
      await expect(x.flush()).rejects.toThrow();
      vi.restoreAllMocks();
      const y = b.counter.mergeable('n', { syncMs: 100, foldAfterMs: 200 });
      await sleep(1_000);
      expect((await b.kv.prefix('n/')).count).toBe(1);
      x.add(100);
      expect([await x.flush(), await y.flush()]).toEqual([111, 111]);
    }),
  );
});
