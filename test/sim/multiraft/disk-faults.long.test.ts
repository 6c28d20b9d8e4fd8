// Hung, slow and full disks in whole clusters (docs/design/operation.md).

import { describe, expect, it } from 'vitest';
import { disksHaveRecovered } from '../../../jepsen-lite/nemesis/disks.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { holdLease } from '../../../jepsen-lite/sim/renewals.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { AlarmType } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../src/config.js';
import { activeAlarms } from '../../../src/kv/alarms.js';
import type { Group } from '../../../src/multiraft/replica/group.js';
import { createMetrics } from '../../../src/observability/metrics.js';
import { Health } from '../../../src/server/health.js';
import type { GroupLog } from '../../../src/storage/storage-types.js';

const ENCRYPTED = { encryption: { keys: async () => [Buffer.alloc(32, 1)] } };
const PARTITIONED = { partitions: 4, sequencerLease: true };
const NO_SPACE = /database space exceeded/;

async function start(size: number, config: Partial<NodeConfig> = {}) {
  const cluster = new SimCluster(1, size, config);
  const { world } = cluster;
  await cluster.startAll();
  await world.advance(3_000);
  const leader = cluster.leader as string;
  const services = (name: string) => cluster.node(name)?.services ?? expect.fail(`${name} does not run`);
  const groups = (name: string) => [...new Set([services(name).router.system, ...services(name).router.groups])];
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, 20_000);
  const clientOf = (...names: string[]) => cluster.client('c', { endpoints: names.map((name) => `${name}:2379`) });
  return {
    cluster,
    world,
    leader,
    others: cluster.names.filter((name) => name !== leader) as [string, string],
    services,
    groups,
    wait,
    clientOf,
    disk: (name: string) => cluster.machine(name).disk,
    leads: (name: string) => groups(name).filter(({ leadership }) => leadership.isLeader).length,
    terms: () => groups(leader).map(({ leadership }) => leadership.term),
    outage: async (name: string) => (await wait(new Health(services(name)).outage()))?.message,
    /** Ends the faults. Every member must then serve the write that is made next. */
    async recover(): Promise<void> {
      for (const name of cluster.names) cluster.machine(name).disk.holdups.end();
      const isWhole = () => disksHaveRecovered(cluster) && cluster.names.every((name) => cluster.serves(name));
      await world.until('all members recover', 10_000, isWhole);
      await wait(clientOf(leader).kv.put('last', 'write'));
      for (const name of cluster.names) expect(`${(await wait(clientOf(name).kv.get('last')))?.value}`).toBe('write');
      expect(cluster.failures).toEqual([]);
    },
  };
}

describe('a hung disk', () => {
  it.each([
    ['one partition', {}],
    ['quiescent partitions and a leader lease', PARTITIONED],
    ['encryption', ENCRYPTED],
  ])('costs the leader its leadership, and no lease: %s', async (_, config) => {
    const scene = await start(3, config);
    const { cluster, world, leader, others } = scene;
    const client = scene.clientOf(...others);
    const { id } = await scene.wait(client.lease.grant(10));
    await world.advance(3_000);
    expect(scene.groups(leader).some((group) => (group as Group).isQuiet)).toBe(config === PARTITIONED);
    scene.disk(leader).holdups.hang(['log']);
    client.kv.put('one', 'write').catch(() => {});
    await world.until('the leader leads nothing', 2_600, () => scene.leads(leader) === 0);
    await holdLease(cluster, client, id, 'while the disk hangs');
    expect(scene.leads(leader)).toBe(0);
    expect(await scene.wait(scene.clientOf(leader).lease.keepAliveOnce(id))).toBe(10);
    expect(await scene.outage(leader)).toBe('the disk is stalled: writes to the log do not complete');
    expect(await scene.outage(others[0])).toBeUndefined();
    const metrics = await scene.wait(createMetrics(scene.services(leader), { process: false }).text());
    expect(metrics).toMatch(/^hexkeep_disk_stalled 1$/m);
    expect(metrics).toMatch(/^hexkeep_disk_write_waiting_seconds\{store="log"\} 1\d/m);
    await scene.recover();
    await world.advance(8_000);
    expect(scene.leads(leader)).toBe(0);
  });

  it('under the state costs the leader its leadership too', async () => {
    const scene = await start(3);
    const { leader } = scene;
    scene.disk(leader).holdups.hang(['state']);
    await scene.wait(scene.clientOf(leader).kv.put('large', Buffer.alloc(300_000)));
    await scene.world.until('the leader leads nothing', 6_000, () => scene.leads(leader) === 0);
    expect(await scene.outage(leader)).toBe('the disk is stalled: writes to the state do not complete');
    await scene.recover();
  });

  it.each(['log', 'state'] as const)('under the %s keeps a follower from taking entries', async (part) => {
    const scene = await start(3, { snapshotCount: 20, catchUpEntries: 5 });
    const { leader, others } = scene;
    const client = scene.clientOf(leader);
    const status = (name: string) => scene.services(name).router.system.status();
    const terms = scene.terms();
    scene.disk(others[0]).holdups.hang([part]);
    await scene.wait(client.kv.put('large', Buffer.alloc(300_000)));
    await scene.world.advance(6_000);
    const sent = () => status(leader).progress.get(scene.services(others[0]).memberId);
    const [{ lastIndex }, sentBefore] = [status(others[0]), sent()];
    for (let i = 0; i < 100; i++) await scene.wait(client.kv.put('key', `${i}`));
    expect([status(others[0]).lastIndex, sent()]).toEqual([lastIndex, sentBefore]);
    await scene.recover();
    expect(scene.terms()).toEqual(terms);
  });

  it('at two of five members leaves the leadership with one of the other three', async () => {
    const scene = await start(5);
    const hung = [scene.leader, scene.others[0]];
    for (const name of hung) scene.disk(name).holdups.hang(['log', 'state']);
    scene
      .clientOf(scene.others[1])
      .kv.put('one', 'write')
      .catch(() => {});
    await scene.world.until('another leads', 2_600, () => !hung.includes(scene.cluster.leader ?? scene.leader));
    await scene.recover();
  });

  it('at two of three members leaves the leader in place when the other one freezes', async () => {
    const scene = await start(3);
    const { cluster, world, leader, others } = scene;
    const client = scene.clientOf(leader);
    const { id } = await scene.wait(client.lease.grant(30));
    const terms = scene.terms();
    for (const name of [others[0], leader]) {
      scene.disk(name).holdups.hang(['log', 'state']);
      client.kv.put('one', 'write').catch(() => {});
      await world.until(`${name} is stalled`, 3_000, () => scene.services(name).disks.stall !== undefined);
    }
    cluster.machine(others[0]).freeze();
    await world.advance(5_000);
    expect([scene.leads(leader), scene.terms()]).toEqual([1, terms]);
    expect(await scene.wait(client.lease.keepAliveOnce(id))).toBe(30);
    cluster.machine(others[0]).thaw();
    await scene.recover();
  });

  it.each([1, 2, 3])('at all of %i members causes no election, and leases are still renewed', async (size) => {
    const scene = await start(size);
    const { cluster, leader } = scene;
    const client = scene.clientOf(leader);
    const { id } = await scene.wait(client.lease.grant(10));
    const terms = scene.terms();
    for (const name of cluster.names) scene.disk(name).holdups.hang(['log', 'state']);
    client.kv.put('one', 'write').catch(() => {});
    for (let i = 0; i < 6; i++) {
      await scene.world.advance(3_000);
      expect(await scene.wait(client.lease.keepAliveOnce(id))).toBe(10);
    }
    expect(await scene.outage(leader)).toMatch(/the disk is stalled/);
    await scene.recover();
    expect(scene.terms()).toEqual(terms);
  });
});

it('a disk whose syncs take up to 1.8 s is not stalled, also when the log needs new segments', async () => {
  const scene = await start(3);
  const client = scene.clientOf(scene.others[0]);
  scene.disk(scene.leader).slowness = 2_000;
  for (let i = 0; i < 200; i++) {
    await scene.wait(client.kv.put('key', Buffer.alloc(2_000)));
    await scene.world.advance(100);
    expect(scene.services(scene.leader).disks.stall).toBeUndefined();
  }
});

describe('a full disk', () => {
  it.each([1, 3])('at all of %i members raises NOSPACE until there is space, also across a restart', async (size) => {
    const scene = await start(size);
    const { cluster, world, leader, wait } = scene;
    const client = scene.clientOf(leader);
    const { id } = await wait(client.lease.grant(10));
    for (const key of ['kept', 'deleted']) await wait(client.kv.put(key, 'value'));
    for (const name of cluster.names) scene.disk(name).holdups.fill({ reserveBytes: 100_000, fails: false });
    for (const restarts of [false, true]) {
      if (restarts) for (const name of cluster.names) cluster.crash(name);
      await cluster.startAll();
      await world.advance(2_500);
      await expect(wait(client.kv.put('more', 'data'))).rejects.toThrow(NO_SPACE);
      expect(`${(await wait(client.kv.get('kept')))?.value}`).toBe('value');
      expect(await wait(client.lease.keepAliveOnce(id))).toBe(10);
      await wait(client.kv.delete('deleted'));
      const alarms = activeAlarms(scene.services(leader));
      expect(alarms.map(({ alarm }) => alarm)).toEqual(cluster.names.map(() => AlarmType.NOSPACE));
    }
    await scene.recover();
  });

  it('at two replicas of a partition refuses its writes through a member without one', async () => {
    const scene = await start(5, { partitions: 2, replicationFactor: 3 });
    const { cluster, world, wait } = scene;
    await world.until('replicas are placed', 120_000, () => cluster.isPlaced, 100);
    const holds = (name: string) => scene.services(name).router.forKey(Buffer.from('key')).isHere;
    const client = scene.clientOf(cluster.names.find((name) => !holds(name)) as string);
    for (const name of cluster.names.filter(holds).slice(1))
      scene.disk(name).holdups.fill({ reserveBytes: Number.POSITIVE_INFINITY, fails: false });
    await world.advance(3_000);
    await expect(wait(client.kv.put('key', 'value'))).rejects.toThrow(NO_SPACE);
    await wait(client.kv.delete('key'));
    await scene.recover();
  });

  it('at the leader moves the leadership, and raises NOSPACE only while the member is needed for a quorum', async () => {
    const scene = await start(3, PARTITIONED);
    const { cluster, world, leader, others, wait } = scene;
    scene.disk(leader).holdups.fill({ reserveBytes: Number.POSITIVE_INFINITY, fails: false });
    await world.until('the leader leads nothing', 500, () => scene.leads(leader) === 0);
    await wait(scene.clientOf(leader).kv.put('key', 'value'));
    cluster.crash(others[1]);
    await world.advance(3_000);
    await expect(wait(scene.clientOf(others[0]).kv.put('key', 'value'))).rejects.toThrow(NO_SPACE);
    await cluster.startAll();
    await world.advance(200);
    await wait(scene.clientOf(others[0]).kv.put('key', 'value'));
    await scene.recover();
  });

  it.each([
    ['wait', false, {}],
    ['fail', true, {}],
    ['fail, with encryption', true, ENCRYPTED],
  ])('makes a member whose writes %s send clients elsewhere until there is space', async (_, fails, config) => {
    const scene = await start(3, config);
    const { cluster, leader, others, wait } = scene;
    const [client, atFull] = [scene.clientOf(...others), scene.clientOf(leader)];
    const { id } = await wait(client.lease.grant(10));
    const before = scene.services(leader);
    scene.disk(leader).holdups.fill({ reserveBytes: 0, fails });
    await holdLease(cluster, client, id, 'while the disk is full');
    await expect(wait(atFull.kv.put('key', 'value'))).rejects.toThrow(/the disk of this member is full/);
    expect(await wait(atFull.lease.keepAliveOnce(id))).toBe(10);
    expect(await scene.outage(leader)).toMatch(/^the disk is stalled: .*the disk is full/);
    await scene.recover();
    // Only a store that has failed must be reopened.
    expect(scene.services(leader) !== before).toBe(fails);
  });

  it('on which a state write fails leaves a single member serving, and loses no acknowledged write', async () => {
    const scene = await start(1);
    const { world, wait } = scene;
    const client = scene.clientOf('n1');
    const { id } = await wait(client.lease.grant(10));
    await wait(client.kv.put('key', 'value'));
    scene.disk('n1').holdups.fill({ reserveBytes: 0, fails: true });
    for (let i = 0; i < 10; i++) {
      await world.advance(3_000);
      expect(await wait(client.lease.keepAliveOnce(id))).toBe(10);
      expect(`${(await wait(client.kv.get('key')))?.value}`).toBe('value');
    }
    expect(scene.services('n1').disks.stall).toBe('a write failed because the disk is full');
    expect(await scene.outage('n1')).toBeUndefined();
    await expect(wait(client.kv.put('more', 'data'))).rejects.toThrow(NO_SPACE);
    await scene.recover();
    expect(`${(await wait(client.kv.get('key')))?.value}`).toBe('value');
  });

  it.each([false, true])('does not keep a member from stopping (writes fail: %s)', async (fails) => {
    const scene = await start(1);
    scene.disk('n1').holdups.fill({ reserveBytes: 0, fails });
    scene
      .clientOf('n1')
      .kv.delete('key')
      .catch(() => {});
    await scene.world.advance(6_000);
    const node = scene.cluster.node('n1');
    await scene.wait(node!.stop());
    expect(await node?.stopped).toBeUndefined();
  });
});

describe.each([
  ['one partition', {}],
  ['quiescent partitions', PARTITIONED],
])('the logs of %s', (_, config) => {
  const budget = { logBytesMin: 20_000, logBytesMax: 200_000 };

  it('stay within their budget, which shrinks while the disk is full', () =>
    withLimits(budget, async () => {
      const scene = await start(3, config);
      const { cluster, world, leader, others } = scene;
      const bytes = (name: string): number =>
        scene.groups(name).reduce((sum, { raftLog }) => sum + (raftLog as GroupLog).bytes, 0);
      const client = scene.clientOf(leader);
      const terms = scene.terms();
      for (let i = 0; i < 60; i++) await scene.wait(client.kv.put(`${i % 7}/key`, Buffer.alloc(10_000, i)));
      await world.advance(5_000);
      for (const name of cluster.names) {
        expect(bytes(name)).toBeGreaterThan(budget.logBytesMax / 4);
        expect(bytes(name)).toBeLessThanOrEqual(budget.logBytesMax);
      }
      expect(scene.terms()).toEqual(terms);
      scene.disk(others[0]).holdups.fill({ reserveBytes: 1e6, fails: false });
      await world.advance(1_000);
      expect(bytes(others[0])).toBeLessThanOrEqual(budget.logBytesMin);
      expect(bytes(others[1])).toBeGreaterThan(budget.logBytesMax / 4);
      await scene.recover();
    }));
});
