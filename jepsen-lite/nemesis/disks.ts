// Disks that fail, return bad data, hang or fill up.

import { readRepairRecord, writeRepairRecord } from '../../src/data-directory/repair-record.js';
import type { DiskPart } from '../runtime/disk-holdups.js';
import type { SimRandom } from '../runtime/random.js';
import type { SimCluster } from '../sim/cluster.js';
import type { DiskFault } from './types.js';

const HUNG_PARTS: readonly (readonly DiskPart[])[] = [['log', 'state'], ['log'], ['state']];
const POLL_MS = 100;
const RESERVE_BYTES = [0, 5_000, 50_000, Number.POSITIVE_INFINITY];

/** A description of the fault and the function that ends it; undefined if the fault was not possible. */
type Started = readonly [what: string, end: () => void] | undefined;

/** Whether every group has a quorum without this member, so that a peer will have a recent state. */
function hasRedundancy(cluster: SimCluster, name: string): boolean {
  const router = cluster.node(name)?.services.router;
  if (router === undefined || !cluster.isPlaced || cluster.rolledBack.size > 0) return false;
  return [router.system, ...router.groups]
    .map(({ store }) => store.confState)
    .every(({ voters }) => voters.length === 0 || voters.length >= 3);
}

/** Lifts the limit on repairs, as an operator would after replacing the hardware. */
async function allowRepairs(cluster: SimCluster, name: string): Promise<void> {
  const { disk } = cluster.machine(name);
  const record = await readRepairRecord(`/${name}`, disk);
  if (record.beganMs.length > 1)
    await writeRepairRecord(`/${name}`, disk, { ...record, beganMs: record.beganMs.slice(-1) });
}

/**
 * Makes a disk fail or return bad data. The member may stop, and is restarted afterwards. Damage to its state is not
 * undone if it has peers: it must repair itself.
 */
export function breakDisk(
  cluster: SimCluster,
  name: string,
  kind: 'fullDisk' | 'failSync' | 'flipBit' | 'misdirect',
  random: SimRandom,
): Started {
  const { disk } = cluster.machine(name);
  // Only one disk is faulty at a time: with two, a quorum could legitimately be lost permanently.
  if (cluster.sick.size > 0) return undefined;
  let what = name;
  let isLasting = false;
  let repair = (): void => {
    disk.failure = undefined;
    disk.syncFailure = undefined;
    disk.misdirected = 0;
  };
  if (kind === 'fullDisk') disk.failure = new Error('no space left on device');
  else if (kind === 'failSync') disk.syncFailure = new Error('input/output error');
  else if (kind === 'misdirect') disk.misdirected = 10 ** (-3 + random.float() * 2.5);
  else {
    const damage = disk.flipBit();
    if (damage === undefined) return undefined;
    what = `${name}, ${damage.store}`;
    const mark = hasRedundancy(cluster, name) ? damage.mark : undefined;
    isLasting = mark !== undefined;
    repair = mark ?? damage.repair;
  }
  cluster.sick.add(name);
  const recover = (): void => {
    if (!isLasting || cluster.node(name) !== undefined) cluster.sick.delete(name);
    else cluster.world.after(POLL_MS, recover);
  };
  const end = (): void => {
    repair();
    // Restart the node: bad data that it has already read could still make it stop.
    cluster.crash(name);
    void allowRepairs(cluster, name);
    recover();
    void cluster.start(name);
  };
  return [what, end];
}

/** Makes a disk hang or fill up. The member must keep running, and recover by itself. */
export function holdUpDisk(cluster: SimCluster, name: string, kind: DiskFault, random: SimRandom): Started {
  const { holdups } = cluster.machine(name).disk;
  if (holdups.isActive) return undefined;
  const end = (): void => holdups.end();
  if (kind === 'hungDisk') {
    const parts = HUNG_PARTS[random.below(HUNG_PARTS.length)] as readonly DiskPart[];
    holdups.hang(parts);
    return [`${name}, ${parts.join(' and ')}`, end];
  }
  const reserveBytes = RESERVE_BYTES[random.below(RESERVE_BYTES.length)] as number;
  const fails = random.float() < 0.5;
  holdups.fill({ reserveBytes, fails });
  return [`${name}, writes ${fails ? 'fail' : 'wait'} after ${reserveBytes} bytes`, end];
}

/** Whether no member still acts on a disk fault. A member that must reopen its stores does so until it has. */
export const disksHaveRecovered = (cluster: SimCluster): boolean =>
  cluster.names.every((name) => {
    const disks = cluster.node(name)?.services.disks;
    return disks === undefined || (disks.stall === undefined && !disks.isFull && disks.alarms.length === 0);
  });
