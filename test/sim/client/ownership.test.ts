// The ownership recipe on a simulated cluster.

import { afterEach, expect, it, vi } from 'vitest';
import { KVService, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { EndpointsConnection } from '../../../src/client/connection/connection.js';
import { Code, type OwnedResource, RpcError } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { aborted, ids, start, stop, WAIT_MS } from './ownership-scene.js';

afterEach(() => {
  vi.restoreAllMocks();
  stop();
});

it('shares resources by weight, and moves only the share of a worker that joins', async () => {
  const { group, wait, join, owns, acquired, errors } = await start(40, 4);
  const workers = [await join('a'), await join('b')];
  await owns(workers, [20, 20]);
  acquired.length = 0;
  workers.push(await join('c', undefined, { weight: 2, zone: 'north' }));
  await owns(workers, [10, 10, 20]);
  expect([acquired.length, errors]).toEqual([20, []]);
  const { id, token } = acquired[0] as OwnedResource;
  expect(await wait(group.ownerOf(id))).toEqual({ name: 'c', token });
  expect(await wait(group.workers())).toMatchObject([{ name: 'a' }, { name: 'b' }, { weight: 2, zone: 'north' }]);
});

it('follows changes of the resources, and writes nothing for those that are unchanged', async () => {
  const { group, keys, wait, join, owns } = await start(2);
  const workers = [await join('a', undefined, { zone: 'x' }), await join('b', undefined, { zone: 'y' })];
  await wait(group.add([...ids(2), { id: 'north', zone: 'y' }, { id: 'south', zone: 'y' }]));
  await wait(group.remove([...ids(2).slice(1), 'unknown']));
  await owns(workers, [1, 2]);
  expect(workers[1]?.owned.sort()).toEqual(['north', 'south']);
  expect((await wait(group.resources())).map(({ id, zone }) => id + zone)).toEqual(['c0', 'northy', 'southy']);
  expect((await wait(keys.kv.get('cells/.group/resources/c0')))?.version).toBe(1);
  expect(await wait(group.ownerOf('c1'))).toBeUndefined();
});

it('lets a handler finish its guarded writes before the next owner starts', async () => {
  const { world, keys, wait, join, owns, acquired, write } = await start(2);
  const log: string[] = [];
  const a = await join('a', async (cell) => {
    await aborted(cell);
    await sleep(world, cell.id === 'c0' ? 300 : 3_000);
    log.push(`a wrote ${cell.id}: ${await write(cell)}`);
  });
  await owns([a], [2]);
  const left = a.leave();
  const b = await join('b', ({ id }) => log.push(`b owns ${id}`));
  await wait(left);
  await owns([a, b], [0, 2]);
  expect(log).toEqual(['a wrote c0: true', 'b owns c0', 'a wrote c1: true', 'b owns c1']);
  expect(await wait(Promise.all(acquired.map(write)))).toEqual([false, false, true, true]);
  await wait(b.leave());
  expect((await wait(keys.kv.prefix('cells/'))).kvs.filter(({ lease }) => lease !== 0n)).toEqual([]);
});

it('releases the resource of a handler that does not return', async () => {
  const { join, owns, errors } = await start(2);
  const a = await join('a', () => new Promise(() => {}), { handoverTimeoutMs: 500 });
  await owns([a], [2]);
  await owns([a, await join('b')], [1, 1], 1_000);
  expect(errors).toEqual([expect.stringContaining('did not return within 500 ms')]);
});

it('takes over from a crashed coordinator, and then from its successor', async () => {
  const { world, join, owns, acquired } = await start(300);
  const [a, b, c] = [await join('a'), await join('b'), await join('c')];
  await world.until('balanced', WAIT_MS, () => [a, b, c].every(({ owned }) => owned.length >= 98));
  await world.advance(500);
  acquired.length = 0;
  const orphans = a.owned.length;
  a.client.close();
  await owns([a, b, c], [0, 150, 150], 2_500);
  expect(acquired).toHaveLength(orphans);
  b.client.close();
  await owns([c], [300], 2_500);
});

it('aborts, fences and joins again after a lost session', async () => {
  const { admin, group, wait, world, join, owns, acquired, write } = await start(1);
  await owns([await join('a')], [1]);
  await wait(admin.lease.revoke((await wait(group.workers()))[0]?.lease as bigint));
  await world.until('acquired again', WAIT_MS, () => acquired.length === 2);
  expect(acquired.map(({ held }) => held)).toEqual([false, true]);
  expect(await wait(Promise.all(acquired.map(write)))).toEqual([false, true]);
});

it('says that it is stale from the loss of its session until it has joined again', async () => {
  const { admin, group, wait, world, join } = await start(1);
  const a = await join('a');
  const states: unknown[] = [a.sync.state];
  a.sync.onChange(({ state, error }) => states.push(error?.message ?? state));
  await wait(admin.lease.revoke((await wait(group.workers()))[0]?.lease as bigint));
  await world.advance(2_000);
  await wait(a.leave());
  expect(states).toEqual(['current', expect.stringContaining('the ownership worker "a"'), 'current', 'closed']);
});

it('restarts a handler that fails, with a new token and a growing delay', async () => {
  const { world, join, acquired, errors } = await start(1);
  await join('a', () => Promise.reject(new Error('broken')));
  await world.advance(3_000);
  expect(acquired.length).toSatisfy((count: number) => count > 3 && count < 15);
  expect([new Set(acquired.map(({ token }) => token)).size, errors[0]]).toEqual([acquired.length, 'broken']);
});

it.each([
  ['cells/c0/', 'the owner key of the resource was deleted'],
  ['cells/.group/workers/', 'the key of the worker was deleted'],
  ['cells/.group/assigned/', 'the resource was reassigned or removed'],
])('recovers when someone deletes %s', async (prefix, reason) => {
  const { world, keys, wait, join, owns, acquired, write } = await start(1);
  await owns([await join('a')], [1]);
  await wait(keys.kv.deletePrefix(prefix));
  await world.until('acquired again', 6_000, () => acquired.length === 2);
  expect(acquired[0]?.signal.reason.message).toBe(reason);
  expect(await wait(write(acquired[1] as OwnedResource))).toBe(true);
});

it('ignores malformed keys in the group', async () => {
  const { keys, wait, join, owns } = await start(0);
  for (const key of ['workers/stray', 'resources/by-hand', 'resources/a/b', 'other'])
    await wait(keys.kv.put(`cells/.group/${key}`, '{"weight":'));
  const a = await join('a');
  await owns([a], [1]);
  expect(a.owned).toEqual(['by-hand']);
});

it('deletes a claim that is applied after its resource has moved on', async () => {
  const { world, admin, group, wait, join, owns } = await start(1);
  const { unary } = EndpointsConnection.prototype;
  let delayed: TxnRequestInit | undefined;
  const spy = vi.spyOn(EndpointsConnection.prototype, 'unary');
  spy.mockImplementation(function (this: EndpointsConnection, ...args) {
    const [method, request, , , onUncertain] = args;
    const isClaim = (request as TxnRequestInit).success?.[0]?.requestTxn?.success?.[0]?.requestPut !== undefined;
    if (method.path !== KVService.txn.path || !isClaim) return unary.apply(this, args);
    delayed = request as TxnRequestInit;
    onUncertain?.();
    return Promise.reject(new RpcError(Code.deadlineExceeded, 'timed out'));
  });
  await join('a');
  await world.until('claimed', WAIT_MS, () => delayed !== undefined);
  await wait(group.remove(['c0']));
  await world.advance(2_000);
  spy.mockRestore();
  await wait(admin.call(KVService.txn, delayed as TxnRequestInit, 'once'));
  const b = await join('b', undefined, { zone: 'z' });
  await wait(group.add([{ id: 'c0', zone: 'z' }]));
  await owns([b], [1], 1_000);
});

it('refuses invalid arguments before it writes anything', async () => {
  const { admin, keys, group, wait, join } = await start(0);
  expect(() => keys.ownership.group('cells/')).toThrow('does not end with "/"');
  await expect(group.add(['ok', 'a/b'])).rejects.toThrow(`resources[1] is 'a/b'`);
  await expect(group.add(['.group'])).rejects.toThrow('other than ".group"');
  await expect(group.add([{ id: 'a', weight: 0.5 }])).rejects.toThrow(RangeError);
  await expect(group.add('abc' as never)).rejects.toThrow('give an array');
  await expect(group.join({ name: 'a' } as never, () => {})).rejects.toThrow('options.session is undefined');
  expect((await wait(keys.kv.prefix('cells/'))).kvs).toEqual([]);
  const session = await wait(admin.lease.session(5));
  await join('a', undefined, { session: async () => session });
  await expect(join('b', undefined, { session: async () => session })).rejects.toThrow('must open a new session');
});
