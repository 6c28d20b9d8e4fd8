// What LevelDB keeps of a store: tables, which are on stable storage, and the logs of what is not in tables yet.
//
// A full log is followed by another, and nobody syncs it: a synced write covers its own log only. The older one is
// durable when its contents are in a table, some time later. Until then a power failure may take the end of the older log
// and leave the newer one, each torn at any record (DBImpl::MakeRoomForWrite and CompactMemTable).

import { readableLogs } from '../store-logs.js';

export type Op = readonly [key: string, value: Uint8Array | undefined];

/** Small, so that logs are switched often: LevelDB's hold as much as its write buffer. */
const LOG_BYTES = 3_000;

export function apply(map: Map<string, Uint8Array>, ops: readonly Op[]): void {
  for (const [key, value] of ops) {
    if (value === undefined) map.delete(key);
    else map.set(key, value);
  }
}

export class SimStoreFile {
  readonly #records = new Map<string, Uint8Array>();
  /** Not yet in the records: hardly any run asks for all of them. */
  #batches: Op[][] = [];
  /** Of the batches: how many are on the disk for good, without a gap. */
  #durable = 0;
  /** Where in the batches the newest log begins, and up to where it is synced. */
  #begins = 0;
  #synced = 0;
  #bytes = 0;
  /** Counts logs. */
  #log = 0;
  /** A write was cut short: LevelDB does not find what it puts behind that. */
  #torn = false;

  write(ops: Op[], bytes: number, sync: boolean): void {
    // LevelDB keeps two logs at most: it would wait for the flush.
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

  /** A full disk has cut a write short. */
  tear(): void {
    this.#torn = true;
  }

  /** The log before the newest one, while it is not known to be on stable storage. */
  get olderLog(): number | undefined {
    return this.#durable < this.#begins ? this.#log : undefined;
  }

  /** `log` has been synced, or is in a table. */
  settleOlderLog(log: number): void {
    if (log !== this.olderLog) return;
    this.#durable = this.#begins;
    this.#settle();
  }

  #settle(): void {
    if (this.olderLog === undefined) this.#durable = Math.max(this.#durable, this.#synced);
  }

  /** The power has failed: of what was not synced, each log keeps as many batches as `keep` chooses. */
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

  /** LevelDB writes what it finds in logs to a table when it opens them. */
  open(): void {
    this.#begins = this.#batches.length;
    this.#synced = this.#begins;
    this.#durable = this.#begins;
    this.#bytes = 0;
    this.#torn = false;
  }

  /** Records that are on the disk for good. */
  get #stable(): Map<string, Uint8Array> {
    const count = this.#durable;
    for (const batch of this.#batches.splice(0, count)) apply(this.#records, batch);
    this.#durable = 0;
    this.#begins = Math.max(0, this.#begins - count);
    this.#synced = Math.max(0, this.#synced - count);
    return this.#records;
  }

  /** Keys of records that are on the disk for good. */
  keys(): string[] {
    return [...this.#stable.keys()];
  }

  get(key: string): Uint8Array | undefined {
    return this.#stable.get(key);
  }

  /** Puts `to` in the place of `from`, unless something else stands there by now. */
  replace(key: string, from: Uint8Array, to: Uint8Array): void {
    if (this.#stable.get(key) === from) this.#stable.set(key, to);
  }

  contents(): Map<string, Uint8Array> {
    const all = new Map(this.#stable);
    for (const batch of this.#batches) apply(all, batch);
    return all;
  }
}
