// Moves that callers do not notice: the next owner prepares, and a router holds and repeats requests.

import { afterEach, describe, expect, it, vi } from 'vitest';
import { KVService, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { EndpointsConnection } from '../../../src/client/connection/connection.js';
import { Code, type OwnedResource, type Owner, RpcError } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { aborted, ids, start, stop } from './ownership-scene.js';

afterEach(stop);

const PREPARE_MS = 2_000;
const never = (): Promise<never> => new Promise(() => {});
const fail = (): never => {
  throw new Error('no database');
};

describe('a prepared move', () => {
  it('leaves a resource unserved for milliseconds, at a join, a drain and a graceful stop', async () => {
    const { world, group, wait, join, owns, errors } = await start(30, 4);
    const endedMs = new Map<string, number>();
    const gaps: number[] = [];
    const run = ({ id, signal }: OwnedResource): void => {
      if (endedMs.has(id)) gaps.push(world.nowMs - (endedMs.get(id) as number));
      signal.addEventListener('abort', () => endedMs.set(id, world.nowMs));
    };
    const options = { prepare: () => sleep(world, PREPARE_MS) };
    const a = await join('a', run, options);
    await owns([a], [30]);
    const [b, c] = [await join('b', run, options), await join('c', run, options)];
    await world.advance(PREPARE_MS / 2);
    expect(await wait(group.status())).toMatchObject({ workers: [{ resources: 30 }, {}, {}], unowned: [] });
    await owns([a, b, c], [10, 10, 10], PREPARE_MS);
    await wait(a.leave());
    await owns([b, c], [15, 15], 100);
    await wait(group.drain('b'));
    await owns([b, c], [0, 30], PREPARE_MS + 200);
    expect([gaps.length, errors]).toEqual([45, []]);
    expect(Math.max(...gaps)).toBeLessThan(50);
  });

  it('finishes with few others at a time, but does not wait for slow handlers', async () => {
    const { world, join, owns } = await start(40);
    const endedMs: number[] = [];
    const a = await join('a', async (cell) => {
      await aborted(cell);
      endedMs.push(world.nowMs);
      await sleep(world, 1_000);
    });
    await owns([a], [40]);
    const b = await join('b', undefined, { prepare: () => sleep(world, PREPARE_MS) });
    await owns([a, b], [20, 20], PREPARE_MS + 1_500);
    expect(new Set(endedMs).size).toBe(5);
  });

  it('passes its result and its signal to the handler, also without a previous owner', async () => {
    const { world, admin, group, wait } = await start(1);
    const seen: unknown[] = [];
    const session = () => admin.lease.session(2);
    const joining = group.join({ name: 'a', session, prepare: async (upcoming) => upcoming }, (cell, { id, signal }) =>
      seen.push(id, signal === cell.signal),
    );
    await wait(joining);
    await world.advance(200);
    expect(seen).toEqual(['c0', true]);
  });

  it.each([
    ['fails', fail, 'no database'],
    ['hangs', never, 'took longer than 200 ms'],
  ])('that %s does not disturb the owner', async (_, prepare, message) => {
    const { world, join, owns, acquired, errors } = await start(4);
    const a = await join('a');
    await owns([a], [4]);
    const signals: AbortSignal[] = [];
    await join('b', undefined, { prepare: ({ signal }) => signals.push(signal) && prepare(), prepareTimeoutMs: 200 });
    await world.advance(5_000);
    expect([acquired.length, a.owned.length, errors[0]]).toEqual([4, 4, expect.stringContaining(message)]);
    expect(signals.map(({ aborted }) => aborted)).toSatisfy((all: boolean[]) => all.length < 10 && all.every(Boolean));
  });

  it('is called off when its target crashes, and finished by the next coordinator when its source does', async () => {
    const { world, join, owns, acquired } = await start(4);
    const a = await join('a');
    await owns([a], [4]);
    const b = await join('b', undefined, { prepare: never });
    await world.advance(500);
    b.client.close();
    await world.advance(3_000);
    expect([acquired.length, a.owned.length]).toEqual([4, 4]);
    const prepared: string[] = [];
    const c = await join('c', undefined, { prepare: ({ id }) => sleep(world, 4_000).then(() => prepared.push(id)) });
    await world.advance(500);
    a.client.close();
    await owns([c], [4]);
    expect(prepared.sort()).toEqual(ids(4));
  });

  it('delays a graceful stop for the handover timeout at most, and not at all if everybody stops', async () => {
    const { world, join, owns } = await start(2);
    const options = { handoverTimeoutMs: 1_000 };
    const a = await join('a', undefined, options);
    await owns([a], [2]);
    const others = [await join('b', undefined, { prepare: never }), await join('c', undefined, { prepare: never })];
    await world.wait(a.leave(), 1_200);
    await world.advance(200);
    await world.wait(Promise.all(others.map((worker) => worker.leave())), 200);
  });

  it('keeps its preparation while the store refuses its claims', async () => {
    const { world, join, owns, errors } = await start(2);
    const a = await join('a');
    await owns([a], [2]);
    const { unary } = EndpointsConnection.prototype;
    const spy = vi.spyOn(EndpointsConnection.prototype, 'unary');
    spy.mockImplementation(function (this: EndpointsConnection, ...args) {
      const isClaim = (args[1] as TxnRequestInit).success?.[0]?.requestTxn?.failure !== undefined;
      return args[0].path === KVService.txn.path && isClaim && a.owned.length === 1 && errors.length < 2
        ? Promise.reject(new RpcError(Code.resourceExhausted, 'overloaded'))
        : unary.apply(this, args);
    });
    const b = await join('b', undefined, { prepare: () => sleep(world, PREPARE_MS) });
    await owns([a, b], [1, 1], PREPARE_MS + 500).finally(() => spy.mockRestore());
    expect(errors).toEqual(['overloaded', 'overloaded']);
  });

  it('does not let its source exceed its cap', async () => {
    const { world, group, wait, join, owns } = await start(2);
    const a = await join('a', undefined, { resourcesMax: 2 });
    await owns([a], [2]);
    const b = await join('b', undefined, { prepare: () => sleep(world, PREPARE_MS), resourcesMax: 1 });
    await world.advance(200);
    await wait(group.add(['more']));
    await world.advance(500);
    expect(a.owned.sort()).toEqual(ids(2));
    await owns([a, b], [2, 1]);
  });
});

describe('a slow preparation', () => {
  it('keeps a leaving worker serving, unless nobody has room for its resources', async () => {
    const { world, join, owns } = await start(3);
    const a = await join('a');
    await owns([a], [3]);
    const prepare = ({ id }: { id: string }) => sleep(world, 14_000).then(() => id);
    const b = await join('b', undefined, { prepare, resourcesMax: 2 });
    const left = a.leave();
    await world.advance(13_900);
    expect(a.owned).toHaveLength(3);
    await world.wait(left, 1_500);
    expect(b.owned.filter((id) => b.get(id)?.prepared === id)).toHaveLength(2);
  });

  it.each(['leaves', 'crashes'])('is overtaken by a healthy worker if the owner %s', async (how) => {
    const { world, join, owns } = await start(6);
    const [a, b] = [await join('a'), await join('b', undefined, { prepare: () => {} })];
    await owns([a, b], [3, 3]);
    for (const name of ['c', 'd', 'e']) await join(name, undefined, { prepare: never });
    if (how === 'leaves') await world.wait(a.leave(), 5_500);
    else a.client.close();
    await owns([b], [6], how === 'leaves' ? 100 : 8_000);
  });

  it('of an unserved resource is not discarded for a worker that joins', async () => {
    const { world, join, owns } = await start(4);
    const a = await join('a', undefined, { prepare: () => sleep(world, PREPARE_MS) });
    await join('b', undefined, { prepare: never });
    await owns([a], [4], PREPARE_MS + 100);
  });

  it('is not repeated by workers that are just as slow', async () => {
    const { world, group, wait, join, owns } = await start(0);
    const prepare = vi.fn(() => sleep(world, 12_000));
    const workers = [await join('a', undefined, { prepare }), await join('b', undefined, { prepare })];
    await wait(group.add(ids(4)));
    await world.advance(11_900);
    expect(prepare).toHaveBeenCalledTimes(4);
    await owns(workers, [2, 2], 500);
  });

  it('makes its worker failing at its first timeout', async () => {
    const { world, group, wait, join } = await start(1);
    await join('a', undefined, { prepare: never, prepareTimeoutMs: 1_000 });
    await world.advance(1_200);
    expect((await wait(group.status())).workers).toMatchObject([{ state: 'failing' }]);
  });
});

describe('a router', () => {
  it('holds a request until there is an owner, and repeats one that is refused', async () => {
    const { world, group, wait, join } = await start(1);
    const router = await wait(group.router());
    let attempts = 0;
    const sent = router.send('c0', ({ address }) => (++attempts < 3 ? fail() : address));
    await world.advance(1_000);
    await join('a', undefined, { address: 'a:80' });
    expect([await world.wait(sent, 100), attempts]).toEqual(['a:80', 3]);
  });

  it('abandons a silent owner for its successor', async () => {
    const { group, wait, join, owns } = await start(1);
    const a = await join('a');
    await owns([a], [1]);
    await join('b');
    const router = await wait(group.router());
    const signals: AbortSignal[] = [];
    const deliver = ({ name }: Owner, signal: AbortSignal) => (signals.push(signal) && name === 'a' ? never() : name);
    await wait(router.directory.waitFor('c0'));
    const sent = router.send('c0', deliver);
    const once = router.send('c0', deliver, { shouldRepeat: () => false }).catch((error: unknown) => error);
    a.client.close();
    expect([await wait(sent), await wait(once)]).toMatchObject(['b', { code: Code.aborted }]);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, false]);
  });

  it('keeps space for other workers while one does not respond', async () => {
    const { group, wait, join, owns } = await start(2);
    const [a, b] = [await join('a'), await join('b')];
    await owns([a, b], [1, 1]);
    const router = await wait(group.router({ requestsMax: 10 }));
    await wait(Promise.all(ids(2).map((id) => router.directory.waitFor(id))));
    for (let round = 0; round < 2; round++) {
      const stuck = Promise.allSettled(ids(10).map(() => router.send(a.owned[0] as string, never, { timeoutMs: 100 })));
      expect(await router.send(b.owned[0] as string, ({ name }) => name)).toBe('b');
      expect((await wait(stuck)).map((one) => one.status === 'rejected' && one.reason.code)).toEqual([
        ...Array(5).fill(Code.deadlineExceeded),
        ...Array(5).fill(Code.resourceExhausted),
      ]);
    }
  });

  it('bounds the time and the number of requests, and rejects them when it closes', async () => {
    const { keys, group, wait, join } = await start(1);
    await join('a');
    const router = await wait(group.router({ requestsMax: 2 }));
    await expect(wait(router.send('unknown', fail, { timeoutMs: 100 }))).rejects.toThrow('"unknown" got no owner');
    await expect(wait(router.send('c0', fail, { timeoutMs: 100 }))).rejects.toMatchObject({
      code: Code.deadlineExceeded,
      message: expect.stringContaining('it was last sent to "a"'),
      cause: { message: 'no database' },
    });
    await expect(router.send('c0', fail, { signal: AbortSignal.abort('stopped') })).rejects.toBe('stopped');
    const held = Promise.allSettled([router.send('c0', never), router.send('unknown', never)]);
    await expect(router.send('c0', never)).rejects.toMatchObject({ code: Code.resourceExhausted });
    keys.close();
    expect(await held).toMatchObject([{ reason: { code: Code.canceled } }, { reason: { code: Code.canceled } }]);
  });
});
