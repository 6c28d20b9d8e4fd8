// An in-memory OrderedStore, backed by a simulated file that loses data in a power failure as LevelDB does.

import { fromName, toName } from '../../src/bytes.js';
import { FramedFiles } from '../../src/disk/blocks/framed-files.js';
import { StoreWrites } from '../../src/disk/leveldb/write-order.js';
import { search } from '../../src/disk/sorted-names.js';
import { errors } from '../../src/errors.js';
import type { KeyRange, OrderedStore, StoreBatch, StoreIterator, StoreSnapshot } from '../../src/runtime/ports.js';
import type { SimDiskBehaviour } from './disk-behaviour.js';
import { SimRawFiles } from './sim-block-files.js';
import { apply, type Op, type SimStoreFile } from './store-file.js';

const ENTRIES_AT_ONCE = 5;
/** After a batch with more operations than this, the keys are sorted again instead of being inserted one by one. */
const INSERTED_MAX = 64;

/** Number of records per step of a simulated LevelDB compaction. */
const SLICE_RECORDS = 200;

type Before = Map<string, Uint8Array | undefined>;

export class SimStore implements OrderedStore {
  readonly path: string;
  readonly files: FramedFiles;
  readonly #file: SimStoreFile;
  readonly #behaviour: SimDiskBehaviour;
  readonly #onClose: () => void;
  #data: Map<string, Uint8Array>;
  #sorted: string[] | undefined;
  /** For each open snapshot, the old values of the keys that have changed since it was taken. */
  readonly #snapshots = new Set<Before>();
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
    this.#data = file.contents();
    this.#writes = new StoreWrites(() => this.#syncOlderLog());
    const state = () => (this.#dead ? 'dead' : this.#closed ? 'closed' : 'open');
    this.files = new FramedFiles(new SimRawFiles(path, file.blocks, behaviour, state), this.#writes);
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#read(toName(key));
  }

  #read(key: string): Uint8Array | undefined {
    const value = this.#data.get(key);
    if (value === undefined) return undefined;
    return this.#data.get(this.#behaviour.misdirect(key, () => this.#keys())) ?? value;
  }

  /** Replaces the key's value `from` with `to`, unless the value has changed meanwhile. */
  replace(key: string, from: Uint8Array, to: Uint8Array): void {
    if (this.#data.get(key) === from) this.#data.set(key, to);
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    // Read the values now: LevelDB reads from a snapshot taken at the call, and ignores writes made before the result
    // arrives.
    return this.#behaviour.read(keys.map((key) => this.getSync(key)));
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
        this.#apply(ops);
        const before = this.#file.olderLog;
        this.#file.write(ops, bytes, sync);
        const log = this.#file.olderLog;
        if (log !== undefined && log !== before) this.#behaviour.flush(() => this.#file.settleOlderLog(log));
        resolve();
      });
    });
  }

  iterate(range: KeyRange): StoreIterator {
    return iterateOver((key) => this.#read(key), this.#keys(), range, this.#behaviour);
  }

  snapshot(): StoreSnapshot {
    /** The values that changed keys had when the snapshot was taken. */
    const before: Before = new Map();
    this.#snapshots.add(before);
    const valueThen = (key: string): Uint8Array | undefined =>
      before.has(key) ? before.get(key) : this.#data.get(key);
    const read = (key: string): Uint8Array | undefined => {
      const value = valueThen(key);
      return value && (valueThen(this.#behaviour.misdirect(key, () => this.#keys())) ?? value);
    };
    return {
      preloaded: (key) => read(toName(key)),
      get: async (key) => read(toName(key)),
      iterate: (range) => iterateOver(read, this.#keysBefore(before), range, this.#behaviour),
      close: () => {
        this.#snapshots.delete(before);
        return Promise.resolve();
      },
    };
  }

  #keysBefore(before: Before): readonly string[] {
    if (before.size === 0) return this.#keys();
    const keys = this.#keys().filter((key) => !before.has(key));
    for (const [key, value] of before) if (value !== undefined) keys.push(key);
    return keys.sort();
  }

  #apply(ops: readonly Op[]): void {
    for (const before of this.#snapshots) {
      for (const [key] of ops) if (!before.has(key)) before.set(key, this.#data.get(key));
    }
    const sorted = this.#sorted;
    // After a large batch the keys are sorted lazily; the keys of a small batch are inserted in place.
    if (ops.length > INSERTED_MAX) this.#sorted = undefined;
    else if (sorted !== undefined) for (const [key, value] of ops) place(sorted, key, value !== undefined);
    apply(this.#data, ops);
  }

  #keys(): readonly string[] {
    this.#sorted ??= [...this.#data.keys()].sort();
    return this.#sorted;
  }

  async clear(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    const batch = this.batch();
    for (const key of inRange(this.#keys(), { gte, lt })) batch.del(fromName(key));
    if (batch.length > 0) await batch.write({ sync: false });
  }

  /** As in LevelDB, each slice writes, flushes the memtable and reads its records. It takes time, and fails with the disk. */
  async compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    const slices = 1 + Math.floor(inRange(this.#keys(), { gte, lt }).length / SLICE_RECORDS);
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
    for (const key of inRange(this.#keys(), { gte, lt })) bytes += key.length + (this.#data.get(key)?.length ?? 0);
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

/** Inserts `key` into the sorted `keys`, or removes it if `present` is false. */
function place(keys: string[], key: string, present: boolean): void {
  const at = search(keys, key, false);
  if (keys[at] === key) {
    if (!present) keys.splice(at, 1);
  } else if (present) keys.splice(at, 0, key);
}

function inRange(keys: readonly string[], range: KeyRange): string[] {
  let [from, to] = [0, keys.length];
  if (range.gte !== undefined) from = Math.max(from, search(keys, toName(range.gte), false));
  if (range.gt !== undefined) from = Math.max(from, search(keys, toName(range.gt), true));
  if (range.lt !== undefined) to = Math.min(to, search(keys, toName(range.lt), false));
  if (range.lte !== undefined) to = Math.min(to, search(keys, toName(range.lte), true));
  if (to <= from) return [];
  const count = Math.min(range.limit ?? Number.POSITIVE_INFINITY, to - from);
  return range.reverse === true ? keys.slice(to - count, to).reverse() : keys.slice(from, from + count);
}

function iterateOver(
  read: (key: string) => Uint8Array | undefined,
  keys: readonly string[],
  range: KeyRange,
  behaviour: SimDiskBehaviour,
): StoreIterator {
  // Values are taken now: the iterator does not see later writes.
  const entries = inRange(keys, range).map((key): [string, Uint8Array] => [key, read(key) as Uint8Array]);
  let at = 0;
  return {
    nextMany: (count) => {
      // Return fewer entries than requested, as a real store may. Only an empty result marks the end.
      const part = entries.slice(at, at + Math.min(count, ENTRIES_AT_ONCE));
      at += part.length;
      return behaviour.read(part.map(([key, value]) => [fromName(key), Buffer.from(value)]));
    },
    close: () => Promise.resolve(),
  };
}
