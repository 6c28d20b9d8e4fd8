// Every recipe under a placement rule, in a cluster whose regions are 80 ms apart.

import { expect, it } from 'vitest';
import { MARK, RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import type { Client, Keys, Session } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';

const HOME = 'cells/vienna/';

interface City {
  readonly scene: RegionsScene;
  readonly client: Client;
  /** The namespace of the placed prefix. */
  readonly keys: Keys;
  readonly session: Session;
  sleep(ms: number): Promise<void>;
}

async function counters({ keys }: City): Promise<void> {
  expect([await keys.counter.open('n').add(2), await keys.counter.sequence('n').next()]).toEqual([2, 3]);
  const limiter = keys.counter.rateLimiter('limit', { limit: 1, windowSeconds: 2 });
  expect([await limiter.tryAcquire(), await limiter.tryAcquire()]).toEqual([true, false]);
  await limiter.acquire(1, { timeoutMs: 5_000 });
  const available = keys.counter.mergeable('available');
  available.add(4);
  await available.close();
  await using reader = keys.counter.mergeable('available');
  expect(await reader.flush()).toBe(4);
}

/** A job starts a saga, whose step sends a message. */
async function jobs({ keys, session }: City): Promise<void> {
  const [queue, outbox, stop] = [keys.queue.open('q'), keys.outbox.open('o'), new AbortController()];
  const saga = keys.saga.define('b', [{ name: 'a', run: ({ tx, input }) => outbox.addIn(tx, input) }]);
  await queue.enqueue(MARK, { delayMs: 100 });
  await (await queue.claim(session)).fail(MARK);
  const job = await queue.claim(session);
  await keys.atomically((tx) => {
    saga.startIn(tx, 's', job.value);
    job.ackIn(tx);
  });
  const delivered: unknown[] = [];
  const { signal } = stop;
  await Promise.all([
    saga.work(session, { signal }),
    outbox.consume(session, ({ value }) => delivered.push(value) > 0 && stop.abort(), { signal }),
  ]);
  expect([delivered, (await saga.wait('s')).state]).toEqual([[MARK], 'completed']);
}

/** The rule covers all keys of one group, and one resource of the other. */
async function ownership({ client, keys, sleep }: City): Promise<void> {
  const errors: unknown[] = [];
  const session = () => client.lease.session(5, { home: HOME });
  for (const [group, name] of [
    [keys.ownership.group('g'), MARK],
    [client.ownership.group('cells'), 'a'],
  ] as const) {
    await group.add(['vienna', 'boston']);
    const worker = await group.join({ name, session, onError: (error) => errors.push(error) }, () => {});
    await sleep(3_000);
    expect([worker.owned.length, errors]).toEqual([2, []]);
    await worker.leave();
    expect(await group.ownerOf('vienna')).toBeUndefined();
  }
}

async function registry({ scene, keys, sleep }: City): Promise<void> {
  await keys.registry.register('api', 'x', MARK, { ttlSeconds: 2 });
  const { router } = scene.services();
  const { lease = 0n } = (await keys.kv.get('api/x')) ?? {};
  expect(router.forLease(lease) === router.forKey(Buffer.from(HOME)), 'the lease is in the region').toBe(true);
  await sleep(3_000);
  expect(await keys.registry.list('api')).toMatchObject([{ info: MARK }]);
}

it('every recipe works under a rule, and its values stay in the region', async () => {
  const scene = await RegionsScene.start(['eu', 'eu', 'eu', 'us', 'ap']);
  const client = scene.client('eu');
  await scene.wait(client.placement.set(HOME, { regions: ['eu'] }));
  const session = await scene.wait(client.lease.session(5, { home: HOME }));
  const city = {
    scene,
    client,
    keys: client.namespace(HOME),
    session,
    sleep: (ms: number) => sleep(scene.cluster.world, ms),
  };
  await scene.wait(Promise.all([counters, jobs, ownership, registry].map((use) => use(city))));
  expect([scene.writers(), scene.close()]).toEqual([['n1', 'n2', 'n3'], []]);
});
