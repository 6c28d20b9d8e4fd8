// Models LevelDB's files: durable tables, and logs of the writes that are not flushed to tables yet.
//
// LevelDB starts a new log without syncing the full one, and a synced write covers only its own log. The older log
// becomes durable later, when it is flushed to a table. Until then a power failure may truncate each of the two logs at
// any record, independently (DBImpl::MakeRoomForWrite and CompactMemTable).

import { readableLogs } from '../../src/disk/leveldb/log-order.js';
import { SimBlockData } from './sim-block-files.js';

export type Op = readonly [key: string, value: Uint8Array | undefined];

/** Small, so that logs are switched often. A real log is as large as LevelDB's write buffer. */
const LOG_BYTES = 3_000;

export function apply(map: Map<string, Uint8Array>, ops: readonly Op[]): void {
  for (const [key, value] of ops) {
    if (value === undefined) map.delete(key);
    else map.set(key, value);
  }
}

export class SimStoreFile {
  readonly blocks = new SimBlockData();
  readonly #records = new Map<string, Uint8Array>();
  /**
   * Batches that are not applied to `#records` yet. They are applied lazily, because few runs read the file's contents.
   */
  #batches: Op[][] = [];
  /** Length of the prefix of `#batches` that is durable. */
  #durable = 0;
  /** Indexes into `#batches`: where the newest log begins, and up to where it is synced. */
  #begins = 0;
  #synced = 0;
  #bytes = 0;
  /** Number of log switches so far. */
  #log = 0;
  /** Whether a write was cut short. LevelDB cannot recover anything that it appends after such a write. */
  #torn = false;

  write(ops: Op[], bytes: number, sync: boolean): void {
    // LevelDB keeps at most two logs: it would wait for the flush before it starts a third.
    if (this.#bytes > LOG_BYTES && this.olderLog === undefined) this.#beginLog();
    this.#bytes += bytes;
    if (this.#torn) return;
    this.#batches.push(ops);
    if (sync) this.#synced = this.#batches.length;
    this.#settle();
  }

  /** Starts a new log before the current one is full, as a manual compaction does. */
  switchLog(): void {
    if (this.olderLog === undefined) this.#beginLog();
  }

  #beginLog(): void {
    this.#begins = this.#batches.length;
    this.#synced = this.#begins;
    this.#bytes = 0;
    this.#log++;
    this.#settle();
  }

  /** Simulates a write that a full disk cut short. */
  tear(): void {
    this.#torn = true;
  }

  /** Identifies the previous log while it is not known to be durable; otherwise undefined. */
  get olderLog(): number | undefined {
    return this.#durable < this.#begins ? this.#log : undefined;
  }

  /** Marks `log` as durable, because it was synced or flushed to a table. */
  settleOlderLog(log: number): void {
    if (log !== this.olderLog) return;
    this.#durable = this.#begins;
    this.#settle();
  }

  #settle(): void {
    if (this.olderLog === undefined) this.#durable = Math.max(this.#durable, this.#synced);
  }

  /** Simulates a power failure. `keep` chooses how many unsynced batches of each log survive. */
  failPower(keep: (most: number) => number): void {
    const olderEnd = this.olderLog === undefined ? this.#begins : this.#durable + keep(this.#begins - this.#durable);
    const from = Math.max(this.#synced, this.#durable);
    const newerEnd = from + keep(this.#batches.length - from);
    const older = this.#batches.slice(0, olderEnd);
    const newer = this.#batches.slice(this.#begins, newerEnd);
    const logs = [
      { first: 0, next: olderEnd },
      { first: newer.length > 0 ? this.#begins : undefined, next: newerEnd },
    ];
    this.#batches = [older, newer].slice(0, readableLogs(logs)).flat();
    this.open();
  }

  /** Makes all batches durable, because LevelDB flushes its logs to a table when it opens. */
  open(): void {
    this.#begins = this.#batches.length;
    this.#synced = this.#begins;
    this.#durable = this.#begins;
    this.#bytes = 0;
    this.#torn = false;
  }

  /** The durable records. */
  get #stable(): Map<string, Uint8Array> {
    const count = this.#durable;
    for (const batch of this.#batches.splice(0, count)) apply(this.#records, batch);
    this.#durable = 0;
    this.#begins = Math.max(0, this.#begins - count);
    this.#synced = Math.max(0, this.#synced - count);
    return this.#records;
  }

  /** The keys of the durable records. */
  keys(): string[] {
    return [...this.#stable.keys()];
  }

  get(key: string): Uint8Array | undefined {
    return this.#stable.get(key);
  }

  /** Replaces the key's value `from` with `to`, unless the value has changed meanwhile. */
  replace(key: string, from: Uint8Array, to: Uint8Array): void {
    if (this.#stable.get(key) === from) this.#stable.set(key, to);
  }

  /** A file with the same contents, all of them durable. */
  copy(): SimStoreFile {
    const copy = new SimStoreFile();
    apply(copy.#records, [...this.contents()]);
    for (const [name, data] of this.blocks.files) copy.blocks.files.set(name, data);
    return copy;
  }

  contents(): Map<string, Uint8Array> {
    const all = new Map(this.#stable);
    for (const batch of this.#batches) apply(all, batch);
    return all;
  }
}
