// An in-memory OrderedStore, backed by a simulated file that loses data in a power failure as LevelDB does.

import { fromName, toName } from '../../src/bytes.js';
import { FramedFiles } from '../../src/disk/blocks/framed-files.js';
import { StoreWrites } from '../../src/disk/leveldb/write-order.js';
import { errors } from '../../src/errors.js';
import type { KeyRange, OrderedStore, StoreBatch, StoreIterator, StoreSnapshot } from '../../src/runtime/ports.js';
import type { SimDiskBehaviour } from './disk-behaviour.js';
import { SimRawFiles } from './sim-block-files.js';
import { SortedRecords } from './sorted-records.js';
import type { Op, SimStoreFile } from './store-file.js';

const ENTRIES_AT_ONCE = 5;
/** Number of records per step of a simulated LevelDB compaction. */
const SLICE_RECORDS = 200;

export class SimStore implements OrderedStore {
  readonly path: string;
  readonly files: FramedFiles;
  readonly #file: SimStoreFile;
  readonly #behaviour: SimDiskBehaviour;
  readonly #onClose: () => void;
  readonly #data = new SortedRecords();
  #closed = false;
  #dead = false;
  /** The error of a failed fsync. LevelDB rejects all later writes, because the end of its log is unknown. */
  #broken: Error | undefined;
  readonly #writes: StoreWrites;

  constructor(path: string, file: SimStoreFile, behaviour: SimDiskBehaviour, onClose: () => void) {
    this.path = path;
    this.#file = file;
    this.#behaviour = behaviour;
    this.#onClose = onClose;
    for (const [key, value] of file.contents()) this.#data.set(key, value);
    this.#writes = new StoreWrites(() => this.#syncOlderLog());
    const state = () => (this.#dead ? 'dead' : this.#closed ? 'closed' : 'open');
    this.files = new FramedFiles(new SimRawFiles(path, file.blocks, behaviour, state), this.#writes);
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    this.#behaviour.checkRead?.();
    return this.#read(this.#data, toName(key));
  }

  /** Returns the key's value, or that of another key if the read is misdirected. */
  #read(records: SortedRecords, key: string, value = records.get(key)): Uint8Array | undefined {
    if (value === undefined) return undefined;
    const found = this.#behaviour.misdirect(key, () => records.keys());
    return found === key ? value : records.get(found);
  }

  /** Replaces the key's value `from` with `to`, unless the value has changed meanwhile. */
  replace(key: string, from: Uint8Array, to: Uint8Array): void {
    if (this.#data.get(key) === from) this.#data.set(key, to);
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    // Read the values now: LevelDB reads from a snapshot taken at the call, and ignores writes made before the result
    // arrives.
    return this.#later(keys.map((key) => this.#read(this.#data, toName(key))));
  }

  /** Completes an asynchronous read. */
  #later<T>(found: T): Promise<T> {
    const read = this.#behaviour.read(found);
    try {
      this.#behaviour.checkRead?.();
      return read;
    } catch (error) {
      return read.then(() => Promise.reject(error));
    }
  }

  batch(): StoreBatch {
    const ops: Op[] = [];
    let bytes = 0;
    return {
      put: (key, value) => {
        bytes += key.length + value.length;
        this.#behaviour.onData?.(this.path, value);
        ops.push([toName(key), Buffer.from(value)]);
      },
      del: (key) => {
        ops.push([toName(key), undefined]);
      },
      get length() {
        return ops.length;
      },
      write: ({ sync }) => {
        const write = () => this.#write(ops, bytes, sync);
        return sync ? this.#writes.synced(write) : this.#writes.unsynced(write);
      },
    };
  }

  async #syncOlderLog(): Promise<void> {
    const log = this.#file.olderLog;
    if (log === undefined) return;
    await this.#behaviour.syncLog();
    this.#file.settleOlderLog(log);
  }

  #write(ops: Op[], bytes: number, sync: boolean): Promise<void> {
    // A write of a crashed process never settles. A write to a closed store is a bug, and is rejected.
    if (this.#dead) return new Promise(() => {});
    if (this.#closed) return Promise.reject(new Error(`${this.path} is closed`));
    if (this.#broken !== undefined) return Promise.reject(this.#broken);
    return new Promise((resolve, reject) => {
      this.#behaviour.write(this.path, ops.length, bytes, sync, (outcome, error) => {
        if (this.#dead) return;
        if (this.#closed) return reject(errors.stopped());
        if (error !== undefined) {
          if (outcome === 'unknown') this.#file.write(ops, bytes, false);
          else this.#file.tear();
          if (sync) this.#broken = error;
          reject(error);
          return;
        }
        for (const [key, value] of ops) this.#data.set(key, value);
        const before = this.#file.olderLog;
        this.#file.write(ops, bytes, sync);
        const log = this.#file.olderLog;
        if (log !== undefined && log !== before) this.#behaviour.flush(() => this.#file.settleOlderLog(log));
        resolve();
      });
    });
  }

  iterate(range: KeyRange): StoreIterator {
    return this.#iterate(this.#data.copy(), range);
  }

  snapshot(): StoreSnapshot {
    const records = this.#data.copy();
    return {
      preloaded: (key) => this.#read(records, toName(key)),
      get: async (key) => {
        this.#behaviour.checkRead?.();
        return this.#read(records, toName(key));
      },
      iterate: (range) => this.#iterate(records, range),
      close: () => Promise.resolve(),
    };
  }

  #iterate(records: SortedRecords, range: KeyRange): StoreIterator {
    const entries = records.entries(range);
    return {
      nextMany: (count) => {
        // Return fewer entries than requested, as a real store may. Only an empty result marks the end.
        const part: [Buffer, Buffer][] = [];
        while (part.length < Math.min(count, this.#behaviour.entriesPerRead ?? ENTRIES_AT_ONCE)) {
          const { done, value: entry } = entries.next();
          if (done) break;
          part.push([fromName(entry[0]), Buffer.from(this.#read(records, entry[0], entry[1]) as Uint8Array)]);
        }
        return this.#later(part);
      },
      close: () => Promise.resolve(),
    };
  }

  async clear(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    const batch = this.batch();
    for (const [key] of this.#data.entries({ gte, lt })) batch.del(fromName(key));
    if (batch.length > 0) await batch.write({ sync: false });
  }

  /** As in LevelDB, each slice writes, flushes the memtable and reads its records. It takes time, and fails with the disk. */
  async compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    const slices = 1 + Math.floor([...this.#data.entries({ gte, lt })].length / SLICE_RECORDS);
    for (let slice = 0; slice < slices; slice++) {
      this.#refuseIfClosed();
      await this.batch().write({ sync: false });
      // LevelDB keeps two logs at most.
      await this.#syncOlderLog();
      this.#refuseIfClosed();
      this.#file.switchLog();
      await this.#syncOlderLog();
      await this.#behaviour.read(undefined);
    }
  }

  #refuseIfClosed(): void {
    if (this.#closed && !this.#dead) throw errors.stopped();
  }

  approximateBytes(gte: Uint8Array, lt: Uint8Array): Promise<number> {
    let bytes = 0;
    for (const [key, value] of this.#data.entries({ gte, lt })) bytes += key.length + value.length;
    return Promise.resolve(bytes);
  }

  /** Called when the process crashes. Code that still runs can no longer write to the disk. */
  die(): void {
    this.#closed = true;
    this.#dead = true;
  }

  close(): Promise<void> {
    if (!this.#closed) this.#onClose();
    this.#closed = true;
    return Promise.resolve();
  }
}
