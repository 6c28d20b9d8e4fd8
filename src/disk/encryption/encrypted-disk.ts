// A Disk wrapper that encrypts everything it stores.

import { limits } from '../../limits.js';
import type { Disk, DiskLock, DiskLog, OrderedStore, Random, Salvage, StoreOptions } from '../../runtime/ports.js';
import { SerialQueue } from '../../runtime/serial.js';
import { EncryptedFiles } from './encrypted-files.js';
import { EncryptedLog, openBatch } from './encrypted-log.js';
import { EncryptedStore } from './encrypted-store.js';
import { salvageEncrypted } from './salvage.js';
import { type DataKeys, Sealer } from './sealer.js';

const DEFAULT_CACHE_BYTES = 32 * 1024 * 1024;
/** The inner store's cache is small, because the encrypted store caches decrypted pages itself. */
const INNER_CACHE_BYTES = 1024 * 1024;
/**
 * Fields of every encrypted small file. Releases without encryption would treat the encrypted data as lost. They read
 * these fields from the member's identity file, and refuse to start because of the format number.
 */
const SEALED_FILE = { format: 100, clusterId: '0', memberId: '0' };

interface SealedFile {
  readonly sealed: string;
}

/** The folder of the encrypted form. It is next to the plaintext folder; both exist during a conversion. */
export const encryptedPath = (path: string): string => `${path}.encrypted`;

export interface EncryptedDiskOptions {
  readonly disk: Disk;
  readonly keys: DataKeys;
  readonly random: Random;
  /**
   * The root folder. Encryption authenticates paths relative to it, so it can be moved as a whole but files within it
   * cannot.
   */
  readonly folder: string;
}

export class EncryptedDisk implements Disk {
  readonly temporaryFile: Disk['temporaryFile'];
  readonly #disk: Disk;
  readonly #options: EncryptedDiskOptions;
  /** Serializes file writes: a re-encryption concurrent with a write would restore the previous content. */
  readonly #fileWrites = new SerialQueue();

  constructor(options: EncryptedDiskOptions) {
    this.#disk = options.disk;
    this.#options = options;
    this.temporaryFile = options.disk.temporaryFile?.bind(options.disk);
  }

  lock(path: string, stores: readonly string[]): Promise<DiskLock> {
    return this.#disk.lock(path, stores.map(encryptedPath));
  }

  async openStore(path: string, options: StoreOptions = {}): Promise<OrderedStore> {
    if (options.salvage !== undefined) return this.#salvage(path, options.salvage);
    const { cacheBytes = DEFAULT_CACHE_BYTES, ...rest } = options;
    const inner = { ...rest, cacheBytes: INNER_CACHE_BYTES, compression: false };
    const store = await this.#disk.openStore(encryptedPath(path), inner);
    try {
      const { encryptedPageBytes: pageBytes, encryptedTableBytes: tableBytes } = limits;
      return await EncryptedStore.open(store, this.#sealer(path, store.path), { pageBytes, tableBytes, cacheBytes });
    } catch (error) {
      await store.close();
      throw error;
    }
  }

  /** The records are copied to another store. The block files stay in the inner one. */
  async #salvage(path: string, salvage: Salvage): Promise<OrderedStore> {
    const ofInner: Salvage = { lost: [], mayBeOutdated: false };
    const inner = await this.#disk.openStore(encryptedPath(path), { salvage: ofInner });
    let close = (): Promise<void> => inner.close();
    try {
      const [sealer, target] = [this.#sealer(path, inner.path), await this.openStore(`${path}-salvaged`)];
      const closeTarget = target.close.bind(target);
      close = () => closeTarget().finally(() => inner.close());
      await salvageEncrypted(inner, ofInner, sealer, target, salvage);
      return Object.assign(target, { files: new EncryptedFiles(inner, sealer), close });
    } catch (error) {
      await close();
      throw error;
    }
  }

  #sealer(path: string, file: string): Sealer {
    const { keys, random, folder } = this.#options;
    return new Sealer(keys, random, path.startsWith(folder) ? path.slice(folder.length) : path, file);
  }

  hasStore(path: string): Promise<boolean> {
    return this.#disk.hasStore(encryptedPath(path));
  }

  removeStore(path: string): Promise<void> {
    return this.#disk.removeStore(encryptedPath(path));
  }

  async openLog(path: string, replay: (data: Uint8Array, batch: number) => void): Promise<DiskLog> {
    const at = encryptedPath(path);
    const sealer = this.#sealer(path, at);
    const log = await this.#disk.openLog(at, (data, batch) => replay(openBatch(sealer, data, batch), batch));
    return new EncryptedLog(log, sealer);
  }

  hasLog(path: string): Promise<boolean> {
    return this.#disk.hasLog(encryptedPath(path));
  }

  async clear(path: string): Promise<void> {
    await this.#disk.clear(path);
    await this.#disk.clear(encryptedPath(path));
  }

  async exists(path: string): Promise<boolean> {
    return (await this.#disk.exists(path)) || this.#disk.exists(encryptedPath(path));
  }

  writeFile(path: string, data: Uint8Array): Promise<void> {
    return this.#fileWrites.run(() => this.#writeFile(path, data));
  }

  /** Re-encrypts a small file if it is encrypted with an older data key. */
  resealFile(path: string): Promise<void> {
    return this.#fileWrites.run(async () => {
      const stored = await this.#disk.readFile(path);
      const sealed = stored && sealedIn(stored);
      if (sealed === undefined) return;
      // Read the file before checking its key, because the read reports corruption.
      const data = await this.readFile(path);
      if (data !== undefined && !this.#sealer(path, path).isCurrent(sealed)) await this.#writeFile(path, data);
    });
  }

  #writeFile(path: string, data: Uint8Array): Promise<void> {
    const sealed = this.#sealer(path, path).seal(Buffer.from('file'), [data]);
    const file = { ...SEALED_FILE, sealed: sealed.toString('base64') };
    return this.#disk.writeFile(path, Buffer.from(`${JSON.stringify(file)}\n`));
  }

  /**
   * Also reads plaintext files, and files that a release before 0.1.0 encrypted more than once after an interruption.
   * [compat:data]
   */
  async readFile(path: string): Promise<Uint8Array | undefined> {
    let data = await this.#disk.readFile(path);
    for (let sealed = data && sealedIn(data); sealed !== undefined; sealed = sealedIn(data)) {
      data = this.#sealer(path, path).open(Buffer.from('file'), sealed, 'its content');
    }
    return data;
  }

  async remove(path: string): Promise<void> {
    await this.#disk.remove(path);
    await this.#disk.remove(encryptedPath(path));
  }

  async usedBytes(path: string): Promise<number> {
    return (await this.#disk.usedBytes(path)) + (await this.#disk.usedBytes(encryptedPath(path)));
  }
}

function sealedIn(data: Uint8Array): Buffer | undefined {
  try {
    const { sealed } = JSON.parse(Buffer.from(data).toString()) as Partial<SealedFile>;
    return typeof sealed === 'string' ? Buffer.from(sealed, 'base64') : undefined;
  } catch {
    return undefined;
  }
}
