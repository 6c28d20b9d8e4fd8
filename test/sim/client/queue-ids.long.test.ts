// The IDs that producers choose for their jobs.

import { expect, it } from 'vitest';
import { checkJobIds } from '../../../jepsen-lite/search/library/job-ids.js';
import { Scene } from '../../../jepsen-lite/search/library/scene.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { simEnvironment } from '../../../jepsen-lite/sim/environment.js';
import { AlarmAction, AlarmType, MaintenanceService } from '../../../proto/gen/rpc.js';
import { Code, type Keys, textOf } from '../../../src/client/index.js';
import { otherTask } from '../../support/client-spies.js';
import { seeds } from '../../support/seeds.js';
import { inScene } from './recipe-scene.js';

const keysOf = async ({ kv }: Keys): Promise<string[]> =>
  (await kv.prefix('q/')).kvs.map(({ key }) => textOf(key)).filter((key) => !key.startsWith('q/waiting/'));

it.each(seeds(30))('IDs match their model over weeks (seed %i)', async (seed) => {
  const cluster = new SimCluster(seed, 1);
  await cluster.startAll();
  const scene = new Scene(cluster, false);
  await cluster.world.wait(checkJobIds(scene), 300_000).finally(() => cluster.closeClients());
  expect([cluster.failures, scene.operations]).toEqual([[], 80]);
});

it('counts a short retention from the end of a slow job, and then leaves no key', () =>
  inScene(async ({ client, sleep }) => {
    const queue = client.queue.open('q');
    const add = () => queue.tryEnqueue(null, { id: 'a', keepIdMs: 5_000 });
    await using _worker = queue.worker(() => sleep(20_000));
    expect(await add()).toBe(true);
    await sleep(24_500);
    expect([await add(), await keysOf(client)]).toEqual([false, ['q/ids/a']]);
    await sleep(4_000);
    expect([await keysOf(client), await add()]).toEqual([[], true]);
  }));

it.each([
  { keepIdMs: 0, runs: 3 },
  { keepIdMs: 60_000, runs: 1 },
])(
  'a job that adds its successor with its own ID runs $runs times if that is kept for $keepIdMs ms',
  ({ keepIdMs, runs }) =>
    inScene(async ({ client, sleep }) => {
      const [queue, options] = [client.queue.open<number>('q'), { id: 'daily', keepIdMs }];
      const [seen, errors]: [number[], unknown[]] = [[], []];
      await queue.enqueue(1, options);
      await using _worker = queue.worker(
        (job) =>
          client.atomically((tx) => {
            seen.push(job.value);
            if (job.value < 3) queue.enqueueIn(tx, job.value + 1, options);
            job.ackIn(tx);
          }),
        { onError: (error) => errors.push(error) },
      );
      await sleep(125_000);
      expect([seen.length, errors, await keysOf(client)]).toEqual([runs, [], []]);
    }),
);

it('runs an attempt again if the ID that it has read is taken before its commit', () =>
  inScene(async ({ client }) => {
    const queue = client.namespace('n/').queue.open('q');
    const results: boolean[][] = [];
    await client.atomically(async (tx) => {
      results.push(await Promise.all(['a', 'b', 'b'].map((id) => queue.tryEnqueueIn(tx, id, { id }))));
      await otherTask(() => queue.enqueue('first', { id: 'a' }));
    });
    expect(results).toEqual([
      [true, true, false],
      [false, true, false],
    ]);
    expect((await queue.counts()).ready).toBe(2);
  }));

it('says that it has added a job although the response was lost', () =>
  inScene(async ({ cluster, client, sleep }) => {
    const queue = cluster.client('producer', { retryWrites: true }).queue.open('q');
    await queue.enqueue('connects');
    const watch = client.watch.prefix('q/held/');
    await sleep(100);
    const added = queue.tryEnqueue(null, { id: 'a' });
    cluster.network.slow('producer', 'n1', 50);
    for await (const _ of watch) break;
    cluster.network.reset('producer', 'n1');
    expect([await added, await queue.tryEnqueue(null, { id: 'a' })]).toEqual([true, false]);
  }));

it('finishes and discards jobs with IDs in a full store, and deletes their keys later', () =>
  inScene(async ({ client, session, sleep }) => {
    const queue = client.queue.open('q');
    const dead = await queue.enqueue(null, { id: 'dead' });
    await (await queue.claim(session)).fail('failed', { retry: false });
    await queue.enqueue(null, { id: 'done', keepIdMs: 10_000 });
    const job = await queue.claim(session);
    const alarm = { alarm: AlarmType.NOSPACE, memberID: 1n };
    await client.call(MaintenanceService.alarm, { ...alarm, action: AlarmAction.ACTIVATE }, 'write');
    await job.ack();
    expect(await queue.discard(dead)).toBe(true);
    await client.maintenance.disarm(alarm);
    expect(await queue.tryEnqueue(null, { id: 'done' })).toBe(false);
    await using _worker = queue.worker(() => {});
    await sleep(125_000);
    expect(await keysOf(client)).toEqual([]);
  }));

it('sweeps many pages of ended jobs behind a page of waiting ones', () =>
  inScene(async ({ client, session, sleep }) => {
    const queue = client.queue.open('q');
    const add = (_: unknown, i: number) => queue.enqueue(i, { id: String(i), keepIdMs: 0, delayMs: i < 130 ? 1e9 : 0 });
    await Promise.all(Array.from({ length: 430 }, add));
    const jobs = await Promise.all(Array.from({ length: 300 }, () => queue.claim(session)));
    await Promise.all(jobs.map((job) => client.kv.txn().do(job.ackOp()).commit()));
    await using _worker = queue.worker(() => {});
    await sleep(185_000);
    for (const kind of ['held', 'ids', 'names']) expect((await client.kv.prefix(`q/${kind}/`)).count).toBe(130);
  }));

it('keeps the ID of a job that a worker acknowledges after it has lost the claim', () =>
  inScene(async ({ client, session }) => {
    const [queue, options] = [client.queue.open('q'), { id: 'a', keepIdMs: 0 }];
    await queue.enqueue(null, options);
    const job = await queue.claim(session);
    await client.kv.delete(`q/claim/${job.id}`);
    await expect(job.ack()).rejects.toMatchObject({ code: Code.failedPrecondition });
    expect(await queue.tryEnqueue(null, options)).toBe(false);
  }));

// Nested operations count against the server's limit of 128.
it('adds 123 jobs with IDs in one attempt, and acknowledges 122 in another', () =>
  inScene(async ({ client, session }) => {
    const queue = client.queue.open('q');
    const ids = Array.from({ length: 123 }, (_, i) => String(i));
    await client.atomically((tx) => {
      for (const id of ids) queue.enqueueIn(tx, null, { id });
    });
    const jobs = await Promise.all(ids.slice(1).map(() => queue.claim(session)));
    await client.atomically((tx) => {
      for (const job of jobs) job.ackIn(tx);
    });
    expect(await queue.counts()).toMatchObject({ ready: 1, active: 0 });
  }));

it.each([
  ['adds', {}, 122],
  ['acknowledges', {}, 121],
  ['acknowledges', { keepIdMs: 0 }, 119],
] as const)(
  'an attempt that %s a job with an ID and %o leaves the %i operations of the reference',
  (step, keep, left) =>
    inScene(async ({ client, session }) => {
      const queue = client.queue.open('q');
      const options = { id: 'a', ...keep };
      if (step === 'acknowledges') await queue.enqueue(null, options);
      const job = step === 'acknowledges' ? await queue.claim(session) : undefined;
      const commit = (puts: number) =>
        client.atomically((tx) => {
          for (let i = 0; i < puts; i++) tx.put(`own/${i}`, '');
          if (job) job.ackIn(tx);
          else queue.enqueueIn(tx, null, options);
        });
      await expect(commit(left + 1)).rejects.toThrow('too many operations');
      await commit(left);
    }),
);

it.each(['enqueue', 'enqueueIn', 'an enqueue that it does not await'] as const)(
  'the handler of a weekly job adds its successor with %s, as in 0.5.0',
  (method) =>
    inScene(async ({ cluster, client: other, sleep }) => {
      const WEEK_MS = 7 * 24 * 60 * 60 * 1_000;
      let skippedMs = 0;
      const environment = simEnvironment(cluster.machine('app').runtime());
      const client = cluster.client('app', {
        environment: { ...environment, wallMs: () => cluster.world.nowMs + skippedMs },
      });
      const [queue, options] = [client.queue.open<number>('q'), { id: 'weekly', delayMs: WEEK_MS }];
      const seen: number[] = [];
      await queue.enqueue(1, options);
      for (let week = 1; week <= 3; week++) {
        skippedMs += WEEK_MS;
        await using _worker = queue.worker(async (job) => {
          seen.push(job.value);
          await sleep(1_000);
          if (method.startsWith('an ')) return void queue.enqueue(job.value + 1, options);
          if (method === 'enqueue') return queue.enqueue(job.value + 1, options);
          return client.atomically((tx) => {
            queue.enqueueIn(tx, job.value + 1, options);
            job.ackIn(tx);
          });
        });
        await sleep(500);
        // Only the worker's client may pass on the ID.
        expect(await other.queue.open('q').tryEnqueue(0, options)).toBe(false);
        await sleep(1_000);
        expect(await other.queue.open('q').tryEnqueue(0, options)).toBe(false);
      }
      expect([seen, await queue.counts()]).toMatchObject([[1, 2, 3], { delayed: 1, ready: 0, active: 0 }]);
    }),
);

it.each(['its own ID', 'another ID'])(
  'deleting the keys of an ended job is no direct write of a method that adds a job with %s',
  (whose) =>
    inScene(async ({ client, session, sleep }) => {
      const queue = client.queue.open('q');
      await queue.enqueue(null, { id: 'a', keepIdMs: 0 });
      // Like a worker of 0.5.0, this leaves the keys of the ID.
      const job = await queue.claim(session);
      await client.kv.txn().do(job.ackOp()).commit();
      // Another ID starts a sweep only once this time has passed.
      await sleep(61_000);
      let runs = 0;
      let onRead = (): void => {};
      const hasRead = new Promise<void>((resolve) => {
        onRead = resolve;
      });
      const service = client.ownership.group('g').service({
        methods: {
          async add({ tx }) {
            runs++;
            await tx.get('shared');
            if (whose === 'its own ID') await queue.tryEnqueueIn(tx, null, { id: 'a' });
            else {
              const op = await queue.enqueueOp(null, { id: 'b' });
              tx.include(() => ({ op }));
            }
            onRead();
            await sleep(200);
          },
        },
      });
      await using _worker = await service.serve();
      const called = service.at('cell').add();
      await hasRead;
      await otherTask(() => client.kv.put('shared', 'causes a conflict'));
      await called;
      expect([runs, (await queue.counts()).ready]).toEqual([2, 1]);
    }),
);
