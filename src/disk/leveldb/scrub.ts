// Verifies the tables of an open LevelDB, and the block files beside it, in the background.
//
// LevelDB does not verify what it merges: it copies a damaged block into a new table with a valid checksum and removes the
// evidence. So the scrub keeps tables open, and verifies each one a last time after LevelDB has unlinked it.

import { fstatSync } from 'node:fs';
import { type FileHandle, open, readdir, unlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isFailedRead } from '../../errors/failed-reads.js';
import { CorruptionError } from '../../errors.js';
import { limits } from '../../limits.js';
import { openFilesMax } from '../../runtime/open-file-limit.js';
import { SerialQueue } from '../../runtime/serial.js';
import { startTimer } from '../../timer.js';
import type { BlockScrub } from '../blocks/block-scrub.js';
import { syncFolder } from '../os/sync.js';
import { unreadableIn } from '../os/unreadable-files.js';
import type { LevelTable } from './defragment.js';
import { damaged, type OpenTable, openTableSync, verifyOpenTable, verifyTable } from './table-format.js';

/** An empty file that records damage in the table with that number, so that it is not forgotten when the table is gone. */
export const DAMAGE_MARKER = /^\d+\.damaged$/;
export const TABLE_FILE = /^\d+\.(?:ldb|sst)$/;

/**
 * An empty file that exists while an open store has tables that were not verified since its start. A damaged table can fail
 * an assertion in LevelDB before the scrub reaches it, at every start. So a start that finds this file verifies all tables.
 */
export const UNVERIFIED_MARKER = 'UNVERIFIED';

/** Never rejects, because a member must also start on a full disk. The marker need not survive a power failure. */
export function markUnverified(folder: string, isUnverified: boolean): Promise<void> {
  const file = join(folder, UNVERIFIED_MARKER);
  return (isUnverified ? writeFile(file, '', { mode: 0o600 }) : unlink(file)).catch(() => {});
}

/** How many tables the scrub of a store may keep open. */
export const scrubbedOpenMax = (): number => Math.floor(openFilesMax() * limits.scrubOpenShareMax);

/** The tables that a start leaves to the scrub. They were opened before LevelDB could compact them. */
export interface UnverifiedTables {
  readonly countMax: number;
  readonly tables: { readonly name: string; readonly size: number; readonly handle: FileHandle }[];
}

export interface ScrubOptions {
  readonly folder: string;
  /** The tables that are complete and in use. */
  readonly liveTables: () => readonly Pick<LevelTable, 'number' | 'size'>[];
  /** How many tables may be kept open. Other tables can be verified only until LevelDB deletes them. */
  readonly openTablesMax: number;
  /** The scrub closes them. */
  readonly unverified?: UnverifiedTables['tables'] | undefined;
  /** A file of LevelDB other than a table that is missing or truncated. */
  readonly missingFile?: () => string | undefined;
  readonly blocks?: BlockScrub;
  /** Called for the first corruption found. After `start` that is repeated, because nobody may be listening yet. */
  readonly onDamage: (error: CorruptionError) => void;
}

const markerOf = (table: string): string => table.replace(/\.\w+$/, '.damaged');

const UNVERIFIED = Number.NEGATIVE_INFINITY;

export interface Tracked {
  readonly size: number;
  handle: OpenTable | undefined;
  /** Set once LevelDB has deleted it and the scrub has verified it a last time, or the scrub is closed. */
  isReleased?: boolean;
  /** The first round in which it could not be read after LevelDB had deleted it. */
  failedRound?: number;
  /** Its modification time in the last round. */
  modifiedMs?: number;
  /** The round in which it was last verified, or first tracked. `UNVERIFIED` if the start left it to the scrub. */
  round: number;
}

export class LevelScrub {
  readonly #options: ScrubOptions;
  /** By file name, the least recently verified first. Only tasks of the queue remove entries. */
  readonly #tables = new Map<string, Tracked>();
  readonly #queue = new SerialQueue();
  /** The descriptor from which a task of the queue is reading. */
  #reading: OpenTable | undefined;
  #round = 0;
  #openCount = 0;
  #timer: ReturnType<typeof startTimer> | undefined;
  #damage: CorruptionError | undefined;
  #tableDamage: CorruptionError | undefined;
  /** Whether the damage has been recorded on disk, as far as possible, and reported. */
  #isReported = false;
  #isClosed = false;
  #hasUnverified: boolean;

  constructor(options: ScrubOptions) {
    this.#options = options;
    for (const { name, ...table } of options.unverified ?? []) this.#tables.set(name, { ...table, round: UNVERIFIED });
    this.#openCount = this.#tables.size;
    this.#hasUnverified = this.#tables.size > 0;
  }

  /** Runs rounds until the scrub is closed, the first one after `delayMs`. */
  start(delayMs = 0): void {
    if (this.#isClosed) return;
    this.#timer = startTimer(delayMs, () => {
      if (this.#isReported) this.#options.onDamage(this.#damage as CorruptionError);
      // Corruption is already reported through `onDamage`. After any other error, such as EMFILE, the next round
      // retries.
      const next = (): void => this.start(limits.scrubRoundMs);
      this.round().then(next, next);
    });
    this.#timer.unref();
  }

  /** Verifies the tables that were merged since the last round, and some live ones. Rejects with CorruptionError. */
  round(): Promise<void> {
    return this.#run(async (names) => {
      this.#round++;
      this.#reportUnmarked(unreadableIn(this.#options.folder));
      await this.#releaseMerged(names);
      this.#track(names);
      await this.#verifyModified();
      this.#checkOtherFiles();
      let bytes = 0;
      for (const [name, table] of [...this.#tables]) {
        const isDue = this.#round - table.round >= limits.scrubRestRounds;
        const bytesMax = table.round === UNVERIFIED ? limits.unverifiedReadBytes : limits.scrubRoundBytes;
        if (!isDue || this.#isClosed || bytes >= bytesMax) break;
        await this.#verify(name, table);
        table.round = this.#round;
        this.#tables.delete(name);
        this.#tables.set(name, table);
        bytes += table.size;
      }
      await this.#unmarkIfVerified();
      const damage = await this.#options.blocks?.round(this.#round, () => this.#isClosed);
      if (damage === undefined) return;
      await this.#report(...damage);
      throw damage[1];
    });
  }

  /** Starts to track a complete table, unless it is tracked. */
  track(name: string, size: number): Tracked {
    const table = this.#tables.get(name) ?? { size, handle: undefined, round: this.#round };
    this.#tables.set(name, table);
    if (table.handle !== undefined || this.#openCount >= this.#options.openTablesMax) return table;
    table.handle = openTableSync(join(this.#options.folder, name));
    if (table.handle !== undefined) this.#openCount++;
    return table;
  }

  /** Records and reports damage that a read has found in a table. */
  found(name: string, error: CorruptionError): void {
    if (this.#tableDamage !== undefined) return;
    this.#tableDamage = error;
    this.#queue.run(() => this.#report(markerOf(name), error)).catch(() => {});
  }

  /** A compaction may have spread the damage of a table to any other. */
  refuseIfTableDamaged(): void {
    if (this.#tableDamage !== undefined) throw this.#tableDamage;
  }

  /** Verifies tables immediately, before a manual compaction rewrites them. Rejects with CorruptionError. */
  verify(tables: readonly Pick<LevelTable, 'number' | 'size'>[]): Promise<void> {
    const sizes = new Map(tables.map(({ number, size }) => [number, size]));
    return this.#run(async (names) => {
      for (const name of names) {
        const size = sizes.get(Number.parseInt(name, 10));
        if (size !== undefined) await this.#verify(name, { size, handle: this.#tables.get(name)?.handle });
      }
    });
  }

  /** Verifies and closes the tables that LevelDB has unlinked, which frees their space. Rejects with CorruptionError. */
  releaseMerged(): Promise<void> {
    return this.#run((names) => this.#releaseMerged(names));
  }

  /** Releases a table that LevelDB has unlinked, unless `verify` throws. Returns false if the scrub is reading the table. */
  releaseNow(table: Tracked, verify: () => void): boolean {
    if (table.handle !== undefined) {
      if (table.handle === this.#reading) return false;
      verify();
    }
    void this.#closeTable(table);
    return true;
  }

  /** Call it after LevelDB is closed, so that its last merge is verified too. Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.releaseMerged().catch(() => {});
    await this.#queue.run(async () => {
      for (const [name, table] of this.#tables) await this.#release(name, table);
      await this.#unmarkIfVerified();
    });
  }

  async #unmarkIfVerified(): Promise<void> {
    if (!this.#hasUnverified || [...this.#tables.values()].some(({ round }) => round === UNVERIFIED)) return;
    this.#hasUnverified = false;
    await markUnverified(this.#options.folder, false);
  }

  /** `task` gets the names of the table files that exist when it starts. */
  #run(task: (names: ReadonlySet<string>) => Promise<void>): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#damage !== undefined) throw this.#damage;
      const before = new Set(this.#tables.keys());
      const listed = (await readdir(this.#options.folder)).filter((name) => TABLE_FILE.test(name));
      // The listing may have missed a table that was created meanwhile.
      await task(new Set([...listed, ...[...this.#tables.keys()].filter((name) => !before.has(name))]));
    });
  }

  #track(names: ReadonlySet<string>): void {
    if (this.#isClosed) return;
    const hasNew = [...names].some((name) => !this.#tables.has(name));
    const sizes = new Map(hasNew ? this.#options.liveTables().map(({ number, size }) => [number, size]) : []);
    for (const name of names) {
      const size = this.#tables.get(name)?.size ?? sizes.get(Number.parseInt(name, 10));
      if (size !== undefined) this.track(name, size);
    }
  }

  /** This damage needs no marker, because every start checks these files. */
  #checkOtherFiles(): void {
    const file = this.#options.missingFile?.();
    if (file !== undefined) this.#reportUnmarked(damaged(file, -1, 'the file is missing or truncated'));
  }

  #reportUnmarked(error: CorruptionError | undefined): void {
    if (error === undefined) return;
    this.#damage = error;
    this.#isReported = true;
    this.#options.onDamage(this.#damage);
    throw this.#damage;
  }

  /** LevelDB never changes a complete table, so another program has written to these. */
  async #verifyModified(): Promise<void> {
    for (const [name, table] of [...this.#tables]) {
      if (table.handle === undefined) continue;
      const { size, mtimeMs } = fstatSync(table.handle.fd);
      if (size !== table.size || mtimeMs !== (table.modifiedMs ?? mtimeMs)) await this.#verify(name, table);
      table.modifiedMs = mtimeMs;
    }
  }

  async #releaseMerged(names: ReadonlySet<string>): Promise<void> {
    const { folder, liveTables } = this.#options;
    const gone = [...this.#tables].filter(([name]) => !names.has(name));
    const live = new Set(gone.length > 0 && !this.#isClosed ? liveTables().map(({ number }) => number) : []);
    for (const [name, table] of gone) {
      if (live.has(Number.parseInt(name, 10)))
        await this.#reportTable(name, damaged(join(folder, name), -1, 'the file is missing'));
      if (table.handle !== undefined) await this.#verifyMerged(name, table);
      await this.#release(name, table);
    }
  }

  /** LevelDB has read the whole table without an error, so it is no damage if the table stays unreadable now. */
  async #verifyMerged(name: string, table: Tracked): Promise<void> {
    await this.#verify(name, table).catch((error: unknown) => {
      table.failedRound ??= this.#round;
      const failedMs = (this.#round - table.failedRound) * limits.scrubRoundMs;
      if (!isFailedRead(error) || failedMs < limits.unreadableAfterMs) throw error;
    });
  }

  #release(name: string, table: Tracked): Promise<void> {
    this.#tables.delete(name);
    return this.#closeTable(table);
  }

  async #closeTable(table: Tracked): Promise<void> {
    const { handle } = table;
    table.isReleased = true;
    table.handle = undefined;
    if (handle === undefined) return;
    this.#openCount--;
    await handle.close().catch(() => {});
  }

  async #verify(name: string, { size, handle }: Pick<Tracked, 'size' | 'handle'>): Promise<void> {
    const file = join(this.#options.folder, name);
    this.#reading = handle;
    try {
      await (handle === undefined ? verifyTable(file, size) : verifyOpenTable(handle, file, size));
    } catch (error) {
      // LevelDB has merged and deleted the table since the folder was listed.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
      if (error instanceof CorruptionError) await this.#reportTable(name, error);
      throw error;
    } finally {
      this.#reading = undefined;
    }
  }

  async #reportTable(name: string, error: CorruptionError): Promise<never> {
    this.#tableDamage ??= error;
    await this.#report(markerOf(name), error);
    throw error;
  }

  /** `marker` is relative to the store's folder. */
  async #report(marker: string, error: CorruptionError): Promise<void> {
    const { folder, onDamage } = this.#options;
    this.#damage = error;
    // Write the marker first, because `onDamage` ends the process. The member must stop even if the marker cannot be
    // written.
    const path = join(folder, marker);
    await open(path, 'w', 0o600)
      .then((file) => file.close())
      .then(() => syncFolder(dirname(path)))
      .catch(() => {});
    this.#isReported = true;
    onDamage(error);
  }
}
