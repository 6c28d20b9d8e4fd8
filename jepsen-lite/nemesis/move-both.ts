// Moves replicas of partitions while keys are migrating between them (a split or merge), and reports each time a
// replica move overlaps such a migration.

import type { RoutingTable } from '../../proto/gen/routing.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { SimRandom } from '../runtime/random.js';
import type { SimCluster } from '../sim/cluster.js';
import { shuffled } from './partitions.js';
import { moveSlots } from './rules.js';

const POLL_EVERY_MS = 20;
const REQUEST_EVERY_MS = 150;
/** Extra keys. The workloads have so few that a key move would otherwise finish before a replica has been copied. */
const BALLAST_KEYS = 64;
const BALLAST_KEYS_AT_ONCE = 32;

/** The source and the destination of a pending split or merge. */
export function partitionsInMove({ pending, slots, nextSlots }: RoutingTable): number[] {
  if (!pending || nextSlots.length === 0) return [];
  const ownerIn = (runs: typeof slots, slot: number): number | undefined =>
    runs.findLast(({ first }) => first <= slot)?.partition;
  const changes = [...slots, ...nextSlots]
    .map(({ first }) => [ownerIn(slots, first), ownerIn(nextSlots, first)])
    .filter(([from, to]) => from !== to);
  // An empty `slots` stands for the default assignment of hash slots and names no partitions. Then only the partitions
  // in `nextSlots` are returned.
  return [...new Set(changes.flat())].filter((partition) => partition !== undefined);
}

async function writeBallast(cluster: SimCluster): Promise<void> {
  const client = cluster.client('nemesis');
  for (let first = 0; first < BALLAST_KEYS; first += BALLAST_KEYS_AT_ONCE) {
    const keys = Array.from({ length: BALLAST_KEYS_AT_ONCE }, (_, i) => `ballast-${first + i}`);
    await Promise.allSettled(keys.map((key) => client.kv.put(key, 'x')));
  }
  client.close();
}

/** Returns a description of the fault and a function that ends it. */
export function moveBoth(
  cluster: SimCluster,
  random: SimRandom,
  onOverlap: (what: string) => void,
): readonly [string, () => void] {
  let isOn = true;
  const [, stopKeys] = moveSlots(cluster, random.fork());
  void writeBallast(cluster);
  void (async () => {
    /** The voters at the previous poll, by routing version and partition. */
    const seen = new Map<string, string>();
    for (let requestAtMs = 0; isOn; await sleep(cluster.world, POLL_EVERY_MS)) {
      const services = cluster.node(cluster.leader ?? '')?.services;
      if (services === undefined) continue;
      const { routing, placement, memberTable } = services.router.system.store;
      const partitions = partitionsInMove(routing.table);
      for (const partition of partitions) {
        const voters = cluster.confOf(partition)?.voters.toSorted().join();
        if (voters === undefined || voters === '') continue;
        const place = `partition ${partition}, routing version ${routing.table.version}`;
        if ((seen.get(place) ?? voters) !== voters) onOverlap(place);
        seen.set(place, voters);
      }
      const [partition] = shuffled(partitions, random);
      if (partition === undefined || cluster.world.nowMs < requestAtMs) continue;
      requestAtMs = cluster.world.nowMs + REQUEST_EVERY_MS;
      const voters = placement.voters.get(partition) ?? [];
      const [fromMember] = shuffled(voters, random);
      const toMember = shuffled([...memberTable.members.keys()], random).find((id) => !voters.includes(id));
      if (fromMember === undefined || toMember === undefined) continue;
      // The request is refused while another replica of the partition is moving.
      services.placement.move({ partition, fromMember, toMember }).catch(() => {});
    }
  })();
  const end = (): void => {
    isOn = false;
    stopKeys();
  };
  return ['between any partitions', end];
}
