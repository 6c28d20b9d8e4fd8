// `kvctl partition recover --from-backup`: reads the keys of partitions without a replica, and sends them to the cluster.

import { randomInt } from 'node:crypto';
import type { PartitionRecoverResponse, RestoredKeys } from '../../../../proto/gen/hexkeep.js';
import { RoutingTable } from '../../../../proto/gen/routing.js';
import { type PartitionContents, readPartitionFromBackup } from '../../../../src/backup/partition-restore.js';
import { RoutingView } from '../../../../src/placement/routing/routing-view.js';
import type { Context } from '../../context.js';
import { withProgress } from '../../output/progress.js';
import { warn } from '../../text.js';
import { asBackupExit, type BackupSourceFlags, openRepository } from '../backup/backup-target.js';

/** By partition. */
export type Backups = ReadonlyMap<number, PartitionContents>;

/** An interrupted restore can be repeated, so a signal may simply end the process. */
const { signal: NEVER } = new AbortController();

/** Reads the partitions that await their keys in `plan`. Rejects with ExitError. */
export async function readBackups(
  context: Context,
  location: string,
  plan: PartitionRecoverResponse,
): Promise<Backups> {
  const backups = new Map<number, PartitionContents>();
  const history = context.options<BackupSourceFlags>().history || undefined;
  try {
    for (const { partition } of plan.partitions.filter(({ awaitsKeys }) => awaitsKeys)) {
      const routes = new RoutingView(plan.partitionCount, RoutingTable.decode(plan.routing));
      const wanted = { clusterId: plan.header?.clusterId ?? 0n, history, partition };
      const belongs = (key: Uint8Array): boolean => routes.holderOf(key) === partition;
      const repository = await openRepository(context, location);
      backups.set(partition, await readPartitionFromBackup(repository, wanted, belongs, NEVER));
    }
  } catch (error) {
    throw asBackupExit(error);
  }
  return backups;
}

export async function sendKeys(
  partition: number,
  contents: PartitionContents,
  send: (keys: RestoredKeys) => Promise<unknown>,
): Promise<void> {
  const upload = randomInt(2 ** 32);
  await withProgress(`Restoring partition ${partition}`, 'keys', async ({ update }) => {
    let [page, sent] = [0, 0];
    for await (const { kvs, last } of contents.pages()) {
      await send({ partition, upload, page: page++, kvs, last });
      sent += kvs.length;
      update(sent, contents.keys);
    }
  }).catch((error: unknown) => {
    warn(`partition ${partition} stays unavailable until it has all its keys; run this command again to restore them`);
    throw asBackupExit(error);
  });
}
