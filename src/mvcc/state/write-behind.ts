// Flushes the changes of applied commands to disk after a delay, in batches. Also provides frozen views of the disk,
// taken when it holds everything that is visible. Long reads use such a view and its counters, so later writes,
// compactions and snapshots do not affect them.

import { isFailedRead } from '../../errors/failed-reads.js';
import { errors, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Timer, Timers } from '../../runtime/ports.js';
import { sleep } from '../../runtime/sleep.js';
import type { History } from '../history/history-types.js';
import type { Memory } from './memory.js';
import type { PendingDeletions } from './pending-deletions.js';
import { openView, type StateView } from './state-view.js';

const REST_MS = 20;

export interface Frozen {
  /** Contains everything that was visible when the view was requested. Must be closed. */
  readonly view: StateView;
  readonly revision: number;
  /** Invariant: the view has all history at or above this revision. */
  readonly compactRevision: number;
}

/** The delay of a flush that has reached neither `limits.flushBytes` nor `limits.flushRecords`. */
export const FLUSH_AFTER_MS = { many: 250, few: 5_000, busy: 10 };

/** What was visible when a flush started. */
interface Moment extends Pick<Frozen, 'revision' | 'compactRevision'> {
  readonly history: History;
  readonly deletions: PendingDeletions;
}

type Waiter = (moment: Moment) => void;

/**
 * Invariants: a flush starts between two commands and contains everything that was visible then. Only one flush runs at
 * a time. Commands continue to be applied during a flush.
 */
export class WriteBehind {
  readonly #memory: Memory;
  readonly #timers: Timers | undefined;
  /** True while commands are being applied. Only the apply loop and a sweep may start a flush then. */
  #applying = false;
  #writing: Promise<void> | undefined;
  /** The flush in flight, or else the last one, and those who wait for it. */
  #last: { readonly moment: Moment; readonly waiting: Waiter[] } | undefined;
  /** The error of a failed flush or command. The disk can no longer catch up with memory, so the node stops. */
  #failure: unknown;
  #timer: Timer | undefined;
  /** True if the timer was set with the long delay for few changes. */
  #waitsForMore = false;
  /** Those who wait for the end of the next flush to start. */
  #waiting: Waiter[] = [];
  /** While the state is being replaced, nothing is flushed, and reads use the old generation. */
  isSuspended = false;
  #closed = false;

  /** Without timers, changes are flushed as soon as they are applied. */
  constructor(memory: Memory, timers: Timers | undefined) {
    this.#memory = memory;
    this.#timers = timers;
  }

  /** True while the store is closed, suspended or has failed. Background work must not add records then. */
  get isStopped(): boolean {
    return this.#closed || this.isSuspended || this.#failure !== undefined;
  }

  /** Lets background work wait for the next event-loop tick. Without timers it does not wait. */
  readonly pause = (): Promise<void> =>
    new Promise((resolve) => (this.#timers === undefined ? resolve() : this.#timers.defer(resolve)));

  /** See `Maintenance.rest`. */
  rest(): Promise<void> | undefined {
    return this.#timers && sleep(this.#timers, REST_MS);
  }

  /** Resolves to whether background work should be repeated after this error, and then only after a pause. */
  async mayRetry(error: unknown): Promise<boolean> {
    if (!isFailedRead(error) || this.#timers === undefined || this.isStopped) return false;
    await sleep(this.#timers, limits.readRetryMs);
    return true;
  }

  /** Like `pause`, for a sweep, for which commands may be waiting. It also flushes once enough has accumulated. */
  async pace(): Promise<void> {
    // Not a loop: under load, commands make the next flush due before this one has ended.
    if (this.#isDue) await this.flushed();
    if (this.#failure !== undefined) throw this.#failure;
    await this.pause();
  }

  // ---- around applying ----

  /**
   * Starts an apply batch, which lasts until `end` or `failed`. If the backlog is full, returns a promise to await
   * before applying commands.
   */
  begin(): Promise<void> | undefined {
    invariant(!this.#applying, 'apply was called before the previous call finished');
    invariant(!this.isSuspended, 'commands are applied while the state is replaced');
    this.#applying = true;
    if (this.#failure !== undefined) throw this.#failure;
    return this.#isFull ? this.#writing : undefined;
  }

  get #isFull(): boolean {
    const { unwrittenRecords, unwrittenBytes, unwrittenEntries } = this.#memory;
    return (
      unwrittenRecords >= limits.flushBacklogRecords ||
      unwrittenBytes >= limits.flushBacklogBytes ||
      unwrittenEntries >= limits.flushBacklogEntries
    );
  }

  get #isDue(): boolean {
    return this.#memory.unwrittenRecords >= limits.flushRecords || this.#memory.unwrittenBytes >= limits.flushBytes;
  }

  /**
   * Ends an apply batch. Starts a flush if a reader is waiting or enough has accumulated. A changed Raft configuration
   * is on disk when this resolves.
   */
  async end(): Promise<void> {
    const { unwrittenBytes, registry } = this.#memory;
    if (this.#timers === undefined || registry.confChanged) await this.flushed();
    else this.#flushLater(this.#timers, unwrittenBytes < limits.flushSoonBytes);
    this.#applying = false;
    this.#flushIfDue();
  }

  failed(error: unknown): void {
    this.#setFailure(error);
    this.#applying = false;
    this.#wakeReaders();
  }

  #setFailure(error: unknown): void {
    this.#failure ??= error;
    // The store reports damage and failed writes itself. It cannot know that this read was needed.
    if (isFailedRead(error)) this.#memory.disk.failed(error as Error);
  }

  /** Flushes the changes of background work after the long delay, unless something else does before. */
  flushEventually(): void {
    if (this.#timers !== undefined) this.#flushLater(this.#timers, true);
  }

  #flushLater(timers: Timers, areFew: boolean): void {
    if (this.#timer !== undefined && (areFew || !this.#waitsForMore)) return;
    this.#timer?.cancel();
    this.#waitsForMore = areFew;
    this.#timer = timers.after(FLUSH_AFTER_MS[areFew ? 'few' : 'many'], () => this.#flushIdle());
  }

  #flushIdle(): void {
    this.#timer = undefined;
    if (this.#closed) return;
    // Try again later if an apply batch or a flush is running. Errors are ignored here because a failed flush stops the
    // node anyway.
    if (!this.#applying && this.#writing === undefined) this.flush().catch(() => {});
    else this.#timer = this.#timers?.after(FLUSH_AFTER_MS.busy, () => this.#flushIdle());
  }

  // ---- writing ----

  get #now(): Moment {
    const { counters, history, deletions } = this.#memory;
    return { revision: counters.revision, compactRevision: counters.compactRevision, history, deletions };
  }

  /**
   * Starts flushing everything that is visible, unless a flush is already in flight. Resolves when whichever flush is
   * running has finished.
   */
  flush(): Promise<void> {
    if (this.isSuspended) return Promise.resolve();
    if (this.#writing !== undefined) return this.#writing;
    this.#timer?.cancel();
    this.#timer = undefined;
    const [moment, waiting] = [this.#now, this.#waiting];
    this.#last = { moment, waiting };
    this.#waiting = [];
    const failed = (error: unknown): never => {
      this.#setFailure(error);
      throw error;
    };
    this.#writing = this.#write()
      .catch(failed)
      .finally(() => {
        this.#writing = undefined;
        // Take the readers' views now, before the next flush starts.
        for (const start of waiting.splice(0)) start(moment);
        if (this.#isOnDisk || this.#failure !== undefined) this.#wakeReaders();
        this.#flushIfDue();
      });
    return this.#writing;
  }

  /** Resolves when the disk holds everything that is visible now. It does not wait for the end of an apply batch. */
  async flushed(): Promise<void> {
    if (this.#writing !== undefined) await this.#writing;
    if (this.#writing !== undefined || this.#memory.isUnwritten) await this.flush();
  }

  /** Starts a flush if a reader is waiting for one, or enough changes have accumulated. */
  #flushIfDue(): void {
    if (this.#applying || this.#failure !== undefined || this.#writing !== undefined) return;
    if (this.#waiting.length > 0 || this.#isDue || this.#isFull) this.flush().catch(() => {});
  }

  async #write(): Promise<void> {
    // The changes of a failed flush are lost, so a later flush would leave a gap that no log replay fills.
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#memory.isUnwritten) await this.#memory.write(this.pause);
  }

  #wakeReaders(): void {
    for (const start of this.#waiting.splice(0)) start(this.#now);
  }

  // ---- views ----

  /** Whether the disk holds exactly what is visible. */
  get #isOnDisk(): boolean {
    return this.#writing === undefined && !this.#memory.midway && !this.#memory.isUnwritten;
  }

  /**
   * Returns a view once the disk holds everything that is visible now, or only everything up to `revision`. With `isNow`,
   * it does not wait for the end of an apply batch.
   */
  frozen(revision = Number.POSITIVE_INFINITY, isNow = false): Promise<Frozen> {
    const frozen = this.#whenFlushed(revision, ({ history, deletions, ...counters }) => ({
      ...counters,
      view: openView(this.#memory.disk, history, deletions),
    }));
    if (isNow && this.#waiting.length > 0) this.flushed().catch(() => {});
    return frozen;
  }

  #whenFlushed<T>(revision: number, take: (moment: Moment) => T): Promise<T> {
    return new Promise((resolve, reject) => {
      const start: Waiter = (moment) => {
        try {
          if (this.#failure !== undefined) throw errors.stopped();
          resolve(take(moment));
        } catch (error) {
          reject(error);
        }
      };
      const last = this.#last;
      if (this.#isOnDisk || this.isSuspended || this.#failure !== undefined) start(this.#now);
      else if (last === undefined || last.moment.revision < revision) {
        this.#waiting.push(start);
        // If no flush can start now, one starts when the apply batch or the flush in flight ends.
        this.#flushIfDue();
      } else if (this.#writing === undefined) start(last.moment);
      else last.waiting.push(start);
    });
  }

  // ---- replacing the state ----

  /** Flushes, then stops flushing until `resume`. */
  async suspend(): Promise<void> {
    invariant(!this.#applying, 'the state is replaced while commands are applied');
    while (!this.isSuspended && (this.#writing !== undefined || this.#memory.isUnwritten)) await this.flush();
    this.isSuspended = true;
  }

  /** Must be called in the same tick in which memory switches to the new state. */
  resume(): void {
    this.isSuspended = false;
    this.#last = undefined;
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    // Ignore errors: an earlier failed flush has already stopped the node.
    await (this.#applying ? this.#writing : this.flushed())?.catch(() => {});
  }
}
