// A node's simulated disk. It survives the node's crashes, and can be slow, hung, full or failing, or return wrong data.

import { openFileLog } from '../../src/disk/wal/file-log.js';
import { findBatches } from '../../src/disk/wal/recovery.js';
import { ConfigError, CorruptionError, DAMAGE_REMEDY } from '../../src/errors.js';
import {
  DAMAGED_FOLDER,
  type Disk,
  type DiskLock,
  type DiskLog,
  type OrderedStore,
  REPAIR_FOLDER,
  type SpaceReserve,
  STAMP_FILE,
} from '../../src/runtime/ports.js';
import type { SimDiskBehaviour, WriteOutcome } from './disk-behaviour.js';
import { DiskHoldups, type DiskPart } from './disk-holdups.js';
import type { SimRandom } from './random.js';
import { ReportedTerms } from './reported-terms.js';
import { SimLogFolder, type SimSegmentData } from './sim-log-files.js';
import { SimStore } from './sim-store.js';
import type { SimWorld } from './sim-world.js';
import { SimStoreFile } from './store-file.js';

const WRITE_MS = 0.1;
const SYNC_MS = 0.6;
const BYTES_PER_MS = 500_000;
/** Maximum time from when a LevelDB log is full until it is flushed to a table. */
const FLUSH_MS = 400;
const READ_MS = 0.3;
/** Some reads are slow, as if they waited for a free thread or for a compaction. */
const SLOW_READ_MS = 3;
const SLOW_SHARE = 0.1;
const SLOWEST_READ_MS = 25;
const SLOWEST_SHARE = 0.02;

/** An injected corruption, with a function that undoes it. */
export interface Damage {
  readonly store: string;
  repair(): void;
  /** For damage to a store: marks it as the scrub would, so that it cannot be opened again. */
  readonly mark?: () => void;
}

/** Two keys of equal length count as similar if this many trailing bytes match. */
const SAME_BYTES = 2;

const isAlike = (a: string, b: string): boolean =>
  a !== b && a.length === b.length && a.slice(-SAME_BYTES) === b.slice(-SAME_BYTES);

const inUse = (path: string): ConfigError =>
  new ConfigError(
    `data directory ${path} is in use by another process: stop it, or choose another --data-dir or --wal-dir`,
  );

/** A crash point: the node crashes at the first write for which `isAt` returns true. */
export interface WriteStop {
  isAt(store: string): boolean;
  /**
   * `before`: the write does not reach the disk. `after`: it reaches the disk, but the node crashes before the writer
   * continues.
   */
  readonly when: 'before' | 'after';
  /** Crashes the node. */
  end(): void;
}

/** The contents of a disk at one moment, as the crash of its process would leave them. */
export interface DiskSnapshot {
  readonly files: ReadonlyMap<string, Uint8Array>;
  readonly stores: ReadonlyMap<string, SimStoreFile>;
  readonly logs: ReadonlyMap<string, ReadonlySet<SimSegmentData>>;
}

/** The contents of several disks on one. Their paths must differ. */
export const combined = (disks: readonly DiskSnapshot[]): DiskSnapshot => ({
  files: new Map(disks.flatMap(({ files }) => [...files])),
  stores: new Map(disks.flatMap(({ stores }) => [...stores])),
  logs: new Map(disks.flatMap(({ logs }) => [...logs])),
});

const copyOf = ({ files, stores, logs }: DiskSnapshot) => ({
  files: new Map(files),
  stores: new Map([...stores].map(([path, file]) => [path, file.copy()])),
  logs: new Map([...logs].map(([path, segments]) => [path, new Set([...segments].map((one) => one.copy()))])),
});

export class SimDisk implements Disk, SimDiskBehaviour {
  /** What the member on this disk has told its clients. */
  readonly reportedTerms = new ReportedTerms();
  readonly #world: SimWorld;
  readonly #random: SimRandom;
  /** A separate generator, so that the number of reads does not change other random choices of a seed. */
  readonly #readRandom: SimRandom;
  readonly #logRandom: SimRandom;
  readonly #run: (fn: () => void) => void;
  #files = new Map<string, Uint8Array>();
  #stores = new Map<string, SimStoreFile>();
  readonly #marked = new WeakSet<SimStoreFile>();
  readonly #open = new Map<string, SimStore>();
  #logs = new Map<string, Set<SimSegmentData>>();
  readonly #locks = new Map<string, DiskLock>();
  /** Incremented at each crash. Operations that were in flight before a crash never complete. */
  #life = 0;
  #readsInstantly = false;
  /** Multiplies the duration of writes. */
  slowness = 1;
  /** Added to the duration of every sync. */
  syncDelayMs = 0;
  /** Multiplies the share of reads that are slow. */
  slowReads = 1;
  readonly holdups = new DiskHoldups((fn) => this.#later(0, fn));
  /** If set, every write fails with this error and stores nothing. */
  failure: Error | undefined;
  /** If set, every synced write fails with this error, although its data may still reach the disk. */
  syncFailure: Error | undefined;
  /** Probability that a read of a store fails with EIO. */
  failingReads = 0;
  /** Probability that a read returns another record. */
  misdirected = 0;
  /** Called after every completed or failed write. */
  onWrite: ((store: string, records: number, bytes: number, sync: boolean, outcome: WriteOutcome) => void) | undefined;
  /** Called with every store value, log write and file that the node asks the disk to write. */
  onData: ((path: string, data: Uint8Array) => void) | undefined;

  /** Checked at every write, and cleared once it has crashed the node. */
  stop: WriteStop | undefined;

  /**
   * `run` executes a function on the disk's machine, which delays it while the machine is frozen. `name` is the
   * machine's name.
   */
  constructor(world: SimWorld, run: (fn: () => void) => void = (fn) => fn(), name = '') {
    this.#world = world;
    this.#random = world.randomOf(`disk ${name}`);
    this.#readRandom = world.randomOf(`reads ${name}`);
    this.#logRandom = world.randomOf(`logs ${name}`);
    this.#run = run;
  }

  openReserve(): Promise<SpaceReserve> {
    const life = this.#life;
    return Promise.resolve(this.holdups.openReserve(() => life === this.#life));
  }

  lock(path: string, stores: readonly string[]): Promise<DiskLock> {
    const used = this.#locks.has(path) ? path : stores.find((store) => this.#open.has(store));
    if (used !== undefined) return Promise.reject(inUse(used));
    const lock: DiskLock = {
      release: async () => {
        if (this.#locks.get(path) === lock) this.#locks.delete(path);
      },
    };
    this.#locks.set(path, lock);
    return Promise.resolve(lock);
  }

  openStore(path: string): Promise<OrderedStore> {
    if (this.#open.has(path)) return Promise.reject(inUse(path));
    let file = this.#stores.get(path);
    if (file === undefined) {
      file = new SimStoreFile();
      this.#stores.set(path, file);
    }
    if (this.#marked.has(file))
      return Promise.reject(new CorruptionError(path, -1, 'the scrub found damage', DAMAGE_REMEDY));
    file.open();
    const store = new SimStore(path, file, this, () => this.#open.delete(path));
    this.#open.set(path, store);
    return Promise.resolve(store);
  }

  hasStore(path: string): Promise<boolean> {
    return Promise.resolve(this.#stores.has(path));
  }

  async removeStore(path: string): Promise<void> {
    await this.syncLog();
    this.#stores.delete(path);
  }

  moveStore(from: string, to: string): Promise<void> {
    return new Promise((resolve, reject) => {
      this.write(from, 0, 0, true, (outcome, error) => {
        const file = this.#stores.get(from);
        if (file !== undefined && outcome !== 'lost') this.#stores.set(to, file).delete(from);
        if (error === undefined) resolve();
        else reject(error);
      });
    });
  }

  openLog(path: string, replay: (data: Uint8Array, batch: number) => void): Promise<DiskLog> {
    return openFileLog(this.#folderOf(path), this.#logRandom.below(2 ** 32), replay);
  }

  hasLog(path: string): Promise<boolean> {
    return Promise.resolve((this.#logs.get(path)?.size ?? 0) > 0);
  }

  clear(path: string): Promise<void> {
    this.reportedTerms.forget();
    for (const store of [path, `${path}/${REPAIR_FOLDER}`, `${path}/${DAMAGED_FOLDER}`]) this.#stores.delete(store);
    this.#logs.delete(path);
    this.#files.delete(`${path}/${STAMP_FILE}`);
    return Promise.resolve();
  }

  #folderOf(path: string): SimLogFolder {
    let files = this.#logs.get(path);
    if (files === undefined) {
      files = new Set();
      this.#logs.set(path, files);
    }
    const life = this.#life;
    return new SimLogFolder(path, files, {
      isAlive: () => life === this.#life,
      onData: (data) => this.onData?.(path, data),
      write: (bytes, sync, done) => this.write(path, 1, bytes, sync, done),
      syncLog: () => this.syncLog('log'),
      misdirect: (right) => this.#misdirectSegment(right),
    });
  }

  /** Passes every batch of a log to `replay`, whether synced or not. */
  readLog(path: string, replay: (data: Uint8Array, batch: number) => void): void {
    findBatches(path, this.#folderOf(path).files, replay);
  }

  #misdirectSegment(right: SimSegmentData): SimSegmentData {
    if (this.misdirected === 0 || this.#random.float() >= this.misdirected) return right;
    const all = [...this.#logs.values()].flatMap((files) => [...files]);
    return all[this.#random.below(all.length)] ?? right;
  }

  write(
    store: string,
    records: number,
    bytes: number,
    sync: boolean,
    done: (outcome: WriteOutcome, error: Error | undefined) => void,
  ): void {
    const took = (sync ? SYNC_MS : WRITE_MS) * this.slowness * (0.5 + this.#random.float()) + bytes / BYTES_PER_MS;
    this.#afterWrite(
      this.#logs.has(store) ? 'log' : 'state',
      bytes,
      took + (sync ? this.syncDelayMs : 0),
      (noSpace) => {
        const stop = this.stop?.isAt(store) === true ? this.stop : undefined;
        if (stop !== undefined) this.stop = undefined;
        if (stop?.when === 'before') return stop.end();
        const failure = this.failure ?? noSpace;
        const error = failure ?? (sync ? this.syncFailure : undefined);
        let outcome: WriteOutcome = 'written';
        if (error !== undefined) outcome = failure === undefined && this.#random.float() < 0.5 ? 'unknown' : 'lost';
        this.onWrite?.(store, records, bytes, sync, outcome);
        done(outcome, error);
        // Crash here if a crash point is set. Code that awaits the write has not run yet, because promise callbacks run
        // later.
        stop?.end();
      },
    );
  }

  syncLog(part: DiskPart = 'state'): Promise<void> {
    return new Promise((resolve, reject) => {
      const tookMs = SYNC_MS * this.slowness * (0.5 + this.#logRandom.float()) + this.syncDelayMs;
      this.#afterWrite(part, 0, tookMs, (noSpace) => {
        const error = this.failure ?? noSpace ?? this.syncFailure;
        if (error === undefined) resolve();
        else reject(error);
      });
    });
  }

  flush(done: () => void): void {
    this.#later(FLUSH_MS * this.slowness * this.#logRandom.float(), () => {
      if (this.failure === undefined && this.syncFailure === undefined) done();
    });
  }

  #afterWrite(part: DiskPart, bytes: number, tookMs: number, fn: (noSpace: Error | undefined) => void): void {
    this.#later(tookMs, () => this.holdups.pass(part, bytes, fn));
  }

  /** Runs `fn` on the machine after `tookMs`, unless the machine has crashed by then. */
  #later(tookMs: number, fn: () => void): void {
    const life = this.#life;
    const end = (): void => {
      if (life === this.#life) fn();
    };
    this.#world.after(tookMs, () => this.#run(end));
  }

  /** Resolves after a random delay, like a read on a thread pool, so other operations in flight may overtake it. */
  /** Until the present event and its promise callbacks have run, reads take no time and draw no random number. */
  readInstantly(): void {
    this.#readsInstantly = true;
    queueMicrotask(() => process.nextTick(() => (this.#readsInstantly = false)));
  }

  read<T>(found: T): Promise<T> {
    if (this.#readsInstantly) return Promise.resolve(found);
    return new Promise((resolve) => this.#later(this.#readMs(), () => resolve(found)));
  }

  checkRead(): void {
    if (this.failingReads > 0 && this.#readRandom.float() < this.failingReads)
      throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', syscall: 'read' });
  }

  #readMs(): number {
    const kind = this.#readRandom.float() / this.slowReads;
    const mostMs = kind < SLOWEST_SHARE ? SLOWEST_READ_MS : kind < SLOW_SHARE ? SLOW_READ_MS : READ_MS;
    return (0.05 + 0.95 * this.#readRandom.float()) * mostMs;
  }

  /** Returns the key whose record a read of `key` gets: another key with probability `misdirected`. */
  misdirect(key: string, keys: () => readonly string[]): string {
    if (this.misdirected === 0 || this.#random.float() >= this.misdirected) return key;
    const all = keys();
    const wrong = all[this.#random.below(all.length)] ?? key;
    // Half of the misdirected reads return what is hardest to detect: the same kind of record of another group.
    const alike = this.#random.float() < 0.5 ? all.filter((other) => isAlike(other, key)) : [];
    return alike[this.#random.below(alike.length)] ?? wrong;
  }

  /** Flips a random bit in a stored value, a block file or a log. Returns undefined if it found nothing to damage. */
  flipBit(): Damage | undefined {
    const paths = [...this.#stores]
      .filter(([path, file]) => !path.endsWith(`/${DAMAGED_FOLDER}`) && file.keys().length + file.blocks.files.size > 0)
      .map(([path]) => path);
    for (const [path, files] of this.#logs) if ([...files].some(({ end }) => end > 0)) paths.push(path);
    const path = paths[this.#random.below(paths.length)];
    const file = path === undefined ? undefined : this.#stores.get(path);
    if (path === undefined) return undefined;
    if (file === undefined) return this.#flipBitOfLog(path);
    const mark = (): void => void this.#marked.add(file);
    const keys = file.keys();
    const blocks = [...file.blocks.files].filter(([, { length }]) => length > 0);
    if (blocks.length > 0 && (keys.length === 0 || this.#random.float() < 0.5)) {
      const [name, { length }] = blocks[this.#random.below(blocks.length)] as [string, Buffer];
      return {
        store: path,
        mark,
        repair: file.blocks.flip(name, this.#random.below(length), 1 << this.#random.below(8)),
      };
    }
    const key = keys[this.#random.below(keys.length)];
    if (key === undefined) return undefined;
    const old = file.get(key);
    if (old === undefined || old.length === 0) return undefined;
    const bad = Buffer.from(old);
    const at = this.#random.below(bad.length);
    bad[at] = (bad[at] as number) ^ (1 << this.#random.below(8));
    const put = (from: Uint8Array, to: Uint8Array): void => {
      file.replace(key, from, to);
      this.#open.get(path)?.replace(key, from, to);
    };
    put(old, bad);
    return { store: path, mark, repair: () => put(bad, old) };
  }

  #flipBitOfLog(path: string): Damage {
    const used = [...(this.#logs.get(path) ?? [])].filter(({ end }) => end > 0);
    const segment = used[this.#random.below(used.length)] as SimSegmentData;
    const at = this.#random.below(segment.end);
    return { store: path, repair: segment.flip(at, 1 << this.#random.below(8)) };
  }

  /** The contents of a store, whether synced or not. */
  contents(path: string): ReadonlyMap<string, Uint8Array> {
    return this.#stores.get(path)?.contents() ?? new Map();
  }

  /** The stored bytes of a store's block files. A test may replace them. */
  blockFiles(path: string): Map<string, Buffer> {
    return this.#stores.get(path)?.blocks.files ?? new Map();
  }

  snapshot(): DiskSnapshot {
    return copyOf({ files: this.#files, stores: this.#stores, logs: this.#logs });
  }

  /** Replaces the contents of the disk. No process may be using it. */
  restore(snapshot: DiskSnapshot): void {
    this.reportedTerms.forget();
    ({ files: this.#files, stores: this.#stores, logs: this.#logs } = copyOf(snapshot));
  }

  /** Crashes the node. Unsynced data may be lost if `powerFails`; otherwise only the process dies. */
  crash(powerFails = true): void {
    this.#life++;
    this.holdups.crash();
    for (const store of this.#open.values()) store.die();
    this.#open.clear();
    this.#locks.clear();
    const segments = [...this.#logs.values()].flatMap((files) => [...files]);
    for (const segment of segments) {
      if (powerFails) segment.failPower(() => this.#logRandom.float() < 0.5);
      else segment.endProcess();
    }
    for (const { blocks } of this.#stores.values()) blocks.crash(powerFails, (most) => this.#random.below(most + 1));
    if (!powerFails) return;
    for (const file of this.#stores.values()) file.failPower((most) => this.#random.below(most + 1));
  }

  exists(path: string): Promise<boolean> {
    const inside = (name: string): boolean => name === path || name.startsWith(`${path}/`);
    return Promise.resolve([...this.#files.keys(), ...this.#stores.keys(), ...this.#logs.keys()].some(inside));
  }

  writeFile(path: string, data: Uint8Array): Promise<void> {
    const failure = this.failure ?? this.syncFailure;
    if (failure !== undefined) return Promise.reject(failure);
    this.onData?.(path, data);
    this.#files.set(path, Buffer.from(data));
    return Promise.resolve();
  }

  readFile(path: string): Promise<Uint8Array | undefined> {
    return Promise.resolve(this.#files.get(path));
  }

  remove(path: string): Promise<void> {
    for (const map of [this.#files, this.#stores, this.#logs]) {
      for (const name of map.keys()) if (name === path || name.startsWith(`${path}/`)) map.delete(name);
    }
    return Promise.resolve();
  }

  usedBytes(path: string): Promise<number> {
    const isInside = (name: string): boolean => name === path || name.startsWith(`${path}/`);
    let bytes = 0;
    for (const [name, data] of this.#files) if (isInside(name)) bytes += data.length;
    for (const [name, files] of this.#logs) {
      if (isInside(name)) for (const { length } of files) bytes += length;
    }
    for (const [name, file] of this.#stores) {
      if (!isInside(name)) continue;
      for (const [key, value] of file.contents()) bytes += key.length + value.length;
      for (const { length } of file.blocks.files.values()) bytes += length;
    }
    return Promise.resolve(bytes);
  }
}
