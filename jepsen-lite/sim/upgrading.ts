// Runs whose cluster starts at the oldest supported version, and finishes its upgrade while the faults go on.

import { NEWEST_CLUSTER_VERSION, OLDEST_CLUSTER_VERSION } from '../../src/features.js';
import { proposeVersion } from '../../src/membership/version-proposer.js';
import type { SimCluster } from './cluster.js';

export const UNFINISHED_UPGRADE = { firstClusterVersion: OLDEST_CLUSTER_VERSION };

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
    finishUpgrade(cluster, PROPOSE_EVERY_MS);
  });
}
