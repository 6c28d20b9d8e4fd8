// Opens a member's disk with or without encryption, depending on its configuration and on the data that exists.

import { bytesText } from '../../bytes.js';
import type { EncryptionConfig } from '../../config.js';
import { ConfigError } from '../../errors.js';
import { type Disk, type Logger, type OrderedStore, type Runtime, STAMP_FILE } from '../../runtime/ports.js';
import { copyLog, copyStore, type DeclareFiles, verifyFiles } from './convert.js';
import { KeyRing, nameOfKey } from './data-keys.js';
import { EncryptedDisk, encryptedPath } from './encrypted-disk.js';

export interface EncryptionOptions {
  /** Undefined if no key is configured. Then encrypted data cannot be opened. */
  readonly encryption: EncryptionConfig | undefined;
  readonly dataDir: string;
  /** Folders that hold a store. */
  readonly stores: readonly string[];
  readonly declareFiles: DeclareFiles;
  /** Folders that hold a log, and possibly a store as well. */
  readonly logs: readonly string[];
  /** Small files that hold data. */
  readonly files: readonly string[];
  /** Whether the disk keeps the encrypted form of one of these folders inside the plaintext folder. */
  readonly isNested?: boolean;
  /** Runs before anything is changed, and may reject. `disk` reads the authoritative form of the data. */
  readonly check?: (disk: Disk, isEncrypted: boolean) => Promise<void>;
  /**
   * Runs before the first write of an encryption, a decryption or a change of the operator's key, and may reject. It does not run
   * if a conversion was interrupted. The arguments are those of `check`, and `disk` reads the small files too.
   */
  readonly beforeChange?: ((disk: Disk, isEncrypted: boolean) => Promise<void>) | undefined;
  /** Runs before the stores are copied, also after an interruption, and may reject. The small files may have either form then. */
  readonly beforeConversion?: (isEncrypted: boolean) => Promise<void>;
  /** The free space for the encrypted or the plaintext form of the stores. Undefined if it is unknown. */
  readonly spareBytesFor?: ((isEncrypted: boolean) => Promise<number | undefined>) | undefined;
}

/** The keys in use, as shown to operators. */
export interface KeysInUse {
  /** Name of the operator's key. */
  readonly name: string;
  readonly current: { readonly id: number };
  operatorKeys(): readonly Uint8Array[];
}

export interface OpenedDisk {
  readonly disk: Disk;
  /** Undefined if the data is not encrypted. */
  readonly keys: KeysInUse | undefined;
}

export const keyFileIn = (dataDir: string): string => `${dataDir}/member/encryption.json`;

type Dependencies = Pick<Runtime, 'disk' | 'random' | 'clock' | 'logger'>;

/**
 * Encrypts or decrypts existing data if the configuration requires it. The caller holds the directory lock. If it
 * rejects with ConfigError or CorruptionError, nothing has been changed.
 */
export async function openDisk(runtime: Dependencies, options: EncryptionOptions): Promise<OpenedDisk> {
  const { encryption, dataDir } = options;
  const { disk, random } = runtime;
  const files = { disk, random, file: keyFileIn(dataDir), isNested: options.isNested };
  const operatorKeys = await encryption?.keys();
  const [operatorKey] = operatorKeys ?? [];
  let keys = await KeyRing.open(files, operatorKeys);
  const encryptedWith = (ring: KeyRing): EncryptedDisk =>
    new EncryptedDisk({ disk, keys: ring, random, folder: dataDir });
  const source = keys?.phase === 'encrypted' || keys?.phase === 'decrypting' ? encryptedWith(keys) : disk;
  const isEncrypted = source !== disk;
  await options.check?.(source, isEncrypted);
  const isOff = encryption?.isOff === true;
  if (operatorKey === undefined || (keys === undefined && isOff)) return { disk, keys: undefined };
  const mustConvert = isOff ? isEncrypted : !isEncrypted;
  const changesKey = keys?.name !== nameOfKey(operatorKey);
  // An interrupted conversion has begun its change, and has used a part of its space already.
  if (keys === undefined || keys.phase === 'encrypted') {
    if (mustConvert) await checkSpace(source, options, !isEncrypted);
    if (mustConvert || changesKey) await options.beforeChange?.(source, isEncrypted);
  }
  if (mustConvert) {
    await options.beforeConversion?.(isEncrypted);
    await verifyStores(source, options, runtime.logger);
  }
  if (keys === undefined) keys = await KeyRing.create(files, 'encrypting', operatorKey);
  else if (changesKey) await renew(keys, operatorKey, runtime.logger);
  keys.remember(operatorKeys ?? []);
  const encrypted = encryptedWith(keys);
  const converter = new Converter(runtime, options, keys, encrypted);
  if (isOff) {
    await converter.decrypt();
    return { disk, keys: undefined };
  }
  await converter.encrypt();
  const resealFiles = async (): Promise<void> => {
    for (const path of options.files) await encrypted.resealFile(path);
  };
  await resealFiles();
  watchKeyChanges(encryption as EncryptionConfig, keys, resealFiles, runtime.logger);
  runtime.logger.info({ key: keys.name, dataKey: keys.current.id }, 'data on disk is encrypted');
  return { disk: encrypted, keys };
}

/** Runs before the key file is written, so that a member with damaged data is not left in the middle of a conversion. */
async function verifyStores(disk: Disk, { stores, declareFiles }: EncryptionOptions, logger: Logger): Promise<void> {
  for (const path of stores) {
    if (!(await disk.hasStore(path))) continue;
    logger.info({ path }, 'verifying the data before encrypting or decrypting it');
    const store = await disk.openStore(path);
    await verifyFiles(store, declareFiles).finally(() => store.close());
  }
}

/** A conversion that runs out of space leaves a member that no longer starts with its former flags. */
async function checkSpace(disk: Disk, options: EncryptionOptions, isEncrypting: boolean): Promise<void> {
  const spareBytes = await options.spareBytesFor?.(isEncrypting);
  if (spareBytes === undefined) return;
  // Nested folders may be on different volumes. A log takes at most half of the space that is available to it.
  const folders = options.isNested === true ? options.stores : [...options.stores, ...options.logs];
  let neededBytes = 0;
  for (const path of folders) neededBytes += await disk.usedBytes(isEncrypting ? path : encryptedPath(path));
  if (neededBytes <= spareBytes) return;
  throw new ConfigError(
    `${isEncrypting ? 'encrypting' : 'decrypting'} the data needs ${bytesText(neededBytes)} for a second copy, but the volume has ${bytesText(spareBytes)} to spare. Nothing was changed. Enlarge the volume, or replace this member with a new one`,
  );
}

class Converter {
  readonly #runtime: Dependencies;
  readonly #options: EncryptionOptions;
  readonly #keys: KeyRing;
  readonly #encrypted: Disk;

  constructor(runtime: Dependencies, options: EncryptionOptions, keys: KeyRing, encrypted: Disk) {
    this.#runtime = runtime;
    this.#options = options;
    this.#keys = keys;
    this.#encrypted = encrypted;
  }

  get #folders(): readonly string[] {
    return [...this.#options.stores, ...this.#options.logs];
  }

  /**
   * Brings the data to the encrypted phase from any phase: resumes an interrupted encryption, or reverses a decryption.
   */
  async encrypt(): Promise<void> {
    if (this.#keys.phase === 'decrypted') {
      await this.#clear(this.#folders.map(encryptedPath));
      await this.#keys.enter('encrypting');
    }
    if (this.#keys.phase === 'encrypting') {
      // Encrypt the small files first, because releases without encryption then refuse to start. After an interruption
      // some are already encrypted.
      await this.#rewriteFiles(this.#encrypted, this.#encrypted);
      await this.#convert('encrypted');
    }
    if (this.#keys.phase !== 'encrypted') await this.#keys.enter('encrypted');
    await this.#clear(this.#folders);
  }

  async decrypt(): Promise<void> {
    const { disk, logger } = this.#runtime;
    if (this.#keys.phase === 'encrypted') {
      await this.#clear(this.#folders);
      await this.#keys.enter('decrypting');
    }
    if (this.#keys.phase === 'decrypting') await this.#convert('decrypted');
    if (this.#keys.phase !== 'decrypted') await this.#keys.enter('decrypted');
    await this.#clear(this.#folders.map(encryptedPath));
    await this.#rewriteFiles(this.#encrypted, disk);
    await disk.remove(keyFileIn(this.#options.dataDir));
    logger.warn({}, 'data on disk is no longer encrypted');
  }

  async #clear(paths: readonly string[]): Promise<void> {
    for (const path of paths) await this.#runtime.disk.clear(path);
  }

  /** Copies all data from plaintext to encrypted or the reverse, and then makes the copy authoritative. */
  async #convert(phase: 'encrypted' | 'decrypted'): Promise<void> {
    const { disk, clock, logger } = this.#runtime;
    const isEncrypting = phase === 'encrypted';
    const [from, to] = isEncrypting ? [disk, this.#encrypted] : [this.#encrypted, disk];
    const sourceOf = (path: string): string => (isEncrypting ? path : encryptedPath(path));
    const targetOf = (path: string): string => (isEncrypting ? encryptedPath(path) : path);
    const conversion = { from, to, clock, logger, what: `data is being ${phase}` };
    // The sources stay open until the end: their locks keep out releases before 0.1.0, which do not know the directory
    // lock. [compat:data]
    const sources: OrderedStore[] = [];
    const copyStoreIn = async (path: string): Promise<void> => {
      if (!(await from.hasStore(path))) return;
      const source = await from.openStore(path);
      sources.push(source);
      if (this.#options.stores.includes(path)) await this.#options.declareFiles(source);
      await copyStore(source, path, conversion);
    };
    try {
      for (const path of this.#options.stores) await copyStoreIn(path);
      for (const path of this.#options.logs) {
        // A log is short, so an interrupted copy restarts from the beginning.
        await disk.clear(targetOf(path));
        await copyStoreIn(path);
        if (await from.hasLog(path)) await copyLog(path, conversion);
      }
      for (const path of this.#folders) {
        const stamp = await disk.readFile(`${sourceOf(path)}/${STAMP_FILE}`);
        if (stamp !== undefined) await disk.writeFile(`${targetOf(path)}/${STAMP_FILE}`, stamp);
      }
      await this.#keys.enter(phase);
    } finally {
      for (const source of sources) await source.close();
    }
  }

  async #rewriteFiles(from: Disk, to: Disk): Promise<void> {
    for (const path of this.#options.files) {
      const data = await from.readFile(path);
      if (data !== undefined) await to.writeFile(path, data);
    }
  }
}

async function renew(keys: KeyRing, operatorKey: Uint8Array, logger: Logger): Promise<void> {
  const previousKey = keys.name;
  await keys.renew(operatorKey);
  if (keys.name === previousKey) return;
  logger.warn(
    { previousKey },
    'keep the previous encryption key for as long as you keep snapshots or backups that need it',
  );
}

/** Applies key changes while the member runs. */
function watchKeyChanges(
  encryption: EncryptionConfig,
  keys: KeyRing,
  resealFiles: () => Promise<void>,
  logger: Logger,
): void {
  let pending = Promise.resolve();
  const take = async (renews: boolean): Promise<void> => {
    const given = await encryption.keys();
    const [key] = given;
    if (key === undefined) throw new ConfigError('the source of the encryption keys returned no key');
    keys.remember(given);
    if (!renews && nameOfKey(key) === keys.name) return;
    await renew(keys, key, logger);
    await resealFiles().catch((error: Error) => {
      logger.warn({ reason: error.message }, 'failed to re-encrypt the identity file; the next start retries');
    });
    const fields = { key: keys.name, dataKey: keys.current.id };
    logger.info(fields, 'encryption keys have changed: new writes use a new data key');
  };
  encryption.onChange?.((renews) => {
    pending = pending
      .then(() => take(renews))
      .catch((error: Error) => {
        logger.error({ reason: error.message }, 'the new encryption key is unusable; keeping the previous key');
      });
  });
}
