// What the recipes do and report after a request whose outcome is unknown, or after a part of a call has taken effect.

import { expect, it } from 'vitest';
import type { TxnRequestInit } from '../../../proto/gen/rpc.js';
import { Code, type Job, RpcError, textOf } from '../../../src/client/index.js';
import { clientErrors } from '../../../src/errors.js';
import { intercept } from '../../support/client-spies.js';
import { inScene } from './recipe-scene.js';

const EMPTY = { ready: 0, delayed: 0, active: 0, dead: 0 };
const timedOut = (): RpcError => new RpcError(Code.deadlineExceeded, 'timed out');
const unreachable = (): RpcError => clientErrors.noConnection('the cluster');

const endsClaim = ({ success = [] }: TxnRequestInit): boolean =>
  success.some(({ requestDeleteRange: range }) => range?.key && textOf(range.key).startsWith('q/claim/'));

/** The first request that ends a claim gets no response before its call is cancelled by the returned signal. */
function loseFirstEnding(isApplied: boolean): AbortSignal {
  const givenUp = new AbortController();
  intercept(async (request, send) => {
    if (!endsClaim(request) || givenUp.signal.aborted) return send();
    if (isApplied) await send();
    givenUp.abort();
    throw timedOut();
  });
  return givenUp.signal;
}

it.each(['ack', 'release'] as const)('confirms job.%s when it is called again after a lost response', (end) =>
  inScene(async ({ client, session }) => {
    const queue = client.queue.open('q');
    await queue.enqueue('a');
    const job = await queue.claim(session);
    await expect(job[end]({ signal: loseFirstEnding(true) })).rejects.toMatchObject({ code: Code.canceled });
    await job[end]();
    await expect(job[end === 'ack' ? 'release' : 'ack']()).rejects.toMatchObject({ code: Code.failedPrecondition });
    expect(await queue.counts()).toEqual({ ...EMPTY, ready: end === 'ack' ? 0 : 1 });
  }),
);

it.each<[string, (job: Job, signal: AbortSignal) => Promise<void>, object]>([
  ['fail', (job, signal) => job.fail('declined', { retry: false, signal }).catch(() => {}), { dead: 1 }],
  ['ack', (job, signal) => job.ack({ signal }), {}],
])('completes the %s that a handler has given up on', (_, end, counts) =>
  inScene(async ({ client, session }) => {
    const [queue, stop] = [client.queue.open('q'), new AbortController()];
    await queue.enqueue('a');
    const handler = (job: Job): Promise<void> => end(job, loseFirstEnding(false)).finally(() => stop.abort());
    await queue.work(session, handler, { signal: stop.signal, onError: () => {} });
    expect(await queue.counts()).toEqual({ ...EMPTY, ...counts });
  }),
);

it('does not report a list of resources as retryable once a part of it is written', () =>
  inScene(async ({ client }) => {
    const group = client.ownership.group('g');
    const ids = Array.from({ length: 100 }, (_, i) => `r${i}`);
    let requests = 0;
    intercept((_, send) => (++requests === 2 ? send() : Promise.reject(unreachable())));
    await expect(group.add(ids)).rejects.toMatchObject({ retryable: true });
    await expect(group.add(ids)).rejects.toMatchObject({ code: Code.unavailable, retryable: false });
    expect(await group.resources()).toHaveLength(60);
  }));

it('does not report an update of a registration as retryable, because it is applied later', () =>
  inScene(async ({ client, sleep }) => {
    const registration = await client.registry.register('s', 'a', 'old');
    await sleep(100);
    let requests = 0;
    intercept((_, send) => (++requests === 1 ? Promise.reject(unreachable()) : send()));
    await expect(registration.update('new')).rejects.toMatchObject({ code: Code.unavailable, retryable: false });
    await sleep(1_000);
    expect(await client.registry.list('s')).toMatchObject([{ info: 'new' }]);
  }));

it('does not repeat a routed request if shouldRepeat resolves to false', () =>
  inScene(async ({ client }) => {
    const group = client.ownership.group('g');
    await group.add(['r']);
    await group.join({ name: 'a', session: () => client.lease.session(5) }, () => {});
    let charges = 0;
    const charge = (): Promise<never> => Promise.reject(new Error(`charge ${++charges} got no response`));
    const sent = (await group.router()).send('r', charge, { shouldRepeat: (async () => false) as never });
    await expect(sent).rejects.toThrow('charge 1 got');
  }));

it('does not report a flush as retryable after a write whose response was lost, and counts that write once', () =>
  inScene(async ({ client }) => {
    const counter = client.counter.mergeable('c', { syncMs: 60_000 });
    counter.add(1);
    await counter.flush();
    let requests = 0;
    intercept(async (_, send) => {
      if (++requests > 2) return send();
      if (requests === 1) await send();
      throw requests === 1 ? timedOut() : unreachable();
    });
    counter.add(1);
    await expect(counter.flush()).rejects.toMatchObject({ retryable: false });
    await expect(counter.flush()).rejects.toMatchObject({ code: Code.unavailable, retryable: false });
    expect(await counter.flush()).toBe(2);
  }));

it.each([1, 5])('keeps its additions to a mergeable counter if a clone of the process has added %i', (cloned) =>
  inScene(async ({ client }) => {
    const counter = client.counter.mergeable('c', { syncMs: 60_000 });
    counter.add(10);
    await counter.flush();
    for (const { key } of (await client.kv.prefix('c/')).kvs) await client.kv.put(key, `${10 + cloned} 0`);
    counter.add(1);
    expect(await counter.flush()).toBe(11 + cloned);
  }),
);

it('refuses additions to a mergeable counter that a closed client could never store', () =>
  inScene(async ({ client }) => {
    client.close();
    expect(() => client.counter.mergeable('c').add(1)).toThrow('closed');
  }));
