// The recovery of a partition that has lost its only replica (docs/guide/recovery.md).

import {
  type PartitionRecoverRequestInit,
  type PartitionRecoverResponse,
  PartitionsService,
  RecoveryPhase,
} from '../../../proto/gen/hexkeep.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { readPartitionFromBackup } from '../../../src/backup/partition-restore.js';
import { MemoryStore } from '../../../src/backup/repository/memory-store.js';
import { Repository } from '../../../src/backup/repository/repository.js';
import { RoutingView } from '../../../src/placement/routing/routing-view.js';
import type { SimCluster } from '../../sim/cluster.js';
import { startBackup } from '../../sim/saved-data.js';
import type { Scene } from '../library/scene.js';
import { permanentKeysAt } from './kept-keys.js';
import type { Site } from './site.js';

/** How long the members wait before they accept that another one is lost. */
const LOSS_MS = 5_000;

type Recover = (fields?: PartitionRecoverRequestInit) => Promise<PartitionRecoverResponse>;

/** Resolves when every partition is in its place, to those that have keys. */
async function settledPartitions(scene: Scene, cluster: SimCluster): Promise<readonly number[]> {
  const routes = () => cluster.node(cluster.leader ?? '')?.services.router.routes.view;
  await scene.until(() => cluster.isPlaced && routes()?.table.pending === false);
  return routes()?.owners ?? [];
}

/** Loses a member, and recovers its partitions as empty ones or from `backup`. Resolves to the member's name. */
export async function loseAndRecover(scene: Scene, cluster: SimCluster, backup?: Repository): Promise<string> {
  const [voter] = cluster.confOf(scene.pick(await settledPartitions(scene, cluster)))?.voters ?? [];
  const lost = cluster.names.find((name) => cluster.node(name)?.services.memberId === voter) as string;
  cluster.retire(lost);
  cluster.forget(lost);
  await scene.sleep(LOSS_MS);
  const operator = cluster.client('operator', { callTimeoutMs: 60_000 });
  const request = { lost: [lost], restores: backup !== undefined };
  const { plan: confirm } = await operator.call(PartitionsService.recover, request, 'write');
  const recover: Recover = (fields) =>
    operator.call(PartitionsService.recover, { ...request, confirm, ...fields }, 'write');
  if (backup !== undefined) await sendKeys(backup, recover);
  await scene.until(async () => (await recover()).phase === RecoveryPhase.RECOVERED);
  operator.close();
  return lost;
}

/** Also replaces the lost member. */
export async function recoverPartition(scene: Scene, site: Site): Promise<void> {
  await settledPartitions(scene, site);
  const backup = scene.chance(0.4) ? new Repository(new MemoryStore(), { random: scene.random }) : undefined;
  const backedUp = backup === undefined ? [] : [...(await permanentKeysAt(site))];
  if (backup !== undefined) await startBackup(site, backup)();
  const lost = await loseAndRecover(scene, site, backup);
  await site.addAgain(lost);
  const keys = await permanentKeysAt(site);
  const missing = backedUp.filter((key) => !keys.has(key));
  scene.expect(missing.length === 0, `the recovery has not restored these keys from the backup: ${missing}`);
}

async function sendKeys(backup: Repository, recover: Recover): Promise<void> {
  const { partitions, partitionCount, routing, header } = await recover();
  const routes = new RoutingView(partitionCount, RoutingTable.decode(routing));
  for (const { partition } of partitions.filter(({ awaitsKeys }) => awaitsKeys)) {
    const wanted = { clusterId: header?.clusterId ?? 0n, history: undefined, partition };
    const belongs = (key: Uint8Array): boolean => routes.holderOf(key) === partition;
    const contents = await readPartitionFromBackup(backup, wanted, belongs, new AbortController().signal);
    let page = 0;
    for await (const { kvs, last } of contents.pages())
      await recover({ keys: { partition, upload: 1, page: page++, kvs, last } });
  }
}
