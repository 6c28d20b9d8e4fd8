// Flushes the changes of applied commands to disk after a delay, in batches. Also provides frozen views of the disk,
// taken when it holds everything that is visible. Long reads use such a view and its counters, so later writes,
// compactions and snapshots do not affect them.

import { errors, invariant } from '../../errors.js';
import type { StoreIterator, Timer, Timers } from '../../runtime/ports.js';
import type { GroupState, StateSnapshot } from '../../storage/storage-types.js';
import type { Memory } from './memory.js';

export interface Frozen {
  /** Contains everything that was visible when the view was requested. Must be closed. */
  readonly view: StateSnapshot;
  readonly revision: number;
  /** Invariant: the view has all history at or above this revision. */
  readonly compactRevision: number;
}

/**
 * A reference-counted view. Readers may join while the owner holds it. It closes when all readers and their iterators
 * are done.
 */
export class SharedView implements StateSnapshot {
  readonly #view: StateSnapshot;
  /** Reference count. The owner holds the first reference. */
  #references = 1;

  constructor(view: StateSnapshot) {
    this.#view = view;
  }

  get appliedIndex(): number {
    return this.#view.appliedIndex;
  }

  get appliedTerm(): number {
    return this.#view.appliedTerm;
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#view.get(key);
  }

  getLatest(key: Uint8Array): Uint8Array | undefined {
    return this.#view.getLatest(key);
  }

  iterate(range: Parameters<StateSnapshot['iterate']>[0]): StoreIterator {
    const iterator = this.#view.iterate(range);
    this.#references++;
    return {
      nextMany: (count) => iterator.nextMany(count),
      close: async () => {
        await iterator.close();
        await this.close();
      },
    };
  }

  /** Adds a reference; the caller must close it. */
  share(): StateSnapshot {
    this.#references++;
    return this;
  }

  async close(): Promise<void> {
    if (--this.#references === 0) await this.#view.close();
  }
}

/**
 * A flush starts at FLUSH_RECORDS changed records, or `afterMs` after the changes reach MANY_RECORDS or MANY_BYTES. It is
 * built in one event-loop tick, on all members at about the same moment, so it should be small. At MANY_RECORDS its fixed
 * cost is already a small part.
 */
const FLUSH_RECORDS = 2_000;
const MANY_RECORDS = 64;
const MANY_BYTES = 256 * 1024;
/**
 * The flush delay is multiplied by this while changes are few or keep overwriting the same keys. A node has many
 * groups, and each flushes separately.
 */
const FEW_WAIT_TIMES = 500;
/** Limits on the changes that may accumulate during a flush, which LevelDB can stall for a long time. */
const BACKLOG_RECORDS = 10_000;
const BACKLOG_BYTES = 32 * 1024 * 1024;
/**
 * Limit on unflushed log entries, including those of the flush in flight. The log must retain them, and many change no
 * record.
 */
const BACKLOG_ENTRIES = 50_000;

type Moment = Pick<Frozen, 'revision' | 'compactRevision'>;

/**
 * Invariants: a flush starts between two commands and contains everything that was visible then. Only one flush runs at
 * a time. Commands continue to be applied during a flush.
 */
export class WriteBehind {
  readonly #memory: Memory;
  readonly #state: GroupState;
  readonly #timers: Timers | undefined;
  readonly #afterMs: number;
  /** True while commands are being applied. Only the apply loop may start a flush then. */
  #applying = false;
  #writing: Promise<void> | undefined;
  /** The error of a failed flush or command. The disk can no longer catch up with memory, so the node stops. */
  #failure: unknown;
  #timer: Timer | undefined;
  /** True if the timer was set with the long delay for few changes. */
  #waitsForMore = false;
  /** Readers waiting for a view, which they get when the next flush to start has finished. */
  #waiting: ((moment: Moment) => void)[] = [];
  /**
   * While the state is being replaced: the last view of the old state. All reads use it until the new state is loaded,
   * and nothing is flushed.
   */
  #suspendedView: (Frozen & { readonly view: SharedView }) | undefined;
  #closed = false;

  /** Without timers, changes are flushed as soon as they are applied. */
  constructor(memory: Memory, state: GroupState, timers: Timers | undefined, afterMs: number) {
    this.#memory = memory;
    this.#state = state;
    this.#timers = timers;
    this.#afterMs = afterMs;
  }

  /** True while the store is closed or suspended. Background work must not add records then. */
  get isStopped(): boolean {
    return this.#closed || this.#suspendedView !== undefined;
  }

  /** Lets background work wait for the next event-loop tick. Without timers it does not wait. */
  pause(): Promise<void> {
    return new Promise((resolve) => (this.#timers === undefined ? resolve() : this.#timers.defer(resolve)));
  }

  // ---- around applying ----

  /**
   * Starts an apply batch, which lasts until `end` or `failed`. If the backlog is full, returns a promise to await
   * before applying commands.
   */
  begin(): Promise<void> | undefined {
    invariant(!this.#applying, 'apply was called before the previous call finished');
    invariant(this.#suspendedView === undefined, 'commands are applied while the state is replaced');
    this.#applying = true;
    if (this.#failure !== undefined) throw this.#failure;
    return this.#isFull ? this.#writing : undefined;
  }

  get #isFull(): boolean {
    const { unwrittenRecords, unwrittenBytes, unwrittenEntries } = this.#memory;
    return (
      unwrittenRecords >= BACKLOG_RECORDS || unwrittenBytes >= BACKLOG_BYTES || unwrittenEntries >= BACKLOG_ENTRIES
    );
  }

  /**
   * Ends an apply batch. Starts a flush if a reader is waiting or enough has accumulated. A changed Raft configuration
   * is on disk when this resolves.
   */
  async end(): Promise<void> {
    const { unwrittenRecords, unwrittenBytes, registry, versions } = this.#memory;
    const areFew = (unwrittenRecords < MANY_RECORDS || versions.areUnwrittenHot) && unwrittenBytes < MANY_BYTES;
    if (this.#timers === undefined || registry.confChanged) await this.settle();
    else if (unwrittenRecords < FLUSH_RECORDS) this.#flushLater(this.#timers, areFew);
    this.#applying = false;
    this.#flushIfDue();
  }

  failed(error: unknown): void {
    this.#failure ??= error;
    this.#applying = false;
    this.#wakeReaders();
  }

  #flushLater(timers: Timers, areFew: boolean): void {
    if (this.#timer !== undefined && (areFew || !this.#waitsForMore)) return;
    this.#timer?.cancel();
    this.#waitsForMore = areFew;
    this.#timer = timers.after(this.#afterMs * (areFew ? FEW_WAIT_TIMES : 1), () => this.#flushIdle());
  }

  #flushIdle(): void {
    this.#timer = undefined;
    if (this.#closed) return;
    // Try again later if an apply batch or a flush is running. Errors are ignored here because a failed flush stops the
    // node anyway.
    if (!this.#applying && this.#writing === undefined) this.flush().catch(() => {});
    else this.#timer = this.#timers?.after(this.#afterMs, () => this.#flushIdle());
  }

  // ---- writing ----

  /**
   * Starts flushing everything that is visible, unless a flush is already in flight. Resolves when whichever flush is
   * running has finished.
   */
  flush(): Promise<void> {
    if (this.#suspendedView !== undefined) return Promise.resolve();
    if (this.#writing !== undefined) return this.#writing;
    this.#timer?.cancel();
    this.#timer = undefined;
    const { revision, compactRevision } = this.#memory.counters;
    const waiting = this.#waiting;
    this.#waiting = [];
    const failed = (error: unknown): never => {
      this.#failure ??= error;
      throw error;
    };
    this.#writing = this.#write()
      .catch(failed)
      .finally(() => {
        this.#writing = undefined;
        // Take the readers' views now, before the next flush starts.
        for (const start of waiting) start({ revision, compactRevision });
        if (this.#isOnDisk || this.#failure !== undefined) this.#wakeReaders();
        this.#flushIfDue();
      });
    return this.#writing;
  }

  /** Resolves when the disk holds everything visible. Nothing may be applied meanwhile. */
  async settle(): Promise<void> {
    while (this.#suspendedView === undefined && (this.#writing !== undefined || this.#memory.isUnwritten))
      await this.flush();
  }

  /** Starts a flush if a reader is waiting for one, or enough changes have accumulated. */
  #flushIfDue(): void {
    if (this.#applying || this.#failure !== undefined) return;
    const isDue = this.#waiting.length > 0 || this.#memory.unwrittenRecords >= FLUSH_RECORDS || this.#isFull;
    if (isDue && this.#writing === undefined) this.flush().catch(() => {});
  }

  async #write(): Promise<void> {
    // The changes of a failed flush are lost, so a later flush would leave a gap that no log replay fills.
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#memory.isUnwritten) await this.#memory.write();
  }

  #wakeReaders(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const start of waiting) start(this.#memory.counters);
  }

  // ---- views ----

  /** Whether the disk holds exactly what is visible. */
  get #isOnDisk(): boolean {
    return this.#writing === undefined && !this.#memory.midway && !this.#memory.isUnwritten;
  }

  /** Returns a view once the disk holds everything that is visible now. */
  async frozen(): Promise<Frozen> {
    if (this.#isOnDisk || this.#suspendedView !== undefined || this.#failure !== undefined) {
      return this.#freeze(this.#memory.counters);
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push((moment) => void (async () => this.#freeze(moment))().then(resolve, reject));
      // If no flush can start now, one starts when the apply batch or the flush in flight ends.
      this.#flushIfDue();
    });
  }

  #freeze({ revision, compactRevision }: Moment): Frozen {
    if (this.#failure !== undefined) throw errors.stopped();
    const last = this.#suspendedView;
    if (last !== undefined) return { ...last, view: last.view.share() };
    return { view: this.#state.snapshot(), revision, compactRevision };
  }

  // ---- replacing the state ----

  /** Flushes, then serves all reads from a last view of the old state until `resume`. */
  async suspend(): Promise<void> {
    invariant(!this.#applying, 'the state is replaced while commands are applied');
    await this.settle();
    const { revision, compactRevision } = this.#memory.counters;
    const view = new SharedView(this.#state.snapshot());
    this.#suspendedView = { view, revision, compactRevision };
    // Nothing is flushed while suspended, so the latest current versions are those of the view.
    this.#memory.versions.readFrom({ getSync: (key) => view.getLatest(key), iterate: (range) => view.iterate(range) });
  }

  get isSuspended(): boolean {
    return this.#suspendedView !== undefined;
  }

  /**
   * Must be called in the same tick in which memory switches to the new state. The old view closes when its last reader
   * is done.
   */
  async resume(): Promise<void> {
    const last = this.#suspendedView;
    this.#suspendedView = undefined;
    await last?.view.close();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    // Ignore errors: an earlier failed flush has already stopped the node.
    await (this.#applying ? this.#writing : this.settle())?.catch(() => {});
  }
}
