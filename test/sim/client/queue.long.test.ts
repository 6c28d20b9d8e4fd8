// The client's work queue on a simulated cluster.

import { expect, it } from 'vitest';
import type { TxnRequestInit } from '../../../proto/gen/rpc.js';
import { Code, op, RpcError, textOf } from '../../../src/client/index.js';
import { intercept, warnings } from '../../support/client-spies.js';
import { collect, inScene } from './recipe-scene.js';

const EMPTY = { ready: 0, delayed: 0, active: 0, dead: 0 };
const LOST = { code: Code.failedPrecondition };

const isClaim = (request: TxnRequestInit): boolean =>
  request.success?.some(({ requestPut: put, requestTxn }) =>
    requestTxn ? isClaim(requestTxn) : put?.key && textOf(put.key).includes('/claim/'),
  ) === true;

/** Calls `onResponse` before the client sees the response to a claim. Returns a count of the claims that were sent. */
function interceptClaims(onResponse: () => unknown = () => {}): { count: number } {
  const claims = { count: 0 };
  intercept(async (request, send) => {
    const response = await send();
    if (!isClaim(request)) return response;
    claims.count++;
    await onResponse();
    return response;
  });
  return claims;
}

it('hands out the jobs of several producers in order, and leaves no key behind', () =>
  inScene(async ({ client, session, process }) => {
    const producers = [client, (await process('other')).client];
    for (let i = 0; i < 20; i++) await producers[i % 2]?.queue.open('q').enqueue(i);
    const queue = client.queue.open('q');
    for (let i = 0; i < 20; i++) {
      const job = await queue.claim(session);
      expect([job.value, job.attempt]).toEqual([i, 1]);
      await job.ack();
    }
    expect(await queue.tryClaim(session)).toBeUndefined();
    expect((await client.kv.prefix('q/')).count).toBe(0);
  }));

it.each(['before', 'after'])('needs under 1.2 claims a job for 20 workers that start %s the producer', (order) =>
  inScene(async ({ client, process, sleep }) => {
    const claims = interceptClaims();
    const stop = new AbortController();
    const done: number[] = [];
    const produce = () => Promise.all(Array.from({ length: 100 }, (_, i) => client.queue.open('q').enqueue(i)));
    if (order === 'after') await produce();
    const workers = Array.from({ length: 20 }, async (_, i) => {
      const { client: own, session } = await process(`w${i}`);
      const handle = ({ value }: { value: number }) => done.push(value) === 100 && stop.abort();
      await own.queue.open<number>('q').work(session, handle, { signal: stop.signal });
    });
    if (order === 'before') await sleep(500).then(produce);
    await Promise.all(workers);
    expect(new Set(done).size).toBe(100);
    expect(claims.count).toBeGreaterThanOrEqual(100);
    expect(claims.count).toBeLessThan(120);
  }),
);

it('gives the job of a lost session to a waiting worker, and fences the first worker', () =>
  inScene(async ({ client, session, process }) => {
    const queue = client.queue.open('q');
    await queue.enqueue('a');
    const first = await process('first');
    const stale = await first.client.queue.open('q').claim(first.session);
    first.session.abandon();
    const job = await queue.claim(session);
    expect(job).toMatchObject({ id: stale.id, attempt: 2, lastError: 'the session of the worker ended' });
    expect(job.token).toBeGreaterThan(stale.token);
    const late = client.atomically((tx) => {
      tx.put('effect', 'stale');
      stale.ackIn(tx);
    });
    await expect(late).rejects.toMatchObject(LOST);
    await client.kv.txn().do(stale.ackOp()).commit();
    expect([await client.kv.get('effect'), await queue.counts()]).toEqual([undefined, { ...EMPTY, active: 1 }]);
  }));

it('enqueues and acknowledges in transactions of another namespace and partition', () =>
  inScene(
    async ({ client, session }) => {
      const queue = client.namespace('a/').queue.open('q');
      const other = client.namespace('b/');
      const refused = other.atomically((tx) => {
        queue.enqueueIn(tx, 'never');
        throw new Error('rolled back');
      });
      await expect(refused).rejects.toThrow('rolled back');
      await other.atomically((tx) => queue.enqueueIn(tx, 'x'));
      const job = await queue.claim(session);
      expect(job.value).toBe('x');
      await other.kv.txn().if(job.guard()).do(job.ackOp(), op.put('done', 'x')).commit();
      expect([await client.kv.getText('b/done'), await queue.counts()]).toEqual(['x', EMPTY]);
      await expect(job.fail('late')).rejects.toMatchObject(LOST);
    },
    3,
    4,
  ));

it('holds a delayed job back until it is due', () =>
  inScene(async ({ client, session, cluster }) => {
    const queue = client.queue.open('q');
    const beginMs = cluster.world.nowMs;
    await queue.enqueue('later', { delayMs: 3_000 });
    expect([await queue.tryClaim(session), await queue.counts()]).toEqual([undefined, { ...EMPTY, delayed: 1 }]);
    await queue.claim(session);
    expect(cluster.world.nowMs - beginMs).toSatisfy((ms: number) => ms >= 2_990 && ms < 3_200);
  }));

it('retries a failing job up to its limit, and keeps it as a dead letter', () =>
  inScene(async ({ client, session }) => {
    const queue = client.queue.open('q');
    const id = await queue.enqueue('bad', { attemptsMax: 3 });
    const stop = new AbortController();
    const onError = (_: unknown, job: { attempt: number }) => void (job.attempt === 3 && stop.abort());
    await queue.work(session, (job) => Promise.reject(new Error(`no ${job.attempt}`)), {
      signal: stop.signal,
      onError,
    });
    expect(await collect(queue.deadLetters())).toEqual([{ id, value: 'bad', attempts: 3, error: 'no 3' }]);
    expect([await queue.requeue(id), await queue.requeue(id), await queue.discard(id)]).toEqual([true, false, false]);
    await (await queue.claim(session)).release();
    const job = await queue.claim(session);
    expect(job.attempt).toBe(1);
    await job.fail('hopeless', { retry: false });
    expect([await queue.discard(id), (await client.kv.prefix('q/')).count]).toEqual([true, 0]);
  }));

it('makes dead letters of a malformed job and of one that ends its sessions', () =>
  inScene(async ({ client, session, process }) => {
    const queue = client.queue.open('q');
    await client.kv.put(`q/data/${await queue.enqueue('malformed')}`, '{');
    await queue.enqueue('fatal', { attemptsMax: 1 });
    const victim = await process('victim');
    await victim.client.queue.open('q').claim(victim.session);
    await victim.session.close();
    expect(await queue.tryClaim(session)).toBeUndefined();
    expect((await collect(queue.deadLetters())).map(({ value }) => value)).toEqual([undefined, 'fatal']);
  }));

it('passes dead workers in the line long before their sessions expire', () =>
  inScene(async ({ client, session, cluster, sleep }) => {
    const dead = cluster.client('dead');
    const long = await dead.lease.session(600);
    for (let i = 0; i < 5; i++)
      dead.queue
        .open('q')
        .claim(long)
        .catch(() => {});
    await sleep(200);
    dead.close();
    const claimed = client.queue.open('q').claim(session, { timeoutMs: 1_700 });
    await sleep(200);
    await client.queue.open('q').enqueue('a');
    expect((await claimed).value).toBe('a');
  }));

it('recognizes its own claim after the response is lost', () =>
  inScene(async ({ client, session }) => {
    const claims = interceptClaims(() => claims.count === 1 && Promise.reject(new RpcError(Code.unavailable, 'lost')));
    const queue = client.queue.open('q');
    await queue.enqueue('a');
    expect([(await queue.claim(session)).attempt, claims.count]).toEqual([1, 2]);
  }));

it('releases a claim that succeeds after its caller has given up', () =>
  inScene(async ({ client, session, sleep }) => {
    interceptClaims(() => sleep(1_000));
    const queue = client.queue.open('q');
    await queue.enqueue('a');
    await expect(queue.claim(session, { timeoutMs: 500 })).rejects.toMatchObject({ code: Code.deadlineExceeded });
    expect((await queue.claim(session)).attempt).toBe(1);
  }));

it('stops waiting when the caller cancels or the session ends, and leaves the line', () =>
  inScene(async ({ client, session, sleep }) => {
    const queue = client.queue.open('q');
    const stop = new AbortController();
    void sleep(100).then(() => stop.abort());
    await expect(queue.claim(session, { signal: stop.signal })).rejects.toMatchObject({ code: Code.canceled });
    expect((await client.kv.prefix('q/')).count).toBe(0);
    const closed = sleep(100).then(() => session.close());
    await expect(queue.work(session, () => {})).rejects.toThrow('the session was closed');
    await closed;
  }));

it('fails a job whose handler throws a value without a text, and warns if there is no onError', () =>
  inScene(async ({ client, session }) => {
    const [queue, stop, warned] = [client.queue.open('q'), new AbortController(), warnings()];
    await queue.enqueue('a', { attemptsMax: 1 });
    const handler = (): never => {
      stop.abort();
      throw Object.assign(Object.create(null), { status: 503 });
    };
    await queue.work(session, handler, { signal: stop.signal });
    expect([(await collect(queue.deadLetters()))[0]?.error, ...warned]).toEqual([
      expect.stringContaining('status: 503'),
      expect.stringContaining('a job of the queue "q": '),
    ]);
  }));

it('is idle beside a foreign key among the delayed jobs', () =>
  inScene(async ({ client, session }) => {
    await client.queue.open('q/scheduled').enqueue('nested');
    expect(await client.queue.open('q').tryClaim(session, { timeoutMs: 1_000 })).toBeUndefined();
  }));

it('lists several pages of dead letters while they are discarded and compacted', () =>
  inScene(async ({ client }) => {
    const queue = client.queue.open('q');
    await Promise.all(Array.from({ length: 120 }, (_, i) => client.kv.put(`q/dead/${i}`, '')));
    let discarded = 0;
    for await (const { id } of queue.deadLetters()) {
      if (await queue.discard(id)) discarded++;
      if (discarded === 50) await client.kv.compact((await client.kv.put('other', '')).revision);
    }
    expect(discarded).toBe(120);
  }));

it('refuses invalid arguments', () =>
  inScene(async ({ client, session }) => {
    const queue = client.queue.open('q');
    expect(() => client.queue.open('')).toThrow('name is');
    expect(() => client.queue.open('q/')).toThrow('does not end with "/"');
    const forgotten = queue.enqueueOp(1);
    expect(() => client.kv.txn().do(forgotten as never)).toThrow('is an await missing?');
    await forgotten;
    expect(() => queue.enqueueIn({} as never, 1)).toThrow('attempt is');
    await expect(queue.enqueue(undefined)).rejects.toThrow('value is');
    await expect(queue.enqueue(1, { delayMs: -1 })).rejects.toThrow('options.delayMs is');
    await expect(queue.enqueue(1, { attemptsMax: 0 })).rejects.toThrow('options.attemptsMax is');
    await expect(queue.claim(undefined as never)).rejects.toThrow('session is');
    await expect(queue.work(session, 1 as never)).rejects.toThrow('handler is');
    const ended = await client.atomically((tx) => tx);
    expect(() => queue.enqueueIn(ended, 1)).toThrow('the attempt has ended');
    expect(await queue.counts()).toEqual(EMPTY);
  }));

it('leaves the line after a claim that a method has begun', () =>
  inScene(async ({ client, session }) => {
    const claim = () => client.queue.open('q').claim(session, { timeoutMs: 200 });
    const service = client.ownership.group('cells').service({
      methods: { wait: () => claim().then(String, ({ code }: RpcError) => code) },
    });
    await using _ = await service.serve();
    expect(await service.at('a').wait()).toBe(Code.deadlineExceeded);
    expect((await client.kv.prefix('q/waiting/')).count).toBe(0);
  }));
