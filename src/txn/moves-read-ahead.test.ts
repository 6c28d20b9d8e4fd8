// A key move reads its next keys before it locks the partitions, and must notice the writes in between.

import { afterEach, describe, expect, it } from 'vitest';
import { DeleteRangeRequest } from '../../proto/gen/rpc.js';
import { SlotMap } from '../../proto/slots.js';
import { MovingCluster, PARTITIONS } from '../../test/support/fakes/moving-cluster.js';
import { limits } from '../limits.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { CommandKind } from '../mvcc/state-machine-types.js';

const bytes = (text: string): Buffer => Buffer.from(text);
const even = new SlotMap(PARTITIONS);
const LONG_MS = 60_000;

let cluster: MovingCluster;
afterEach(() => cluster.close());

/**
 * Starts a cluster and writes `count` keys to partition 1. Each key is hashed in full, so they can move independently.
 */
async function start(count: number): Promise<string[]> {
  cluster = await MovingCluster.start();
  return cluster.fill(count);
}

const ownerOf = (key: string): number =>
  new SlotMap(PARTITIONS, [], cluster.system.store.routing.table.slots).partitionOf(bytes(key));

describe('reading keys ahead, before writers are blocked', () => {
  /** Runs `work` once, after the next keys to move were read ahead and before they are moved. */
  function afterLook(work: () => Promise<unknown>): void {
    const { transactions } = cluster;
    const look = transactions.leasesToMove.bind(transactions);
    let isDone = false;
    transactions.leasesToMove = async (plan) => {
      const found = await look(plan);
      if (!isDone) await work();
      isDone = true;
      return found;
    };
  }

  it('picks up keys that are created, changed or deleted before the partition is prepared', async () => {
    const keys = await start(600);
    const [home, next] = [cluster.partition(1), cluster.partition(3)];
    const [changed, gone] = [keys[3], keys[5]] as [string, string];
    // The first batch of moved keys ends before the last key.
    const last = keys.at(-1) as string;
    const come = Array.from({ length: 40 }, (_, i) => `k1${i}/new`).filter((key) => even.partitionOf(bytes(key)) === 1);
    let whilePrepared = 0;
    const read = home.store.keys.bind(home.store);
    home.store.keys = (...range) => {
      if (home.store.txns.prepared !== undefined) whilePrepared++;
      return read(...range);
    };
    afterLook(async () => {
      for (const key of [changed, last, ...come]) await cluster.put(1, key, 'new');
      await home.propose(CommandKind.deleteRange, DeleteRangeRequest.encode({ key: bytes(gone) }));
    });
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.advance(LONG_MS);
    expect(come.length).toBeGreaterThan(0);
    expect(cluster.placesOf(gone)).toEqual([]);
    const rest = [...keys.filter((key) => key !== gone), ...come];
    expect(rest.map((key) => cluster.placesOf(key))).toEqual(rest.map(() => [3]));
    const placed = (key: string): string => `${next.store.current(key)?.kv.value}`;
    expect([changed, last, ...come].map(placed)).toEqual(['new', 'new', ...come.map(() => 'new')]);
    expect(whilePrepared).toBe(0);
  });

  it('does not move a staying key that changes', async () => {
    const keys = await start(100);
    afterLook(async () => {
      for (const key of keys) await cluster.put(1, key, 'new');
    });
    cluster.edit({ slots: { from: 1, to: 3 } });
    await cluster.scheduler.settle();
    expect(cluster.system.store.routing.table.keysMoved).toBe(cluster.partition(3).store.keyCount);
  });

  it('picks up a change to the key at the cursor', async () => {
    await start(40);
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.settle();
    const key = `${Buffer.from(cluster.system.store.routing.table.moved)}`;
    afterLook(() => cluster.put(1, key, 'new'));
    await cluster.scheduler.advance(LONG_MS);
    expect(`${cluster.partition(3).store.current(key)?.kv.value}`).toBe('new');
  });

  it('is not repeated after many changes to keys outside the batch that moves next', async () => {
    const keys = await start(600);
    const { store } = cluster.partition(1);
    const others = keys.slice(-20);
    const { movePageScanKeys } = limits;
    let whilePrepared = 0;
    const read = store.keys.bind(store);
    store.keys = (...range) => {
      if (store.txns.prepared !== undefined) whilePrepared++;
      return read(...range);
    };
    Object.assign(limits, { movePageScanKeys: 10 });
    try {
      afterLook(async () => {
        for (const key of others) await cluster.put(1, key, 'new');
      });
      cluster.edit({ slots: { from: 1, to: 3, all: true } });
      await cluster.scheduler.settle();
    } finally {
      Object.assign(limits, { movePageScanKeys });
    }
    expect([whilePrepared, cluster.placesOf(keys[0] as string)]).toEqual([0, [3]]);
  });

  it('scans staying keys only once, however many there are', async () => {
    const keys = await start(200);
    const { movePageScanKeys } = limits;
    Object.assign(limits, { movePageScanKeys: 10 });
    try {
      cluster.edit({ slots: { from: 1, to: 3 } });
      await cluster.scheduler.advance(LONG_MS);
    } finally {
      Object.assign(limits, { movePageScanKeys });
    }
    expect(cluster.system.store.routing.table).toMatchObject({ version: 1, pending: false });
    expect(keys.filter((key) => `${cluster.placesOf(key)}` !== `${ownerOf(key)}`)).toEqual([]);
  });

  it('is repeated if too many keys have changed since', async () => {
    const keys = await start(10);
    const { movePageScanKeys } = limits;
    Object.assign(limits, { movePageScanKeys: 2 });
    try {
      afterLook(async () => {
        for (const key of keys) await cluster.put(1, key, 'new');
      });
      cluster.edit({ slots: { from: 1, to: 3, all: true } });
      await cluster.scheduler.advance(LONG_MS);
    } finally {
      Object.assign(limits, { movePageScanKeys });
    }
    expect(keys.map((key) => `${cluster.partition(3).store.current(key)?.kv.value}`)).toEqual(keys.map(() => 'new'));
  });
});

it('B3: a move step whose revision is not above all revisions in its partitions has no effect and is retried', async () => {
  const keys = await start(10);
  const take = cluster.take.bind(cluster);
  cluster.take = async (count) => {
    if (cluster.partition(1).store.txns.prepared === undefined) return take(count);
    cluster.take = take;
    return 1;
  };
  cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await cluster.scheduler.settle();
  expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [1]));
  await cluster.scheduler.advance(LONG_MS);
  expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [3]));
});

it('a move step that fails before it commits has no effect and is retried', async () => {
  const keys = await start(10);
  cluster.partition(3).lost.add(PeerMethod.txnMove);
  cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await cluster.scheduler.advance(5_000);
  expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [1]));
  expect(await cluster.put(1, keys[0] as string)).toBeUndefined();
  cluster.partition(3).lost.clear();
  await cluster.scheduler.advance(LONG_MS);
  expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [3]));
});
