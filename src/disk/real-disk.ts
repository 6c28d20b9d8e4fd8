// Implements the `Disk` interface on the real file system.

import { randomInt } from 'node:crypto';
import { open, readFile, realpath, rename, rm, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ConfigError, CorruptionError } from '../errors.js';
import { explainIo, inUse, isMissing } from '../runtime/io-errors.js';
import type {
  Disk,
  DiskLock,
  DiskLog,
  FolderInfo,
  OrderedStore,
  SpaceReserve,
  StoreOptions,
  TemporaryFile,
  Workload,
} from '../runtime/ports.js';
import { hasLevel, openLevel, refuseIfOpen, removeLevel } from './leveldb/level-store.js';
import { avoidMappings } from './leveldb/no-mmap.js';
import { salvageLevel } from './leveldb/salvage.js';
import { markUnverified, scrubbedOpenMax, type UnverifiedTables } from './leveldb/scrub.js';
import { type Cut, checkLevel } from './leveldb/start-check.js';
import { lockFolder, refuseIfLocked } from './os/file-lock.js';
import {
  bytesUnder,
  clearFolder,
  folderInfo,
  makeFolders,
  moveStoreFiles,
  namesIn,
  removeBlockFiles,
} from './os/folders.js';
import { deviceOf, type ReserveOf, Reserves } from './os/reserves.js';
import { syncFolder } from './os/sync.js';
import { forgetUnreadable } from './os/unreadable-files.js';
import { openSpoolFile } from './spool-file.js';
import { openFileLog } from './wal/file-log.js';
import { isLogFile, RealLogFolder } from './wal/real-log-files.js';

const explain = (path: string, error: unknown): Error =>
  error instanceof CorruptionError || error instanceof ConfigError ? error : explainIo(path, error);

/** Settles as `work` does, but replaces a system error with an explanation for the operator. */
const explained = <T>(path: string, work: Promise<T>): Promise<T> =>
  work.catch((error: unknown) => Promise.reject(explain(path, error)));

const makeFolder = (path: string): Promise<void> => explained(path, makeFolders(path));

/** Whether a process holds a lock on the file. Always false without Linux's /proc/locks. */
async function isLocked(file: string): Promise<boolean> {
  try {
    const { ino } = await stat(file);
    const locks = await readFile('/proc/locks', 'utf8');
    return locks.split('\n').some((line) => line.includes(`:${ino} `));
  } catch {
    return false;
  }
}

/**
 * Truncates or removes the LevelDB files that a power failure left incomplete. If a crash interrupts this, the next
 * start finds the remaining ones again.
 */
async function cutOff(cuts: readonly Cut[]): Promise<void> {
  for (const { file, length } of cuts) {
    if (length === undefined) {
      await unlink(file);
    } else {
      const handle = await open(file, 'r+');
      try {
        await handle.truncate(length);
        await handle.sync();
      } finally {
        await handle.close();
      }
    }
    await syncFolder(dirname(file));
  }
}

async function prepareLevel(path: string, unverified: UnverifiedTables): Promise<void> {
  try {
    const cuts = await checkLevel(path, unverified);
    if (cuts.length === 0) return;
    await refuseIfOpen(path);
    await cutOff(cuts);
  } catch (error) {
    // If another process has the store open, its files change during the check. That is not corruption.
    if (await isLocked(join(path, 'LOCK'))) throw inUse(path);
    throw explain(path, error);
  }
}

async function replaceFile(path: string, data: Uint8Array): Promise<void> {
  // Replacing a symbolic link would leave the old content behind at its target.
  const target = await realpath(path).catch(() => path);
  const temporary = `${target}.new`;
  const file = await open(temporary, 'w', 0o600);
  try {
    await file.writeFile(data);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(temporary, target);
  await syncFolder(dirname(target));
}

export class RealDisk implements Disk {
  readonly #sync: boolean;
  readonly #workload: Workload;
  #reserves: Reserves | undefined;

  /** If `sync` is false, stores and logs ignore sync requests (--unsafe-no-fsync). */
  constructor(sync = true, workload: Workload = { busy: 0 }) {
    this.#sync = sync;
    this.#workload = workload;
  }

  async openReserve(folders: readonly string[]): Promise<SpaceReserve> {
    const reserves = new Reserves(folders);
    await reserves.prepare();
    this.#reserves = reserves;
    return reserves;
  }

  /** A store uses the reserve that was opened last before it. */
  async #reserveOf(path: string): Promise<ReserveOf> {
    const reserves = this.#reserves;
    const device = await deviceOf(path);
    return () => reserves?.on(device);
  }

  async lock(path: string, stores: readonly string[]): Promise<DiskLock> {
    await makeFolder(path);
    const lock = await explained(path, lockFolder(path));
    try {
      for (const store of stores) await refuseIfLocked(store);
    } catch (error) {
      await lock.release();
      throw error;
    }
    return lock;
  }

  async openStore(path: string, options?: StoreOptions): Promise<OrderedStore> {
    await makeFolder(path);
    if (options?.salvage !== undefined) return explained(path, salvageLevel(path, options.salvage));
    // Only a member opens a reserve. An offline tool would end before the scrub has verified what it has read.
    const isScrubbed = options?.onDamage !== undefined && this.#reserves !== undefined;
    const unverified: UnverifiedTables = { countMax: isScrubbed ? scrubbedOpenMax() : 0, tables: [] };
    // The pages of a mapped table count as the process's memory for as long as the table is open.
    const mapsNothing = isScrubbed || options?.openTablesMax !== undefined;
    try {
      await Promise.all([prepareLevel(path, unverified), mapsNothing && avoidMappings()]);
      await markUnverified(path, unverified.tables.length > 0);
      return await openLevel(path, options, this.#sync, await this.#reserveOf(path), unverified.tables);
    } catch (error) {
      await Promise.allSettled(unverified.tables.map(({ handle }) => handle.close()));
      throw error;
    }
  }

  hasStore(path: string): Promise<boolean> {
    return explained(path, hasLevel(path));
  }

  async removeStore(path: string): Promise<void> {
    await explained(path, removeBlockFiles(path));
    await removeLevel(path);
  }

  moveStore(from: string, to: string): Promise<void> {
    return explained(from, moveStoreFiles(from, to)).then(() => forgetUnreadable(from));
  }

  async openLog(path: string, replay: (data: Uint8Array, batch: number) => void): Promise<DiskLog> {
    await makeFolder(path);
    const folder = new RealLogFolder(path, this.#sync, this.#workload, await this.#reserveOf(path));
    return explained(path, openFileLog(folder, randomInt(2 ** 32), replay));
  }

  async hasLog(path: string): Promise<boolean> {
    return (await explained(path, namesIn(path))).some(isLogFile);
  }

  clear(path: string): Promise<void> {
    return explained(path, clearFolder(path));
  }

  async exists(path: string): Promise<boolean> {
    try {
      await stat(path);
      return true;
    } catch (error) {
      if (isMissing(error)) return false;
      throw explainIo(path, error);
    }
  }

  folderInfo(path: string): Promise<FolderInfo | undefined> {
    return explained(path, folderInfo(path));
  }

  async writeFile(path: string, data: Uint8Array): Promise<void> {
    await makeFolder(dirname(path));
    const reserve = (await this.#reserveOf(dirname(path)))();
    const write = (): Promise<void> => replaceFile(path, data);
    await explained(path, reserve?.retry(() => data.length, write) ?? write());
  }

  async readFile(path: string): Promise<Uint8Array | undefined> {
    try {
      return await readFile(path);
    } catch (error) {
      if (isMissing(error)) return undefined;
      throw explainIo(path, error);
    }
  }

  async remove(path: string): Promise<void> {
    if (!(await this.exists(path))) return;
    await explained(path, rm(path, { recursive: true, force: true }));
    await explained(path, syncFolder(dirname(path)));
  }

  usedBytes(path: string): Promise<number> {
    return bytesUnder(path);
  }

  temporaryFile(folder: string, label: string): Promise<TemporaryFile> {
    return explained(folder, openSpoolFile(folder, label));
  }
}
