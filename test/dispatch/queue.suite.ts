// The work queue, the outbox and sagas against real servers.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client, Code, type Job, textOf } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { LONG_WAIT } from '../support/harness/wait.js';

describe.each(['etcd', 'hexkeep'] as const)('%s', (kind) => {
  let cluster: Cluster;
  let client: Client;
  const session = () => client.lease.session(60);

  beforeAll(async () => {
    cluster = await Cluster.start({ kind, size: 1 });
    client = new Client({ endpoints: cluster.endpoints });
  });

  afterAll(async () => {
    client.close();
    await cluster.close();
  });

  it('commits each job of a queue once, with ten workers, delays and failures', async () => {
    const queue = client.queue.open<number>('jobs');
    const stop = new AbortController();
    let done = 0;
    const handle = async (job: Job<number>): Promise<void> => {
      if (job.value % 10 === 0 && job.attempt === 1) throw new Error('first attempt');
      await client.atomically((tx) => {
        tx.put(`done/${job.value}`, '');
        job.ackIn(tx);
      });
      if (++done === 100) stop.abort();
    };
    const options = { signal: stop.signal, retryDelayMs: 20 };
    const workers = Array.from({ length: 10 }, async () => queue.work(await session(), handle, options));
    for (let i = 0; i < 100; i++) await queue.enqueue(i, { delayMs: i % 7 === 0 ? 50 : 0 });
    await Promise.all(workers);
    expect((await client.kv.prefix('done/')).kvs.map(({ version }) => version)).toEqual(Array(100).fill(1));
    expect((await client.kv.prefix('jobs/')).count).toBe(0);
  });

  it('stays within the limits of a request with 200 concurrent jobs, large values and duplicate IDs', async () => {
    const queue = client.queue.open<string>('batches');
    const enqueue = (_: unknown, i: number) =>
      queue.enqueue('x'.repeat(i < 6 ? 1_000_000 : 16_000), { id: `ride ${Math.min(i, 199)}` });
    const ids = new Set(await Promise.all(Array.from({ length: 205 }, enqueue)));
    const handled: string[] = [];
    await using _ = queue.worker(({ id }) => handled.push(id), { concurrency: 200 });
    await expect.poll(() => queue.counts(), LONG_WAIT).toMatchObject({ ready: 0, active: 0 });
    expect([ids.size, handled.sort()]).toEqual([200, [...ids].sort()]);
  });

  it('keeps an ID while its job exists, and frees it as its producer has chosen', async () => {
    const [queue, own] = [client.queue.open<number>('named'), await session()];
    const add = (value: number, keepIdMs: number) => queue.tryEnqueue(value, { id: 'a', keepIdMs });
    expect([await add(1, 0), await add(2, 0)]).toEqual([true, false]);
    const first = await queue.claim(own);
    await client.atomically((tx) => {
      first.ackIn(tx);
      queue.enqueueIn(tx, 3, { id: 'a' });
    });
    const second = await queue.claim(own);
    await second.fail('failed', { retry: false });
    expect([await add(4, 0), await queue.discard(second.id), await add(5, 3_600_000)]).toEqual([false, true, true]);
    await (await queue.claim(own)).ack();
    expect([await add(6, 0), await queue.freeId('a'), await add(7, 0)]).toEqual([false, true, true]);
    await (await queue.claim(own)).ack();
    expect((await client.kv.prefix('named/')).count).toBe(0);
  });

  it('recovers many jobs of a lost session, and refuses its acknowledgements', async () => {
    const queue = client.queue.open<number>('lost');
    const lost = await session();
    const jobs: Job[] = [];
    for (let i = 0; i < 60; i++) {
      await queue.enqueue(i, { attemptsMax: i === 0 ? 1 : 2 });
      jobs.push(await queue.claim(lost));
    }
    await lost.close();
    expect(await queue.claim(await session())).toMatchObject({ value: 1, attempt: 2 });
    await expect(client.atomically((tx) => jobs[1]?.ackIn(tx))).rejects.toMatchObject({
      code: Code.failedPrecondition,
    });
    expect(await queue.counts()).toEqual({ ready: 58, delayed: 0, active: 1, dead: 1 });
    // etcd has no map of times.
    expect(typeof (await queue.status()).ageMs).toBe(kind === 'etcd' ? 'undefined' : 'number');
  });

  it('delivers an outbox in commit order, across a lost consumer and a compaction', async () => {
    const outbox = client.outbox.open<number>('events');
    const ops = [];
    for (let i = 299; i >= 0; i--) ops.unshift(await outbox.addOp(i));
    for (const one of ops) await client.kv.txn().do(one).commit();
    const seen: number[] = [];
    const first = await session();
    const crashing = outbox.consume(first, ({ value }) => seen.push(value) === 10 && first.close());
    await expect(crashing).rejects.toThrow('the session was closed');
    await client.kv.compact((await client.kv.put('other', '')).revision);
    const stop = new AbortController();
    await outbox.consume(await session(), ({ value }) => seen.push(value) === 301 && stop.abort(), {
      signal: stop.signal,
    });
    expect(seen).toEqual([...ops.keys()].toSpliced(9, 0, 9));
    expect(await outbox.count()).toBe(0);
  });

  it('delivers an outbox in batches, also when its messages become large', async () => {
    const outbox = client.outbox.open<[number, string]>('batches');
    const numbers = Array.from({ length: 140 }, (_, i) => i);
    for (const i of numbers) await outbox.add([i, i < 130 ? '' : 'x'.repeat(1_400_000)]);
    const [batches, errors]: [number[][], unknown[]] = [[], []];
    await using _worker = outbox.batchWorker(
      (batch) =>
        client.atomically((tx) => {
          batches.push(batch.messages.map(({ value }) => value[0]));
          for (const { id } of batch.messages) tx.put(`received/${id}`, '');
          batch.ackIn(tx);
        }),
      { onError: (error) => errors.push(error) },
    );
    await expect.poll(() => outbox.count(), LONG_WAIT).toBe(0);
    expect([errors, batches.flat(), Math.max(...batches.map(({ length }) => length))]).toEqual([[], numbers, 64]);
  });

  it('resumes a saga after a lost session, and compensates it', async () => {
    const first = await session();
    const saga = client.saga.define('billing', [
      {
        name: 'charge',
        run: async ({ tx, attempt }) => {
          tx.put(`ledger/charge-${attempt}`, '');
          await first.close();
        },
        compensate: ({ tx }) => tx.put('ledger/refund', ''),
      },
      { name: 'pay', run: ({ abort }) => abort('no account') },
    ]);
    expect([await saga.start('trip', null), await saga.start('trip', null)]).toEqual([true, false]);
    await expect(saga.work(first)).rejects.toThrow('the session was closed');
    const stop = new AbortController();
    const worker = saga.work(await session(), { signal: stop.signal });
    expect(await saga.wait('trip')).toMatchObject({ state: 'compensated', error: 'no account' });
    stop.abort();
    await worker;
    const { kvs } = await client.kv.prefix('ledger/');
    expect(kvs.map(({ key }) => textOf(key))).toEqual(['ledger/charge-2', 'ledger/refund']);
  });
});
