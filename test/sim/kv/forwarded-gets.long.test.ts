// Gets through a member without a replica, and requests that the library spreads, while a follower has a fault.

import { afterEach, describe, expect, it, vi } from 'vitest';
import { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { GetResults } from '../../../proto/gen/remote.js';
import { AlarmAction, AlarmRequest, AlarmType } from '../../../proto/gen/rpc.js';
import type { Client } from '../../../src/client/index.js';
import { clientErrors, errors } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { Peer } from '../../../src/multiraft/transport/peer.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { rankOf } from '../../../src/mvcc/tables/routing-record.js';

const KEY = 'a/key';
const CALLERS = 12;
/** A healthy get takes about 3 ms. */
const HEDGED_MS_MAX = 40;

let scene: RegionsScene;

afterEach(() => {
  vi.restoreAllMocks();
  expect(scene.close()).toEqual([]);
});

const groupAt = (name: string) => scene.services(name).router.forKey(Buffer.from(KEY));

async function start(through: 'member' | 'library' = 'member', regions = ['eu', 'eu', 'eu', 'eu', 'eu']) {
  const config = { partitions: 2, grows: false, replicationFactor: 3, gatherLeaders: false };
  scene = await RegionsScene.start(regions, config);
  const { cluster } = scene;
  await scene.until('replicas are placed', () => cluster.isPlaced);
  await cluster.world.advance(10_000);
  const holders = cluster.names.filter((name) => groupAt(name).isHere);
  const leader = holders.find((name) => groupAt(name).leadership.isLeader)!;
  const follower = holders.find((name) => name !== leader && name !== cluster.leader)!;
  const outsider = cluster.names.find((name) => !holders.includes(name))!;
  cluster.regions.set('c', 'eu');
  const endpoints = (through === 'member' ? [outsider] : cluster.names).map((name) => `${name}:2379`);
  const client = cluster.client('c', {
    endpoints,
    routing: true,
    pipelining: true,
    retryWrites: true,
    callTimeoutMs: 10_000,
  });
  const writer = scene.client('eu', [leader]);
  await scene.wait(client.kv.put(KEY, 'first'));
  cluster.machine(leader).workload.busy = 0.7;
  const spies = new Map(holders.map((name) => [name, vi.spyOn(groupAt(name).store, 'rangeFast')]));
  const calls = vi.spyOn(Peer.prototype, 'call');
  let written = 0;

  /** Writes the key and reads it concurrently, `rounds` times. Returns the slowest read, and which replicas were read. */
  const load = async (rounds = 20, serializable = false) => {
    for (const spy of spies.values()) spy.mockClear();
    let slowestMs = 0;
    for (let round = 0; round < rounds; round++) {
      const value = String(++written);
      await scene.wait(writer.kv.put(KEY, value));
      const beganMs = cluster.world.nowMs;
      const get = async (): Promise<void> => {
        expect((await client.kv.get(KEY, { serializable }))?.value.toString()).toBe(value);
        slowestMs = Math.max(slowestMs, cluster.world.nowMs - beganMs);
      };
      await scene.wait(Promise.all(Array.from({ length: CALLERS }, get)));
      await cluster.world.advance(20);
    }
    return { slowestMs, servers: holders.filter((name) => spies.get(name)!.mock.calls.length >= CALLERS * 3) };
  };
  const sent = (method: PeerMethod): number => calls.mock.calls.filter((call) => call[1] === method).length;
  return { cluster, holders, leader, follower, outsider, client, load, sent };
}

const getAll = (client: Client, keys: readonly string[]) =>
  scene.wait(Promise.all(keys.map((key) => client.kv.get(key))));

describe.each(['member', 'library'] as const)('gets through a %s', (through) => {
  it('use all replicas, and stay fresh and fast whatever happens to a follower', async () => {
    const { cluster, holders, leader, follower, outsider, load } = await start(through);
    const { network } = cluster;
    const requester = through === 'member' ? outsider : 'c';
    const faults = {
      lagging: () => scene.delay(leader, follower, 150),
      distant: () => scene.delay(follower, requester, 150),
      'cut off from the leader': () => network.cut(leader, follower),
      'cut off from the requester': () => network.cut(requester, follower),
      crashed: () => cluster.crash(follower),
    };
    for (const [name, inject] of Object.entries(faults)) {
      expect((await load(30)).servers, `before it is ${name}`).toEqual(holders);
      inject();
      expect((await load(8)).slowestMs, name).toBeLessThan(HEDGED_MS_MAX);
      expect((await load(8)).slowestMs, `still ${name}`).toBeLessThan(HEDGED_MS_MAX / 3);
      scene.delay(leader, follower, 0);
      scene.delay(follower, requester, 0);
      network.healAll();
      await cluster.world.advance(2_000);
    }
  });

  it('avoid a follower with a CORRUPT alarm', async () => {
    const { follower, load } = await start(through);
    expect((await load(30)).servers).toContain(follower);
    const { memberId, router } = scene.services(follower);
    const alarm = AlarmRequest.encode({ action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT, memberID: memberId });
    const { store } = groupAt(follower);
    await scene.wait(router.system.propose(CommandKind.alarm, alarm));
    expect((await load(8)).slowestMs).toBeLessThan(HEDGED_MS_MAX);
    expect(store.rangeFast).not.toHaveBeenCalled();
  });

  it('continue while a follower is removed', async () => {
    const { leader, follower, load } = await start(through);
    expect((await load(30)).servers).toContain(follower);
    const { memberId } = scene.services(follower);
    const removal = scene.client('eu', [leader]).cluster.remove(memberId);
    do expect((await load(5)).slowestMs).toBeLessThan(HEDGED_MS_MAX);
    while (groupAt(leader).store.confState.voters.includes(memberId));
    await scene.wait(removal);
  });
});

it('the library sends many concurrent writes through followers, and each takes effect once', async () => {
  const { cluster, leader, follower, client } = await start('library');
  const proposed = vi.spyOn(groupAt(follower), 'propose');
  let version = 1;
  const write = async (count: number, lease = 0n): Promise<string[]> => {
    const beganMs = cluster.world.nowMs;
    const puts = Array.from({ length: count }, () => client.kv.put(KEY, 'v', { lease }));
    const outcomes = await scene.wait(Promise.allSettled(puts));
    if (lease === 0n) expect(cluster.world.nowMs - beganMs).toBeLessThan(100);
    version += outcomes.filter(({ status }) => status === 'fulfilled').length;
    await cluster.world.advance(400);
    return [...new Set(outcomes.flatMap((one) => (one.status === 'rejected' ? one.reason.message : [])))];
  };
  const warmUp = async (count: number): Promise<number> => {
    proposed.mockClear();
    for (let i = 0; i < 4; i++) expect(await write(count)).toEqual([]);
    return proposed.mock.calls.length;
  };
  // The client learns the routes.
  await warmUp(1);
  expect(await warmUp(20)).toBe(0);
  for (const [from, to] of [
    [leader, follower],
    [follower, leader],
    ['c', follower],
  ] as const) {
    expect(await warmUp(60)).toBeGreaterThan(10);
    scene.delay(from, to, 150);
    expect(await write(60)).toEqual([]);
    expect(await warmUp(60)).toBe(0);
    scene.delay(from, to, 0);
  }
  expect((await scene.wait(client.kv.get(KEY)))?.version).toBe(version);

  // A refusal is certain, unless a follower may still apply the write.
  const missing = [1n, 2n].find((id) => scene.services(leader).router.forLease(id) === groupAt(leader));
  const refusal = errors.leaseNotFound();
  await warmUp(60);
  expect(await write(60, missing)).toEqual([refusal.message]);
  await warmUp(60);
  scene.delay('c', follower, 150);
  expect(await write(60, missing)).toEqual([refusal.message, clientErrors.unknownOutcome(refusal).message]);
});

it('concurrent gets share a request, which goes only to the leader while that is not busy', async () => {
  const { cluster, leader, load, sent } = await start();
  cluster.machine(leader).workload.busy = 0;
  expect((await load(10, true)).servers).toEqual([leader]);
  expect([PeerMethod.getMany, PeerMethod.getManyAtFollower, PeerMethod.readRange].map(sent)).toEqual([10, 0, 0]);
});

it("a batch reports the replica's routing table, and is repeated get by get if that is newer", async () => {
  const { leader, load, sent } = await start();
  const rulesRank = rankOf(groupAt(leader).store.routing.table);
  const { decode } = GetResults;
  const decoded = vi.spyOn(GetResults, 'decode');
  await load(1, true);
  expect(decoded).toHaveLastReturnedWith(expect.objectContaining({ rulesRank }));
  expect(sent(PeerMethod.readRange)).toBe(0);

  decoded.mockImplementation((body) => ({ ...decode(body), rulesRank: rulesRank + 1 }));
  await load(1, true);
  expect(sent(PeerMethod.readRange)).toBe(CALLERS);
});

it('serializable gets do not go back in time at a lagging follower', async () => {
  const { leader, follower, load } = await start();
  expect((await load(30, true)).servers).toContain(follower);
  scene.delay(leader, follower, 150);
  expect((await load(8, true)).slowestMs).toBeLessThan(HEDGED_MS_MAX);
});

it('followers in other regions than the leader get no reads', async () => {
  const { leader, load, sent } = await start('member', ['eu', 'us', 'ap', 'af', 'sa']);
  expect((await load(5)).servers).toEqual([leader]);
  expect(sent(PeerMethod.getManyAtFollower)).toBe(0);
});

it('a batch ends at its size limit, and the other gets are forwarded alone', async () => {
  const { client, sent } = await start();
  const keys = ['a/0', 'a/1', 'a/2', 'a/3', 'a/4'];
  const sizeOf = (i: number): number => limits.readBatchBytes / 2 + i;
  for (const [i, key] of keys.entries()) await scene.wait(client.kv.put(key, Buffer.alloc(sizeOf(i))));
  const found = await getAll(client, ['a/missing', ...keys]);
  expect(found.map((kv) => kv?.value.length)).toEqual([undefined, ...keys.map((_, i) => sizeOf(i))]);
  expect(sent(PeerMethod.readRange)).toBe(3);
  const batches = sent(PeerMethod.getMany);
  await getAll(client, keys);
  expect(sent(PeerMethod.getMany)).toBe(batches);
});

it('a member asks once whether a remote partition accepts a lease, and again after its revocation', async () => {
  const { outsider, client, sent } = await start();
  const { router } = scene.services(outsider);
  const id = [1n, 2n, 3n, 4n, 5n, 6n].find((one) => router.forLease(one) !== groupAt(outsider))!;
  const put = () => scene.wait(client.kv.put(KEY, 'leased', { lease: id }));
  for (const asked of [1, 2]) {
    await scene.wait(client.lease.grant(60, { id }));
    for (let i = 0; i < 3; i++) await put();
    expect(sent(PeerMethod.leaseAttach)).toBe(asked);
    await scene.wait(client.lease.revoke(id));
    expect(await getAll(client, [KEY])).toEqual([undefined]);
  }
  await expect(put()).rejects.toThrow('lease not found');
});
