// Leases and leadership while syncs are slow (docs/design/operation.md).

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import type { NodeConfig } from '../../../src/config.js';

const TTL_MS = 600;
const STEP_MS = 200;

async function start(seed: number, config: Partial<NodeConfig> = {}) {
  const cluster = new SimCluster(seed, 3, config);
  const { world } = cluster;
  await cluster.startAll();
  await world.advance(5_000);
  const leader = cluster.leader as string;
  const [follower, third] = cluster.names.filter((name) => name !== leader) as [string, string];
  const services = (name: string) => (cluster.node(name) ?? expect.unreachable()).services;
  const groups = (name: string) => [...new Set([services(name).router.system, ...services(name).router.groups])];
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, 20_000);
  const terms = (): number => groups(third).reduce((sum, { leadership }) => sum + leadership.term, 0);
  const termsAtStart = terms();
  const client = cluster.client('writer', { endpoints: [`${third}:2379`] });
  const { lessor } = services(follower);
  const { id } = await wait(lessor.grantExactly(0n, TTL_MS));
  await world.advance(20);
  return {
    cluster,
    leader,
    follower,
    lessor,
    services,
    wait,
    elections: (): number => terms() - termsAtStart,
    leads: (name: string): number => groups(name).filter(({ leadership }) => leadership.isLeader).length,
    slow: (name: string, syncDelayMs: number) => Object.assign(cluster.machine(name).disk, { syncDelayMs }),
    /** Writes, and renews the lease at `follower`. Every keep-alive must be acknowledged before the next is due. */
    async run(forMs: number): Promise<void> {
      for (let ms = 0; ms < forMs; ms += STEP_MS) {
        client.kv.put(`key${ms}`, 'value').catch(() => {});
        let ttlSeconds: unknown;
        lessor.keepAlive(id).then(
          (ttl) => (ttlSeconds = ttl),
          () => {},
        );
        await world.advance(STEP_MS);
        expect(ttlSeconds, `after ${ms} ms`).toBe(TTL_MS / 1_000);
      }
      expect(cluster.failures).toEqual([]);
    },
  };
}

it.each([
  ['leader', 700, 0],
  ['leader', 1_500, 1],
  ['leader', 3_000, 1],
  ['follower', 1_500, 0],
  ['follower', 3_000, 0],
] as const)('a %s with syncs of %i ms delays no keep-alive, and causes %i elections', async (role, ms, elections) => {
  const scene = await start(ms);
  scene.slow(scene[role], ms);
  await scene.run(10_000);
  expect([scene.elections(), scene.leads(scene.leader)]).toEqual([elections, 1 - elections]);
});

it.each([
  [1_500, 1_500],
  [1_500, 600],
  [3_000, 2_300],
])('syncs of %i ms at the leader and %i ms at the others cause no election', async (leaderMs, othersMs) => {
  const scene = await start(othersMs);
  for (const name of scene.cluster.names) scene.slow(name, name === scene.leader ? leaderMs : othersMs);
  await scene.run(12_000);
  expect(scene.elections()).toBe(0);
});

it('occasional slow syncs cause no election', async () => {
  const scene = await start(1);
  for (let i = 0; i < 4; i++) {
    scene.slow(scene.leader, 1_500);
    await scene.run(STEP_MS);
    scene.slow(scene.leader, 0);
    await scene.run(2_200);
  }
  expect(scene.elections()).toBe(0);
});

it('a slow member hands over every partition, and balancing gives it none until it has recovered', async () => {
  const scene = await start(1, { partitions: 3, gatherLeaders: false });
  const { leader, cluster } = scene;
  scene.slow(leader, 1_500);
  await scene.run(9_000);
  const elections = scene.elections();
  await scene.run(12_000);
  expect([scene.leads(leader), scene.elections()]).toEqual([0, elections]);
  scene.slow(leader, 0);
  await scene.run(4_000);
  expect(scene.leads(leader)).toBe(0);
  await cluster.world.until('it leads again', 60_000, () => scene.leads(leader) > 0, 500);
});

it.each([1, 2 ** 20])(
  'keep-alives agree with the grants and revocations that the leader has not applied (%i)',
  (leaseScanBytesMax) =>
    withLimits({ leaseScanBytesMax }, async () => {
      const { cluster, leader, lessor, slow, wait, services } = await start(leaseScanBytesMax);
      const random = cluster.world.randomOf('test');
      const ids = [1n, 2n, 3n, 4n];
      const granted = new Set<bigint>();
      slow(leader, 300);
      for (let round = 0; round < 30; round++) {
        const changed = Array.from({ length: 1 + random.below(3) }, () => ids[random.below(ids.length)] as bigint);
        for (const id of changed) {
          if (granted.delete(id)) await wait(lessor.revoke(id));
          else granted.add((await wait(lessor.grant(id, 60))).id);
        }
        const renew = async (some: bigint[]): Promise<void> => {
          const ttls = await wait(Promise.all(some.map((id) => lessor.keepAlive(id))));
          expect(ttls).toEqual(some.map((id) => (granted.has(id) ? 60 : 0)));
        };
        if (round % 2 === 0) await renew(ids.filter((id) => !changed.includes(id)));
        const { applied, commit } = services(leader).router.system.status();
        expect(applied).toBeLessThan(commit);
        await renew(ids);
        await cluster.world.advance(700);
      }
    }),
);
