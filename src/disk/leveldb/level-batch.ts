// Write batches of one LevelDB.
//
// They call the methods that classic-level implements for abstract-level (`_put`, `_del`, `_write`, `_clear`). The public
// ones build an options object for each record, which costs more than the binding's work, and cannot reuse a batch or
// keep it while LevelDB is reopened.
// level-batch.test.ts checks what this file assumes about them.

import { asBuffer } from '../../bytes.js';
import { errors } from '../../errors.js';
import type { StoreBatch } from '../../runtime/ports.js';
import { flushDriveCache } from '../os/sync.js';
import { SYNC_MARK } from './log-format.js';
import type { Db } from './pinned.js';
import type { StoreWrites } from './write-order.js';

interface NativeBatch {
  _put(key: Buffer, value: Buffer): void;
  _del(key: Buffer): void;
  _clear(): void;
  _write(options: { readonly sync: boolean }): Promise<void>;
  close(): Promise<void>;
}

/** A reused batch keeps its largest allocation, so only this many are kept, and none that held more than this. */
const IDLE_MAX = 2;
const REUSED_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Reuses native batches. The binding frees their memory, which V8 does not see, only on garbage collection, and a new
 * one copies its content whenever it grows.
 */
export class NativeBatches {
  readonly db: Db;
  readonly #idle: NativeBatch[] = [];

  constructor(db: Db) {
    this.db = db;
  }

  take(): NativeBatch {
    return this.#idle.pop() ?? (this.db as unknown as { _chainedBatch(): NativeBatch })._chainedBatch();
  }

  /** Writes a batch of `bytes` bytes. The caller must not use it afterwards. */
  async write(batch: NativeBatch, bytes: number, sync: boolean): Promise<void> {
    // The binding does not check this, and would write to a database that it has freed.
    if (this.db.status !== 'open') throw errors.stopped();
    await batch._write({ sync });
    if (bytes > REUSED_BYTES_MAX || this.#idle.length === IDLE_MAX) return batch.close();
    batch._clear();
    this.#idle.push(batch);
  }
}

/** Schedules a write on the thread pool, immediately or once a thread and space for its `bytes` are free. */
export type Pace = (write: () => Promise<void>, bytes: number) => Promise<void>;

export class LevelBatch implements StoreBatch {
  readonly #natives: NativeBatches;
  /** Taken at the first operation, because an idle group holds an empty batch for long. */
  #native: NativeBatch | undefined;
  #bytes = 0;
  readonly #writes: StoreWrites;
  readonly #sync: boolean;
  readonly #pace: Pace;
  length = 0;

  constructor(natives: NativeBatches, writes: StoreWrites, sync: boolean, pace: Pace) {
    this.#natives = natives;
    this.#writes = writes;
    this.#sync = sync;
    this.#pace = pace;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#add(key.length + value.length)._put(asBuffer(key), asBuffer(value));
  }

  del(key: Uint8Array): void {
    this.#add(key.length)._del(asBuffer(key));
  }

  #add(bytes: number): NativeBatch {
    this.#native ??= this.#natives.take();
    this.#bytes += bytes;
    this.length++;
    return this.#native;
  }

  write(options: { readonly sync: boolean }): Promise<void> {
    const sync = options.sync && this.#sync;
    if (sync) this.del(SYNC_MARK);
    const native = this.#native;
    // Another batch may get the native one next, so a late `put` must not reach it.
    this.#native = undefined;
    const write = async (): Promise<void> => native && this.#natives.write(native, this.#bytes, sync);
    if (!sync) return this.#pace(() => this.#writes.unsynced(write), this.#bytes);
    const synced = (): Promise<void> => write().then(() => flushDriveCache(this.#natives.db.location));
    return this.#pace(() => this.#writes.synced(synced), this.#bytes);
  }
}
