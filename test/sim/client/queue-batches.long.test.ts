// The concurrent calls of a queue share requests, and each still has the outcome that it would have alone.

import { expect, it } from 'vitest';
import { Code, RpcError } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { intercept } from '../../support/client-spies.js';
import { inScene } from './recipe-scene.js';

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const codesOf = (calls: Promise<unknown>[]) =>
  Promise.all(
    calls.map((call) =>
      call.then(
        () => 'ok',
        ({ code }: RpcError) => code,
      ),
    ),
  );

it.each([1, 3])('takes a few transactions for 20 jobs, and keeps their order, with %i processes', (processes) =>
  inScene(async ({ client, process }) => {
    let requests = 0;
    intercept((_, send) => send().finally(() => requests++));
    const [queue, stop] = [client.queue.open('q'), new AbortController()];
    await Promise.all(upTo(300).map((i) => queue.enqueue(i)));
    expect(requests).toBe(10);
    let done = 0;
    const work = async (machine: number): Promise<number[]> => {
      const { client: own, session } = await process(`w${machine}`);
      const [jobs, seen] = [own.queue.open<number>('q'), [] as number[]];
      const handler = ({ value }: { value: number }) => seen.push(value) && ++done === 300 && stop.abort();
      await Promise.all(upTo(20).map(() => jobs.work(session, handler, { signal: stop.signal })));
      return seen;
    };
    const seen = (await Promise.all(upTo(processes).map(work))).flat();
    expect(processes === 1 ? seen : seen.sort((a, b) => a - b)).toEqual(upTo(300));
    expect(requests).toBeLessThan(100);
    expect((await client.kv.prefix('q/')).count).toBe(0);
  }),
);

it('adds the other jobs beside a refused, a cancelled and a hurried call', () =>
  inScene(async ({ client }) => {
    const [queue, early, late] = [client.queue.open('q'), new AbortController(), new AbortController()];
    intercept((_, send) => send().finally(() => late.abort()));
    const calls = [{ signal: early.signal }, { signal: late.signal }, { timeoutMs: 0 }, {}].map((options) =>
      queue.enqueue('a', options),
    );
    early.abort();
    expect(await codesOf(calls)).toEqual([Code.canceled, Code.canceled, Code.deadlineExceeded, 'ok']);
    const beside = ['x'.repeat(600_000), 'short'].map((id) => queue.enqueue('b', { id }));
    expect(await codesOf(beside)).toEqual([Code.invalidArgument, 'ok']);
    expect((await queue.counts()).ready).toBe(3);
  }));

it.each([
  ['a quota has refused', errors.quotaExceeded('q', 2, 'keys', 0, 4), 'ok', 2],
  ['etcd may have applied', errors.noSpace(), Code.resourceExhausted, 0],
  ['has timed out', new RpcError(Code.deadlineExceeded, 'timed out'), Code.deadlineExceeded, 0],
])('repeats only the parts of a batch without effect: one that %s', (_, error, code, ready) =>
  inScene(async ({ client }) => {
    const queue = client.queue.open('q');
    let requests = 0;
    intercept((_, send) => (++requests === 1 ? Promise.reject(error) : send()));
    expect(await codesOf([queue.enqueue('a'), queue.enqueue('b')])).toEqual([code, code]);
    expect((await queue.counts()).ready).toBe(ready);
  }),
);

it.each([1, 2, 3])('claims and acknowledges each job once if the response to request %i is lost', (lost) =>
  inScene(async ({ client, session }) => {
    const queue = client.queue.open('q');
    await Promise.all(upTo(5).map((i) => queue.enqueue(i)));
    let requests = 0;
    intercept((_, send) =>
      send().then((response) => (++requests === lost ? Promise.reject(errors.responseNotKept()) : response)),
    );
    const jobs = await Promise.all(upTo(5).map(() => queue.claim(session)));
    await Promise.all(jobs.map((job) => job.ack()));
    expect(jobs.map(({ value, attempt }) => [value, attempt]).sort()).toEqual(upTo(5).map((i) => [i, 1]));
    expect((await client.kv.prefix('q/')).count).toBe(0);
  }),
);

it('fences each acknowledgement of a batch by itself', () =>
  inScene(async ({ client, session }) => {
    const queue = client.queue.open('q');
    const ids = await Promise.all(upTo(3).map((i) => queue.enqueue(i)));
    const jobs = await Promise.all(ids.map(() => queue.claim(session)));
    await client.kv.delete(`q/claim/${ids[1]}`);
    expect(await codesOf(jobs.map((job) => job.ack()))).toEqual(['ok', Code.failedPrecondition, 'ok']);
    expect(await queue.claim(session)).toMatchObject({ value: 1, attempt: 2 });
  }));

it('adds one job for an ID, in concurrent calls, in transactions and after the job has finished', () =>
  inScene(async ({ client, session }) => {
    const queue = client.namespace('n/').queue.open('q');
    const ids = await Promise.all(upTo(3).map(() => queue.enqueue('a', { id: 'a' })));
    const job = await queue.claim(session);
    await job.ack();
    expect([...ids, await queue.enqueue('again', { id: 'a' })]).toEqual(Array(4).fill(job.id));
    await client.atomically((tx) => {
      tx.put('other', 'written');
      for (const [i, id] of ['a', 'b', 'b'].entries()) queue.enqueueIn(tx, i, { id });
    });
    await client.kv
      .txn()
      .do(await queue.enqueueOp('again', { id: 'b' }))
      .commit();
    expect([(await queue.claim(session)).value, await queue.tryClaim(session)]).toEqual([1, undefined]);
    expect(await client.kv.getText('other')).toBe('written');
  }));

it('keeps the IDs of a minute on one lease of 24 hours, and forgets those of finished jobs with it', () =>
  inScene(async ({ client, session, sleep }) => {
    const add = async (id: string): Promise<bigint> => {
      await client.queue.open('q').enqueue(id, { id });
      return (await client.kv.get(`q/ids/${id}`))?.lease ?? 0n;
    };
    const first = await add('a');
    expect(await add('b')).toBe(first);
    await sleep(62_000);
    expect((await client.lease.timeToLive(first)).ttlSeconds / 3_600).toSatisfy(
      (hours: number) => hours > 24 && hours < 24.1,
    );
    const second = await add('c');
    expect(second).not.toBe(first);
    const queue = client.queue.open('q');
    for (const _ of 'abc') await (await queue.claim(session)).ack();
    await client.lease.revoke(second);
    await add('c');
    expect((await queue.counts()).ready).toBe(1);
  }));
