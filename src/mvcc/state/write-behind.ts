// Writes what commands have changed some time after they took effect, many together, and gives frozen views of the disk at
// moments when it holds everything that is visible. Whatever takes time is read from one of them, with the counters that belong
// to it: what is applied, compacted or replaced meanwhile is in neither.

import { errors, invariant } from '../../errors.js';
import type { StoreIterator, Timer, Timers } from '../../runtime/ports.js';
import type { GroupState, StateSnapshot } from '../../storage/types.js';
import type { Memory } from './memory.js';

export interface Frozen {
  /** Holds everything that was visible. Must be closed. */
  readonly view: StateSnapshot;
  readonly revision: number;
  /** Invariant: no history at or above it is missing in the view. */
  readonly compactRevision: number;
}

/** One view for many readers, who come while its owner keeps it. Closed when all of them, their iterators included, are done. */
export class SharedView implements StateSnapshot {
  readonly #view: StateSnapshot;
  /** The owner is the first. */
  #users = 1;

  constructor(view: StateSnapshot) {
    this.#view = view;
  }

  get appliedIndex(): number {
    return this.#view.appliedIndex;
  }

  get appliedTerm(): number {
    return this.#view.appliedTerm;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#view.getSync(key);
  }

  iterate(range: Parameters<StateSnapshot['iterate']>[0]): StoreIterator {
    const iterator = this.#view.iterate(range);
    this.#users++;
    return {
      nextMany: (count) => iterator.nextMany(count),
      close: async () => {
        await iterator.close();
        await this.close();
      },
    };
  }

  /** For one more user, who closes it. */
  share(): StateSnapshot {
    this.#users++;
    return this;
  }

  async close(): Promise<void> {
    if (--this.#users === 0) await this.#view.close();
  }
}

/** Changed records that are collected before they are written, unless `afterMs` have passed since they became many. */
const FLUSH_RECORDS = 2_000;
const MANY_RECORDS = 200;
const MANY_BYTES = 256 * 1024;
/** Fewer wait so many times as long, and so do those of a few keys. A node has many groups, each of which writes for itself. */
const FEW_WAIT_TIMES = 100;
/** What may come together while a write is under way, which LevelDB can hold up for long. */
const BACKLOG_RECORDS = 10_000;
const BACKLOG_BYTES = 32 * 1024 * 1024;
/** Log entries that are not written, with those of the write under way: the log keeps them, and many of them change no record. */
const BACKLOG_ENTRIES = 50_000;

type Moment = Pick<Frozen, 'revision' | 'compactRevision'>;

/**
 * Invariants: writes begin between two commands, and hold everything that was visible then; they follow each other. Commands go on
 * taking effect meanwhile.
 */
export class WriteBehind {
  readonly #memory: Memory;
  readonly #state: GroupState;
  readonly #timers: Timers | undefined;
  readonly #afterMs: number;
  /** Commands are being applied: only who does that begins a write. */
  #applying = false;
  #writing: Promise<void> | undefined;
  /** Why a write failed, or a command: the disk will never hold what is visible. The node stops. */
  #failure: unknown;
  #timer: Timer | undefined;
  /** The timer is that of a few records. */
  #waitsForMore = false;
  /** Who waits for a view: of the next write that begins. */
  #waiting: ((moment: Moment) => void)[] = [];
  /**
   * While the state is being replaced: the last view of the old one, which is all that is read, until the new one is in memory.
   * Nothing is written meanwhile.
   */
  #last: (Frozen & { readonly view: SharedView }) | undefined;
  #closed = false;

  /** Without timers everything is written as soon as it is applied. */
  constructor(memory: Memory, state: GroupState, timers: Timers | undefined, afterMs: number) {
    this.#memory = memory;
    this.#state = state;
    this.#timers = timers;
    this.#afterMs = afterMs;
  }

  /** Nothing is to be written now but what is visible. */
  get isStopped(): boolean {
    return this.#closed || this.#last !== undefined;
  }

  // ---- around applying ----

  /** Commands may change what is visible when it resolves, if there is anything to wait for, until `end` or `failed`. */
  begin(): Promise<void> | undefined {
    invariant(!this.#applying, 'apply was called before the last call ended');
    invariant(this.#last === undefined, 'commands are applied while the state is replaced');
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

  /** Begins to write where somebody waits for it, or much has come together. A configuration is written when it resolves. */
  async end(): Promise<void> {
    const { unwrittenRecords, unwrittenBytes, registry, versions } = this.#memory;
    const areFew = (unwrittenRecords < MANY_RECORDS || versions.areUnwrittenHot) && unwrittenBytes < MANY_BYTES;
    if (this.#timers === undefined || registry.confChanged) await this.settle();
    else if (unwrittenRecords < FLUSH_RECORDS) this.#flushLater(this.#timers, areFew);
    this.#applying = false;
    this.#flushDue();
  }

  failed(error: unknown): void {
    this.#failure ??= error;
    this.#applying = false;
    this.#startWaiting();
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
    // In the middle of apply its end decides. A failed write stops the node by itself.
    if (!this.#applying && this.#writing === undefined) this.flush().catch(() => {});
    else this.#timer = this.#timers?.after(this.#afterMs, () => this.#flushIdle());
  }

  // ---- writing ----

  /** Begins to write everything visible, unless a write is under way; resolves when that one is done. */
  flush(): Promise<void> {
    if (this.#last !== undefined) return Promise.resolve();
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
        // Before anything else is written.
        for (const start of waiting) start({ revision, compactRevision });
        if (this.#isOnDisk || this.#failure !== undefined) this.#startWaiting();
        this.#flushDue();
      });
    return this.#writing;
  }

  /** Resolves when the disk holds everything visible. Nothing may be applied meanwhile. */
  async settle(): Promise<void> {
    while (this.#last === undefined && (this.#writing !== undefined || this.#memory.isUnwritten)) await this.flush();
  }

  /** Somebody waits for a write, or it is time for the next one. */
  #flushDue(): void {
    if (this.#applying || this.#failure !== undefined) return;
    const isDue = this.#waiting.length > 0 || this.#memory.unwrittenRecords >= FLUSH_RECORDS || this.#isFull;
    if (isDue && this.#writing === undefined) this.flush().catch(() => {});
  }

  async #write(): Promise<void> {
    // What a failed write held is lost: a later one would leave a hole that no replay fills.
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#memory.isUnwritten) await this.#memory.write();
  }

  #startWaiting(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const start of waiting) start(this.#memory.counters);
  }

  // ---- views ----

  /** The disk holds exactly what is visible. */
  get #isOnDisk(): boolean {
    return this.#writing === undefined && !this.#memory.midway && !this.#memory.isUnwritten;
  }

  /** At a moment when the disk holds everything that is visible now. */
  async frozen(): Promise<Frozen> {
    if (this.#isOnDisk || this.#last !== undefined || this.#failure !== undefined) {
      return this.#freeze(this.#memory.counters);
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push((moment) => void (async () => this.#freeze(moment))().then(resolve, reject));
      // Otherwise the end of apply, or of the write under way, sees to it.
      this.#flushDue();
    });
  }

  #freeze({ revision, compactRevision }: Moment): Frozen {
    if (this.#failure !== undefined) throw errors.stopped();
    const last = this.#last;
    if (last !== undefined) return { ...last, view: last.view.share() };
    return { view: this.#state.snapshot(), revision, compactRevision };
  }

  // ---- replacing the state ----

  /** From here on everything is read from the old state's last view. */
  async suspend(): Promise<void> {
    invariant(!this.#applying, 'the state is replaced while commands are applied');
    await this.settle();
    const { revision, compactRevision } = this.#memory.counters;
    const view = new SharedView(this.#state.snapshot());
    this.#last = { view, revision, compactRevision };
    this.#memory.versions.readFrom(view);
  }

  get isSuspended(): boolean {
    return this.#last !== undefined;
  }

  /** Memory has gone over to the new state, in this turn. The old view goes when its last reader has ended. */
  async resume(): Promise<void> {
    const last = this.#last;
    this.#last = undefined;
    await last?.view.close();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    // A write that failed before has stopped the node already.
    await (this.#applying ? this.#writing : this.settle())?.catch(() => {});
  }
}
