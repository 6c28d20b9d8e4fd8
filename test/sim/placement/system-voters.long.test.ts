// In a cluster of more than five members only five vote in the system group, and the others take over their votes.

import { expect, it, onTestFinished } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { ClusterService, MaintenanceService } from '../../../proto/gen/rpc.js';
import { op } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { limits } from '../../../src/limits.js';
import { pinSequencer } from '../../../src/placement/regions/sequencer-region.js';
import { isJoint } from '../../../src/raft/conf-change.js';

const WAIT_MS = 30_000;

async function start(size: number, config: Partial<NodeConfig> = {}, regions = '') {
  const cluster = new SimCluster(1, size, { partitions: 2, ...config });
  const { world } = cluster;
  for (const [i, region] of [...regions].entries()) cluster.regions.set(`n${i + 1}`, region);
  onTestFinished(() => {
    cluster.closeClients();
    expect(cluster.failures).toEqual([]);
  });
  await cluster.startAll();
  await world.advance(2_000);
  const services = (name = cluster.leader ?? '') => (cluster.node(name) ?? expect.fail(`${name} is down`)).services;
  const ids = new Map(cluster.names.map((name) => [name, services(name).memberId]));
  const idOf = (name: string): bigint => ids.get(name) ?? 0n;
  const voters = (): string[] => {
    const conf = cluster.confOf(services(cluster.names.find((name) => cluster.runs(name))).router.system.id);
    return conf === undefined || isJoint(conf) ? [] : cluster.names.filter((name) => conf.voters.includes(idOf(name)));
  };
  const client = (name = cluster.leader) =>
    cluster.client('operator', { endpoints: [`${name}:2379`], callTimeoutMs: 10_000 });
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, WAIT_MS);
  return {
    cluster,
    world,
    services,
    idOf,
    voters,
    client,
    wait,
    spares: () => cluster.names.filter((name) => !voters().includes(name)),
    follower: () => voters().find((name) => name !== cluster.leader) ?? '',
    remove: (name: string) => {
      const via = cluster.names.find((other) => other !== name && cluster.runs(other));
      cluster.forget(name);
      return wait(client(via).call(ClusterService.memberRemove, { ID: idOf(name) }, 'write'));
    },
  };
}

it.each([
  [5, 7, { replicationFactor: 3 }],
  [7, 8, { replicationFactor: 7 }],
  [6, 6, { partitions: 1 }],
])('%i of %i members vote with %j', async (count, size, config) => {
  expect((await start(size, config)).voters()).toHaveLength(count);
});

it('a spare voter is a full member to clients, and move-leader makes it the leader', async () => {
  const { cluster, voters, spares, client, wait, idOf } = await start(7);
  const [spare = ''] = spares();
  await wait(client(spare).kv.put('key', 'value'));
  expect(await wait(client(spare).maintenance.status())).toMatchObject({ isLearner: false });
  const { members } = await wait(client(spare).call(ClusterService.memberList, {}, 'read'));
  expect(members.map(({ isLearner }) => isLearner)).toEqual(Array(7).fill(false));
  await wait(client().call(MaintenanceService.moveLeader, { targetID: idOf(spare) }, 'write'));
  expect(cluster.leader).toBe(spare);
  expect(voters()).toHaveLength(5);
});

it('a spare voter gets the decisions of transactions in batches, and at once when it needs them', async () => {
  const { world, spares, client, wait, services } = await start(7);
  const [leader, spare] = [services().router.system, services(spares()[0]).router.system];
  const { kv } = client();
  const lags: number[] = [];
  const write = async (): Promise<void> => {
    await kv
      .txn()
      .do(...[...'abcd'].map((key) => op.put(key, 'value')))
      .commit();
    lags.push(leader.status().commit - spare.status().lastIndex);
  };
  for (let i = 0; i < 20; i++) await wait(write());
  expect(Math.max(...lags)).toBeGreaterThan(3);
  await world.advance(120);
  expect(spare.store.appliedIndex).toBe(leader.store.appliedIndex);
  for (const request of [() => spare.readIndex(), () => pinSequencer(spare, '', undefined)]) {
    for (let i = 0; i < 5; i++) {
      await wait(write());
      const startMs = world.nowMs;
      expect(await wait(request().then(() => world.nowMs - startMs))).toBeLessThan(25);
    }
  }
});

it('replaces dead voters, and changes nothing when they return', async () => {
  const { cluster, world, voters, follower } = await start(8);
  for (const victims of [() => [follower(), cluster.leader ?? ''], () => [follower()]]) {
    for (const name of victims()) cluster.crash(name);
    await world.until('five running members vote', 5_000, () => voters().filter((n) => cluster.runs(n)).length === 5);
  }
  const before = voters();
  await cluster.startAll();
  await world.advance(2_000);
  expect(voters()).toEqual(before);
});

it('a promoted learner becomes a spare voter, and only then a target of move-leader', async () => {
  const { cluster, world, voters, client, wait } = await start(5);
  await world.advance(limits.healthyAfterMs);
  const request = { peerURLs: [peerUrlOf('n6')], isLearner: true };
  const ID = (await wait(client().call(ClusterService.memberAdd, request, 'write'))).member?.ID ?? 0n;
  cluster.addNode('n6', ID);
  await cluster.startAll();
  await world.advance(1_000);
  const move = () => wait(client().call(MaintenanceService.moveLeader, { targetID: ID }, 'write'));
  await expect(move()).rejects.toThrow('bad leader transferee');
  await wait(client().call(ClusterService.memberPromote, { ID }, 'write'));
  expect(voters()).toEqual(['n1', 'n2', 'n3', 'n4', 'n5']);
  await move();
  expect(cluster.leader).toBe('n6');
});

it('removals do not wait for a spare voter that is down, unless a sole voter would remain', async () => {
  const scene = await start(6, { strictReconfigCheck: false, replaceAfterMs: 1_000, replicationFactor: 1 });
  const { cluster, world, voters, follower, remove, idOf } = scene;
  const holders = [1, 2].flatMap((partition) => cluster.confOf(partition)?.voters);
  const down = voters().find((name) => !holders.includes(idOf(name))) ?? '';
  cluster.crash(down);
  await world.advance(5_000);
  await remove(cluster.leader ?? '');
  await remove(follower());
  await remove(follower());
  expect(voters()).toHaveLength(2);
  await expect(remove(follower())).rejects.toThrow('timed out');
  await cluster.startAll();
  await world.until('both members vote', WAIT_MS, () => cluster.isPlaced && voters().includes(down));
});

it('spreads the votes over regions, also after the outage of one', async () => {
  const { cluster, world, voters } = await start(8, {}, 'aaaaabbc');
  const spread = () =>
    voters()
      .map((name) => cluster.regions.get(name))
      .join('');
  expect(spread()).toBe('aabbc');
  for (const name of ['n6', 'n7']) cluster.crash(name);
  await world.until('the other regions have the votes', 5_000, () => spread() === 'aaaac');
  await cluster.startAll();
  await world.advance(1_000);
  expect(spread()).toBe('aaaac');
  await world.until('the region has its votes again', WAIT_MS, () => spread() === 'aabbc');
});

it('moves the sequencer to a pinned region that had no voter', async () => {
  const { cluster, world, spares, services, wait } = await start(6, {}, 'abcdef');
  const [spare = ''] = spares();
  await wait(pinSequencer(services().router.system, cluster.regions.get(spare) ?? '', undefined));
  await world.until('the sequencer has moved', WAIT_MS, () => cluster.leader === spare);
});

it('S5: follows the leader of the only partition to a spare voter', async () => {
  const { cluster, world, spares, services, wait, idOf } = await start(9, { partitions: 0, grows: true });
  await world.until('the replicas are placed', WAIT_MS, () => cluster.confOf(1)?.voters.length === 5);
  const to = spares().find((name) => cluster.confOf(1)?.voters.includes(idOf(name))) ?? '';
  const from = cluster.names.find((name) => services(name).router.main.leadership.isLeader);
  await wait(services(from).router.main.transferLeadership(idOf(to)));
  await world.until('one member leads both groups', WAIT_MS, () => cluster.leader === to);
});

it('S10: moves to a spare voter if every voter has a broken link', async () => {
  const { cluster, world, voters, spares } = await start(7);
  const [cut = '', sound] = spares();
  for (const name of voters()) cluster.network.cut(name, cut);
  await world.until('the member that reaches all others leads', WAIT_MS, () => cluster.leader === sound);
});
