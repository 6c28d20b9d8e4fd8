import { expect, it } from 'vitest';
import type { Client } from '../../../src/client/index.js';
import type { Verdict } from '../../checkers/types.js';
import { SimCluster } from '../../sim/cluster.js';
import { simWorld } from '../../sim/world.js';
import { Driver } from '../../workloads/driver.js';
import { Dispatcher } from './dispatcher.js';
import { rides } from './rides.js';

const PHASE_MS = 1_000;
const WAIT_MS = 90_000;

/** Runs a round, in the middle of which `disturb` acts. */
async function round(disturb: (cluster: SimCluster, operator: Client) => Promise<unknown>): Promise<Verdict> {
  const cluster = new SimCluster(1, 1, { partitions: 1 });
  const { world } = cluster;
  await cluster.startAll();
  const driver = new Driver(rides([new Dispatcher('rides/')]), simWorld(cluster, 'rides', new Set()), 10);
  driver.start();
  await world.advance(PHASE_MS);
  await disturb(cluster, cluster.client('operator'));
  await world.advance(PHASE_MS);
  await world.wait(
    driver.stop().then(() => driver.run.finish()),
    WAIT_MS,
  );
  cluster.closeClients();
  return driver.judge(expect.fail).verdicts[0] as Verdict;
}

it('accepts rides whose responses are lost, and whose watch a compaction overtakes', async () => {
  const { anomalies, stats } = await round(async ({ world, network }, { kv }) => {
    for (let i = 0; i < 12; i++) {
      network.cut('rides-c0', 'n1');
      network.reset('rides-c0', 'n1');
      await world.wait(kv.put('other', ''), WAIT_MS);
      const { revision } = await world.wait(kv.put('other', ''), WAIT_MS);
      if (i % 4 === 0) await world.wait(kv.compact(revision), WAIT_MS);
      network.healAll();
      await world.advance(PHASE_MS / 2);
    }
  });
  expect(anomalies).toEqual([]);
  expect(stats['rides']).toBeGreaterThan(100);
  expect(stats['events']).toBeGreaterThan(200);
});

it.each([
  ['a ride that should not exist', 'rides/z', ['wrong-read', 'wrong-watch'], /is rides\/z=.*, but should be absent/],
  ['an offer that does not expire', 'ride-offers/z', ['wrong-expiry'], /TTL of 2 s remain after 30 s/],
])('finds %s', async (_, key, names, message) => {
  const { anomalies } = await round(({ world }, { kv }) => world.wait(kv.put(key, ''), WAIT_MS));
  expect([...new Set(anomalies.map(({ name }) => name))]).toEqual(names);
  expect(anomalies[0]?.message).toMatch(message);
});

it('accepts missing events only after a compaction', () => {
  const { book } = new Dispatcher('rides/');
  book.put('rides/a', 'requested', 7n, 2);
  expect(book.wrongEvents([], true)).toBeUndefined();
  expect(book.wrongEvents([], false)).toBe(
    'item 1 of a watch is missing, but should be rides/a=requested (version 1, revisions 2 to 2, lease 7)',
  );
});
