// OrderedStore over LevelDB.

import { readdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { AbstractSnapshot } from 'abstract-level';
import { ClassicLevel } from 'classic-level';
import { asBuffer } from '../../bytes.js';
import type { KeyRange, OrderedStore, StoreBatch, StoreIterator, StoreOptions, StoreSnapshot } from '../ports.js';
import { StoreWrites } from '../store-writes.js';
import { LevelFiles } from './level-files.js';
import { SYNC_MARK } from './level-log.js';
import { cutsOf } from './level-slices.js';
import { openFilesMax } from './open-files.js';
import { longWork, patientWrites } from './pool.js';
import { explainFull, explainOpenFailure, explainRead, inUse, isFull } from './store-errors.js';
import { syncFolder, syncOlderLogs } from './sync.js';

type Db = ClassicLevel<Buffer, Buffer>;

const DEFAULT_CACHE_BYTES = 32 * 1024 * 1024;
/** Bytes after which nextMany returns early. LevelDB's binding would stop at 16 KiB. */
const READ_AHEAD_BYTES = 128 * 1024;
const DEFAULT_WRITE_BUFFER_BYTES = 16 * 1024 * 1024;
/** Of tables that are compacted at a time. */
const SLICE_BYTES = 32 * 1024 * 1024;

/** Of a staggered store's write buffer: so much may be left out. */
const STAGGER = 1 / 4;

/** In bytes. `chance`: from 0 to 1. */
export function writeBufferOf({ writeBufferBytes, staggered }: StoreOptions, chance: number): number {
  return Math.round((writeBufferBytes ?? DEFAULT_WRITE_BUFFER_BYTES) * (staggered === true ? 1 - STAGGER * chance : 1));
}

/** Opens or creates a LevelDB. Rejects with ConfigError or CorruptionError. */
export async function openLevel(path: string, options: StoreOptions = {}, sync = true): Promise<OrderedStore> {
  const db: Db = new ClassicLevel(path, {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    cacheSize: options.cacheBytes ?? DEFAULT_CACHE_BYTES,
    compression: options.compression ?? true,
    writeBufferSize: writeBufferOf(options, Math.random()),
  });
  try {
    await db.open();
  } catch (error) {
    throw isFull(error) ? await explainFull(path) : explainOpenFailure(path, error);
  }
  // LevelDB has synced what it read from old logs, and the manifest, but not the name of that.
  if (sync) await syncFolder(path);
  return new LevelStore(path, db, sync, options.patient ?? false);
}

/** Files without which there is no LevelDB: its lock and its diary may be left of one that was removed. */
const LEVEL_FILE = /^(?:CURRENT|MANIFEST-\d+|\d+\.(?:log|ldb|sst|dbtmp))$/;

export async function hasLevel(path: string): Promise<boolean> {
  const names = await readdir(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  return names.some((name) => LEVEL_FILE.test(name));
}

export async function removeLevel(path: string): Promise<void> {
  await ClassicLevel.destroy(path);
  // An empty folder went, too.
  await syncFolder(path).catch(() => syncFolder(dirname(path)));
}

/** Rejects with ConfigError when a process uses the LevelDB that is there. Changes nothing in it. */
export async function refuseIfOpen(path: string): Promise<void> {
  // Takes the lock, finds the database, and gives the lock back.
  const db = new ClassicLevel(path, { errorIfExists: true });
  const error = await db.open().then(
    () => db.close(),
    (reason: unknown) => reason,
  );
  if ((error as { cause?: { code?: string } } | undefined)?.cause?.code === 'LEVEL_LOCKED') throw inUse(path);
}

function bounds(range: KeyRange): Record<string, unknown> {
  const out: Record<string, unknown> = {};
  if (range.gte !== undefined) out['gte'] = asBuffer(range.gte);
  if (range.gt !== undefined) out['gt'] = asBuffer(range.gt);
  if (range.lt !== undefined) out['lt'] = asBuffer(range.lt);
  if (range.lte !== undefined) out['lte'] = asBuffer(range.lte);
  if (range.reverse !== undefined) out['reverse'] = range.reverse;
  if (range.limit !== undefined) out['limit'] = range.limit;
  if (range.keysOnly === true) out['values'] = false;
  return out;
}

/** No key of any store is empty. */
const NO_KEY = Buffer.alloc(0);
/** Behind a key, the next one. */
const ZERO = Buffer.alloc(1);

/** Runs a write when it may take a thread. */
type Pace = (write: () => Promise<void>) => Promise<void>;

const AT_ONCE: Pace = (write) => write();
const PATIENTLY: Pace = (write) => patientWrites.run(write);

class LevelStore implements OrderedStore {
  readonly path: string;
  readonly #db: Db;
  readonly #sync: boolean;
  readonly #writes: StoreWrites;
  readonly #files: LevelFiles;
  readonly #isPatient: boolean;

  constructor(path: string, db: Db, sync: boolean, isPatient: boolean) {
    this.path = path;
    this.#db = db;
    this.#sync = sync;
    this.#isPatient = isPatient;
    this.#files = new LevelFiles(path, sync, openFilesMax());
    this.#writes = new StoreWrites(() => syncOlderLogs(path).then(() => this.#files.checkSyncs()));
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    try {
      return this.#db.getSync(asBuffer(key));
    } catch (error) {
      throw explainRead(this.path, error);
    }
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#db.getMany(keys.map(asBuffer)).catch((error) => {
      throw explainRead(this.path, error);
    });
  }

  batch(): StoreBatch {
    this.#files.written();
    return new LevelBatch(this.#db, this.#writes, this.#sync, this.#isPatient ? PATIENTLY : AT_ONCE);
  }

  iterate(range: KeyRange): StoreIterator {
    return new LevelIterator(this.path, this.#db, range, undefined);
  }

  snapshot(): StoreSnapshot {
    return new LevelSnapshot(this.path, this.#db);
  }

  clear(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    this.#files.written();
    const clear = () => this.#writes.unsynced(() => this.#db.clear({ gte: asBuffer(gte), lt: asBuffer(lt) }));
    return this.#isPatient ? longWork.run(clear) : clear();
  }

  /** In slices: between two of them others have their turn, and LevelDB does what has become due. */
  async compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    let from = asBuffer(gte);
    for (const cut of cutsOf(this.#db.getProperty('leveldb.sstables'), gte, lt, SLICE_BYTES)) {
      const slice = from;
      await longWork.run(() => this.#compact(slice, cut));
      from = Buffer.concat([cut, ZERO]);
    }
    await longWork.run(() => this.#compact(from, asBuffer(lt)));
  }

  /**
   * LevelDB begins with a new log. The one before must not be empty: an empty one with another behind it has lost its
   * records (level-check.ts).
   */
  async #compact(from: Buffer, to: Buffer): Promise<void> {
    this.#files.written();
    const batch = new LevelBatch(this.#db, this.#writes, this.#sync, AT_ONCE);
    batch.del(NO_KEY);
    await batch.write({ sync: false });
    await this.#db.compactRange(from, to);
  }

  approximateBytes(gte: Uint8Array, lt: Uint8Array): Promise<number> {
    return this.#db.approximateSize(asBuffer(gte), asBuffer(lt));
  }

  async close(): Promise<void> {
    await Promise.all([this.#db.close(), this.#files.close()]);
  }
}

class LevelBatch implements StoreBatch {
  readonly #db: Db;
  /**
   * Made when there is something to put in. The binding frees its memory, which V8 does not see, when it is collected: an
   * old object would be kept for long.
   */
  #made: ReturnType<Db['batch']> | undefined;
  readonly #writes: StoreWrites;
  readonly #sync: boolean;
  readonly #pace: Pace;

  constructor(db: Db, writes: StoreWrites, sync: boolean, pace: Pace) {
    this.#db = db;
    this.#writes = writes;
    this.#sync = sync;
    this.#pace = pace;
  }

  get #batch(): ReturnType<Db['batch']> {
    this.#made ??= this.#db.batch();
    return this.#made;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#batch.put(asBuffer(key), asBuffer(value));
  }

  del(key: Uint8Array): void {
    this.#batch.del(asBuffer(key));
  }

  get length(): number {
    return this.#made?.length ?? 0;
  }

  write(options: { readonly sync: boolean }): Promise<void> {
    if (!options.sync || !this.#sync) return this.#pace(() => this.#writes.unsynced(() => this.#batch.write()));
    this.#batch.del(SYNC_MARK);
    return this.#pace(() => this.#writes.synced(() => this.#batch.write({ sync: true } as never)));
  }
}

class LevelIterator implements StoreIterator {
  readonly #path: string;
  readonly #iterator: ReturnType<Db['iterator']>;

  constructor(path: string, db: Db, range: KeyRange, snapshot: AbstractSnapshot | undefined) {
    this.#path = path;
    const options = bounds(range);
    options['highWaterMarkBytes'] = READ_AHEAD_BYTES;
    if (snapshot !== undefined) options['snapshot'] = snapshot;
    this.#iterator = db.iterator(options) as ReturnType<Db['iterator']>;
  }

  nextMany(count: number): Promise<[Uint8Array, Uint8Array][]> {
    return this.#iterator.nextv(count).catch((error: unknown) => {
      throw explainRead(this.#path, error);
    }) as Promise<[Uint8Array, Uint8Array][]>;
  }

  close(): Promise<void> {
    return this.#iterator.close();
  }
}

class LevelSnapshot implements StoreSnapshot {
  readonly #path: string;
  readonly #db: Db;
  readonly #snapshot: AbstractSnapshot;

  constructor(path: string, db: Db) {
    this.#path = path;
    this.#db = db;
    this.#snapshot = db.snapshot();
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    try {
      return this.#db.getSync(asBuffer(key), { snapshot: this.#snapshot } as never);
    } catch (error) {
      throw explainRead(this.#path, error);
    }
  }

  iterate(range: KeyRange): StoreIterator {
    return new LevelIterator(this.#path, this.#db, range, this.#snapshot);
  }

  close(): Promise<void> {
    return this.#snapshot.close();
  }
}
