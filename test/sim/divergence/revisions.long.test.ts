// A replica with a wrong revision neither stops nor misleads the healthy members (A4 and A5 of docs/design/rules.md).

import { describe, expect, it } from 'vitest';
import type { NodeConfig } from '../../../src/config.js';
import { KEY, Scenario } from './scenario.js';

const NO_CHECKS = { initialCorruptCheck: false, corruptCheckMs: 0, compactHashCheckMs: 0 };
const GROWING = { partitions: 0, grows: true };

/** Returns the names of the changed member and of the others. */
function shiftRevision(cluster: Scenario, role: string, by: number): [string, string[]] {
  const bad = cluster.names.find((name) => (name === cluster.keyLeader) === (role === 'leader')) ?? '';
  const { store } = cluster.servicesOf(bad).router.forKey(KEY);
  (store as unknown as { memory: { counters: { revision: number } } }).memory.counters.revision += by;
  cluster.sick.add(bad);
  return [bad, cluster.names.filter((name) => name !== bad)];
}

describe.each<[string, Partial<NodeConfig>]>([
  ['the default layout', GROWING],
  ['four partitions', { partitions: 4 }],
])('with %s', (_, layout) => {
  it.each([
    ['follower', 1],
    ['follower', 500_000],
    ['leader', 1],
    ['leader', 500_000],
  ])('healthy members order reads and writes beside a %s that is %i ahead', async (role, by) => {
    const cluster = await Scenario.begin({ ...layout, ...NO_CHECKS });
    const [bad, healthy] = shiftRevision(cluster, role, by);
    for (const name of [...healthy, ...healthy]) {
      await cluster.wait(cluster.via(bad).kv.get(KEY));
      await cluster.world.advance(300);
      const { kv } = cluster.via(name);
      const read = await cluster.wait(kv.range(KEY, ''));
      const put = await cluster.wait(kv.put(KEY, name));
      expect(put.revision).toBeGreaterThan(read.header?.revision ?? Number.NaN);
      expect((await cluster.wait(kv.get(KEY)))?.modRevision).toBe(put.revision);
    }
    expect(cluster.failures).toEqual([]);
    cluster.closeClients();
  });
});

it.each(['follower', 'leader'])('the wrong revision of a %s starts a comparison', async (role) => {
  const cluster = await Scenario.begin(GROWING);
  const [bad, [good = '']] = shiftRevision(cluster, role, 1);
  await cluster.wait(cluster.via(good).kv.put(KEY, 'next'));
  for (const name of cluster.names) await cluster.wait(cluster.via(name).kv.get(KEY));
  await cluster.untilAlarm(good, 3_000);
  expect(cluster.alarmsAt(good)).toEqual([cluster.servicesOf(bad).memberId]);
  cluster.closeClients();
});

it('a member whose log contradicts a closed revision reopens, and serves again', async () => {
  const cluster = await Scenario.begin({ partitions: 2 });
  const leader = cluster.keyLeader;
  const misled = cluster.names.find((name) => name !== leader) ?? '';
  const { closed } = cluster.servicesOf(misled).router.forKey(KEY);
  cluster.sick.add(leader);
  closed.reached(closed.revision + 1_000_000, Number.NEGATIVE_INFINITY);
  await cluster.wait(cluster.via(leader).kv.put(KEY, 'next'));
  await cluster.world.advance(5_000);
  // The simulation reports the reopening, because none of its own faults could cause one here.
  expect(cluster.failures).toEqual([expect.stringContaining(`the healthy member ${misled} restarts`)]);
  expect(cluster.servicesOf(misled).router.forKey(KEY).closed.revision).toBeLessThan(1_000_000);
  expect(await cluster.wait(cluster.via(misled).kv.getText(KEY))).toBe('next');
  cluster.closeClients();
});

it('all members agree again after the revision of a leader was ahead', async () => {
  const cluster = await Scenario.begin(GROWING);
  const [, [good = '']] = shiftRevision(cluster, 'leader', 1);
  const { revision } = await cluster.wait(cluster.via(good).kv.put('other', 'next'));
  expect(revision).toBe(3);
  for (const name of cluster.names) await cluster.wait(cluster.via(name, good).kv.get(KEY));
  await cluster.world.advance(20_000);
  expect([cluster.failures, cluster.alarmsAt(good)]).toEqual([[], []]);
  for (const name of cluster.names)
    expect((await cluster.wait(cluster.via(name).kv.get('other')))?.modRevision).toBe(revision);
  cluster.closeClients();
});
