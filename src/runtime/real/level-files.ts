// LevelDB leaves two kinds of work to moments when everybody waits for it. While a store is written, they are done beside it:
//
// - It does not sync its log, so the system writes many MiB of it at once, and the Raft log's writes wait behind them. A log that
//   grows slowly is synced in pieces. One that outgrows a piece is left alone: it may be removed before the system comes to it.
// - It removes files while it holds the lock that the event loop takes for each read. Of a file that is open only the name goes
//   then: its blocks are given back when it is closed here.

import { type FileHandle, open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { startTimer } from '../../timer.js';
import { patientWrites } from './pool.js';

const LOOK_MS = 1_000;
/** After so many looks without a write all files are closed, and nothing wakes the process any more. */
const QUIET_LOOKS = 10;
/** The newest ones, which are the first to be merged. */
const TABLES_MAX = 128;
/** Of a lower limit, the fifth that clients leave to the tables may all be LevelDB's, which opens 1,000 at most. */
const OPEN_FILES_MIN = 8_192;
const PIECE_BYTES = { min: 256 * 1024, max: 2 * 1024 * 1024 };

const isLog = (name: string): boolean => /^\d+\.log$/.test(name);
const isTable = (name: string): boolean => /^\d+\.ldb$/.test(name);
const newestFirst = (a: string, b: string): number => Number.parseInt(b, 10) - Number.parseInt(a, 10);

export class LevelFiles {
  readonly #folder: string;
  readonly #sync: boolean;
  readonly #tablesMax: number;
  readonly #open = new Map<string, FileHandle>();
  /** The newest log, and its length when it was last synced. */
  #log = { name: '', synced: 0 };
  #looksLeft = 0;
  /** Until the look that it begins is over. */
  #timer: ReturnType<typeof startTimer> | undefined;
  #looking: Promise<void> = Promise.resolve();
  #syncing: Promise<void> = Promise.resolve();
  #isClosed = false;

  /** `sync` false: nothing is synced. `openFiles`: how many the process may have. */
  constructor(folder: string, sync: boolean, openFiles: number) {
    this.#folder = folder;
    this.#sync = sync;
    this.#tablesMax = openFiles < OPEN_FILES_MIN ? 0 : TABLES_MAX;
  }

  /** The store is being written. */
  written(): void {
    this.#looksLeft = QUIET_LOOKS;
    if (this.#timer === undefined) this.#lookLater();
  }

  /** Rejects from the first sync on that has failed: the system need not tell of that a second time. */
  checkSyncs(): Promise<void> {
    return this.#syncing;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#looking;
    await this.#keep([]);
  }

  #lookLater(): void {
    if (this.#isClosed) return;
    this.#timer = startTimer(LOOK_MS, () => {
      this.#looking = this.look().then(() => {
        this.#timer = undefined;
        if (this.#looksLeft > 0) this.#lookLater();
      });
    });
    this.#timer.unref();
  }

  /** One at a time. Never rejects: what can not be done here, LevelDB and the system do as they would have. */
  async look(): Promise<void> {
    const names = --this.#looksLeft > 0 ? await readdir(this.#folder).catch(() => []) : [];
    const logs = names.filter(isLog).sort(newestFirst);
    await this.#keep([...logs, ...names.filter(isTable).sort(newestFirst).slice(0, this.#tablesMax)]);
    const [log] = logs;
    if (this.#sync && log !== undefined) await this.#syncPiece(log).catch(() => {});
  }

  /** One after the other, so that it takes one thread of the pool. */
  async #keep(names: readonly string[]): Promise<void> {
    for (const [name, file] of this.#open) {
      if (names.includes(name)) continue;
      this.#open.delete(name);
      await patientWrites.run(() => file.close()).catch(() => {});
    }
    for (const name of names) {
      if (this.#open.has(name)) continue;
      const file = await open(join(this.#folder, name), isLog(name) ? 'r+' : 'r').catch(() => undefined);
      if (file !== undefined) this.#open.set(name, file);
    }
  }

  async #syncPiece(name: string): Promise<void> {
    const file = this.#open.get(name);
    if (file === undefined) return;
    // At the first look it is not known how quickly it grows.
    if (this.#log.name !== name) {
      this.#log = { name, synced: 0 };
      return;
    }
    const { size } = await file.stat();
    const piece = size - this.#log.synced;
    if (piece < PIECE_BYTES.min || piece > PIECE_BYTES.max) return;
    this.#log.synced = size;
    // A write that asks for `checkSyncs` has a place in that lane: it must not wait for one who waits for a place.
    await patientWrites.run(() => {
      this.#syncing = this.#syncing.then(() => file.datasync());
      return this.#syncing;
    });
  }
}
