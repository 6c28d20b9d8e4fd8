// The folders of a member, locked against every other process. Every program that opens a data directory takes this lock
// before it changes anything.

import { encryptedPath } from '../disk/encryption/encrypted-disk.js';
import { relocatedDisk } from '../disk/relocated-disk.js';
import { ConfigError } from '../errors.js';
import type { Disk, DiskLock } from '../runtime/ports.js';

export interface Places {
  readonly dataDir: string;
  /** Holds the log instead of `<dataDir>/member/log`. */
  readonly walDir?: string | undefined;
}

/** The folders of a store's plaintext and encrypted forms. Both hold data during a conversion. */
export const formsOf = (folder: string): string[] => [folder, encryptedPath(folder)];

/** The folder of the encrypted form when it is nested inside a WAL directory or a volume. */
const nestedIn = (folder: string): string => `${folder}/encrypted`;

export class LockedDirectory {
  readonly dataDir: string;
  readonly walDir: string | undefined;
  /** The usual paths of the plaintext stores. They are valid on `disk` even with a WAL directory. */
  readonly log: string;
  readonly state: string;
  /** A disk that maps the usual paths to their actual locations. It does not encrypt. */
  readonly disk: Disk;
  readonly #physical: Disk;
  /** Maps usual paths to actual locations. Complete once `lock` resolves. */
  readonly #places = new Map<string, string>();
  readonly #locks: (readonly [path: string, lock: DiskLock])[] = [];

  private constructor({ dataDir, walDir }: Places, disk: Disk) {
    this.dataDir = dataDir;
    this.walDir = walDir;
    this.log = `${dataDir}/member/log`;
    this.state = `${dataDir}/member/state`;
    if (walDir !== undefined) this.#places.set(this.log, walDir).set(encryptedPath(this.log), nestedIn(walDir));
    this.disk = relocatedDisk(disk, this.#places);
    this.#physical = disk;
  }

  /** Rejects with ConfigError when a folder is in use or cannot be written. */
  static async lock(places: Places, disk: Disk): Promise<LockedDirectory> {
    const directory = new LockedDirectory(places, disk);
    try {
      // Releases before 0.1.0 do not take this lock, so the locks of their LevelDBs are checked too. [compat:data]
      await directory.#take(`${places.dataDir}/member/lock`, formsOf(directory.state));
      if (places.walDir !== undefined) await directory.#take(`${places.walDir}/wal.lock`, []);
      await directory.#placeEncryptedForms();
    } catch (error) {
      await directory.release();
      throw error;
    }
    return directory;
  }

  async #take(path: string, stores: readonly string[]): Promise<void> {
    this.#locks.push([path, await this.#physical.lock(path, stores)]);
  }

  /**
   * Puts a store's encrypted folder inside its plaintext folder if that is a symlink or a mount point, unless the usual
   * `.encrypted` folder already exists.
   */
  async #placeEncryptedForms(): Promise<void> {
    const disk = this.#physical;
    for (const folder of this.walDir === undefined ? [this.log, this.state] : [this.state]) {
      const usual = encryptedPath(folder);
      if (await hasData(disk, usual)) continue;
      const isVolume = (await disk.folderInfo?.(folder))?.isVolume === true;
      const isNested = (await hasData(disk, nestedIn(folder))) || (isVolume && !(await disk.exists(usual)));
      if (isNested) this.#places.set(usual, nestedIn(folder));
    }
  }

  /** Whether the encrypted form of a store is nested inside the usual folder of the plaintext form. */
  isNested(folder: string): boolean {
    return this.placeOf(encryptedPath(folder)) === nestedIn(folder);
  }

  get hasNestedStore(): boolean {
    return this.isNested(this.log) || this.isNested(this.state);
  }

  /**
   * Rejects with ConfigError if links or mounts make any two of the stores' folders and `others` the same folder.
   * Startup clears the folders that are not in use, and would delete the data through its second path.
   */
  async refuseSharedFolders(others: readonly string[]): Promise<void> {
    const seen = new Map<string, string>();
    for (const folder of [...formsOf(this.log), ...formsOf(this.state), ...others]) {
      const place = this.placeOf(folder);
      const info = await this.#physical.folderInfo?.(place);
      if (info === undefined) continue;
      const first = seen.get(info.id);
      if (first !== undefined) {
        throw new ConfigError(
          `${first} and ${place} are the same folder: remove the link or mount that is not in use, or give each a folder of its own`,
        );
      }
      seen.set(info.id, place);
    }
  }

  /** The actual location of a store's folder, for messages. */
  placeOf(folder: string): string {
    return this.#places.get(folder) ?? folder;
  }

  /**
   * Whether the folder holds a store or a log. Other programs' files and the ownership file (`stamp.json`) do not
   * count.
   */
  hasData(folder: string): Promise<boolean> {
    return hasData(this.disk, folder);
  }

  /** Whether a log remains at `folder` inside the data directory, although a WAL directory is configured. */
  async isLeftBehind(folder: string): Promise<boolean> {
    return this.placeOf(folder) !== folder && hasData(this.#physical, folder);
  }

  /** The first folder that holds data of a member. */
  async findData(): Promise<{ readonly place: string; readonly isInWalDir: boolean } | undefined> {
    for (const folder of [...formsOf(this.state), ...formsOf(this.log)]) {
      if (await this.isLeftBehind(folder)) return { place: folder, isInWalDir: false };
      const isInWalDir = this.walDir !== undefined && formsOf(this.log).includes(folder);
      if (await this.hasData(folder)) return { place: this.placeOf(folder), isInWalDir };
    }
    return undefined;
  }

  /** Removes the lock folders. Only `release` may be called afterwards. */
  async removeLocks(): Promise<void> {
    for (const [path] of this.#locks) await this.#physical.clear(path);
  }

  /** Idempotent. */
  async release(): Promise<void> {
    await Promise.all(this.#locks.splice(0).map(([, lock]) => lock.release()));
  }
}

const hasData = async (disk: Disk, folder: string): Promise<boolean> =>
  (await disk.hasLog(folder)) || disk.hasStore(folder);
