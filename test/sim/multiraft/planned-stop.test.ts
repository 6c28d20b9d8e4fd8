// A leader's planned stop, while a follower has a fault or another transfer is in progress.

import { expect, it } from 'vitest';
import { seeds } from '../../support/seeds.js';
import { Scenario } from '../divergence/scenario.js';

/** Much less than an election timeout. */
const HAND_OVER_MS_MAX = 300;

/** A cluster with one group. The followers are in the order of their IDs, which breaks ties between successors. */
async function start(seed: number, size = 3) {
  const cluster = await Scenario.begin({ partitions: 1, corruptCheckMs: 5_000 }, size, seed);
  cluster.closeClients();
  const idOf = (name: string): bigint => cluster.servicesOf(name).memberId;
  const leader = cluster.leader as string;
  const followers = cluster.names.filter((name) => name !== leader).sort((a, b) => Number(idOf(a) - idOf(b))) as [
    string,
    string,
  ];

  /** Stops the leader, and returns the member that has taken over from it. */
  const stopLeader = async (): Promise<string | undefined> => {
    expect(cluster.leader).toBe(leader);
    const logged: string[] = [];
    cluster.onLog = (message) => void logged.push(message);
    void cluster.node(leader)!.stop();
    await cluster.world.advance(HAND_OVER_MS_MAX);
    return logged.includes('transferred leadership') ? cluster.leader : undefined;
  };
  return { cluster, idOf, leader, followers, stopLeader };
}

it('passes over a member with a CORRUPT alarm that has connected again', async () => {
  const { cluster, idOf, leader, followers, stopLeader } = await start(1);
  const [corrupt, sound] = followers;
  await cluster.setOnDisk(corrupt, 'evil');
  await cluster.untilAlarm(leader, 8_000);
  await cluster.world.advance(500);
  // The stream ends, and the leader forgets what the member has reported on it.
  cluster.network.cut(leader, corrupt);
  await cluster.world.advance(15_000);
  cluster.network.heal(leader, corrupt);
  await cluster.world.advance(35_000);
  expect(cluster.alarmsAt(leader)).toEqual([idOf(corrupt)]);
  expect(await stopLeader()).toBe(sound);
});

// The targets of both transfers campaign, and the seed decides which of them wins.
it.each(seeds(4))('is not delayed by a transfer that has just begun: seed %i', async (seed) => {
  const { cluster, idOf, leader, followers } = await start(seed);
  const { system } = cluster.servicesOf(leader).router;
  system.transferLeadership(idOf(followers[1])).catch(() => {});
  const startMs = cluster.world.nowMs;
  await cluster.wait(cluster.node(leader)!.stop());
  expect(cluster.world.nowMs - startMs).toBeLessThan(HAND_OVER_MS_MAX);
  expect(followers).toContain(cluster.leader);
});

it('is not delayed by a successor that stops at the same moment', async () => {
  const { cluster, leader, followers } = await start(1, 5);
  await cluster.world.advance(500);
  const stopped: string[] = [];
  const stop = async (name: string): Promise<void> => {
    await cluster.node(name)!.stop();
    stopped.push(name);
  };
  for (const name of [leader, followers[0]]) void stop(name);
  await cluster.world.advance(HAND_OVER_MS_MAX);
  expect(stopped).toEqual([followers[0], leader]);
  expect(followers.slice(1)).toContain(cluster.leader);
});
