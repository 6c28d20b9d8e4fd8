// The node's write-ahead log, which holds the Raft logs of all groups. It uses group commit: one write is in flight,
// and everything that is queued meanwhile forms the next batch, with one sync if any part requests it.

import { CorruptionError, DAMAGE_REMEDY, errors, InvariantViolation, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { Clock, DiskLog, Runtime, Timers } from '../runtime/ports.js';
import { coalesced } from '../runtime/serial.js';
import { CleaningPace, STEP_BYTES } from './cleaning-pace.js';
import { EntryCache } from './entry-cache.js';
import { type Fill, StoredGroupLog } from './group-log.js';
import { LogCleaner } from './log-cleaner.js';
import { Owner, RecordWriter } from './log-records.js';
import type { GroupLog, WriteProgress } from './storage-types.js';
import { StoredGroups } from './stored-groups.js';

/** Without timers the log is cleaned without pauses. */
type Time = Pick<Runtime, 'clock'> & { readonly timers?: Pick<Timers, 'after'> };

/**
 * `recentBytesMax` limits the entry cache of all groups together. Rejects with CorruptionError or ConfigError if the
 * folder is damaged or unusable.
 */
export async function openLogStore(
  runtime: Pick<Runtime, 'disk'> & Time,
  path: string,
  recentBytesMax: number = limits.logCacheBytesMax,
): Promise<LogStore> {
  invariant(!(await runtime.disk.hasStore(path)), `${path} is opened before its migration`);
  const groups = new StoredGroups();
  const log = await runtime.disk.openLog(path, (data, batch) => groups.replay(data, batch));
  // The migration of a LevelDB log has made this one authoritative, unless that LevelDB is gone. [compat:data]
  if (!groups.isInForce && log.next > 1) {
    await log.close();
    throw new CorruptionError(path, -1, 'the log that was converted for an earlier release is missing', DAMAGE_REMEDY);
  }
  return new LogStore(log, groups, runtime, new EntryCache(recentBytesMax));
}

interface Queued {
  readonly fill: Fill;
  readonly sync: boolean;
  readonly done: () => void;
}

export class LogStore implements WriteProgress {
  readonly path: string;
  steps = 0;
  /** Bytes of the records that this process has written, including those that the cleaner has moved. */
  writtenBytes = 0;
  readonly #log: DiskLog;
  readonly #groups: StoredGroups;
  readonly #clock: Clock;
  readonly #cache: EntryCache;
  readonly #cleaner: LogCleaner;
  readonly #pace: CleaningPace;
  readonly #writer = new RecordWriter();
  #queue: Queued[] = [];
  /** The submissions that make up the batch in flight. */
  #writing: Queued[] = [];
  /** The number of the batch in flight, or 0 if there is none. */
  #batch = 0;
  /** Bytes that the cleaner contributed to the batch in flight. */
  #cleanedBytes = 0;
  #isRunning = false;
  #isClosing = false;
  #startedMs = 0;
  /** Cache of recently read batches, most recent first. */
  #read: (readonly [batch: number, data: Uint8Array])[] = [];
  #failure: Error | undefined;
  #onFailure: ((error: Error) => void) | undefined;
  #onSynced: ((ms: number) => void) | undefined;
  #onIdle: (() => void)[] = [];
  /**
   * No file holds a batch encrypted with a data key older than this. It is not persisted, so after a restart it is the
   * first key.
   */
  #oldestKeyId = 1;
  /** Rejects the running rewrite. Called when a write fails. */
  #interrupt: ((error: Error) => void) | undefined;

  constructor(log: DiskLog, groups: StoredGroups, { clock, timers }: Time, cache: EntryCache) {
    this.path = log.path;
    this.#log = log;
    this.#groups = groups;
    this.#clock = clock;
    this.#cache = cache;
    this.#cleaner = new LogCleaner(log, groups.places, groups.live);
    // The cleaner may inspect the log only between two batches.
    this.#pace = new CleaningPace(timers, () => this.#isRunning || this.#clean(0));
  }

  /** The groups that have records in the log. */
  get groups(): readonly number[] {
    return [...this.#groups.places.keys()];
  }

  /** What the log gives back when its disk runs short. Its files also hold records that no group keeps any more. */
  get reclaimableBytes(): number {
    return Math.max(0, Math.max(this.liveBytes, this.#cleaner.removableBytes) - limits.logBytesMin);
  }

  /** Bytes of the records that the groups still keep. */
  get liveBytes(): number {
    return this.#groups.live.bytes;
  }

  /** Opens a group's log, and checks that it is complete and contiguous. */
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

  /** Like `rewrite`, but only if the data key has changed. */
  async reencrypt(): Promise<void> {
    if ((this.#log.keyId ?? 1) !== this.#oldestKeyId) await this.rewrite();
  }

  /**
   * Copies the live records to new files, and removes all previous ones. When it resolves, no file holds an entry that was
   * truncated or replaced before the call, or a batch under a data key that was old by then. Writes continue meanwhile.
   */
  readonly rewrite = coalesced(async (): Promise<void> => {
    const { keyId = 1 } = this.#log;
    if (this.#isClosing || this.#failure !== undefined) throw errors.stopped();
    await new Promise<void>((resolve, reject) => {
      this.#interrupt = reject;
      // A `Fill` callback runs between two batches, as `retire` requires.
      const start: Fill = (writer, batch) => {
        writer.owner(Owner.whole);
        this.#log.retire((error) => (error === undefined ? resolve() : reject(error)));
        this.#cleaner.force(batch);
      };
      this.submit(start, true, () => {});
    });
    this.#oldestKeyId = keyId;
  });

  /** Registers the listener for a failed write, after which no write is acknowledged. */
  onFailure(fn: (error: Error) => void): void {
    this.#onFailure = fn;
  }

  get isWriting(): boolean {
    return this.#writing.length > 0;
  }

  /** For how long the current batch has been with the disk; 0 if there is none. */
  get writePendingMs(): number {
    return this.#writing.length === 0 ? 0 : this.#clock.monotonicMs() - this.#startedMs;
  }

  /** Called with the duration of each synced write. */
  onSynced(fn: (ms: number) => void): void {
    this.#onSynced = fn;
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.#pace.stop();
    if (this.#isRunning) await new Promise<void>((idle) => this.#onIdle.push(idle));
    // Writes that are submitted after the close are dropped, and are not reported as a failure.
    this.#onFailure = undefined;
    this.#failure ??= new InvariantViolation(`${this.path} is closed`);
    await this.#log.close();
  }

  /**
   * Queues a write. `fill` runs when the batch is built, in call order. `done` runs once the batch is written, and
   * never after a failure.
   */
  submit(fill: Fill, sync: boolean, done: () => void): void {
    if (this.#failure !== undefined) return;
    this.#queue.push({ fill, sync, done });
    if (this.#isRunning) return;
    this.#isRunning = true;
    // Defer the write, so that the submissions of other groups in this tick join the batch.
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
        if (writer.length >= limits.logBatchBytes) break;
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
    // An empty batch is skipped unless it is synced, because a sync also makes earlier batches durable.
    if (writer.length === 0 && !sync) return queueMicrotask(() => this.#written(false));
    this.#batch = batch;
    const done = (error: Error | undefined): void => {
      if (error !== undefined) return this.#fail(error);
      this.#written(sync);
    };
    this.#log.append(writer.data, sync, done, this.#step);
  };

  readonly #step = (): void => {
    this.steps++;
  };

  #written(sync: boolean): void {
    this.steps++;
    if (sync) this.#onSynced?.(this.#clock.monotonicMs() - this.#startedMs);
    this.writtenBytes += this.#writer.length;
    const written = this.#writing;
    const bytes = this.#writer.length - this.#cleanedBytes;
    this.#writing = [];
    this.#batch = 0;
    for (const { done } of written) done();
    this.#clean(bytes);
    if (this.#queue.length > 0) this.#write();
    else this.#becomeIdle();
  }

  /** Submits a cleaning step if one is due. `written` is the bytes that groups wrote in the last batch. */
  #clean(written: number): void {
    const { isForced } = this.#cleaner;
    if (this.#isClosing || this.#failure !== undefined) return;
    const logFiles = this.#log.segments.length;
    const isDue = this.#cleaner.isDue();
    // Released files are removed only after the next synced batch, and on a full disk no client may write one.
    if (this.#log.segments.length < logFiles)
      this.submit(
        () => {},
        true,
        () => {},
      );
    if (!isDue) return;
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

  #becomeIdle(): void {
    this.#isRunning = false;
    for (const idle of this.#onIdle.splice(0)) idle();
  }

  /** After a failed sync the content of the disk is unknown, so no further write is acknowledged. */
  #fail(error: unknown): void {
    this.#failure = Error.isError(error) ? error : new InvariantViolation(String(error));
    this.#queue = [];
    this.#interrupt?.(this.#failure);
    this.#onFailure?.(this.#failure);
    this.#becomeIdle();
  }

  /** Reads a batch, which may still be in flight. */
  read(batch: number): Uint8Array {
    const known = this.#read.find(([number]) => number === batch);
    if (known !== undefined) return known[1];
    // Entries that the cleaner moved into the batch in flight are already indexed there, so serve it from memory.
    if (batch === this.#batch) return Buffer.from(this.#writer.data);
    const data = this.#log.read(batch);
    this.#read = [[batch, data] as const, ...this.#read.slice(0, limits.logCachedBatches - 1)];
    return data;
  }
}
