// LevelDB does two kinds of work at times when they stall requests. While a store receives writes, this class does them
// in the background:
//
// - LevelDB does not sync its log, so the kernel flushes many MiB at once, and Raft log writes queue behind them. So a
//   slowly growing log is synced in pieces. A fast-growing log is left alone, because it may be deleted before the
//   kernel flushes it.
// - LevelDB deletes files while it holds the mutex that the event loop takes for each read. If a file is kept open
//   here, deleting it removes only the name, and its blocks are freed when it is closed here.

import { type FileHandle, open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { startTimer } from '../../timer.js';
import { backgroundWrites } from '../os/thread-pool.js';

const POLL_MS = 1_000;
/** After this many polls without a write, all files are closed and polling stops. */
const IDLE_POLLS = 10;
/**
 * Number of table files kept open, so that LevelDB can delete them quickly. The newest are chosen, because they are
 * compacted first.
 */
const TABLES_MAX = 128;
/**
 * Below this open-file limit no tables are kept open: LevelDB, which opens up to 1,000, may need the whole fifth of the
 * limit that client connections leave free.
 */
const OPEN_FILES_MIN = 8_192;
const PIECE_BYTES = { min: 256 * 1024, max: 2 * 1024 * 1024 };

export const heldTablesMax = (openFiles: number): number => (openFiles < OPEN_FILES_MIN ? 0 : TABLES_MAX);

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
  #pollsLeft = 0;
  /** Set from when a poll is scheduled until that poll has finished. */
  #timer: ReturnType<typeof startTimer> | undefined;
  #polling: Promise<void> = Promise.resolve();
  #syncing: Promise<void> = Promise.resolve();
  #isClosed = false;

  /** If `sync` is false, nothing is synced. `openFiles` is the process's open-file limit. */
  constructor(folder: string, sync: boolean, openFiles: number) {
    this.#folder = folder;
    this.#sync = sync;
    this.#tablesMax = heldTablesMax(openFiles);
  }

  /** Called on every write to the store, to start or prolong polling. */
  written(): void {
    this.#pollsLeft = IDLE_POLLS;
    if (this.#timer === undefined) this.#schedulePoll();
  }

  /** Rejects permanently once a background sync has failed, because the kernel may report such a failure only once. */
  checkSyncs(): Promise<void> {
    return this.#syncing;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#polling;
    await this.#keep([]);
  }

  #schedulePoll(): void {
    if (this.#isClosed) return;
    this.#timer = startTimer(POLL_MS, () => {
      this.#polling = this.poll().then(() => {
        this.#timer = undefined;
        if (this.#pollsLeft > 0) this.#schedulePoll();
      });
    });
    this.#timer.unref();
  }

  /**
   * Polls the folder once. Calls must not overlap. Never rejects: if a step fails, LevelDB and the kernel do that work
   * as usual.
   */
  async poll(): Promise<void> {
    const names = --this.#pollsLeft > 0 ? await readdir(this.#folder).catch(() => []) : [];
    const logs = names.filter(isLog).sort(newestFirst);
    await this.#keep([...logs, ...names.filter(isTable).sort(newestFirst).slice(0, this.#tablesMax)]);
    const [log] = logs;
    if (this.#sync && log !== undefined) await this.#syncPiece(log).catch(() => {});
  }

  /** Keeps exactly these files open. Works sequentially, so that it occupies only one thread of the pool. */
  async #keep(names: readonly string[]): Promise<void> {
    for (const [name, file] of this.#open) {
      if (names.includes(name)) continue;
      this.#open.delete(name);
      await backgroundWrites.run(() => file.close()).catch(() => {});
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
    // When a log is first seen, its growth rate is unknown.
    if (this.#log.name !== name) {
      this.#log = { name, synced: 0 };
      return;
    }
    const { size } = await file.stat();
    const piece = size - this.#log.synced;
    if (piece < PIECE_BYTES.min || piece > PIECE_BYTES.max) return;
    this.#log.synced = size;
    // `#syncing` is extended only once the sync has one of the limited `backgroundWrites` slots. A write that awaits
    // `checkSyncs` holds a slot itself, and could deadlock if it waited for a sync that still needs one.
    await backgroundWrites.run(() => {
      this.#syncing = this.#syncing.then(() => file.datasync());
      return this.#syncing;
    });
  }
}
