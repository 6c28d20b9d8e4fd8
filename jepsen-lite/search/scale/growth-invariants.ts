// What automatic growth must achieve once the data stops changing. The expected sizes are computed without the planner.

import { AlarmType } from '../../../proto/gen/rpc.js';
import { limits } from '../../../src/limits.js';
import { movedBytesOf } from '../../../src/mvcc/eval/request-checks.js';
import { sizeOf } from '../../../src/placement/replicas/partition-status.js';
import { isSettled } from '../../../src/placement/replicas/planner.js';
import type { Router } from '../../../src/placement/routing/router-types.js';
import { nominalQuota, sumOf } from '../../../src/placement/splits/cluster-load.js';
import type { MemberChanges } from '../../nemesis/members.js';
import { restoreCheckpointInterval } from '../../sim/tight-limits.js';
import type { Scene } from '../cluster/scene.js';

/** The layout has settled if it stays the same for this many samples, which is more than most steps need. */
const SAMPLES_AT_REST = 8;
/** How often a split may follow a merge after the faults. Late requests of the operator can cause a few. */
const REVERSALS_MAX = 2;

/** The router of the system group's leader. */
export const leaderOf = ({ cluster }: Scene): Router | undefined => cluster.node(cluster.leader ?? '')?.services.router;

export const hasSpaceAlarm = (scene: Scene): boolean =>
  leaderOf(scene)?.system.store.hasAlarm(AlarmType.NOSPACE) === true;

/** Which partition owns each slot. Undefined while keys move, or there is no leader. */
export function layoutOf(scene: Scene): string | undefined {
  const view = leaderOf(scene)?.routes.view;
  return view === undefined || view.table.pending ? undefined : JSON.stringify(view.slots.runs);
}

/** The size of all partitions, and of their history, as fractions of one member's quota. */
function storedShares({ cluster, scenario }: Scene): { total: number; history: number } {
  const sizes = cluster.names
    .flatMap((name) => cluster.node(name)?.services.router.groups ?? [])
    .filter(({ leadership }) => leadership.isLeader)
    .map(({ store: { keyCount: keys, sizeBytes, sizeInUseBytes: liveBytes, movedBytes: copiesBytes } }) =>
      sizeOf({ keys, sizeBytes, liveBytes, copiesBytes }),
    );
  const quotaBytes = nominalQuota({ quotaBytes: scenario.config.quotaBytes ?? 0 });
  const total = sumOf(sizes, ({ countedBytes }) => countedBytes) / quotaBytes;
  return { total, history: total - sumOf(sizes, ({ liveBytes }) => liveBytes) / quotaBytes };
}

/** Whether the data would nearly fill one member, but clearly fits if it is spread. History cannot move. */
function fitsIfSpread(scene: Scene): boolean {
  const { cluster, scenario } = scene;
  const { total, history } = storedShares(scene);
  const replicas = (scenario.config.replicationFactor ?? 0) / cluster.names.length;
  const shares = Array.from({ length: cluster.partitions }, (_, i) => Math.ceil((i + 1) * replicas) / (i + 1));
  const share = Math.min(...shares);
  return share < 1 && total > 0.7 && share * (total - history) + history < 0.9;
}

/** Whether `kvctl doctor` would ask for a compaction, because earlier moves have left too many copies on a member. */
function awaitsCompaction({ cluster, scenario }: Scene): boolean {
  const bytesMax = (limits.movedCopiesQuotasMax - 0.25) * (scenario.config.quotaBytes ?? 0);
  return cluster.names.some((name) => movedBytesOf(cluster.node(name)?.services.router.groups ?? []) > bytesMax);
}

/** Compacts at the current revision, which key moves have raised above that of the last write. */
export function compactAll(scene: Scene): Promise<boolean> {
  const groups = scene.cluster.names.flatMap((name) => scene.cluster.node(name)?.services.router.groups ?? []);
  const revision = Math.max(scene.history.revision, ...groups.map(({ store }) => store.revision));
  return scene.compact(revision);
}

function areReplicasSettled(scene: Scene): boolean {
  const voters = leaderOf(scene)?.system.store.placement.voters ?? [];
  return [...voters].every(([partition, members]) => {
    const conf = scene.cluster.confOf(partition);
    return conf !== undefined && isSettled(conf, members);
  });
}

/** Returns a check to poll. Splits and merges that alternate would also end, but only at the limit of moved copies. */
function reversalCheck(scene: Scene): () => void {
  let [before, hasMerged, reversals] = [0, false, 0];
  return () => {
    const owners = leaderOf(scene)?.routes.view.slots.owners.length ?? before;
    if (!scene.haveFaultsEnded || owners === before) return;
    if (hasMerged && owners > before && ++reversals > REVERSALS_MAX) throw new Error('splits and merges alternate');
    [before, hasMerged] = [owners, owners < before];
  };
}

/** Keys stop moving, and NOSPACE ends if the members have space. */
export async function untilSettled(scene: Scene, changes: MemberChanges): Promise<void> {
  const { world } = scene.cluster;
  await scene.until('the members have joined', () => changes.idle);
  await scene.until('NOSPACE ends in a cluster that has space', async () => {
    if (layoutOf(scene) === undefined) return false;
    if (!hasSpaceAlarm(scene) || !fitsIfSpread(scene)) return true;
    if (awaitsCompaction(scene)) await compactAll(scene);
    return false;
  });
  let [last, sinceMs] = [layoutOf(scene), world.nowMs];
  const checkReversals = reversalCheck(scene);
  await scene.until('keys and replicas stop moving', () => {
    checkReversals();
    const layout = areReplicasSettled(scene) ? layoutOf(scene) : undefined;
    if (layout === undefined || layout !== last) [last, sinceMs] = [layout, world.nowMs];
    return world.nowMs - sinceMs >= SAMPLES_AT_REST * limits.growthSampleMs;
  });
}

/** An idle cluster with little data returns to one partition, unless it waits for an operator to disarm NOSPACE. */
export function untilMerged(scene: Scene): Promise<void> {
  const { world } = scene.cluster;
  // At their tight interval, the checkpoints of leases alone write too much for a merge.
  restoreCheckpointInterval();
  // A compaction frees the space in the background.
  const freedMs = world.nowMs + SAMPLES_AT_REST * limits.growthSampleMs;
  const isExcused = (): boolean => hasSpaceAlarm(scene) || storedShares(scene).total > 0.25;
  return scene.until(
    'idle partitions are merged',
    () => leaderOf(scene)?.routes.view.owners.length === 1 || (world.nowMs > freedMs && isExcused()),
  );
}
