// Members that start on an older snapshot of their volume, and strangers that start on a clone of one.

import { ConfigError } from '../../src/errors.js';
import type { GroupHandle } from '../../src/multiraft/group-handle.js';
import { startNode } from '../../src/node/node.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { SimRandom } from '../runtime/random.js';
import { SimNode } from '../runtime/sim-node.js';
import { peerUrlOf, type SimCluster } from '../sim/cluster.js';
import { simListener } from '../sim/listener.js';
import { isDispensable } from '../sim/outlive.js';

const POLL_MS = 50;
/** How long each step waits for a cluster in which it is harmless. */
const NEEDED_MS = 3_000;
const SNAPSHOT_AGE_MS_MAX = 1_500;
const REPLICAS_MIN = 3;

function groupsOf(cluster: SimCluster, name: string): GroupHandle[] {
  const router = cluster.node(name)?.services.router;
  return router === undefined ? [] : [...new Set([router.system, ...router.groups])];
}

async function until(cluster: SimCluster, holds: () => boolean): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < NEEDED_MS; waitedMs += POLL_MS) {
    if (holds()) return true;
    await sleep(cluster.world, POLL_MS);
  }
  return holds();
}

const configurationsOf = (cluster: SimCluster, name: string): string =>
  groupsOf(cluster, name)
    .map(({ store: { confState } }) => [confState.voters, confState.votersOutgoing, confState.learners].join('/'))
    .join(' ');

/** Returns a check that all other voters have on disk what `victim` has by now acknowledged or voted for. */
function othersHaveAllOf(cluster: SimCluster, victim: string): () => boolean {
  const self = cluster.node(victim)?.services.memberId;
  const replicas = groupsOf(cluster, victim).map((group) => ({ ...group.status(), group: group.id }));
  return () =>
    replicas.every(({ group, term, lastIndex, conf }) =>
      [...conf.voters, ...conf.votersOutgoing].every((voter) => {
        const name = cluster.names.find((other) => cluster.node(other)?.services.memberId === voter) ?? '';
        const { appliedTerm = -1, appliedIndex = 0 } =
          groupsOf(cluster, name).find(({ id }) => id === group)?.store ?? {};
        return voter === self || appliedTerm > term || (appliedTerm === term && appliedIndex >= lastIndex);
      }),
    );
}

/**
 * Takes a snapshot of the victim's volume, and later restarts the victim on it. Resolves to whether it has done so.
 *
 * No protocol survives a voter that forgets an entry which only it and a failed member had. So the victim returns only
 * once the other voters have everything that it forgets, and with the configurations that it had. It may then catch up
 * or stop, but it must never cause an anomaly. `isSafe` adds the conditions under which the cluster can lose a member.
 */
export async function rollBackVolume(
  cluster: SimCluster,
  victim: string,
  random: SimRandom,
  isSafe: () => boolean,
): Promise<boolean> {
  const { disk } = cluster.machine(victim);
  const mayBeLost = (): boolean => {
    const { replicationFactor = 0 } = cluster.node(victim)?.services.router.system.store.placement ?? {};
    // With fewer replicas, a partition could come to depend on the victim before that stops.
    if (cluster.partitions > 1 && replicationFactor < REPLICAS_MIN) return false;
    const isSound = cluster.sick.size === 0 && cluster.isReady(victim) && cluster.isPlaced;
    return isSound && isSafe() && isDispensable(cluster, victim);
  };
  // A snapshot between a vote and the first entry of that term is a known gap (docs/design/membership.md).
  const isCurrent = ({ store, leadership }: GroupHandle): boolean =>
    store.confState.voters.length === 0 || store.appliedTerm === leadership.term;
  if (!(await until(cluster, () => mayBeLost() && groupsOf(cluster, victim).every(isCurrent)))) return false;
  const [snapshot, configurations] = [disk.snapshot(), configurationsOf(cluster, victim)];
  await sleep(cluster.world, random.below(SNAPSHOT_AGE_MS_MAX));
  if (!(await until(cluster, mayBeLost)) || configurationsOf(cluster, victim) !== configurations) return false;
  const othersHaveAll = othersHaveAllOf(cluster, victim);
  cluster.retire(victim);
  // A fault of the disk would be repaired in the files that the snapshot replaces.
  const mayRollBack = await until(cluster, () => othersHaveAll() && cluster.sick.size === 0);
  if (mayRollBack) {
    disk.restore(snapshot);
    cluster.rolledBack.add(victim);
  }
  cluster.reinstate(victim);
  return mayRollBack;
}

/** Starts a node with another name and address on a clone of a member's volume. It must refuse to run. */
export function cloneVolume(
  cluster: SimCluster,
  random: SimRandom,
): readonly [what: string, end: undefined] | undefined {
  const original = cluster.names[random.below(cluster.names.length)] as string;
  if (!cluster.isReady(original) || cluster.sick.size > 0 || cluster.names.length < REPLICAS_MIN) return undefined;
  const name = `clone-${random.below(2 ** 31).toString(16)}`;
  const machine = new SimNode(name, cluster.world, cluster.network);
  machine.disk.restore(cluster.machine(original).disk.snapshot());
  const [peerUrls, clientUrls] = [[peerUrlOf(name)], [`http://${name}:2379`]];
  const config = {
    ...cluster.copyOfConfig(original),
    name,
    initialCluster: [{ name, peerUrls }],
    initialClusterState: 'existing' as const,
    listenPeerUrls: peerUrls,
    advertisePeerUrls: peerUrls,
    listenClientUrls: clientUrls,
    advertiseClientUrls: clientUrls,
  };
  const runtime = machine.runtime();
  void startNode(config, runtime, { createFront: simListener(runtime), processMetrics: false })
    .then(
      () => cluster.failures.push(`a clone of the volume of ${original} runs as that member`),
      (error: Error) => error instanceof ConfigError || cluster.failures.push(`a clone failed: ${error.message}`),
    )
    .finally(() => machine.crash());
  return [`of ${original}`, undefined];
}
