// Leases under leaders whose terms are shorter than the TTL (docs/design/lease.md).

import { expect, it } from 'vitest';
import { writeDowngradedDirectory } from '../../../jepsen-lite/old-formats/downgraded-directory.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { NodeConfig } from '../../../src/config.js';
import { hasCheckpoint } from '../../../src/mvcc/format/lease-checkpoints.js';

/** These have the same home. */
const [DEAD, LIVE, LATE] = [6n, 12n, 18n];
const STEP_MS = 50;

async function start(seed: number, config: Partial<NodeConfig> = {}) {
  const cluster = new SimCluster(seed, 3, config);
  const { world, names } = cluster;
  await cluster.startAll();
  await world.advance(5_000);
  const services = (name: string) => (cluster.node(name) ?? expect.unreachable()).services;
  const home = (name: string) => services(name).router.forLease(DEAD);
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, 20_000);
  const leader = () => names.find((name) => cluster.serves(name) && home(name).leadership.ready) as string;
  const elected = () => world.until('a leader', 5_000, () => leader() !== undefined);
  return {
    cluster,
    world,
    services,
    home,
    wait,
    leader,
    elected,
    lessor: () => services(leader()).lessor,
    record: (id: bigint) => home(leader()).store.lease(id),
    async transfer(to = names[(names.indexOf(leader()) + 1) % 3] as string): Promise<void> {
      if (to !== leader()) await wait(home(leader()).transferLeadership(services(to).memberId));
      await elected();
    },
    async crash(): Promise<void> {
      const name = leader();
      cluster.crash(name, false);
      await elected();
      void cluster.start(name);
    },
  };
}

it.each([
  ['transfer', 8_000, 2_000, 1],
  ['crash', 8_000, 2_000, 1],
  ['transfer', 900, 450, 1],
  ['transfer', 4_000, 1_000, 3],
] as const)(
  'after each %s, a TTL of %i ms runs on (terms of about %i ms, %i partitions)',
  async (how, ttlMs, termMs, partitions) => {
    const scene = await start(ttlMs, { partitions });
    const { world, wait } = scene;
    const random = world.randomOf('test');
    const beganMs = world.nowMs;
    // The late holder renews at the last moment, when its lease has had several checkpoints.
    const holders = [
      { id: LIVE, everyMs: ttlMs / 3, renewedMs: beganMs },
      { id: LATE, everyMs: 0.85 * ttlMs, renewedMs: beganMs },
    ];
    for (const id of [DEAD, LIVE, LATE]) await wait(scene.lessor().grantExactly(id, ttlMs));
    let electionMs = beganMs + termMs;
    while (world.nowMs < beganMs + 2 * ttlMs + 4 * termMs) {
      await world.advance(STEP_MS);
      await scene.elected();
      if (world.nowMs < beganMs + ttlMs) expect(scene.record(DEAD)).toBeDefined();
      for (const holder of holders.filter(({ renewedMs, everyMs }) => world.nowMs >= renewedMs + everyMs)) {
        holder.renewedMs = world.nowMs;
        expect(await wait(scene.lessor().keepAlive(holder.id))).toBe(ttlMs / 1_000);
      }
      if (world.nowMs < electionMs) continue;
      await scene[how]();
      electionMs = world.nowMs + termMs * (0.75 + random.float() / 2);
    }
    expect([scene.record(DEAD), scene.cluster.failures]).toEqual([undefined, []]);
  },
);

it('two elections after a long term write no checkpoint for a lease that is renewed', async () => {
  const scene = await start(1);
  await scene.wait(scene.lessor().grant(LIVE, 3));
  for (let second = 0; second < 6; second++) {
    if (second < 2) await scene.transfer();
    await scene.world.advance(1_000);
    expect(await scene.wait(scene.lessor().keepAlive(LIVE))).toBe(3);
  }
  expect(scene.record(LIVE)?.checkpoint).toBeUndefined();
});

it('a checkpoint is void after the term of a leader that did not know it', async () => {
  const scene = await start(1);
  const { cluster, world, wait } = scene;
  await wait(scene.lessor().grant(LATE, 100));
  for (const name of ['n1', 'n2', 'n3', 'n1', 'n2']) await scene.transfer(name);
  await world.advance(15_000);
  await wait(cluster.node('n1')!.stop());
  cluster.crash('n1', false);
  await wait(writeDowngradedDirectory('/n1', cluster.machine('n1').runtime(), 4));
  await cluster.startAll();
  await scene.transfer('n1');
  expect(await wait(scene.lessor().keepAlive(LATE))).toBe(100);
  expect(['n1', 'n2'].map((name) => hasCheckpoint(scene.home(name).store.lease(LATE)!))).toEqual([false, true]);
  await scene.transfer('n2');
  expect((await wait(scene.lessor().timeToLive(LATE, false))).ttlSeconds).toBe(99);
});
