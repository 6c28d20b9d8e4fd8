// The node's Raft log of all groups. Writes of all groups go out together: one write in flight, and whatever is queued
// meanwhile is the next batch, with one sync if any part of it asks for one (group commit).

import { errors, InvariantViolation } from '../errors.js';
import { limits } from '../limits.js';
import type { Clock, DiskLog, Runtime, Timers } from '../runtime/ports.js';
import { coalesced } from '../runtime/serial.js';
import { CleaningPace, STEP_BYTES } from './cleaning-pace.js';
import { takeOver } from './earlier-log.js';
import { EntryCache } from './entry-cache.js';
import { type Fill, StoredGroupLog } from './group-log.js';
import { LogCleaner } from './log-cleaner.js';
import { Owner, RecordWriter } from './log-records.js';
import { StoredGroups } from './stored-groups.js';
import type { GroupLog } from './types.js';

/** A batch takes no further write from here on: an entry is read with all of its batch. */
const BATCH_BYTES = 1024 * 1024;
/** Batches that were read last: who needs old entries needs many, one after the other. */
const READ_BATCHES = 4;

/** Without timers the log is cleaned without pauses. */
type Time = Pick<Runtime, 'clock'> & { readonly timers?: Pick<Timers, 'after'> };

/**
 * `recentBytesMax`: of entries that are kept in memory, all groups together. Rejects with CorruptionError or ConfigError
 * when the folder can not be trusted or used.
 */
export async function openLogStore(
  runtime: Pick<Runtime, 'disk'> & Time,
  path: string,
  recentBytesMax: number = limits.logCacheBytesMax,
): Promise<LogStore> {
  const groups = new StoredGroups();
  const log = await runtime.disk.openLog(path, (data, batch) => groups.replay(data, batch));
  try {
    await takeOver(runtime.disk, path, log, groups);
  } catch (error) {
    await log.close();
    throw error;
  }
  return new LogStore(log, groups, runtime, new EntryCache(recentBytesMax));
}

interface Queued {
  readonly fill: Fill;
  readonly sync: boolean;
  readonly done: () => void;
}

export class LogStore {
  readonly path: string;
  readonly #log: DiskLog;
  readonly #groups: StoredGroups;
  readonly #clock: Clock;
  readonly #cache: EntryCache;
  readonly #cleaner: LogCleaner;
  readonly #pace: CleaningPace;
  readonly #writer = new RecordWriter();
  #queue: Queued[] = [];
  /** What the write under way consists of. */
  #writing: Queued[] = [];
  /** Its number; 0 when there is none. */
  #batch = 0;
  /** Its bytes that the cleaner wrote. */
  #cleanedBytes = 0;
  #isRunning = false;
  #isClosing = false;
  #startedMs = 0;
  /** Newest first. */
  #read: (readonly [batch: number, data: Uint8Array])[] = [];
  #failure: Error | undefined;
  #onFailure: ((error: Error) => void) | undefined;
  #onSynced: ((ms: number) => void) | undefined;
  #onIdle: (() => void)[] = [];
  /** No file holds a batch under an older data key. After a restart nothing is known but that the first key has no predecessor. */
  #oldestKeyId = 1;
  /** Rejects the re-encryption that is running, when a write fails. */
  #interrupt: ((error: Error) => void) | undefined;

  constructor(log: DiskLog, groups: StoredGroups, { clock, timers }: Time, cache: EntryCache) {
    this.path = log.path;
    this.#log = log;
    this.#groups = groups;
    this.#clock = clock;
    this.#cache = cache;
    this.#cleaner = new LogCleaner(log, groups.places, groups.live);
    // The cleaner looks at the log between two batches only.
    this.#pace = new CleaningPace(timers, () => this.#isRunning || this.#clean(0));
  }

  /** Those that the log holds something of. */
  get groups(): readonly number[] {
    return [...this.#groups.places.keys()];
  }

  /** Opens a group's log, checking that it is whole and contiguous. */
  async openGroup(group: number): Promise<GroupLog> {
    return new StoredGroupLog(group, this, this.#groups.take(group), this.#cache);
  }

  openAll(): Promise<GroupLog[]> {
    return Promise.all(this.groups.map((group) => this.openGroup(group)));
  }

  /** Gives a new log its first batch, so that from now on a folder without one means a lost log. Call it before `onFailure`. */
  async establish(): Promise<void> {
    if (this.#log.next > 1) return;
    await new Promise<void>((resolve, reject) => {
      this.onFailure(reject);
      this.submit((writer) => writer.owner(Owner.whole), true, resolve);
    });
  }

  /**
   * Rewrites the log if the data key has changed, and removes its previous files. When it resolves, no file holds a batch under
   * a key older than the one that was current at the call. Writes continue meanwhile.
   */
  readonly reencrypt = coalesced(async (): Promise<void> => {
    const { keyId = 1 } = this.#log;
    if (keyId === this.#oldestKeyId) return;
    if (this.#isClosing || this.#failure !== undefined) throw errors.stopped();
    await new Promise<void>((resolve, reject) => {
      this.#interrupt = reject;
      // A fill runs between two batches.
      const start: Fill = (writer, batch) => {
        writer.owner(Owner.whole);
        this.#log.retire((error) => (error === undefined ? resolve() : reject(error)));
        this.#cleaner.force(batch);
      };
      this.submit(start, true, () => {});
    });
    this.#oldestKeyId = keyId;
  });

  /** A write failed: the node must stop. */
  onFailure(fn: (error: Error) => void): void {
    this.#onFailure = fn;
  }

  /** Called with the duration of each synced write. */
  onSynced(fn: (ms: number) => void): void {
    this.#onSynced = fn;
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.#pace.stop();
    if (this.#isRunning) await new Promise<void>((idle) => this.#onIdle.push(idle));
    // Whatever still comes in from others finds the log closed: that is no failure of it.
    this.#onFailure = undefined;
    this.#failure ??= new InvariantViolation(`${this.path} is closed`);
    await this.#log.close();
  }

  /** `fill` runs when the batch is put together, in the order of the calls; `done` when it is written, never after a failure. */
  submit(fill: Fill, sync: boolean, done: () => void): void {
    if (this.#failure !== undefined) return;
    this.#queue.push({ fill, sync, done });
    if (this.#isRunning) return;
    this.#isRunning = true;
    // What other groups submit in this turn goes with it.
    queueMicrotask(this.#write);
  }

  readonly #write = (): void => {
    const writer = this.#writer;
    writer.reset();
    this.#cleanedBytes = 0;
    const batch = this.#log.next;
    let taken = 0;
    let sync = false;
    try {
      for (const queued of this.#queue) {
        if (writer.length >= BATCH_BYTES) break;
        queued.fill(writer, batch);
        sync ||= queued.sync;
        taken++;
      }
    } catch (error) {
      return this.#fail(error);
    }
    this.#writing = this.#queue;
    this.#queue = taken === this.#writing.length ? [] : this.#writing.splice(taken);
    this.#startedMs = this.#clock.monotonicMs();
    // A synced one stands for what was written before, too.
    if (writer.length === 0 && !sync) return queueMicrotask(() => this.#written(false));
    this.#batch = batch;
    this.#log.append(writer.data, sync, (error) => {
      if (error !== undefined) return this.#fail(error);
      this.#written(sync);
    });
  };

  #written(sync: boolean): void {
    if (sync) this.#onSynced?.(this.#clock.monotonicMs() - this.#startedMs);
    const written = this.#writing;
    const bytes = this.#writer.length - this.#cleanedBytes;
    this.#writing = [];
    this.#batch = 0;
    for (const { done } of written) done();
    this.#clean(bytes);
    if (this.#queue.length > 0) this.#write();
    else this.#rest();
  }

  /** `written`: bytes, by groups. */
  #clean(written: number): void {
    const { isForced } = this.#cleaner;
    if (this.#isClosing || this.#failure !== undefined || !this.#cleaner.isDue()) return;
    // An operator waits for a forced rewrite, so it takes no pauses.
    const bytes = Math.max(this.#pace.step(written), isForced ? STEP_BYTES : 0);
    if (bytes === 0) return;
    const fill: Fill = (writer, batch) => {
      const before = writer.length;
      this.#cleaner.fill(writer, batch, bytes);
      this.#cleanedBytes += writer.length - before;
    };
    this.submit(fill, true, () => {});
  }

  #rest(): void {
    this.#isRunning = false;
    for (const idle of this.#onIdle.splice(0)) idle();
  }

  /** After a failed sync nobody knows what is on disk: nothing more is reported as written. */
  #fail(error: unknown): void {
    this.#failure = error instanceof Error ? error : new InvariantViolation(String(error));
    this.#queue = [];
    this.#interrupt?.(this.#failure);
    this.#onFailure?.(this.#failure);
    this.#rest();
  }

  /** A batch that has been put together. */
  read(batch: number): Uint8Array {
    const known = this.#read.find(([number]) => number === batch);
    if (known !== undefined) return known[1];
    // What is on its way has been moved there, and is gone from where it was.
    if (batch === this.#batch) return Buffer.from(this.#writer.data);
    const data = this.#log.read(batch);
    this.#read = [[batch, data] as const, ...this.#read.slice(0, READ_BATCHES - 1)];
    return data;
  }
}
