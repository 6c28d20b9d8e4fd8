// Carries out the Raft core's output: appends entries to the log and applies committed entries. A message that
// acknowledges an entry or grants a vote is sent only after that is on disk. The log is truncated once the state
// machine has persisted its effects.

import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import {
  type Entry,
  EntryType,
  type Message,
  type RaftCore,
  type Ready,
  type SnapshotMeta,
} from '../../raft/raft-types.js';
import { type TickQueue, type TickTimers, tickBudgetOf } from '../../runtime/tick-budget.js';
import type { LogShare } from '../../storage/log-budget.js';
import type { ReplicaTiming } from '../timing/replica-timing.js';
import type { GroupParts } from './replica-context.js';

export interface AppenderHost {
  readonly timing: Pick<ReplicaTiming, 'timeline' | 'appended' | 'synced' | 'committed'>;
  send(message: Message): void;
  /** Called when the Raft core may have new work. */
  stepped(): void;
  fail(error: unknown): void;
}

export class Appender {
  /** See GroupHandle.storedTerm. */
  storedTerm: number;
  readonly #parts: GroupParts;
  readonly #host: AppenderHost;
  #writesInFlight = 0;
  /** Messages that must wait for a write in flight. */
  #afterWrites: Message[] = [];
  #cutAt: number;
  #isCutting = false;
  #isClosed = false;

  constructor(parts: GroupParts, host: AppenderHost) {
    this.#parts = parts;
    this.#host = host;
    this.#cutAt = parts.log.firstIndex - 1;
    this.storedTerm = parts.log.hardState.term;
  }

  /** Whether no log write is in flight. */
  get isIdle(): boolean {
    return this.#writesInFlight === 0;
  }

  close(): void {
    this.#isClosed = true;
  }

  append(rd: Ready): void {
    const after = rd.messagesAfterPersist;
    this.#host.timing.appended(rd.entries);
    this.#host.timing.committed(rd.committed);
    if (rd.entries.length === 0 && rd.hardState === undefined) {
      if (this.isIdle) for (const message of after) this.#host.send(message);
      else for (const message of after) this.#afterWrites.push(message);
      return;
    }
    const messages = this.#writing(rd);
    const write = { entries: rd.entries, hardState: rd.hardState, snapshot: undefined };
    this.#parts.log.submit(write, rd.mustSync && this.#parts.sync, this.#onPersisted(messages, rd));
  }

  /**
   * Restarts the log after a snapshot whose state is already installed. See reconcile.ts for a crash between the two.
   */
  restart(rd: Ready, meta: SnapshotMeta, done: () => void): void {
    const { log, raft, state } = this.#parts;
    this.#cutAt = meta.index;
    const messages = this.#writing(rd);
    const snapshot = { ...meta, generation: state.generation };
    log.submit({ entries: rd.entries, hardState: rd.hardState, snapshot }, true, () => {
      raft.snapshotInstalled(meta);
      this.#onPersisted(messages, rd)();
      done();
    });
  }

  /** Resets the truncation point after the log was emptied. */
  forget(): void {
    this.#cutAt = 0;
    this.#host.timing.timeline.reset();
  }

  /**
   * Counts a new write and returns the messages to send after it, including those that were waiting for earlier writes.
   */
  #writing(rd: Ready): readonly Message[] {
    const messages = this.#afterWrites.concat(rd.messagesAfterPersist);
    this.#afterWrites = [];
    this.#writesInFlight++;
    return messages;
  }

  #onPersisted(messages: readonly Message[], rd: Ready): () => void {
    const { log, raft } = this.#parts;
    const last = rd.entries.at(-1);
    const index = last?.index ?? log.lastIndex;
    const term = last?.term ?? log.term(index) ?? 0;
    return () => {
      this.#writesInFlight--;
      if (this.#isClosed) return;
      if (rd.hardState !== undefined) this.storedTerm = rd.hardState.term;
      for (const message of messages) this.#host.send(message);
      raft.persisted(term, index);
      this.#host.timing.synced(index);
      if (this.isIdle) {
        for (const message of this.#afterWrites) this.#host.send(message);
        this.#afterWrites = [];
      }
      this.#host.stepped();
    };
  }

  /** Call when the applied state has advanced. Truncates the log if it has too many entries. */
  cut(): void {
    const { log, raft, state, store, catchUpEntries, truncateEveryEntries } = this.#parts;
    // Release cached entries early, because long-lived objects add to every garbage collection.
    log.release(Math.min(store.appliedIndex, raft.needs?.deliveredTo ?? Number.POSITIVE_INFINITY));
    const keptMax = catchUpEntries + truncateEveryEntries;
    if (store.appliedIndex - this.#cutAt < keptMax) return;
    this.#truncate(state.appliedIndex - catchUpEntries, state.appliedIndex - limits.logRetentionFactorMax * keptMax);
  }

  /** Call when the node's logs have too many bytes. Truncates the log to its share. */
  cutToShare(shareOf: (bytes: number) => LogShare): void {
    const { log } = this.#parts;
    const { bytes, neededBytes } = shareOf(log.bytes);
    this.#truncate(log.indexLeaving(bytes), log.indexLeaving(neededBytes));
  }

  /** Starts to drop the entries up to `index`, even if a follower needs them. It does nothing while another truncation runs. */
  cutTo(index: number): void {
    this.#truncate(index, index);
  }

  /** Syncs the state, and drops the entries up to `wanted`. Those that a follower needs go only up to `forced`. */
  #truncate(wanted: number, forced: number): void {
    if (this.#isCutting) return;
    const { log, raft, state, store } = this.#parts;
    const needed = Math.max(raft.needs?.neededAfter ?? Number.POSITIVE_INFINITY, forced);
    // Keep the entries that the state machine has not written yet; they are replayed after a crash.
    const index = Math.min(wanted, needed, state.appliedIndex);
    const term = log.term(index);
    if (term === undefined || index <= this.#cutAt) return;
    this.#isCutting = true;
    const point = { index, term, confState: store.confState, id: 0, generation: state.generation };
    state.sync().then(
      () => {
        this.#isCutting = false;
        // During the sync the log may have been restarted after a snapshot, or emptied.
        if (this.#isClosed || log.term(index) !== term) return;
        this.#cutAt = index;
        log.truncatePrefix(point);
      },
      (error) => this.#host.fail(error),
    );
  }
}

/** The number of entries in the first slice of `queue`. It ends before any configuration change. */
function sliceLength(queue: readonly Entry[]): number {
  // The state machine takes a short batch as a sign of low load, and then reads the disk in a slower way.
  const lengthMin = Math.max(queue.length * limits.applySliceFractionMin, limits.shortApplyQueueEntries + 1);
  let bytes = 0;
  let length = 0;
  for (const { type, data } of queue) {
    if (type === EntryType.confChange || (bytes >= limits.applySliceBytes && length >= lengthMin)) break;
    bytes += limits.applyEntryBytes + data.length;
    length++;
  }
  return length;
}

export interface ApplierEvents {
  /** Called when the visible state has advanced to store.appliedIndex. */
  visible(): void;
  /** Syncs a configuration change that has been written. The change is not acted on before this resolves (M8). */
  configured(): Promise<void>;
  failed(error: unknown): void;
}

/**
 * Applies committed entries in batches. Entries that commit while one batch is being written form the next. A burst is
 * applied in slices, within the tick budget.
 */
export class Applier {
  readonly #raft: RaftCore;
  readonly #store: MvccStore;
  readonly #slices: TickQueue;
  readonly #events: ApplierEvents;
  #queue: Entry[] = [];
  #running: Promise<void> | undefined;
  #stopped = false;

  constructor(raft: RaftCore, store: MvccStore, timers: TickTimers, events: ApplierEvents) {
    this.#raft = raft;
    this.#store = store;
    this.#slices = tickBudgetOf(timers).apply;
    this.#events = events;
  }

  add(entries: readonly Entry[]): void {
    if (entries.length === 0 || this.#stopped) return;
    if (this.#queue.length === 0) this.#queue = entries.slice();
    else for (const entry of entries) this.#queue.push(entry);
    this.#start();
  }

  #start(): void {
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
      // Entries may have been added since the loop found the queue empty.
      if (this.#queue.length > 0) this.#start();
    });
  }

  /** Drops the queued entries, which a snapshot supersedes, and waits for the batch in progress. */
  async drain(): Promise<void> {
    this.#queue = [];
    await this.#running;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.drain();
  }

  async #run(): Promise<void> {
    try {
      while (this.#queue.length > 0) {
        const batch = this.#nextBatch();
        const conf = batch[0]?.type === EntryType.confChange ? this.#raft.applyConfChange(batch[0]) : undefined;
        const written = this.#store.apply(batch, conf);
        if (conf !== undefined) {
          await written;
          await this.#events.configured();
        } else {
          this.#events.visible();
          await written;
        }
        this.#events.visible();
        if (this.#queue.length > 0 && !this.#slices.tryBegin()) await this.#slices.wait();
      }
    } catch (error) {
      this.#stopped = true;
      this.#queue = [];
      this.#events.failed(error);
    }
  }

  /**
   * A configuration change is a batch of its own, so it takes effect exactly at its log position and its sync holds up
   * no earlier entry.
   */
  #nextBatch(): Entry[] {
    const queue = this.#queue;
    const end = queue[0]?.type === EntryType.confChange ? 1 : sliceLength(queue);
    if (end === queue.length) {
      this.#queue = [];
      return queue;
    }
    this.#queue = queue.slice(end);
    return queue.slice(0, end);
  }
}
