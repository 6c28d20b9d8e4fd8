// Runs whose cluster starts at the version before segments, and converts its data while the faults go on.

import { InvariantViolation } from '../../src/errors.js';
import { features, NEWEST_CLUSTER_VERSION } from '../../src/features.js';
import { proposeVersion } from '../../src/membership/version-proposer.js';
import type { SimCluster } from './cluster.js';

export const BEFORE_SEGMENTS = { firstClusterVersion: features.segments.since - 1 };

const PROPOSE_EVERY_MS = 200;

/**
 * Finishes the upgrade after `afterMs`. It skips the check that all members are connected, which under faults would
 * rarely pass. A fault may as well begin right after that check.
 */
export function finishUpgrade(cluster: SimCluster, afterMs: number): void {
  cluster.world.after(afterMs, () => {
    const name = cluster.leader;
    const system = name === undefined ? undefined : cluster.node(name)?.services.router.system;
    const [clusterVersion, incarnation] = [
      system?.store.clusterVersion ?? 0,
      system?.store.memberTable.incarnation ?? 0n,
    ];
    // A cluster that is founded again during the run starts at the old version too.
    if (name !== undefined && system !== undefined && incarnation !== 0n && clusterVersion < NEWEST_CLUSTER_VERSION)
      cluster.machine(name).run(() => void proposeVersion(system, NEWEST_CLUSTER_VERSION, incarnation).catch(() => {}));
    // A member survives a violated invariant of the conversion, and its next attempt may hide it.
    for (const member of cluster.names) {
      const failure = `${member}: ${cluster.node(member)?.services.conversion?.status().problem}`;
      if (failure.includes(InvariantViolation.name) && !cluster.failures.includes(failure))
        cluster.failures.push(failure);
    }
    finishUpgrade(cluster, PROPOSE_EVERY_MS);
  });
}

/** Whether every member has converted all of its data, and freed the old records. */
export const isConverted = (cluster: SimCluster): boolean =>
  cluster.names.every((name) => cluster.node(name)?.services.conversion?.status().isPending === false);
