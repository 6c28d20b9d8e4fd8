// Whole clusters under a fixed, random combination of cut links, bad disks, a crash and a pinned sequencer.

import { expect, it } from 'vitest';
import { allLinks, delaySyncs } from '../../../jepsen-lite/nemesis/partial.js';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { pinSequencer } from '../../../src/placement/regions/sequencer-region.js';
import { seeds } from '../../support/seeds.js';

const CONFIGS = [
  { partitions: 1 },
  { partitions: 0, grows: true },
  { partitions: 3 },
  { partitions: 3, gatherLeaders: false },
];
const SETTLE_MS = 50_000;
/** Longer than a first probation, whose end could start the next round of transfers. */
const REST_MS = 40_000;

it.each(seeds(8))('transfers end while the faults last: seed %i', async (seed) => {
  const random = new SimRandom(seed);
  const pick = <T>(from: readonly T[]): T => from[random.below(from.length)] as T;
  const cluster = new SimCluster(seed, pick([3, 5]), CONFIGS[seed % CONFIGS.length]);
  const { world, names, network } = cluster;
  for (const [i, name] of names.entries()) cluster.regions.set(name, i % 2 === 0 ? 'eu' : 'us');
  await cluster.startAll();
  await world.until('replicas are placed', 120_000, () => cluster.isPlaced, 100);
  const { system, inUse } = cluster.node('n1')!.services.router;
  if (random.below(2) === 0 && seed % CONFIGS.length > 0)
    await world.wait(pinSequencer(system, pick(['eu', 'us']), undefined), 5_000);
  let [transfers, failed] = [0, 0];
  cluster.onLog = (message) => {
    if (message === 'received a leadership transfer') transfers++;
    if (message === 'leadership transfer failed') failed++;
  };

  const faults: readonly ((name: string) => unknown)[] = [
    (name) => network.cut(...pick(allLinks(cluster).filter((link) => link.includes(name)))),
    (name) => delaySyncs(cluster, name, 1_200),
    (name) => cluster.machine(name).disk.holdups.hang(['log']),
    (name) => cluster.machine(name).disk.holdups.fill({ reserveBytes: 2 ** 30, fails: false }),
  ];
  pick(faults)(cluster.leader as string);
  for (let more = 1 + random.below(2); more > 0; more--) pick(faults)(pick(names));
  if (names.length === 5 && random.below(2) === 0) cluster.crash(pick(names));
  // Only a disk that is written to can be found slow or stalled.
  const { kv } = cluster.client('client');
  const writeFor = async (ms: number): Promise<void> => {
    for (let at = 0; at < ms; at += 1_000) {
      kv.put(`key${random.below(12)}`, '', { timeoutMs: 2_000 }).catch(() => {});
      await world.advance(1_000);
    }
  };

  await writeFor(SETTLE_MS);
  const settled = transfers;
  // A member whose syncs outlast an election timeout may fail to take over. It is tried once more after its probation.
  const retriesMax = failed === 0 ? 0 : inUse.length + 1;
  await writeFor(REST_MS);
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
  expect(transfers - settled).toBeLessThanOrEqual(retriesMax);
});
