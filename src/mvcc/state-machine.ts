// The replicated state machine of one group.
//
// A command takes effect in memory immediately: reads and watchers see it and its caller gets a response, because the
// log has already made it durable. Changes are flushed later, for many commands at once, atomically with the applied
// index. After a crash the log is replayed from that index.
//
// Reads may be asynchronous, but changes never are. A command that must read from disk is evaluated before it changes
// anything, and a replacement state is loaded separately. A read that spans event-loop ticks uses a frozen view, taken
// when the disk held everything that was visible, together with the counters of that moment.
//
//    format/          encodings of log entries and disk records, and scans over those records
//    eval/            request validation, transaction evaluation, range responses
//    apply/           the apply loop, and command execution
//    state/           in-memory state, cache and key index; flushing; mass deletions; background work
//    history/         the versions on disk, in segments
//    tables/          everything besides keys: leases, transactions, idempotency records, members, users, routing
//    read/            the read interface, watch history and hashes
//    state-transfer   export and import of whole states

import type { RoutingTable } from '../../proto/gen/routing.js';
import type { Member } from '../../proto/gen/rpc.js';
import { invariant } from '../errors.js';
import type { ConfState, Entry } from '../raft/raft-types.js';
import type { Logger } from '../runtime/ports.js';
import type { StateReplacement } from '../storage/storage-types.js';
import { ApplyLoop } from './apply/apply-loop.js';
import { Executor } from './apply/executor.js';
import { readConf } from './format/state-records.js';
import { importRecords } from './history/segments/segment-transfer.js';
import type { MvccOptions } from './options.js';
import { MvccReads } from './read/state-reader.js';
import { BackgroundWork } from './state/background-work.js';
import { KeyWork } from './state/key-work.js';
import { loadTables } from './state/memory.js';
import type { StateView } from './state/state-view.js';
import type { ApplyResult, Command, ExportedSnapshot, MayChange, RevisionEvents } from './state-machine-types.js';
import { decodeChunk, exportChunks } from './state-transfer.js';
import type { StandbyView } from './tables/standby-table.js';

/** Reads a group's state into a store. An older state must have been migrated. Throws CorruptionError when a record is damaged. */
export async function openMvcc(options: MvccOptions): Promise<MvccStore> {
  const store = new MvccStore(options);
  await store.load();
  store.startBackgroundWork();
  return store;
}

/** Finishes the interrupted mass deletions of a state that no store has open, and removes no history. */
export async function finishDeletions(options: MvccOptions): Promise<void> {
  const store = new MvccStore(options);
  await store.load();
  await store.close();
}

export class MvccStore extends MvccReads {
  /** Set while writes wait for the removal of compacted history. Watches must then not delay it, and it does not rest. */
  isShortOfSpace = false;
  readonly #logger: Logger | undefined;
  readonly #executor: Executor;
  readonly #background: BackgroundWork;
  readonly #keyWork: KeyWork;
  readonly #loop: ApplyLoop;
  readonly #appliedListeners: ((command: Command, result: ApplyResult) => void)[] = [];
  readonly #eventListeners: ((events: RevisionEvents) => void)[] = [];
  readonly #moveListeners: ((events: RevisionEvents) => void)[] = [];
  readonly #compactListeners: ((revision: number) => void)[] = [];
  readonly #resetListeners: (() => void)[] = [];
  readonly #massDeletionListeners: ((mayChange: MayChange) => void)[] = [];
  #generation = 0;

  constructor(options: MvccOptions) {
    super(options);
    const { self, logger } = options;
    const { memory, writes } = this;
    this.#logger = logger;
    this.#background = new BackgroundWork(memory, writes, logger, () => this.isShortOfSpace);
    const announce = (part: RevisionEvents): void => {
      for (const listener of this.#eventListeners) listener(part);
    };
    this.#keyWork = new KeyWork({ memory, writes, logger, announce });
    this.#executor = new Executor({
      self,
      memory,
      sequenced: this.sequenced,
      logger,
      read: (scan) => this.scan(scan),
      mayDeferDeletions: options.mayDeferDeletions ?? (() => true),
      massDeletionListeners: this.#massDeletionListeners,
      listeners: this.#eventListeners,
      moveListeners: this.#moveListeners,
      compacted: (revision) => {
        for (const listener of this.#compactListeners) listener(revision);
        return this.#background.removeHistory();
      },
      hurry: () => this.#background.hurry(),
    });
    this.#loop = new ApplyLoop(this.#executor, {
      self,
      memory,
      writes,
      appliedListeners: this.#appliedListeners,
      startSweeps: () => this.#keyWork.startSweeps(),
    });
  }

  async load(): Promise<void> {
    this.memory.switchToLoaded(await loadTables(this.state));
    if (!this.memory.deletions.isEmpty) {
      this.#logger?.info({ revision: this.revision }, 'finishing an interrupted deletion of many keys');
      this.#keyWork.startSweeps();
      await this.memory.deletions.swept;
      await this.writes.flushed();
    }
  }

  startBackgroundWork(): void {
    this.#keyWork.startScans();
    this.#background.removeHistory(true);
  }

  /** Whether this group copies another cluster, and its position. */
  get standby(): StandbyView {
    return this.memory.registry.standby;
  }

  // ---- applying ----

  /**
   * Registers a listener that is called once for each command proposed by this member, in log order. Other commands
   * need no response.
   */
  onApplied(fn: (command: Command, result: ApplyResult) => void): void {
    this.#appliedListeners.push(fn);
  }

  /**
   * Called after each applied write, in revision order, before onApplied of that command. The events of a mass deletion
   * come in parts, most of them after onApplied.
   */
  onEvents(fn: (events: RevisionEvents) => void): void {
    this.#eventListeners.push(fn);
  }

  /** Registers a listener that is called when a mass deletion becomes visible, before any part of its events. */
  onMassDeletion(fn: (mayChange: MayChange) => void): void {
    this.#massDeletionListeners.push(fn);
  }

  /**
   * Registers a listener for keys that move in from another partition (as puts) or out to one (as deletes). These are
   * not watch events.
   */
  onKeysMoved(fn: (events: RevisionEvents) => void): void {
    this.#moveListeners.push(fn);
  }

  onCompact(fn: (revision: number) => void): void {
    this.#compactListeners.push(fn);
  }

  /** Registers a listener that is called after a snapshot from another node has replaced the state. */
  onReset(fn: () => void): void {
    this.#resetListeners.push(fn);
  }

  /**
   * Number of writes rejected since this replica started because they were logged out of revision order (B3), or while
   * the partition was locked for a transaction (E4). Nonzero only if a leader has a bug.
   */
  get revisionsRefused(): number {
    return this.#executor.revisionsRefused;
  }

  /**
   * Applies committed entries in order. A confChange entry comes alone, with the resulting `conf`. Reads see the effects,
   * and `onApplied` listeners are called, before anything is on disk. Changes are flushed after a delay, or when a scan
   * needs them. Rejects if a flush has failed; the node must then stop.
   */
  apply(entries: readonly Entry[], conf?: ConfState): Promise<void> {
    return this.#loop.apply(entries, conf);
  }

  /** Resolves when no history is being removed or collected. */
  backgroundWork(): Promise<void> {
    return this.#background.idle();
  }

  /** Resolves when the compacted history no longer counts towards the quota. Undefined if that is so already. */
  get historyRemoval(): Promise<void> | undefined {
    return this.#background.removal;
  }

  /** Estimates the size of the changes after `revision`, which must not be below the compaction revision. */
  bytesAfter(revision: number): number {
    return this.memory.history.bytesAfter(revision);
  }

  /** What counts towards the quota. How much of the history a late removal will leave is unknown, so none of it counts. */
  get quotaUsedBytes(): number {
    return this.#background.isRemovalLate ? this.sizeInUseBytes : this.sizeBytes - this.movedBytes;
  }

  // ---- the first start ----

  /** Sets the initial members of a group that starts for the first time. */
  seedMembers(members: readonly Member[]): void {
    this.memory.registry.members.seed(this.memory.batch, members);
  }

  /** Sets the initial routing table of a group that starts for the first time. */
  seedRouting(table: RoutingTable): void {
    this.memory.registry.routing.change(this.memory.batch, table);
  }

  /** Sets the initial Raft configuration of a group that starts for the first time. */
  setConfState(conf: ConfState): void {
    this.memory.registry.conf = conf;
  }

  // ---- whole states ----

  /** Returns a frozen view that includes everything that is visible now. The caller must close it. */
  async frozen(): Promise<StateView> {
    return (await this.wholeView()).view;
  }

  /** Exports the whole state at one applied index as chunks, for a follower. */
  async exportSnapshot(): Promise<ExportedSnapshot> {
    const view = await this.frozen();
    const { appliedIndex, appliedTerm } = view;
    // Use the view's configuration. The one in memory may come from a later entry, which the receiver would then apply
    // twice.
    const confState = await readConf(view).catch(async (error: unknown) => {
      await view.close();
      throw error;
    });
    return { index: appliedIndex, term: appliedTerm, confState, chunks: exportChunks(view) };
  }

  /** Decodes chunks (in order) into a replacement. */
  importChunk(replacement: StateReplacement, chunk: Uint8Array): Promise<void> {
    return importRecords(replacement, decodeChunk(chunk));
  }

  /**
   * Prepares for replacing the state: flushes what is visible and then stops flushing, since a later flush would move
   * the applied index back. Reads are served from the old state until `reload` completes.
   */
  async suspend(): Promise<void> {
    await this.memory.deletions.swept;
    await this.writes.suspend();
  }

  /** Counts how often the state was discarded. Invariant: within one generation the applied index never decreases. */
  get generation(): number {
    return this.#generation;
  }

  /** Switches atomically to the new state after it has been replaced on disk. */
  async reload(): Promise<void> {
    invariant(this.writes.isSuspended, 'the state was replaced without suspending the store');
    const tables = await loadTables(this.state);
    if (this.state.appliedIndex < this.appliedIndex) this.#generation++;
    // Switch and notify listeners in the same tick. They must know of the reset before this group reports any later
    // revision as complete, or watchers would miss events (D1).
    this.memory.switchToLoaded(tables);
    this.writes.resume();
    this.startBackgroundWork();
    this.memory.leases.announceReset();
    for (const listener of this.#resetListeners) listener();
  }

  /** Frees the space of removed history in the segments. It needs no flush unless a segment changes, so it works on a full disk. */
  defragment(): Promise<void> {
    return this.#background.defragment();
  }

  /**
   * Like `defragment`, and also removes every other trace of compacted history from the records and segments in use, and
   * flushes. It stops early if the state is replaced or closed.
   */
  async erase(): Promise<void> {
    await this.#background.completeRemoval();
    await this.#background.defragment();
    await this.#keyWork.removeStaleBounds();
    await this.writes.flushed();
  }

  /** Resolves once the present readers of replaced segments have closed, to whether the files of those are gone. */
  segmentsPurged(): Promise<boolean> {
    return this.memory.history.purged();
  }

  async close(): Promise<void> {
    this.memory.pins.releaseAll();
    await this.#keyWork.stopScans();
    // A failed sweep has been reported.
    await this.memory.deletions.swept?.catch(() => {});
    await this.writes.close();
    await this.#background.idle();
    this.memory.release();
  }
}
