// Opens disposable copies of the data directories of stopped members, and combines their data.

import type { EncryptionConfig } from '../../config.js';
import { dataIn, type Identity, readIdentity } from '../../data-directory/member-identity.js';
import { isMovingState } from '../../data-directory/repair-record.js';
import { openDisk } from '../../disk/encryption/open-disk.js';
import { ConfigError } from '../../errors.js';
import { migrateBlockPages } from '../../migrations/block-pages.js';
import { migrateLog } from '../../migrations/level-log.js';
import { areDifferentHistories, EARLIER_RELEASE } from '../../multiraft/transport/lineage.js';
import type { Runtime } from '../../runtime/ports.js';
import { LockedDirectory, type Places } from '../../storage/locked-directory.js';
import { openLogStore } from '../../storage/shared-log.js';
import { openStateStore } from '../../storage/shared-state.js';
import { Stamps } from '../../storage/stamps.js';
import type { GroupLog } from '../../storage/storage-types.js';
import { type ReplicaLoss, rebuild } from '../rescue/rebuild.js';
import { Rescue } from '../rescue/rescue.js';
import { checkReplica, hasData, newestReplicas, openReplicas, type StoppedReplica } from './stopped-replica.js';
import { SurvivingData } from './surviving-data.js';

export interface MemberCopy extends Places {
  /** The original data directory, for messages. */
  readonly original: string;
  /** Rescues what is intact in the state. A `replaced` state is the one that a repair has set aside. */
  readonly damage?: 'found' | 'replaced' | undefined;
}

function checkSameCluster(a: StoppedReplica, b: StoppedReplica): void {
  const lineageOf = ({ lineage }: Identity) => lineage ?? EARLIER_RELEASE;
  const both = `${a.dataDir} and ${b.dataDir}`;
  if (a.identity.clusterId !== b.identity.clusterId) {
    const ids = [a, b].map(({ identity }) => identity.clusterId.toString(16)).join(' and ');
    throw new ConfigError(`${both} belong to different clusters (${ids}): save them separately`);
  }
  if (areDifferentHistories(lineageOf(a.identity), lineageOf(b.identity))) {
    throw new ConfigError(`${both} belong to different incarnations of the cluster: save them separately`);
  }
}

/** Changes the copies, so no member may start from them afterwards. Rejects with ConfigError or CorruptionError. */
export async function withStoppedMembers<T>(
  copies: readonly MemberCopy[],
  encryption: EncryptionConfig | undefined,
  on: Runtime,
  use: (data: SurvivingData, rescue: Rescue | undefined) => Promise<T>,
): Promise<T> {
  const closers: (() => Promise<void>)[] = [];
  const members: StoppedReplica[][] = [];
  const losses = new Map<GroupLog, ReplicaLoss | undefined>();
  try {
    for (const copy of copies) {
      const { dataDir, original } = copy;
      const directory = await LockedDirectory.lock(copy, on.disk);
      closers.push(() => directory.release());
      if (await isMovingState(dataDir, on.disk))
        throw new ConfigError(`${original} holds an interrupted repair: start the member to complete it`);
      const stamps = new Stamps(directory);
      // The damaged state of a rescue cannot be opened to receive block files.
      const migratePages = async (isEncrypted: boolean): Promise<void> => {
        if (copy.damage === undefined) await migrateBlockPages(directory, isEncrypted);
      };
      const { disk, keys } = await openDisk(
        { ...on, disk: directory.disk },
        {
          encryption,
          ...dataIn(dataDir),
          isNested: directory.hasNestedStore,
          check: (...found) => stamps.check(...found),
          beforeConversion: migratePages,
        },
      );
      await migratePages(keys !== undefined);
      const identity = await readIdentity(dataDir, disk);
      if (identity.forcing === 'applying' || identity.forcing === 'installing') {
        throw new ConfigError(`${original} holds an interrupted --force-new-cluster: start the member to complete it`);
      }
      await migrateLog(dataDir, disk);
      const state = await openStateStore({ ...on, disk }, `${dataDir}/member/${copy.damage ? 'rebuilt' : 'state'}`);
      closers.push(() => state.close());
      const log = await openLogStore({ ...on, disk }, `${dataDir}/member/log`);
      closers.push(() => log.close());
      const replicas = await openReplicas(original, identity, { state, log });
      for (const [other] of members) checkSameCluster(other as StoppedReplica, replicas[0] as StoppedReplica);
      members.push(replicas);
      if (copy.damage === undefined) {
        await failingWithLog(log, async () => {
          for (const replica of replicas) await checkReplica(replica);
        });
        continue;
      }
      const salvage = { lost: [], mayBeOutdated: copy.damage === 'replaced' };
      const store = await disk.openStore(`${dataDir}/member/state`, { salvage });
      closers.push(() => store.close());
      for (const replica of replicas.filter(hasData)) losses.set(replica.log, await rebuild(replica, store, salvage));
    }
    const all = members.flat().map((replica) => ({ ...replica, lastIndex: losses.get(replica.log)?.lastIndex }));
    // Of replicas with equal logs the last one is chosen, which should be one without a loss.
    const chosen = newestReplicas(all.toSorted((a, b) => Number(!losses.get(a.log)) - Number(!losses.get(b.log))));
    const data = await SurvivingData.open((all[0] as StoppedReplica).identity, chosen, on);
    closers.push(() => data.close());
    const chosenLosses = new Map([...chosen].map(([group, { log }]) => [group, losses.get(log)]));
    return await use(data, losses.size > 0 ? await Rescue.of(data, chosenLosses) : undefined);
  } finally {
    // The copies are discarded, so an error while closing them must not hide the result.
    for (const close of closers.reverse()) await close().catch(() => {});
  }
}

/** A failed log write never completes, so `work` alone could hang. */
export function failingWithLog<T>(
  log: { onFailure(fn: (error: Error) => void): void },
  work: () => Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    log.onFailure(reject);
    work().then(resolve, reject);
  });
}
