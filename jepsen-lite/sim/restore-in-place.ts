// Replaces the data of every member of a simulated cluster, at the same addresses.

import { type RestoreOptions, restore } from '../../src/backup/restore.js';
import { repeatable, type SnapshotSource } from '../../src/backup/snapshot-source.js';
import { SimDisk } from '../runtime/sim-disk.js';
import type { SimCluster } from './cluster.js';

/** What `kvctl` passes without flags, and without a record of earlier restores. */
export const BY_DEFAULT: Partial<RestoreOptions> = { continuesByClock: { revision: 0, timeMs: 0 } };

/** Kills a member, and gives it an empty disk. */
export function emptyVolume(cluster: SimCluster, name: string): void {
  cluster.crash(name);
  cluster.machine(name).disk.restore(new SimDisk(cluster.world, (fn) => fn(), 'empty').snapshot());
}

/** Kills all members, restores each from `open()` onto an empty disk, and starts them without waiting for a leader. */
export async function restoreInPlace(
  cluster: SimCluster,
  open: () => SnapshotSource | Promise<SnapshotSource>,
  how: Partial<RestoreOptions> = {},
): Promise<void> {
  for (const name of cluster.names) emptyVolume(cluster, name);
  cluster.rolledBack.clear();
  for (const name of cluster.names) {
    const machine = cluster.machine(name);
    const { dataDir, clusterToken, initialCluster, encryption } = cluster.copyOfConfig(name);
    const member = { name, dataDir, clusterToken, initialCluster, encryption, partitions: 0 };
    const source = repeatable(await open(), async () => open());
    await restore(source, { ...member, bumpRevision: 0, markCompacted: false, ...how }, machine.runtime());
  }
  for (const name of cluster.names) void cluster.start(name);
}
