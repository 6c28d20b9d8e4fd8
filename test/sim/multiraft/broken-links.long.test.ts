// A lasting cut of one link between members: leaders move once, and every member serves again.

import { expect, it } from 'vitest';
import { linksOf, repeatStalls } from '../../../jepsen-lite/nemesis/partial.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { NodeConfig } from '../../../src/config.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import { Health } from '../../../src/server/health.js';
import { FIVE, regionsTest, VIENNA } from '../../support/harness/regions-test.js';

const KEYS = Array.from({ length: 12 }, (_, i) => `key${i}`);
const MOVED_WITHIN_MS = 10_000;
const SPREAD = { partitions: 4, gatherLeaders: false };
const AUTO = { partitions: 0, grows: true };

class Scene {
  readonly cluster: SimCluster;

  constructor(cluster: SimCluster) {
    this.cluster = cluster;
  }

  static async start(seed: number, size: number, config: Partial<NodeConfig>): Promise<Scene> {
    const cluster = new SimCluster(seed, size, config);
    await cluster.startAll();
    await cluster.world.until('replicas are placed', 120_000, () => cluster.isPlaced, 100);
    await cluster.world.advance(12_000);
    return new Scene(cluster);
  }

  services(name: string): NodeServices {
    return this.cluster.node(name)?.services ?? expect.fail(`${name} does not run`);
  }

  led(name: string): GroupHandle[] {
    const { system, inUse } = this.services(name).router;
    return [...new Set([system, ...inUse])].filter(({ leadership }) => leadership.isLeader);
  }

  /** The sum of the leaders' terms, which each election raises. */
  get terms(): number {
    const groups = this.cluster.names.filter((name) => this.cluster.runs(name)).flatMap((name) => this.led(name));
    return groups.reduce((sum, { leadership }) => sum + leadership.term, 0);
  }

  /** The system group's leader, and then the other members, starting with the one that leads most groups. */
  get members(): [string, string, string] {
    const { leader, names } = this.cluster;
    const others = names.filter((name) => name !== leader).sort((a, b) => this.led(b).length - this.led(a).length);
    return [leader, ...others] as [string, string, string];
  }

  async outage(name: string): Promise<string | undefined> {
    return (await this.cluster.world.wait(new Health(this.services(name)).outage(), 2_000))?.message;
  }

  async expectServing(names = this.cluster.names): Promise<void> {
    const { cluster } = this;
    for (const name of names) {
      const { kv } = cluster.client('client', { endpoints: [`${name}:2379`] });
      await cluster.world.wait(Promise.all(KEYS.map((key) => kv.put(key, name))), 1_000);
      // This is a transaction over all partitions.
      expect((await cluster.world.wait(kv.deletePrefix('key'), 1_000)).deleted).toBe(KEYS.length);
      expect(await this.outage(name), name).toBeUndefined();
    }
    cluster.closeClients();
    expect(cluster.failures).toEqual([]);
  }
}

it.each([
  ['gathered leaders', 1, 3, { partitions: 4 }, 'both'],
  ['spread leaders', 2, 3, SPREAD, 'both'],
  ['only traffic from the sequencer cut', 3, 3, SPREAD, 'from'],
  ['only traffic to the sequencer cut', 4, 3, SPREAD, 'to'],
  ['members without a replica', 5, 5, { partitions: 4, replicationFactor: 3 }, 'both'],
])('every member serves again, with %s', async (_, seed, size, config, direction) => {
  const scene = await Scene.start(seed, size, config);
  const { world, network } = scene.cluster;
  const [a, b] = scene.members;
  if (direction !== 'to') network.cutOneWay(a, b);
  if (direction !== 'from') network.cutOneWay(b, a);
  await world.advance(MOVED_WITHIN_MS);
  await scene.expectServing();
  await world.advance(10_000);
  const { terms } = scene;
  await world.advance(35_000);
  expect([scene.terms, scene.led(a).length, scene.led(b).length]).toEqual([terms, 0, 0]);
});

it.each([
  ['one group', { partitions: 1 }, 1],
  ['one partition in use', AUTO, 2],
])('with %s, the leader moves only after a long cut', async (_, config, groups) => {
  const scene = await Scene.start(6, 3, config);
  const { world, network } = scene.cluster;
  const [[a, b, c], terms] = [scene.members, scene.terms];
  network.cut(a, b);
  await world.advance(25_000);
  await scene.expectServing([a, c]);
  expect([scene.terms, await scene.outage(b)]).toEqual([terms, 'etcdserver: no leader']);
  await world.advance(MOVED_WITHIN_MS);
  await scene.expectServing();
  expect([scene.terms, scene.cluster.leader]).toEqual([terms + groups, c]);
});

it('does not wait for a long cut if it separates the only partition from the system group', async () => {
  const scene = await Scene.start(7, 3, AUTO);
  const { world, network } = scene.cluster;
  const [a, b] = scene.members;
  await world.wait(scene.services(a).router.system.transferLeadership(scene.services(b).memberId), 1_000);
  network.cut(a, b);
  await world.advance(MOVED_WITHIN_MS);
  await scene.expectServing();
});

it('is unhealthy at every member until the leaders have moved, but unready only at the ends of the link', async () => {
  const scene = await Scene.start(8, 5, { ...SPREAD, replicationFactor: 3 });
  const [a, b, ...others] = scene.members;
  const cutOff = scene.led(b).map(({ id }) => id);
  scene.cluster.network.cut(a, b);
  await scene.cluster.world.advance(3_500);
  for (const name of others)
    expect(await scene.outage(name)).toContain(`${cutOff.join(', ')}: the leader has no connection to the sequencer`);
  const unreadiness = (name: string) => scene.cluster.world.wait(new Health(scene.services(name)).unreadiness(), 2_000);
  for (const name of others) expect(await unreadiness(name), name).toBeUndefined();
  for (const name of [b, a]) expect(await unreadiness(name), name).toBeDefined();
});

it('moves no leader for repeated stalls of four seconds', async () => {
  const scene = await Scene.start(9, 3, SPREAD);
  const { world, network } = scene.cluster;
  const [[a, b], terms] = [scene.members, scene.terms];
  for (let i = 0; i < 4; i++) {
    network.cut(a, b);
    await world.advance(4_000);
    network.healAll();
    await world.advance(3_000);
  }
  expect(scene.terms).toBe(terms);
});

it.each([2_800, 4_500])('moves each leader once if a link is up only briefly between stalls of %i ms', async (ms) => {
  const scene = await Scene.start(14, 3, SPREAD);
  const [a, b] = scene.members;
  const terms = scene.terms + scene.led(a).length + scene.led(b).length;
  repeatStalls(scene.cluster, [[a, b]], ms, ms + 100);
  await scene.cluster.world.advance(30_000);
  expect([scene.terms, scene.led(a).length, scene.led(b).length]).toEqual([terms, 0, 0]);
  await scene.expectServing();
});

it('pauses balancing towards a member that is repeatedly isolated', async () => {
  const scene = await Scene.start(15, 3, SPREAD);
  const { cluster } = scene;
  repeatStalls(cluster, linksOf(cluster, scene.members[1]), 3_000, 10_000);
  await cluster.world.advance(35_000);
  const { terms } = scene;
  await cluster.world.advance(15_000);
  expect(scene.terms).toBe(terms);
});

it('moves no leader for a member that is dead or isolated', async () => {
  const scene = await Scene.start(10, 5, { partitions: 2 });
  const { cluster, terms } = scene;
  const [isolated, dead] = scene.members.slice(3) as [string, string];
  cluster.crash(dead);
  for (const name of cluster.names) if (name !== isolated) cluster.network.cut(isolated, name);
  await cluster.world.advance(20_000);
  expect(scene.terms).toBe(terms);
});

it('moves each leader once for a link that flaps, and balances again when the link stays up', async () => {
  const scene = await Scene.start(11, 3, SPREAD);
  const { world, network, names } = scene.cluster;
  const [a, b] = scene.members;
  const terms = scene.terms + scene.led(a).length + scene.led(b).length;
  for (const upMs of [20_000, 50_000]) {
    network.cut(a, b);
    await world.advance(MOVED_WITHIN_MS);
    network.healAll();
    await world.advance(upMs);
    expect(scene.terms).toBe(terms);
  }
  await world.advance(25_000);
  expect(names.map((name) => scene.led(name).length).sort()).toEqual([1, 2, 2]);
});

it('hands no group to an end of the broken link before a planned stop', async () => {
  const scene = await Scene.start(12, 5, { ...SPREAD, replicationFactor: 5 });
  const { cluster } = scene;
  const [a, b] = scene.members;
  cluster.network.cut(a, b);
  await cluster.world.advance(MOVED_WITHIN_MS);
  await cluster.world.wait(cluster.node(scene.members[0])!.stop(), 5_000);
  expect([scene.led(a).length, scene.led(b).length]).toEqual([0, 0]);
});

regionsTest('a pinned sequencer leaves its region only if no member there reaches all others', FIVE, async (scene) => {
  const { cluster } = scene;
  const { placement, kv } = scene.client('eu');
  await scene.wait(placement.set(VIENNA, { regions: ['eu'] }));
  await scene.wait(placement.pinSequencer('us'));
  await scene.until('the sequencer is in us', () => cluster.leader === 'n4');
  cluster.network.cut('n4', 'n1');
  await cluster.world.advance(MOVED_WITHIN_MS);
  expect(['n2', 'n3', 'n5']).toContain(cluster.leader);
  await scene.wait(kv.put(`${VIENNA}a`, ''));
  cluster.network.healAll();
  await scene.until('the sequencer is back in us', () => cluster.leader === 'n4');

  await scene.wait(placement.pinSequencer('eu'));
  await scene.until('the sequencer is in eu', () => scene.regionOf(cluster.leader ?? '') === 'eu');
  const first = cluster.leader as string;
  cluster.network.cut(first, 'n4');
  await scene.until('the sequencer moves', () => (cluster.leader ?? first) !== first);
  expect(scene.regionOf(cluster.leader as string)).toBe('eu');
});
