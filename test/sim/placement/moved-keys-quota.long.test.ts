// Keys that move between partitions count once against the space quota, and their copies cannot fill the disk.

import { afterEach, expect, it } from 'vitest';
import { SplittingCluster } from '../../../jepsen-lite/sim/splitting.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { SYSTEM_GROUP } from '../../../proto/slots.js';
import type { Client } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { countedBytes } from '../../../src/mvcc/eval/request-checks.js';

const QUOTA_BYTES = 200_000;
/** A version that has moved in also stores its original revision. */
const MOVED_IN_BYTES = 9;

let scene: SplittingCluster;
let client: Client;
afterEach(() => {
  scene.cluster.closeClients();
  expect(scene.cluster.failures).toEqual([]);
});

const put = (n: number, lease = 0n) => scene.wait(client.kv.put(`big${n}/x`, Buffer.alloc(10_000), { lease }));
const counted = (): number => countedBytes(scene.services().router.groups);
const storeOf = (partition: number) => scene.group('n1', partition).store;

/** Starts a cluster with `count` large keys, which have a lease. */
async function start(count: number): Promise<void> {
  scene = await withLimits({ quotaBytesDefault: QUOTA_BYTES }, () => SplittingCluster.start(3));
  client = scene.cluster.client('client');
  const { id } = await scene.wait(client.lease.grant(3_600));
  for (let n = 0; n < count; n++) await put(n, id);
  await scene.cluster.world.advance(200);
}

async function move(from: number, to: number, all = false, isMeasured = false): Promise<void> {
  await scene.wait(scene.begin({ slots: { from, to, all }, isMeasured }));
  await scene.cluster.world.advance(20);
  await scene.until('the keys have moved', () => !scene.table.pending);
  await scene.cluster.world.advance(500);
}

async function compact(revision: number): Promise<void> {
  await scene.wait(client.kv.compact(revision));
  await scene.cluster.world.advance(2_000);
}

it('splits and merges during NOSPACE, counts each key once, and keeps the history', async () => {
  await start(19);
  await expect(put(19)).rejects.toThrow(errors.noSpace().message);
  const { kvs } = await scene.wait(client.kv.prefix(''));
  const { revision, sizeBytes } = storeOf(1);
  await move(1, 2);
  const expected = sizeBytes + MOVED_IN_BYTES * storeOf(2).keyCount;
  expect(storeOf(1).quotaUsedBytes).toBeLessThan(0.7 * sizeBytes);
  expect((await scene.wait(client.maintenance.status())).dbSize).toBe(expected);
  await move(2, 1, true);
  expect([counted(), storeOf(2).quotaUsedBytes]).toEqual([expected, 0]);
  expect(await scene.wait(client.maintenance.alarms())).toHaveLength(1);
  expect((await scene.wait(client.kv.prefix('', { revision }))).kvs).toEqual(kvs);
  const watch = client.watch.prefix('', { startRevision: 1 })[Symbol.asyncIterator]();
  const watched: unknown[] = [];
  while (watched.length < kvs.length)
    for (const { kv } of (await scene.wait(watch.next())).value.events) watched.push(kv);
  expect(watched).toEqual(kvs.toSorted((a, b) => a.modRevision - b.modRevision));
});

it('keeps the count through a restart, and through compactions within the move', async () => {
  await start(18);
  await move(1, 2);
  const last = storeOf(1).revision;
  const { revision } = await put(18);
  await scene.cluster.world.advance(2_000);
  const expected = counted();
  scene.cluster.crash('n1');
  await scene.wait(scene.cluster.start('n1'));
  await scene.cluster.world.advance(3_000);
  for (const to of [last - 2, last, revision]) {
    expect(counted()).toBe(expected);
    await compact(to);
  }
  expect(counted()).toBe(expected);
  // Tombstones of a partition's newest revision are removed only after its next write.
  expect(storeOf(1).movedBytes).toBeLessThan(3_000);
});

it('counts the copies beyond twice the quota', async () => {
  await start(17);
  await move(1, 2, true);
  await move(2, 1, true);
  await put(17);
  await expect(move(1, 2, true)).rejects.toThrow('there is no space for the keys that would move');
  await move(1, 2, true, true);
  expect(counted()).toBe(storeOf(1).sizeBytes + storeOf(2).sizeBytes - 2 * QUOTA_BYTES);
  await expect(put(18)).rejects.toThrow(errors.noSpace().message);
});

it('neither starts nor continues a move while the disk of a member is full', async () => {
  await start(18);
  const { cluster } = scene;
  await scene.lead(SYSTEM_GROUP, 'n1');
  const { holdups } = cluster.machine('n3').disk;
  const fill = (): void => holdups.fill({ reserveBytes: 10_000_000, fails: false });
  fill();
  await cluster.world.advance(500);
  await expect(move(1, 2)).rejects.toThrow(errors.moveBlockedByDisk().message);
  holdups.end();
  await cluster.world.advance(500);
  await withLimits({ movePageKeys: 1 }, async () => {
    await scene.wait(scene.begin({ slots: { from: 1, to: 2, all: true } }));
    fill();
    await cluster.world.advance(500);
  });
  const { step } = scene.table;
  await cluster.world.advance(2_000);
  expect(scene.table).toMatchObject({ moving: true, step });
  holdups.end();
  await scene.until('the keys have moved', () => !scene.table.pending);
});
