// Opens everything that a member keeps on disk: its identity, its log and its state.

import type { NodeConfig } from '../config.js';
import { encryptedPath } from '../disk/encryption/encrypted-disk.js';
import { type EncryptionOptions, type KeysInUse, type OpenedDisk, openDisk } from '../disk/encryption/open-disk.js';
import { ConfigError, CorruptionError, DAMAGE_REMEDY } from '../errors.js';
import { DAMAGED_FOLDER, type Disk, type Logger, type Runtime, type SpaceReserve } from '../runtime/ports.js';
import { formsOf, LockedDirectory, type Places } from '../storage/locked-directory.js';
import { Stamps } from '../storage/stamps.js';
import { openStores, type Stores } from '../storage/stores.js';
import { dataIn, type Identity, identify, identityFileIn } from './member-identity.js';
import { readPasswordReset } from './password-reset-file.js';
import { type RepairRecord, repairRecordIn, settleRepair, statePlaceOf } from './repair-record.js';
import { spoolIn } from './spool-folder.js';
import { refuseUnfinishedRestore, restoreMarkerIn } from './unfinished-restore.js';

export interface DiskSpace {
  /** Bytes that the member's data occupies on disk. */
  usedBytes(): Promise<number>;
  /** Bytes that the state may grow by before its disk counts as full. Infinite if that is unknown. */
  spareBytes(): Promise<number>;
}

export interface DataDirectory extends DiskSpace {
  /** The given runtime, with a disk that encrypts if the member is configured for it. */
  readonly runtime: Runtime;
  readonly keys: KeysInUse | undefined;
  readonly identity: Identity;
  readonly stores: Stores;
  /** Undefined if the disk keeps none. */
  readonly reserve: SpaceReserve | undefined;
  /** The record at the time of opening. */
  readonly repairs: RepairRecord;
  /** The folder to which a repair moves the old state. */
  readonly damagedState: string;
  readonly removeDamagedState: () => Promise<void>;
  /** The hash that `kvctl reset-root-password` has left for this start, if any. */
  readonly passwordReset: string | undefined;
  /** Closes everything, also after a failure; each failure is passed to `onError`. */
  close(onError: (error: unknown) => void): Promise<void>;
}

/** A locked directory whose stores are not open. */
export interface ClosedStores {
  readonly directory: LockedDirectory;
  /** Whether the encrypted form of the stores is the authoritative one. */
  readonly isEncrypted: boolean;
  /** A runtime whose disk reads that form. */
  readonly runtime: Runtime;
  readonly space: DiskSpace;
}

/** The work of higher layers. Each hook runs under the lock, while no store is open. */
export interface OpenHooks {
  /** Called if the directory is empty. */
  readonly firstIdentity?: (() => Promise<Identity>) | undefined;
  /** Called before a member's encryption or its key begins to change, with the form that the data has now. */
  readonly beforeEncryptionChange?: (identity: Identity, closed: ClosedStores) => Promise<void>;
  /** Called before the stores are copied into their other form, also after an interruption. */
  readonly beforeConversion?: (directory: LockedDirectory, isEncrypted: boolean) => Promise<void>;
  /** Resolves to the identity to use. */
  readonly prepare?: (identity: Identity, closed: ClosedStores) => Promise<Identity>;
}

/** Rejects with ConfigError or CorruptionError if the directory is in use, is corrupt or belongs to another member. */
export async function openDataDirectory(
  config: NodeConfig,
  given: Runtime,
  { firstIdentity, beforeEncryptionChange, beforeConversion, prepare }: OpenHooks = {},
): Promise<DataDirectory> {
  const { dataDir } = config;
  if (await isEtcdDataDir(config, given.disk)) {
    throw new ConfigError(
      `data directory ${dataDir} belongs to etcd, whose data must be converted: save a snapshot with "etcdctl snapshot save FILE", run "kvctl snapshot restore FILE --data-dir NEW", and start with --data-dir NEW`,
    );
  }
  // Before the lock, which needs space too.
  const reserve = await given.disk.openReserve?.(volumesOf(config));
  const directory = await LockedDirectory.lock(config, given.disk);
  let opened: Stores | undefined;
  try {
    const spools = formsOf(spoolIn(dataDir));
    await directory.refuseSharedFolders(spools);
    const stamps = new Stamps(directory);
    const isNew = !(await given.disk.exists(identityFileIn(dataDir)));
    if (isNew) {
      await refuseUnfinishedRestore(dataDir, given.disk);
      await refuseOwnerlessData(directory);
      await stamps.remove();
      await given.disk.remove(repairRecordIn(dataDir));
    }
    const repairs = await settleRepair(directory, given.disk);
    const spareBytesAt = async (isEncrypted: boolean): Promise<number | undefined> =>
      reserve?.spareBytes?.(isEncrypted ? encryptedPath(directory.state) : directory.state);
    // A folder that does not exist yet will be on the volume of the other.
    const spareBytesFor = async (isEncrypted: boolean): Promise<number | undefined> =>
      (await spareBytesAt(isEncrypted)) ?? spareBytesAt(!isEncrypted);
    const closedOn = (disk: Disk, isEncrypted: boolean): ClosedStores => ({
      directory,
      isEncrypted,
      runtime: { ...given, disk },
      space: {
        usedBytes: () => usedBytes(directory, isEncrypted),
        spareBytes: async () => (await spareBytesAt(isEncrypted)) ?? Number.POSITIVE_INFINITY,
      },
    });
    const checkedIdentity = async ({ runtime }: ClosedStores): Promise<Identity> => {
      const identity = await identify(config, runtime, firstIdentity);
      stamps.checkOwner(identityFileIn(dataDir), identity);
      return identity;
    };
    const relocated = { ...given, disk: directory.disk };
    const { disk, keys } = await openCheckedDisk(directory, stamps, config.encryption, relocated, {
      spareBytesFor,
      async beforeChange(...found) {
        const former = closedOn(...found);
        if (!isNew) await beforeEncryptionChange?.(await checkedIdentity(former), former);
      },
      beforeConversion: async (isEncrypted) => beforeConversion?.(directory, isEncrypted),
    });
    const closed = closedOn(disk, keys !== undefined);
    const { isEncrypted, runtime, space } = closed;
    let identity = await checkedIdentity(closed);
    if (prepare !== undefined) identity = await prepare(identity, closed);
    const stores = await openStores(`${dataDir}/member`, runtime);
    opened = stores;
    // Releases before 0.4.0 leave a store here if they stop during a snapshot. [compat:data]
    for (const spool of spools) await directory.disk.clear(spool);
    // A restore that was killed right after it wrote the identity is complete, but has left its marker.
    if (await given.disk.exists(restoreMarkerIn(dataDir))) await given.disk.remove(restoreMarkerIn(dataDir));
    await stores.log.establish();
    await stamps.renew(identity, isEncrypted, given.random);
    await warnOfUnusedFolders(directory, isEncrypted, given.logger);
    const damagedState = `${statePlaceOf(directory, isEncrypted)}/${DAMAGED_FOLDER}`;
    return {
      runtime,
      keys,
      identity,
      stores,
      reserve,
      repairs,
      damagedState,
      async removeDamagedState() {
        if (!(await given.disk.hasStore(damagedState))) return;
        given.logger.info(
          { folder: damagedState },
          'removing the old state of a repair, which may hold compacted data',
        );
        await given.disk.clear(damagedState);
      },
      passwordReset: await readPasswordReset(dataDir, runtime, isEncrypted ? given.disk : undefined),
      ...space,
      async close(onError) {
        await reserve?.close();
        await closeStores(stores, onError);
        // A failure here, such as a full disk, is harmless: the stamp files, which detect stale copies of the log or
        // the state, are valid at every step of their update.
        await stamps.renewAtStop().catch(() => {});
        await directory.release().catch(onError);
      },
    };
  } catch (error) {
    if (opened !== undefined) await closeStores(opened, () => {});
    await directory.release();
    throw error;
  }
}

/** Checks the stamps, and adds encryption to the disk of `runtime`, which must map the directory's usual paths. */
export const openCheckedDisk = (
  directory: LockedDirectory,
  stamps: Stamps,
  encryption: NodeConfig['encryption'],
  runtime: Runtime,
  {
    spareBytesFor,
    beforeChange,
    beforeConversion,
  }: Pick<EncryptionOptions, 'spareBytesFor' | 'beforeChange' | 'beforeConversion'> = {},
): Promise<OpenedDisk> =>
  openDisk(runtime, {
    encryption,
    ...dataIn(directory.dataDir),
    isNested: directory.hasNestedStore,
    spareBytesFor,
    beforeChange,
    async beforeConversion(isEncrypted) {
      await beforeConversion?.(isEncrypted);
      await stamps.recordForm(isEncrypted);
    },
    check: (...found) => stamps.check(...found),
  });

/** The folders that may be on file systems of their own. */
const volumesOf = ({ dataDir, walDir }: Places): string[] => [
  `${dataDir}/member`,
  ...formsOf(`${dataDir}/member/state`),
  ...(walDir === undefined ? formsOf(`${dataDir}/member/log`) : [walDir]),
];

async function closeStores({ log, state }: Stores, onError: (error: unknown) => void): Promise<void> {
  await log.close().catch(onError);
  await state.close().catch(onError);
}

/**
 * Whether the data directory was written by etcd. Takes no lock and changes nothing, so etcd's directory is left
 * untouched.
 */
export async function isEtcdDataDir({ dataDir, walDir }: Places, disk: Disk): Promise<boolean> {
  if (await disk.exists(identityFileIn(dataDir))) return false;
  // Configurations that were written for etcd often name member/wal as the WAL directory.
  return (
    (await disk.exists(`${dataDir}/member/snap`)) || (walDir === undefined && disk.exists(`${dataDir}/member/wal`))
  );
}

/** A directory without an identity is new only if it has no log and no state either. */
async function refuseOwnerlessData(directory: LockedDirectory): Promise<void> {
  const { dataDir, walDir } = directory;
  const found = await directory.findData();
  if (found === undefined) return;
  if (found.isInWalDir) {
    throw new ConfigError(
      `--wal-dir ${walDir} holds a log, but ${dataDir} holds no member: if the disk of the data directory is not mounted, mount it; to start this member without its data, empty the WAL directory too`,
    );
  }
  const what = `the data directory has data, but its member identity file is missing (${found.place})`;
  throw new CorruptionError(identityFileIn(dataDir), -1, what, DAMAGE_REMEDY);
}

/**
 * Each folder has an encrypted and an unencrypted variant. The unused variant survives a start only if an operator made
 * it a symlink or a mount point.
 */
async function warnOfUnusedFolders(directory: LockedDirectory, isEncrypted: boolean, logger: Logger): Promise<void> {
  for (const folder of directory.walDir === undefined ? [directory.log, directory.state] : [directory.state]) {
    const [used, unused] = isEncrypted ? [encryptedPath(folder), folder] : [folder, encryptedPath(folder)];
    if (directory.isNested(folder) || !(await directory.disk.exists(unused))) continue;
    logger.warn(
      { used, unused },
      `${isEncrypted ? 'encrypted' : 'unencrypted'} data is in ${used}, not in ${unused}; if that is a separate disk, stop the member, move the files to it and mount it at ${used} instead`,
    );
  }
}

/**
 * Measures each folder separately, because a folder may be a symlink and the data directory may contain other programs'
 * files.
 */
async function usedBytes({ disk, log, state }: LockedDirectory, isEncrypted: boolean): Promise<number> {
  let bytes = 0;
  for (const folder of [log, state]) {
    bytes += await disk.usedBytes(isEncrypted ? encryptedPath(folder) : folder);
  }
  return bytes;
}
