// Watches through a member without a replica: what the replicas send, and what happens when a follower has a fault.

import { afterEach, expect, it, vi } from 'vitest';
import { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { FollowRanges } from '../../../proto/gen/remote.js';
import { op, type Watcher } from '../../../src/client/index.js';
import { limits } from '../../../src/limits.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { Peer } from '../../../src/multiraft/transport/peer.js';
import { NO_NODE } from '../../../src/raft/raft-types.js';

const KEY = 'a/watched';
const VALUE = 'v'.repeat(5_000);
const production = { ...limits };

let scene: RegionsScene;

afterEach(() => {
  vi.restoreAllMocks();
  Object.assign(limits, production);
  expect(scene.close()).toEqual([]);
});

const groupAt = (name: string) => scene.services(name).router.forKey(Buffer.from(KEY));

async function start() {
  const config = { partitions: 2, grows: false, replicationFactor: 3, gatherLeaders: false };
  scene = await RegionsScene.start(['eu', 'eu', 'eu', 'eu', 'eu'], config);
  const { cluster } = scene;
  await scene.until('replicas are placed', () => cluster.isPlaced);
  await cluster.world.advance(10_000);
  const holders = cluster.names.filter((name) => groupAt(name).isHere);
  const leader = holders.find((name) => groupAt(name).leadership.isLeader)!;
  const outsider = cluster.names.find((name) => !holders.includes(name))!;
  cluster.regions.set('watcher', 'eu');
  const { watch } = cluster.client('watcher', { endpoints: [`${outsider}:2379`] });
  return { cluster, holders, leader, outsider, watch, kv: scene.client('eu', [leader]).kv };
}

/** The returned array grows as events arrive. An error is its last item. */
async function received(watcher: Watcher): Promise<string[]> {
  const seen: string[] = [];
  const read = async (): Promise<void> => {
    for await (const { events } of watcher) seen.push(...events.map(({ kv }) => `${kv?.key}=${kv?.value}`));
  };
  read().catch((error: unknown) => seen.push(String(error)));
  await scene.wait(watcher.ready);
  return seen;
}

it.each([
  ['one partition', 'a/w'],
  ['all partitions', 'w'],
])('a member receives only the events of its watch of %s', async (_, prefix) => {
  const { cluster, outsider, watch, kv } = await start();
  const seen = await received(watch.prefix(prefix));
  await cluster.world.advance(100);
  let bytes = 0;
  cluster.network.onFrame = (_from, to, frame) => {
    if (to === outsider) bytes += frame.length;
  };
  const puts = 100;
  for (let i = 0; i < puts; i++) await scene.wait(kv.put('a/other', VALUE));
  await scene.wait(kv.put(`${prefix}1`, 'news'));
  await cluster.world.until('the event arrives', 1_000, () => seen.length > 0, 2);
  expect(seen).toEqual([`${prefix}1=news`]);
  expect(bytes / puts / VALUE.length).toBeLessThan(0.05);
});

it.each([
  ['one partition', 'a/w'],
  ['all partitions', 'w'],
])('a watch resumes behind the changes of other keys in %s', async (_, prefix) => {
  const { cluster, outsider, watch, kv } = await start();
  Object.assign(limits, { watchCatchUpSkippedBytes: 20 * VALUE.length });
  const { revision } = await scene.wait(kv.put(prefix, 'old'));
  for (let i = 0; i < 50; i++) await scene.wait(kv.put('a/other', VALUE));
  await scene.wait(kv.put(prefix, 'new'));
  let bytes = 0;
  cluster.network.onFrame = (_from, to, frame) => {
    if (to === outsider) bytes += frame.length;
  };
  const watcher = watch.prefix(prefix, { startRevision: revision + 1, prevKv: true });
  const { value } = await scene.wait(watcher[Symbol.asyncIterator]().next());
  expect(value?.events).toMatchObject([{ kv: { version: 2 }, prevKv: { modRevision: revision } }]);
  expect(bytes).toBeLessThan(VALUE.length);
});

async function startBusy() {
  const started = await start();
  const { cluster, leader, watch, kv } = started;
  cluster.machine(leader).workload.busy = 0.7;
  const calls = vi.spyOn(Peer.prototype, 'call');
  const seen = await received(watch.prefix(KEY));
  let written = 0;
  /** Writes for `ms`. Returns the longest wait for an event, and the follower that served the last poll of one. */
  const load = async (ms: number) => {
    calls.mockClear();
    const endMs = cluster.world.nowMs + ms;
    const write = async (): Promise<void> => {
      while (cluster.world.nowMs < endMs) await kv.put('a/other', '');
    };
    const writers = Promise.all([write(), write(), write()]);
    let slowestMs = 0;
    while (cluster.world.nowMs < endMs) {
      await scene.wait(kv.put(KEY, String(++written)));
      const beganMs = cluster.world.nowMs;
      await cluster.world.until('the event arrives', 5_000, () => seen.length >= written, 2);
      slowestMs = Math.max(slowestMs, cluster.world.nowMs - beganMs);
    }
    await scene.wait(writers);
    expect(seen).toEqual(Array.from({ length: written }, (_, i) => `${KEY}=${i + 1}`));
    const at = calls.mock.calls.findLastIndex(
      ([, method, , body]) => method === PeerMethod.followRanges && FollowRanges.decode(body).isAtFollower,
    );
    const id = (calls.mock.contexts[at] as Peer | undefined)?.id ?? NO_NODE;
    return { slowestMs, follower: cluster.names.find((name) => cluster.node(name)?.services.memberId === id) };
  };
  return { ...started, seen, load };
}

it('a busy leader refers a watch to a follower, whose faults delay it only briefly', async () => {
  const { cluster, holders, leader, outsider, load } = await startBusy();
  // Writes must not depend on the follower.
  await scene.moveSequencer(cluster.names.find((name) => name !== outsider && !holders.includes(name))!);
  const { network } = cluster;
  const faults: Record<string, (follower: string) => void> = {
    lagging: (follower) => scene.delay(leader, follower, 900),
    'cut off from the leader': (follower) => network.cut(leader, follower),
    'cut off from the watching member': (follower) => network.cut(outsider, follower),
    crashed: (follower) => cluster.crash(follower),
  };
  for (const [name, inject] of Object.entries(faults)) {
    const { follower = leader, slowestMs } = await load(100);
    expect(follower, `before it is ${name}`).not.toBe(leader);
    expect(slowestMs, `before it is ${name}`).toBeLessThan(20);
    inject(follower);
    expect((await load(300)).slowestMs, name).toBeLessThan(limits.watchFollowerLagMsMax + 50);
    const later = await load(60);
    expect(later.follower, `still ${name}`).not.toBe(follower);
    expect(later.slowestMs, `still ${name}`).toBeLessThan(20);
    scene.delay(leader, follower, 0);
    network.healAll();
    await cluster.world.advance(limits.watchReplicaPauseMs);
  }
});

it('a watch at a follower gets a mass deletion that is compacted at once', async () => {
  const { cluster, leader, outsider, watch, kv, load } = await startBusy();
  Object.assign(limits, { massDeletionKeys: 10 });
  const keys = Array.from({ length: 50 }, (_, i) => `a/mass/${100 + i}`);
  const puts = keys.map((key) => op.put(key, ''));
  await scene.wait(
    kv
      .txn()
      .do(...puts)
      .commit(),
  );
  const { revision } = await scene.wait(kv.put('a/other', ''));
  const seen = await received(watch.prefix('a/mass/', { startRevision: revision }));
  // Longer than a leader remembers a feed that does not poll it.
  const loaded = await load(limits.remoteFollowMs + 300);
  expect(loaded.follower).toBeDefined();
  scene.delay(outsider, leader, 50);
  await scene.wait(kv.deletePrefix('a/mass/'));
  await scene.wait(kv.compact((await scene.wait(kv.put('a/other', ''))).revision));
  await cluster.world.advance(2_000);
  expect(seen).toEqual(keys.map((key) => `${key}=`));
});
