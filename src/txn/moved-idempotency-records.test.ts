// Rule I4 of docs/design/rules.md: idempotency records are copied along with the keys that move.

import { afterEach, expect, it } from 'vitest';
import { OnceWrite } from '../../proto/gen/answers.js';
import { PutRequest, TxnRequest } from '../../proto/gen/rpc.js';
import { SlotMap } from '../../proto/slots.js';
import { MovingCluster, PARTITIONS } from '../../test/support/fakes/moving-cluster.js';
import { track } from '../../test/support/fakes/txn-cluster.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { CommandKind } from '../mvcc/state-machine-types.js';

const bytes = (text: string): Buffer => Buffer.from(text);
const even = new SlotMap(PARTITIONS);
const MISROUTED = errors.misrouted().message;
const LONG_MS = 60_000;

let cluster: MovingCluster;
afterEach(() => cluster.close());

/** Starts a cluster and writes `count` keys to partition 1. */
async function start(count: number): Promise<string[]> {
  cluster = await MovingCluster.start();
  return cluster.fill(count);
}

const put = (key: string) => PutRequest.encode({ key: bytes(key), value: bytes('new'), prevKv: true });
const once = (partition: number, name: string, request: Uint8Array, kind: CommandKind = CommandKind.put, user = '') => {
  const write = OnceWrite.encode({ id: { name, number: 0, user }, kind, request });
  return cluster.partition(partition).propose(CommandKind.once, write);
};

it('idempotency records move with the keys, and still belong to the same user', async () => {
  const [key = ''] = await start(1);
  const first = await once(1, 'a', put(key), CommandKind.put, 'anna');
  cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await cluster.scheduler.advance(LONG_MS);
  const other = await once(3, 'a', put(key), CommandKind.put, 'bob');
  expect(other.error?.message).toBe(errors.idempotencyKeyReused().message);
  const again = await once(3, 'a', put(key), CommandKind.put, 'anna');
  expect([again.revision, again.response]).toEqual([first.revision, first.response]);
  expect(cluster.partition(3).store.current(key)?.kv).toMatchObject({ version: 2 });
});

it.each([
  ['copied elsewhere', 1, false],
  ['copied here', 3, true],
])(
  'idempotency records move with every routing change, including those that an earlier change has %s',
  async (_, from, all) => {
    const keys = await start(20);
    const first = new Map<string, number>();
    for (const key of keys) first.set(key, (await once(1, key, put(key))).revision);
    cluster.edit({ slots: { from: 1, to: 3, all } });
    await cluster.scheduler.advance(LONG_MS);
    cluster.edit({ slots: { from, to: 2, all: true } });
    await cluster.scheduler.advance(LONG_MS);
    const moved = keys.filter((key) => `${cluster.placesOf(key)}` === '2');
    expect(moved.length).toBeGreaterThan(5);
    for (const key of moved) expect((await once(2, key, put(key))).revision).toBe(first.get(key));
  },
);

it('copied idempotency records do not replace those of another user with the same idempotency key', async () => {
  const [key = ''] = await start(1);
  const numbered = (partition: number, user: string, number: number, settled: number, request: Uint8Array) => {
    const write = OnceWrite.encode({
      id: { name: 'a', number, settled, user, isolated: false },
      kind: CommandKind.put,
      request,
    });
    return cluster.partition(partition).propose(CommandKind.once, write);
  };
  const annas =
    Array.from({ length: 100 }, (_, i) => `k${i}`).find((name) => even.partitionOf(bytes(name)) === 3) ?? '';
  const first = await numbered(3, 'anna', 1, 0, put(annas));
  expect(first.error).toBeUndefined();
  await numbered(1, 'bob', 2, 1, put(key));
  cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await cluster.scheduler.advance(LONG_MS);
  expect(cluster.placesOf(key)).toEqual([3]);
  expect((await numbered(3, 'anna', 1, 0, put(annas))).revision).toBe(first.revision);
  const second = await numbered(3, 'anna', 2, 0, put(key));
  expect(second.error).toBeUndefined();
  expect(cluster.partition(3).store.current(key)?.kv).toMatchObject({ version: 3, modRevision: second.revision });
});

it('the new partition rejects a late duplicate of a write that a later write to a staying key reported as finished', async () => {
  const keys = await start(400);
  cluster.edit({ slots: { from: 1, to: 3 } });
  await cluster.scheduler.settle();
  const { next } = cluster.router.routes.view;
  const [leaving = '', staying = ''] = [3, 1].map((to) => keys.findLast((key) => next.partitionOf(bytes(key)) === to));
  const numbered = (partition: number, number: number, key: string) => {
    const id = { name: 'a', number, settled: number - 1 };
    const write = OnceWrite.encode({ id, kind: CommandKind.put, request: put(key) });
    return cluster.partition(partition).propose(CommandKind.once, write);
  };
  await numbered(1, 1, staying);
  await numbered(1, 2, staying);
  await cluster.scheduler.advance(1);
  expect([(await numbered(1, 3, leaving)).error, (await numbered(1, 4, staying)).error]).toEqual([
    undefined,
    undefined,
  ]);
  await cluster.scheduler.advance(LONG_MS);
  expect((await numbered(3, 3, leaving)).error?.message).toBe(errors.writeSettled().message);
  // The record of the write to the staying key was not copied.
  expect(
    cluster.partition(3).store.idempotency.known({ name: 'a', number: 4, settled: 3, user: '', isolated: false }),
  ).toBeUndefined();
});

it("a caller's records are copied over several pages, each exactly once", async () => {
  const [key = ''] = await start(1);
  for (let number = 1; number <= 6; number++) {
    const write = OnceWrite.encode({ id: { name: 'a', number }, kind: CommandKind.put, request: put(key) });
    await cluster.partition(1).propose(CommandKind.once, write);
  }
  const { idempotency } = cluster.partition(1).store;
  const first = idempotency.since(0, 1, 300);
  const second = idempotency.since(first.index, 1, 300);
  expect([first, second].map((page) => page.answers.map(({ id }) => id?.number).join(''))).toEqual(['123', '456']);
  expect([first.leftBytes > 300, second.leftBytes]).toEqual([true, 0]);
});

it('idempotency records are copied before the keys, even if they need several pages', async () => {
  const [key = ''] = await start(1);
  const names = ['a', 'b', 'c', 'd'];
  const first: number[] = [];
  for (const name of names) first.push((await once(1, name, put(key))).revision);
  const { idempotencyPageBytes } = limits;
  Object.assign(limits, { idempotencyPageBytes: 3 });
  try {
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.advance(LONG_MS);
  } finally {
    Object.assign(limits, { idempotencyPageBytes });
  }
  const again: number[] = [];
  for (const name of names) again.push((await once(3, name, put(key))).revision);
  expect(again).toEqual(first);
});

it('the idempotency records of the coordinator are also copied before the keys', async () => {
  const [a = ''] = await start(1);
  const b = Array.from({ length: 20 }, (_, i) => `b${i}`).find((key) => even.partitionOf(bytes(key)) === 2) ?? '';
  const request = TxnRequest.encode({ success: [a, b].map((key) => ({ requestPut: { key: bytes(key) } })) });
  const names = ['a', 'b', 'c', 'd'];
  const groups = [cluster.partition(1), cluster.partition(2)];
  const first: (number | undefined)[] = [];
  for (const name of names) {
    const id = { name, number: 0, settled: 0, user: '', isolated: false };
    const done = track(cluster.transactions.execute(groups, request, LONG_MS, id));
    await cluster.scheduler.settle();
    first.push(done.value?.revision);
  }
  const { idempotencyPageBytes } = limits;
  Object.assign(limits, { idempotencyPageBytes: 3 });
  try {
    cluster.edit({ slots: { from: 2, to: 1, all: true } });
    await cluster.scheduler.advance(LONG_MS);
  } finally {
    Object.assign(limits, { idempotencyPageBytes });
  }
  const again: number[] = [];
  for (const name of names) again.push((await once(1, name, request, CommandKind.txn)).revision);
  expect(again).toEqual(first);
});

it('the coordinator finds the idempotency records of partitions, and its own move with the keys', async () => {
  const [a = '', b = ''] = await start(2);
  const request = TxnRequest.encode({ success: [a, b].map((key) => ({ requestPut: { key: bytes(key) } })) });
  await once(1, 't', request, CommandKind.txn);
  const groups = [cluster.partition(1), cluster.partition(3)];
  const execute = () =>
    track(
      cluster.transactions.execute(groups, request, LONG_MS, {
        name: 't',
        number: 0,
        settled: 0,
        user: '',
        isolated: false,
      }),
    );
  // During the move, the transaction may touch two partitions.
  const split = cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await cluster.scheduler.settle();
  expect(split.error).toBeUndefined();
  await cluster.scheduler.advance(LONG_MS);
  // The keys are now in one partition, which has the record, so the coordinator must not execute the retry.
  const late = execute();
  await cluster.scheduler.settle();
  expect(late.error).toBe(MISROUTED);
  await once(3, 't', request, CommandKind.txn);
  expect(cluster.partition(3).store.current(a)?.kv).toMatchObject({ version: 2 });
});
