// Writes that exceed the bandwidth between members (docs/design/network.md). There are no reads, because their
// ReadIndex rounds would carry the commit index.

import { expect, it } from 'vitest';
import { allLinks, shapeLinks } from '../../../jepsen-lite/nemesis/partial.js';
import { Dice } from '../../../jepsen-lite/search/model/profile.js';
import { Stage } from '../../../jepsen-lite/search/network/stage.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { seeds } from '../../support/seeds.js';

const BYTES_PER_SECOND = 400_000;
const BACKLOG_MS = 2_000;

it.each(seeds(4))('a put at a follower waits for the backlog only once (seed %i)', async (seed) => {
  const cluster = new SimCluster(seed, 3);
  const { world } = cluster;
  await cluster.startAll();
  const dice = new Dice(seed);
  const stage = new Stage(cluster, dice, dice.scale(1, 25));
  shapeLinks(cluster, allLinks(cluster), { bytesPerSecond: BYTES_PER_SECOND, latencyMs: stage.latencyMs });
  await world.advance(500);
  const put = async (name: string, value?: Buffer): Promise<number> => {
    const sentMs = world.nowMs;
    await stage.call(name, 'put', { key: Buffer.from('key'), value });
    return world.nowMs - sentMs;
  };
  const callers = dice.scale(32, 80);
  const value = Buffer.alloc((BYTES_PER_SECOND * BACKLOG_MS) / 1_000 / callers);
  const writers = Array.from({ length: callers }, async (_, caller) => {
    // Each put gets an append of its own, so acknowledgements arrive all the time.
    await stage.sleep(5 * caller);
    for (let round = 0; round < 3; round++) await put(cluster.leader as string, value);
  });
  await world.advance(500 + dice.below(1_500));
  for (const ms of await world.wait(Promise.all(cluster.names.map((name) => put(name))), 10_000)) {
    expect(ms).toBeGreaterThan(BACKLOG_MS - 500);
    expect(ms).toBeLessThan(BACKLOG_MS + 500);
  }
  await world.wait(Promise.all(writers), 10_000);
  expect(cluster.failures).toEqual([]);
});
