// A link stalls around a leadership transfer.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';

async function stalled(stallMs: number) {
  const cluster = new SimCluster(stallMs, 3, { partitions: 1 });
  await cluster.startAll();
  const { world, leader = '' } = cluster;
  const target = cluster.names.find((name) => name !== leader) ?? '';
  const servicesOf = (name: string) => cluster.node(name)?.services ?? expect.fail(`${name} does not run`);
  const { kv } = cluster.client('c', { endpoints: [`${leader}:2379`] });
  const put = () => world.wait(kv.put('key', ''), 5_000);
  await put();
  await world.advance(50);
  cluster.network.stall(leader, target, stallMs);
  const group = servicesOf(leader).router.system;
  const transfer = () => void group.transferLeadership(servicesOf(target).memberId).catch(() => {});
  const leaderAndTerm = () => [cluster.leader, group.leadership.term];
  return { cluster, world, leader, target, term: group.leadership.term, put, transfer, leaderAndTerm };
}

it.each([1_100, 1_600, 2_400, 4_000])('a transfer that arrives after %i ms causes no election', async (stallMs) => {
  const { world, leader, term, put, transfer, leaderAndTerm } = await stalled(stallMs);
  transfer();
  await put();
  await world.advance(stallMs + 3_000);
  expect(leaderAndTerm()).toEqual([leader, term]);
});

it.each([-600, -300, -50, 0, 50, 150])(
  'a transfer that begins %i ms after the end of a stall succeeds',
  async (afterMs) => {
    const { world, target, term, transfer, leaderAndTerm } = await stalled(1_500);
    await world.advance(1_500 + afterMs);
    transfer();
    await world.advance(350 - Math.min(0, afterMs));
    expect(leaderAndTerm()).toEqual([target, term + 1]);
  },
);

it('the target logs a repeated request once', async () => {
  const { cluster, world, target, transfer } = await stalled(600);
  const messages: string[] = [];
  cluster.onLog = (message) => void messages.push(message);
  transfer();
  await world.advance(1_000);
  expect(cluster.leader).toBe(target);
  expect(messages.filter((message) => message === 'received a leadership transfer')).toHaveLength(1);
});
