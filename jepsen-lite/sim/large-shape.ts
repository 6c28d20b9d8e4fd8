// The large shape: seven members in three zones keep three replicas of more data than fits into one member's quota.

import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { AlarmType } from '../../proto/gen/rpc.js';
import type { NodeConfig } from '../../src/config.js';
import { countedBytes } from '../../src/mvcc/eval/request-checks.js';
import type { Node } from '../../src/node/node.js';
import { sumOf } from '../../src/placement/splits/cluster-load.js';
import { sleep } from '../../src/runtime/sleep.js';
import { REACTION_MS } from '../checking/availability/availability.js';
import type { SimRandom } from '../runtime/random.js';
import type { SimCluster } from './cluster.js';

const ZONES = ['east', 'north', 'west'];
const QUOTA_BYTES = 1_000_000;
const DATA_BYTES = 1.4 * QUOTA_BYTES;
/** No member's volume can hold all data. */
const VOLUME_BYTES = DATA_BYTES - 1;
const VALUES = 48;
const REPLACE_AFTER_MS = 2_500;
const POLL_MS = 100;
const SPLITS = [
  { from: 1, to: 2 },
  { from: 1, to: 3 },
  { from: 2, to: 4 },
];

export const LARGE_MEMBERS = 7;
export const LARGE_CONFIG: Partial<NodeConfig> = {
  replicationFactor: ZONES.length,
  quotaBytes: QUOTA_BYTES,
  replaceAfterMs: REPLACE_AFTER_MS,
  // Node heartbeats are most of the cost of an idle cluster.
  heartbeatMs: 200,
};

const large = new WeakSet<SimCluster>();

/** The data of such a cluster fits, so nothing explains NOSPACE. */
export const isLarge = (cluster: SimCluster): boolean => large.has(cluster);

/** A replica that serves no reads yet, or not any more, takes space too. */
const replicasOf = ({ services: { router } }: Node) =>
  router.groups.filter(({ store }) => store.confState.voters.length > 0);

const spareBytesOf = (node: Node): number =>
  VOLUME_BYTES - sumOf(replicasOf(node), ({ store }) => store.sizeInUseBytes);

function spaceProblem(node: Node): string | undefined {
  const { router } = node.services;
  const replicas = replicasOf(node);
  const counted = countedBytes(replicas.map(({ store }) => ({ store, isHere: true })));
  if (spareBytesOf(node) < 0) return 'stores more than its volume holds';
  if (counted > QUOTA_BYTES) return `exceeds its quota with ${counted} bytes in ${replicas.map(({ id }) => id)}`;
  return router.system.store.hasAlarm(AlarmType.NOSPACE) ? 'knows of a NOSPACE alarm' : undefined;
}

/** Gives the members their zones and volumes, and keeps checking what they store. Call it before they start. */
export function makeLarge(cluster: SimCluster): void {
  const { world, failures } = cluster;
  large.add(cluster);
  cluster.reconfigure(LARGE_CONFIG);
  for (const [i, name] of cluster.names.entries()) cluster.zones.set(name, ZONES[i % ZONES.length] as string);
  const poll = (): void => {
    for (const name of cluster.names) {
      const node = cluster.node(name);
      cluster.machine(name).disk.holdups.spareBytes = node && (() => spareBytesOf(node));
      const problem = node && spaceProblem(node);
      if (problem !== undefined) return void failures.push(`${name} ${problem}, at ${Math.round(world.nowMs)} ms`);
    }
    world.after(POLL_MS, poll);
  };
  poll();
}

const servicesOf = (cluster: SimCluster): Node['services'] =>
  cluster.names.flatMap((name) => cluster.node(name)?.services ?? [])[0] as Node['services'];

function isSpread(cluster: SimCluster): boolean {
  const { system, routes } = servicesOf(cluster).router;
  const { placement, memberTable } = system.store;
  const voters = routes.view.owners.map((partition) => placement.voters.get(partition) ?? []);
  return (
    voters.every((ids) => ZONES.every((zone) => ids.some((id) => memberTable.zones.get(id) === zone))) &&
    voters.flat().every((id) => 2 * voters.filter((ids) => ids.includes(id)).length <= voters.length)
  );
}

/** Splits an empty cluster that grows. Resolves when each zone has every partition, and no member more than half. */
export async function spread(cluster: SimCluster): Promise<void> {
  const operator = cluster.client('operator', { callTimeoutMs: 60_000 });
  if (servicesOf(cluster).config.grows === true)
    for (const split of SPLITS) await operator.call(PartitionsService.split, split, 'write');
  operator.close();
  do await sleep(cluster.world, POLL_MS);
  while (!isSpread(cluster) || !cluster.isPlaced);
}

/** The data of the shape, with the same amount for each partition. Each value begins with `mark`. */
export function largeData(cluster: SimCluster, mark = ''): { key: Buffer; value: Buffer }[] {
  const { slots, owners } = servicesOf(cluster).router.routes.view;
  const data: { key: Buffer; value: Buffer }[] = [];
  for (let serial = 0; data.length < VALUES; serial++) {
    const key = Buffer.from(`G${serial}/key`);
    if (slots.partitionOf(key) === owners[data.length % owners.length])
      data.push({ key, value: Buffer.from(`${mark}${key}`.padEnd(Math.ceil(DATA_BYTES / VALUES))) });
  }
  return data;
}

/**
 * Switches a member or a zone off for longer than `--replace-after`, and often than the reaction time.
 * Other faults delay a repair, so the time for which they last is added.
 */
export async function outage(
  cluster: SimCluster,
  random: SimRandom,
  trace?: (line: string) => void,
  faultsMs = 0,
): Promise<void> {
  const { names, zones, world } = cluster;
  const victim = names[random.below(names.length)] as string;
  const lost = random.float() < 0.35 ? [victim] : names.filter((name) => zones.get(name) === zones.get(victim));
  const forMs = faultsMs + (random.float() < 0.5 ? 2 * REPLACE_AFTER_MS : REACTION_MS) + 2_000 + random.below(2_000);
  trace?.(`an outage of ${lost} for ${forMs} ms`);
  for (const name of lost) cluster.retire(name);
  await sleep(world, forMs);
  for (const name of lost) cluster.reinstate(name);
}
