// Workers whose handlers block the event loop, and workers that close while their handlers run.

import { describe, expect, it } from 'vitest';
import { checkBlockingHandlers, checkGracefulDeploys } from '../../../jepsen-lite/search/library/own-failures.js';
import { Scene } from '../../../jepsen-lite/search/library/scene.js';
import { type KindName, WORKER_KINDS, WorkerProcess } from '../../../jepsen-lite/search/library/worker-process.js';
import { collect, inScene } from './recipe-scene.js';

const hang = (): Promise<never> => new Promise(() => {});
const quiet = { onError: () => {} };

const inWorld = (test: (scene: Scene) => Promise<void>): Promise<void> =>
  inScene(async ({ cluster }) => {
    const scene = new Scene(cluster, false);
    await test(scene);
    expect(scene.anomalies).toEqual([]);
  });

describe.each(Object.keys(WORKER_KINDS) as KindName[])('a worker of the kind %s', (kind) => {
  it('keeps its session while each handler blocks briefly', () =>
    inWorld((scene) => checkBlockingHandlers(scene, kind)));

  it('passes on all its work when it closes, and leaves no timer', () =>
    inWorld((scene) => checkGracefulDeploys(scene, kind)));
});

it.each(['queue', 'saga', 'outbox'] as const)('a worker of the %s leaves no timer of a lost session', (kind) =>
  inWorld(async (scene) => {
    const [{ add, start }, { client, timers }] = [WORKER_KINDS[kind], new WorkerProcess(scene)];
    await add(client, 'w', ['a']);
    const close = await start(client, 'w', ['a', 'b'], hang, { ...quiet, timeoutMs: 3_600_000 });
    await scene.sleep(500);
    for (const lease of await client.lease.list()) await client.lease.revoke(lease);
    await scene.sleep(4_000);
    await close({ timeoutMs: 500 });
    client.close();
    await scene.sleep(10);
    expect([...timers].map(String)).toEqual([]);
  }),
);

it('a closing worker releases the jobs that wait for their turn', () =>
  inWorld(async (scene) => {
    const process = new WorkerProcess(scene);
    const queue = process.client.queue.open('q');
    await Promise.all([1, 2, 3, 4].map((i) => queue.enqueue(i, { attemptsMax: 1 })));
    const worker = queue.worker(() => void worker.close(), { concurrency: 4 });
    await scene.sleep(1_000);
    expect(await queue.counts()).toEqual({ ready: 3, delayed: 0, active: 0, dead: 0 });
  }));

it('an interrupted job keeps its attempt and its error, but is not repeated if it may run only once', () =>
  inScene(async ({ client, session, sleep }) => {
    const queue = client.queue.open('q');
    await queue.enqueue('again');
    await (await queue.claim(session)).fail('the first failure');
    await queue.enqueue('once', { attemptsMax: 1 });
    const errors: unknown[] = [];
    const worker = queue.worker(hang, { concurrency: 2, onError: (error) => errors.push(error) });
    await sleep(500);
    await worker.close({ timeoutMs: 500 });
    expect(await collect(queue.deadLetters())).toMatchObject([{ value: 'once', error: 'the worker is closed' }]);
    expect(await queue.claim(session)).toMatchObject({ value: 'again', attempt: 2, lastError: 'the first failure' });
    expect(errors).toEqual([]);
  }));

it('closing the registry abandons its registrations, and nothing else', () =>
  inScene(async ({ client, sleep }) => {
    await using worker = client.queue.open('q').worker(() => {});
    const before = await client.registry.register('api', 'a', 1, { ttlSeconds: 2 });
    client.registry.close();
    const after = await client.registry.register('api', 'b', 1, { ttlSeconds: 2 });
    await sleep(4_000);
    expect((await client.registry.list('api')).map(({ id }) => id)).toEqual(['b']);
    expect([before, after, worker].map(({ sync }) => sync.state)).toEqual(['closed', 'current', 'current']);
    client.close();
    expect([after, worker].map(({ sync }) => sync.state)).toEqual(['closed', 'closed']);
    await expect(client.registry.register('api', 'c', 1)).rejects.toThrow('closed');
  }));

it('a worker whose handlers block together after an await loses one session, and later has its concurrency again', () =>
  inWorld(async (scene) => {
    const [{ add, start }, process] = [WORKER_KINDS.queue, new WorkerProcess(scene)];
    const itemsOf = (name: string, length: number): string[] => Array.from({ length }, (_, i) => `${name}${i}`);
    const [started, errors]: [string[], unknown[]] = [[], []];
    let response: Promise<void> | undefined;
    const handler = async (item: string): Promise<void> => {
      started.push(item);
      if (item.startsWith('hangs')) return hang();
      response ??= scene.sleep(100).then(() => {
        response = undefined;
      });
      await response;
      process.block(600);
    };
    await add(scene.observer, 'w', itemsOf('blocks', 60));
    const onError = (error: unknown): number => errors.push(error);
    const close = await start(process.client, 'w', itemsOf('place', 20), handler, { onError });
    await scene.sleep(70_000);
    expect([new Set(started).size, started.length]).toEqual([60, 80]);
    expect(errors.map(String).filter((text) => text.includes('concurrency'))).toEqual([
      expect.stringContaining('lowered its concurrency to 5'),
    ]);

    await add(scene.observer, 'w', itemsOf('hangs', 30));
    await scene.sleep(130_000);
    expect(started.length).toBe(100);
    await close({ timeoutMs: 500 });
    process.client.close();
    await scene.sleep(1_100);
    expect([...process.timers].map(String)).toEqual([]);
  }));

it('a worker keeps its concurrency after a loss that no block has caused, and closes at once with a lowered one', () =>
  inWorld(async (scene) => {
    const process = new WorkerProcess(scene);
    const queue = process.client.queue.open('q');
    await Promise.all([1, 2, 3, 4].map((i) => queue.enqueue(i)));
    let running = 0;
    const handler = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
      running++;
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      running--;
    };
    const worker = queue.worker(handler, { ...quiet, concurrency: 4 });
    await scene.sleep(500);
    process.block(5_000);
    await scene.sleep(20_000);
    for (const lease of await scene.observer.lease.list()) await scene.observer.lease.revoke(lease);
    await scene.sleep(6_000);
    expect(running).toBe(4);

    await worker.close({ timeoutMs: 500 });
    const idle = process.client.queue.open('idle').worker(() => {}, { ...quiet, concurrency: 4 });
    await scene.sleep(500);
    process.block(12_000);
    await scene.sleep(15_000);
    expect((await scene.observer.kv.prefix('idle/waiting/')).count).toBe(1);
    const closingAtMs = scene.nowMs;
    await idle.close();
    expect(scene.nowMs - closingAtMs).toBeLessThan(100);
  }));
