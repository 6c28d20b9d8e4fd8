// What the workers of a queue cost while they are idle, and what the crash of a process does to its jobs.

import { expect, it } from 'vitest';
import type { TxnResponse } from '../../../proto/gen/rpc.js';
import { type Client, Code, type Job, RpcError, type Session } from '../../../src/client/index.js';
import { intercept } from '../../support/client-spies.js';
import { collect, inScene, type Scene } from './recipe-scene.js';

const quietly = { onError: () => {} };

/** Starts four workers in one process, and restarts it after each crash. The returned function ends the last process. */
function supervise(
  scene: Scene,
  work: (client: Client, session: Session, worker: number) => Promise<void>,
): () => Promise<void> {
  let [isOver, current]: [boolean, Client | undefined] = [false, undefined];
  const running = (async () => {
    for (let life = 0; !isOver; life++) {
      const { client, session } = await scene.process(`life${life}`);
      current = client;
      if (!isOver) await Promise.allSettled([0, 1, 2, 3].map((worker) => work(client, session, worker)));
      // The restart outlasts the session, so that all its jobs are claimed again together.
      await scene.sleep(3_000);
    }
  })();
  return () => {
    isOver = true;
    current?.close();
    return running;
  };
}

it.each([2, 5])('buries only the job that crashes its process, with %i attempts and two queues', (attemptsMax) =>
  inScene(async (scene) => {
    const [a, b] = [scene.client.queue.open<string>('q0'), scene.client.queue.open<string>('q1')];
    for (const value of ['good 1', 'fatal']) await a.enqueue(value, { attemptsMax });
    for (const value of ['good 2', 'good 3']) await b.enqueue(value, { attemptsMax });
    let crashes = 0;
    const stop = supervise(scene, (client, session, worker) =>
      client.queue.open(`q${worker % 2}`).work(session, async ({ value }) => {
        await scene.sleep(value === 'fatal' ? 300 : 1_000);
        if (value === 'fatal' && ++crashes) client.close();
      }),
    );
    await scene.sleep(45_000);
    await stop();
    expect((await collect(a.deadLetters())).map(({ value }) => value)).toEqual(['fatal']);
    expect([crashes, (await scene.client.kv.prefix('q')).count]).toEqual([attemptsMax, 2]);
  }),
);

it('stops only the saga that crashes its process', () =>
  inScene(async (scene) => {
    const define = (client: Client) => {
      const run = async ({ id }: { id: string }): Promise<void> => {
        await scene.sleep(id === 'fatal' ? 300 : 1_000);
        if (id === 'fatal') client.close();
      };
      return client.saga.define('b', [{ name: 'a', run }], { attemptsMax: 2 });
    };
    const [saga, ids] = [define(scene.client), ['good 1', 'fatal', 'good 2']];
    for (const id of ids) await saga.start(id, null);
    const stop = supervise(scene, (client, session) => define(client).work(session, quietly));
    const ended = await Promise.all(ids.map((id) => saga.wait(id)));
    await stop();
    expect(ended.map(({ state }) => state)).toEqual(['completed', 'stuck', 'completed']);
  }));

it('repeats a last attempt once if it is the first that was lost', () =>
  inScene(async ({ client, session, process }) => {
    const queue = client.queue.open('q');
    await queue.enqueue('a', { attemptsMax: 2 });
    await (await queue.claim(session)).fail('declined');
    for (const machine of ['first', 'second']) {
      const victim = await process(machine);
      expect((await victim.client.queue.open('q').claim(victim.session)).attempt).toBe(2);
      await victim.session.close();
    }
    expect([await queue.tryClaim(session), (await queue.counts()).dead]).toEqual([undefined, 1]);
  }));

it('runs other jobs beside a suspect, and the next suspect once a transaction has acknowledged the first', () =>
  inScene(async ({ client, session, process }) => {
    const queue = client.queue.open('q');
    const victim = await process('victim');
    for (const value of ['first', 'second']) {
      await queue.enqueue(value, { attemptsMax: 2 });
      await victim.client.queue.open('q').claim(victim.session);
    }
    await victim.session.close();
    await queue.enqueue('new');
    const first = await queue.claim(session);
    expect([first.value, (await queue.claim(session)).value]).toEqual(['first', 'new']);
    await expect(queue.claim(session, { timeoutMs: 2_000 })).rejects.toThrow('still waiting');
    await client.kv.txn().do(first.ackOp()).commit();
    expect(await queue.claim(session, { timeoutMs: 10_000 })).toMatchObject({ value: 'second', attempt: 2 });
  }));

it.each([0, 200])(
  'needs a few transactions for a job with a delay of %i ms, however many workers are idle',
  (delayMs) =>
    inScene(async ({ client, session, sleep }) => {
      const [queue, stop] = [client.queue.open('q'), new AbortController()];
      let [done, requests, keys] = [0, 0, 0];
      const working = Array.from({ length: 60 }, () => queue.work(session, () => done++, { signal: stop.signal }));
      await sleep(1_000);
      intercept(async (_, send) => {
        const response = (await send()) as TxnResponse;
        requests++;
        for (const { responseRange } of response.responses) keys += responseRange?.kvs.length ?? 0;
        return response;
      });
      for (let job = 1; job <= 5; job++) {
        await queue.enqueue(job, { delayMs });
        await sleep(600);
        expect(done).toBe(job);
      }
      expect(requests / done).toBeLessThan(12);
      expect(keys / done).toBeLessThan(6 * working.length);
      stop.abort();
      await Promise.all(working);
    }),
);

it.each([0, 2_000])('gives a job with a delay of %i ms to the last worker after those ahead have left', (delayMs) =>
  inScene(async ({ client, session, sleep, cluster }) => {
    const [queue, stop] = [client.queue.open('q'), new AbortController()];
    const ahead = Array.from({ length: 30 }, () => queue.work(session, () => {}, { signal: stop.signal }));
    await sleep(500);
    const claimed = queue.claim(session);
    await sleep(500);
    stop.abort();
    await Promise.all(ahead);
    const beginMs = cluster.world.nowMs;
    await queue.enqueue('a', { delayMs });
    await claimed;
    expect(cluster.world.nowMs - beginMs - delayMs).toBeLessThan(500);
  }),
);

it('runs as many handlers as its concurrency, and lets them finish when it closes', () =>
  inScene(async ({ client, sleep }) => {
    const queue = client.queue.open('q');
    for (let job = 0; job < 10; job++) await queue.enqueue(job);
    const worker = queue.worker(() => sleep(1_000), { concurrency: 4 });
    await sleep(1_500);
    expect(await queue.counts()).toMatchObject({ ready: 2, active: 4 });
    await worker.close();
    expect(await queue.status()).toMatchObject({ ready: 2, active: 0, idleWorkers: 0 });
  }));

it('fails the attempts of a handler that hangs, and fences its late acknowledgement', () =>
  inScene(async ({ client, sleep }) => {
    const [queue, jobs] = [client.queue.open('q'), [] as Job[]];
    await queue.enqueue('a', { attemptsMax: 2 });
    await using _ = queue.worker((job) => new Promise(() => jobs.push(job)), { timeoutMs: 200, ...quietly });
    await sleep(3_000);
    expect(jobs.map(({ signal }) => signal.aborted)).toEqual([true, true]);
    await expect(jobs[0]?.ack()).rejects.toThrow('has ended');
    expect(await collect(queue.deadLetters())).toMatchObject([{ attempts: 2, error: expect.stringContaining('200') }]);
  }));

it('finishes its other jobs before it restarts after a refusal', () =>
  inScene(async ({ client, sleep }) => {
    const [queue, begun] = [client.queue.open<number>('q'), [] as number[]];
    for (const ms of [500, 2_000]) await queue.enqueue(ms);
    await using _ = queue.worker(({ value }) => begun.push(value) && sleep(value), { concurrency: 2, ...quietly });
    await sleep(300);
    let requests = 0;
    intercept((_, send) => (++requests === 1 ? Promise.reject(new RpcError(Code.permissionDenied, 'denied')) : send()));
    await sleep(5_000);
    expect(begun).toEqual([500, 2_000, 500]);
  }));

it('takes 64 places in the line with a higher concurrency, and still reaches it', () =>
  inScene(async ({ client, sleep }) => {
    const queue = client.queue.open('q');
    await using _ = queue.worker(() => sleep(3_000), { concurrency: 150 });
    await sleep(500);
    expect((await queue.status()).idleWorkers).toBe(64);
    await Promise.all(Array.from({ length: 160 }, (_, job) => queue.enqueue(job)));
    await sleep(1_000);
    expect(await queue.counts()).toMatchObject({ ready: 10, active: 150 });
  }));

it('begins no job before the previous one is acknowledged', () =>
  inScene(async ({ client, sleep }) => {
    const [queue, active] = [client.queue.open('q'), [] as number[]];
    for (const job of [1, 2]) await queue.enqueue(job);
    intercept(({ success }, send) => (success?.[0]?.requestDeleteRange ? sleep(300).then(send) : send()));
    await using _ = queue.worker(async () => active.push((await queue.counts()).active));
    await sleep(1_000);
    expect(active).toEqual([1, 1]);
  }));
