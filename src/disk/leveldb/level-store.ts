// OrderedStore over LevelDB.

import { readdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { AbstractSnapshot } from 'abstract-level';
import { ClassicLevel } from 'classic-level';
import { asBuffer } from '../../bytes.js';
import { isFailedRead, SHORTAGES } from '../../errors/failed-reads.js';
import { CorruptionError, errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { explainFull, explainIo, explainOpenFailure, inUse, isFull, systemCodeOf } from '../../runtime/io-errors.js';
import { openFilesMax } from '../../runtime/open-file-limit.js';
import type {
  KeyRange,
  OrderedStore,
  StoreBatch,
  StoreIterator,
  StoreOptions,
  StoreSnapshot,
} from '../../runtime/ports.js';
import { BlockScrub } from '../blocks/block-scrub.js';
import { FramedFiles } from '../blocks/framed-files.js';
import { RealFiles } from '../blocks/real-files.js';
import { blockFilesIn } from '../os/folders.js';
import type { ReserveOf } from '../os/reserves.js';
import { syncFolder, syncOlderLogs } from '../os/sync.js';
import { backgroundWrites, longWork } from '../os/thread-pool.js';
import { levelReadError } from '../os/unreadable-files.js';
import { LevelFiles } from './background-io.js';
import { cutsOf, type LevelTable, tablesIn, unusedKeyIn } from './defragment.js';
import { FrozenView } from './frozen-view.js';
import { Gate } from './gate.js';
import { LevelBatch, NativeBatches, type Pace } from './level-batch.js';
import { LightUse } from './light-use.js';
import { checkReplay, protectLogs, releaseLogs } from './log-replay.js';
import { lookUp } from './lookup.js';
import { cachedTablesMax } from './open-tables.js';
import { type Db, withSnapshot } from './pinned.js';
import { checkedScan, ReadCheck } from './read-check.js';
import { Reopening } from './reopening.js';
import { copyOf, scanOf } from './scan.js';
import { LevelScrub, scrubbedOpenMax, type UnverifiedTables } from './scrub.js';
import { StoreWrites } from './write-order.js';

const DEFAULT_CACHE_BYTES = 32 * 1024 * 1024;
const DEFAULT_WRITE_BUFFER_BYTES = 16 * 1024 * 1024;
/** LevelDB reserves this many of its `maxOpenFiles` for files that are not tables. */
const OTHER_FILES = 10;
/** Bytes of tables that one slice of a manual compaction covers. */
const SLICE_BYTES = 32 * 1024 * 1024;
/** The keys that one slice of `clear` deletes. */
export const CLEAR_SLICE_KEYS = 10_000;

/**
 * Maximum compactions of one slice of the key range. A background merge can move a table to where a pass misses it;
 * then the slice is compacted again.
 */
const PASSES_MAX = 3;

/**
 * The largest fraction by which the `staggered` option randomly shrinks the write buffer, so that replicas do not all
 * compact at once.
 */
const STAGGER = 1 / 4;

/** The write buffer size in bytes. `chance` is a random number from 0 to 1. */
export function writeBufferOf({ writeBufferBytes, staggered }: StoreOptions, chance: number): number {
  return Math.round((writeBufferBytes ?? DEFAULT_WRITE_BUFFER_BYTES) * (staggered === true ? 1 - STAGGER * chance : 1));
}

/** Opens or creates a LevelDB, which takes over `unverified`. Rejects with ConfigError or CorruptionError. */
export async function openLevel(
  path: string,
  options: StoreOptions = {},
  sync = true,
  reserve: ReserveOf = () => undefined,
  unverified: UnverifiedTables['tables'] = [],
): Promise<OrderedStore> {
  const logs = await protectLogs(path, sync).catch(async (error: unknown) => {
    throw isFull(error) ? await explainFull(path) : explainIo(path, error);
  });
  const db: Db = new ClassicLevel(path, {
    // LevelDB takes any failure to access CURRENT for its absence, and would delete all tables.
    createIfMissing: logs === undefined,
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    cacheSize: options.cacheBytes ?? DEFAULT_CACHE_BYTES,
    compression: options.compression ?? true,
    writeBufferSize: writeBufferOf(options, Math.random()),
    maxOpenFiles: (options.openTablesMax ?? cachedTablesMax(openFilesMax())) + OTHER_FILES,
  });
  try {
    await db.open();
  } catch (error) {
    await releaseLogs(path).catch(() => {});
    throw isFull(error) ? await explainFull(path) : explainOpenFailure(path, error);
  }
  try {
    if (logs !== undefined) await checkReplay(path, logs);
    // LevelDB has synced the recovered log data and the manifest, but not the manifest's directory entry.
    if (sync) await syncFolder(path);
    if ((await releaseLogs(path)) && sync) await syncFolder(path);
    return new LevelStore(path, db, sync, options, reserve, unverified);
  } catch (error) {
    await db.close();
    throw error;
  }
}

/** Files that indicate a LevelDB. LOCK and LOG do not: they may be left over from a removed database. */
const LEVEL_FILE = /^(?:CURRENT|MANIFEST-\d+|\d+\.(?:log|ldb|sst|dbtmp))$/;

export async function hasLevel(path: string): Promise<boolean> {
  const names = await readdir(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  return names.some((name) => LEVEL_FILE.test(name)) || (await blockFilesIn(path)).length > 0;
}

export async function removeLevel(path: string): Promise<void> {
  await releaseLogs(path);
  await ClassicLevel.destroy(path);
  // LevelDB also removes the folder if it is empty. Then the parent is synced instead.
  await syncFolder(path).catch(() => syncFolder(dirname(path)));
}

/** Rejects with ConfigError if a process has the existing LevelDB in `path` open. Does not change the database. */
export async function refuseIfOpen(path: string): Promise<void> {
  // This open takes the lock, fails because the database exists, and releases the lock.
  const db = new ClassicLevel(path, { createIfMissing: false, errorIfExists: true });
  const error = await db.open().then(
    () => db.close(),
    (reason: unknown) => reason,
  );
  if ((error as { cause?: { code?: string } } | undefined)?.cause?.code === 'LEVEL_LOCKED') throw inUse(path);
}

/** The empty key, which no store uses. */
const NO_KEY = Buffer.alloc(0);
/** No table reaches this key, so a compaction of it only flushes the memtable. One of NO_KEY also merges tables. */
const LAST_KEY = Buffer.alloc(16, 0xff);
/** Appending this byte to a key gives its immediate successor. */
const ZERO = Buffer.alloc(1);

const IMMEDIATELY: Pace = (write) => write();

class LevelStore implements OrderedStore {
  readonly path: string;
  readonly files: FramedFiles;
  readonly #rawFiles: RealFiles;
  readonly #db: Db;
  readonly #sync: boolean;
  readonly #writes: StoreWrites;
  readonly #batches: NativeBatches;
  readonly #files: LevelFiles;
  readonly #scrub: LevelScrub;
  /** Undefined without a scrub. All tables have then been verified at the start. */
  readonly #check: ReadCheck | undefined;
  /** Undefined without a scrub: such a store is open only for a short time. */
  readonly #reopening: Reopening | undefined;
  readonly #gates = { reads: new Gate(), writes: new Gate() };
  readonly #use = new LightUse();
  readonly #isPatient: boolean;
  readonly #reserve: ReserveOf;
  /** The `getMany` calls in flight. Their iterators keep tables on disk. */
  readonly #lookups = new Set<Promise<unknown>>();
  #closing: Promise<void> | undefined;

  constructor(
    path: string,
    db: Db,
    sync: boolean,
    { patient = false, onDamage }: StoreOptions,
    reserve: ReserveOf,
    unverified: UnverifiedTables['tables'],
  ) {
    this.path = path;
    this.#db = db;
    this.#sync = sync;
    this.#batches = new NativeBatches(db);
    this.#isPatient = patient;
    this.#reserve = reserve;
    this.#files = new LevelFiles(path, sync, openFilesMax());
    this.#writes = new StoreWrites(() => syncOlderLogs(path).then(() => this.#files.checkSyncs()));
    this.#rawFiles = new RealFiles(path, sync, reserve);
    this.files = new FramedFiles(this.#rawFiles, this.#writes);
    this.#scrub = new LevelScrub({
      folder: path,
      liveTables: () => {
        this.#check?.follow();
        return db.status === 'open' ? this.#tables() : (this.#check?.listedTables ?? []);
      },
      missingFile: () => this.#check?.missingFile(),
      openTablesMax: scrubbedOpenMax(),
      unverified,
      blocks: new BlockScrub(this.files),
      onDamage: (error) => onDamage?.(error),
    });
    if (onDamage === undefined) return;
    this.#check = new ReadCheck(db, this.#scrub);
    this.#reopening = new Reopening({
      db,
      sync,
      check: this.#check,
      ...this.#gates,
      flush: () => this.#merge(LAST_KEY, LAST_KEY, []),
      isClosing: () => this.#closing !== undefined,
      onFailure: onDamage,
    });
    this.#written();
    this.#scrub.start();
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#getSync(key);
  }

  readonly #getSync = (key: Uint8Array, snapshot?: AbstractSnapshot): Uint8Array | undefined => {
    try {
      if (this.#db.status !== 'open' && this.#check !== undefined) return this.#check.lookUp(asBuffer(key));
      const fillCache = this.#use.read();
      // The binding is faster without options.
      const options = fillCache && snapshot === undefined ? undefined : { fillCache, snapshot };
      const value = this.#db.getSync(asBuffer(key), options as never) as Buffer | undefined;
      this.#check?.key(asBuffer(key));
      return value;
    } catch (error) {
      throw levelReadError(this.path, error);
    }
  };

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const copies = keys.map((key) => Buffer.from(key));
    const lookup = this.#gates.reads
      .run(() => lookUp(this.#db, copies, this.#check))
      .catch((error: unknown) => {
        this.#refuseIfClosing();
        throw levelReadError(this.path, error);
      })
      .finally(() => this.#lookups.delete(lookup));
    this.#lookups.add(lookup);
    return lookup;
  }

  batch(): StoreBatch {
    this.#files.written();
    return new LevelBatch(this.#batches, this.#writes, this.#sync, this.#pace);
  }

  /** A write waits for space before LevelDB sees it, because LevelDB accepts no further write after one has failed. */
  readonly #pace: Pace = (write, bytes) => {
    const start = this.#isPatient ? () => backgroundWrites.run(write) : write;
    const admitted = (): Promise<void> => this.#reserve()?.admit(bytes, start) ?? start();
    if (this.#use.wrote(bytes)) this.#flushEarly();
    return this.#gates.writes.run(admitted).then(this.#written, this.#writeFailed);
  };

  /** If it fails, the records stay in the log, and the next write reports an error that lasts. */
  #flushEarly(): void {
    const flush = async (): Promise<void> => {
      // The flush needs space, and LevelDB would accept no further write after it has failed.
      if (this.#reserve()?.shortage !== undefined) return;
      if ((this.#check?.logBytes ?? 0) >= limits.earlyFlushBytes) await this.#merge(LAST_KEY, LAST_KEY, []);
    };
    longWork.run(flush).catch(() => {});
  }

  /** Under heavy writes a table may live for less than a round of the scrub. */
  readonly #written = (): void => {
    try {
      if (this.#closing !== undefined) return;
      this.#check?.follow();
      this.#reopening?.startIfDue();
    } catch (error) {
      // The write has succeeded, and the next read follows the manifest first.
      if (!isFailedRead(error)) throw error;
    }
  };

  /** LevelDB fails all writes once a compaction has met a damaged, unreadable or missing table. */
  readonly #writeFailed = (error: unknown): never => {
    const explained = levelReadError(this.path, error);
    if (explained instanceof CorruptionError || SHORTAGES.includes(systemCodeOf(error))) throw explained;
    // A file that is not a table in use was being written.
    const { path = '' } = explained as NodeJS.ErrnoException;
    throw isFailedRead(explained) && this.#check?.isInUse(path) ? explained : error;
  };

  iterate(given: KeyRange): StoreIterator {
    const { reads } = this.#gates;
    const range = reads.isOpen ? given : copyOf(given);
    const { use, close } = reads.hold(() => checkedScan(scanOf(this.#db, range), range, this.#check));
    return { nextMany: (count) => use((scan) => scan.nextMany(count)), close };
  }

  snapshot(preload: readonly Uint8Array[] = [], fence?: Uint8Array): StoreSnapshot {
    const source = { db: this.#db, reads: this.#gates.reads, check: this.#check, getSync: this.#getSync };
    return new FrozenView(source, preload, fence);
  }

  clear(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    this.#files.written();
    const clear = () => this.#gates.writes.run(() => this.#clearInSlices(asBuffer(gte), asBuffer(lt)));
    return (this.#isPatient ? longWork.run(clear) : clear()).catch(this.#writeFailed);
  }

  /** The acknowledgement of a concurrent write waits for the current slice (write-order.ts), so each must be short. */
  async #clearInSlices(from: Buffer, lt: Buffer): Promise<void> {
    // The search for a slice's first key steps over deleted records, of which there may be any number. No write waits for it.
    for (let gte = await this.#firstKey({ gte: from, lt }); gte !== undefined;) {
      const slice = { gte, lt, limit: CLEAR_SLICE_KEYS };
      this.#refuseIfClosing();
      await this.#writes.unsynced(() => withSnapshot(this.#db, (snapshot) => this.#db.clear({ ...slice, snapshot })));
      gte = await this.#firstKey({ gt: gte, lt });
    }
  }

  async #firstKey(range: KeyRange): Promise<Buffer | undefined> {
    this.#refuseIfClosing();
    const scan = scanOf(this.#db, { ...range, limit: 1, keysOnly: true });
    try {
      const [entry] = await scan.nextMany(1);
      return entry && asBuffer(entry[0]);
    } catch (error) {
      this.#refuseIfClosing();
      throw error;
    } finally {
      await scan.close();
    }
  }

  /**
   * Rewrites every table of the range, so that no overwritten or deleted value stays in a file, except in those that an open
   * view or iterator still reads. It works in slices: between two of them other callers run, and LevelDB does the merges that are due.
   * Rejects with CorruptionError before it rewrites a damaged table.
   */
  async compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    // Flush first: a flush keeps all versions of a key, and may put its table straight into the last level.
    await longWork.run(() => this.#compact(NO_KEY, NO_KEY, []));
    const property = this.#property();
    const old = new Set(tablesIn(property).map(({ number }) => number));
    let from = asBuffer(gte);
    for (const to of [...cutsOf(property, gte, lt, SLICE_BYTES), asBuffer(lt)]) {
      const start = from;
      await longWork.run(() => this.#compactSlice(start, to, old));
      from = Buffer.concat([to, ZERO]);
    }
    // A replaced table that an iterator was reading is deleted only by a flush or compaction after the iterator has closed.
    await Promise.allSettled(this.#lookups);
    await longWork.run(() => this.#compact(NO_KEY, NO_KEY, []));
  }

  /** Only a store with a scrub can be reopened, and a member's state has one. */
  async purge(): Promise<boolean> {
    this.#refuseIfClosing();
    return (await this.#reopening?.purge()) ?? true;
  }

  /** `old`: the numbers of the tables to rewrite. */
  async #compactSlice(from: Buffer, to: Buffer, old: ReadonlySet<number>): Promise<void> {
    for (let pass = 0; pass < PASSES_MAX; pass++) {
      const tables = this.#tables().filter(({ first, last }) => last.compare(from) >= 0 && first.compare(to) <= 0);
      const keys = tables.flatMap((table) => (old.has(table.number) && unusedKeyIn(table, from, to)) || []);
      if (tables.length === 0 || (pass > 0 && keys.length === 0)) return;
      await this.#scrub.verify(tables);
      await this.#compact(from, to, keys);
      await this.#scrub.releaseMerged();
    }
  }

  async #compact(from: Buffer, to: Buffer, unusedKeys: readonly Buffer[]): Promise<void> {
    // On a full disk, a defragmentation is how an operator gets space back.
    await this.#reserve()?.release(SLICE_BYTES);
    await this.#merge(from, to, unusedKeys);
  }

  /** Deletes `unusedKeys`, flushes the memtable and merges [from, to] into the last level. */
  async #merge(from: Buffer, to: Buffer, unusedKeys: readonly Buffer[]): Promise<void> {
    // The compaction makes LevelDB start a new log. The previous one must not be empty: start-check.ts treats an empty
    // log that is followed by another as one that has lost its records.
    await this.#delete(unusedKeys.length > 0 ? unusedKeys : [NO_KEY]);
    this.#refuseIfClosing();
    await this.#db.compactRange(from, to);
    // The binding does not report a failed compaction, for example on a full disk. LevelDB returns that error from the
    // next write.
    await this.#delete([NO_KEY]);
  }

  #delete(keys: readonly Buffer[]): Promise<void> {
    this.#refuseIfClosing();
    this.#files.written();
    const batch = new LevelBatch(this.#batches, this.#writes, this.#sync, IMMEDIATELY);
    for (const key of keys) batch.del(key);
    return batch.write({ sync: false }).catch(this.#writeFailed);
  }

  #property(): string {
    this.#refuseIfClosing();
    return this.#db.getProperty('leveldb.sstables');
  }

  #tables(): LevelTable[] {
    return tablesIn(this.#property());
  }

  #refuseIfClosing(): void {
    if (this.#closing !== undefined) throw errors.stopped();
  }

  approximateBytes(gte: Uint8Array, lt: Uint8Array): Promise<number> {
    const [from, to] = [Buffer.from(gte), Buffer.from(lt)];
    return this.#gates.reads.run(() => this.#db.approximateSize(from, to));
  }

  /** A running compaction stops after its current slice, and rejects. */
  close(): Promise<void> {
    this.#check?.close();
    this.#closing ??= Promise.all([this.#db.close(), this.#files.close(), this.#rawFiles.close()])
      .then(() => {})
      .finally(() => this.#scrub.close());
    return this.#closing;
  }
}
