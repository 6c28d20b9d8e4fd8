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
//    apply/           command execution
//    state/           in-memory state, cache and key index; flushing; mass deletions; background work
//    history/         the versions on disk: segments, the layout of release 0.1.0, and the conversion between them
//    tables/          everything besides keys: leases, transactions, idempotency records, members, users, routing
//    read/            the read interface, watch history and hashes
//    state-transfer   export and import of whole states

import type { RoutingTable } from '../../proto/gen/routing.js';
import type { Member } from '../../proto/gen/rpc.js';
import { invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type ConfState, type Entry, EntryType, type NodeId } from '../raft/raft-types.js';
import type { Logger } from '../runtime/ports.js';
import type { StateReplacement } from '../storage/storage-types.js';
import { DiskReadNeeded, Executor } from './apply/executor.js';
import { decodeCommand } from './format/command.js';
import { readConf } from './format/state-records.js';
import type { ConversionHost, ConversionPace } from './history/conversion.js';
import { type Layout, layoutOf, newHistory } from './history/open-history.js';
import { importRecords } from './history/segments/segment-transfer.js';
import { type MvccOptions, MvccReads } from './read/state-reader.js';
import { BackgroundWork } from './state/background-work.js';
import { sweep } from './state/deletion-sweep.js';
import { loadTables } from './state/memory.js';
import type { StateView } from './state/state-view.js';
import type {
  ApplyResult,
  Command,
  ExportedSnapshot,
  MayChange,
  Outcome,
  RevisionEvents,
} from './state-machine-types.js';
import { decodeChunk, exportChunks } from './state-transfer.js';
import type { StandbyView } from './tables/standby-table.js';

/** Reads a group's state into a store. Throws CorruptionError when a record is damaged. */
export async function openMvcc(options: MvccOptions): Promise<MvccStore> {
  const store = new MvccStore(options);
  await store.load();
  return store;
}

export class MvccStore extends MvccReads {
  readonly #self: NodeId;
  readonly #logger: Logger | undefined;
  readonly #executor: Executor;
  readonly #background: BackgroundWork;
  readonly #mayUseSegments: () => boolean;
  readonly #appliedListeners: ((command: Command, result: ApplyResult) => void)[] = [];
  readonly #eventListeners: ((events: RevisionEvents) => void)[] = [];
  readonly #moveListeners: ((events: RevisionEvents) => void)[] = [];
  readonly #compactListeners: ((revision: number) => void)[] = [];
  readonly #resetListeners: (() => void)[] = [];
  readonly #massDeletionListeners: ((mayChange: MayChange) => void)[] = [];
  #indexBuild: Promise<unknown> = Promise.resolve();
  #generation = 0;
  /** Defined while commands must wait, and while a task waits for the end of an apply batch. */
  #exclusive: Promise<unknown> | undefined;
  #applyEnded: (() => void) | undefined;
  #isApplying = false;

  constructor(options: MvccOptions) {
    super(options);
    const { self, logger } = options;
    this.#self = self;
    this.#logger = logger;
    this.#mayUseSegments = options.mayUseSegments ?? (() => false);
    this.#background = new BackgroundWork(this.memory, this.writes, logger);
    this.#executor = new Executor({
      self,
      memory: this.memory,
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
    });
  }

  async load(): Promise<void> {
    this.memory.switchToLoaded(await loadTables(this.state));
    if (!this.memory.deletions.isEmpty) {
      this.#logger?.info({ revision: this.revision }, 'finishing an interrupted deletion of many keys');
      this.#startSweeps();
      await this.memory.deletions.swept;
    }
    this.#startBackgroundWork();
    // A crash may leave a file of the very first flush, which would keep the state from starting with segments again.
    if (this.memory.hasLeftovers && this.memory.counters.sizeBytes === 0) await this.#background.idle();
  }

  #startBackgroundWork(): void {
    this.#buildKeyIndex();
    this.#background.correct(this.#conversionHost(), this.#indexBuild);
    if (this.memory.hasLeftovers) this.#background.removeLeftovers();
    this.#background.removeHistory(true);
  }

  /** Sweeps run one after another, in revision order. */
  #startSweeps(): void {
    const { memory, writes } = this;
    const announce = (part: RevisionEvents): void => {
      for (const listener of this.#eventListeners) listener(part);
    };
    const { all } = memory.deletions;
    for (const [at, deletion] of all.entries()) {
      deletion.start(async () => {
        try {
          // An index that is being built would have to buffer every deleted name.
          await (all[at - 1]?.swept ?? this.#indexBuild);
          await sweep({ memory, writes, announce }, deletion);
          if (memory.deletions.isEmpty) writes.flushed().catch(() => {});
        } catch (error) {
          writes.failed(error);
          throw error;
        }
      });
    }
  }

  #buildKeyIndex(): void {
    const { versions, counters } = this.memory;
    const logged = (error: unknown): void =>
      this.#logger?.error(
        { error: String(error) },
        'could not build the in-memory key index; ranges and counts will be slower',
      );
    this.#indexBuild = versions.learnKeys(counters).then((problem) => problem && logged(problem), logged);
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
  async apply(entries: readonly Entry[], conf?: ConfState): Promise<void> {
    const { memory } = this;
    while (this.#exclusive !== undefined) await this.#exclusive;
    this.#isApplying = true;
    try {
      const writing = this.writes.begin();
      if (writing !== undefined) await writing;
      if (memory.counters.sizeBytes === 0) this.#startWithSegments();
      this.#executor.hasShortQueue = entries.length <= limits.shortApplyQueueEntries;
      for (const entry of entries) {
        invariant(
          entry.index === memory.appliedIndex + 1,
          `entry ${entry.index} applied out of order, after ${memory.appliedIndex}`,
        );
        if (entry.type === EntryType.normal && entry.data.length > 0) {
          const command = decodeCommand(entry.data);
          // Await only if the disk must be read, so that a typical command completes synchronously.
          for (let unread = this.#run(entry, command); unread !== undefined; unread = this.#run(entry, command)) {
            await unread.read();
          }
        }
        // No flush may come between the two: a restart or a snapshot's receiver would apply the change a second time.
        if (conf !== undefined) memory.registry.conf = conf;
        memory.appliedIndex = entry.index;
        memory.appliedTerm = entry.term;
        memory.midway = false;
        if (memory.deletions.isEmpty) continue;
        this.#startSweeps();
        // Release 0.1.0 would take the keys of later commands for deleted ones, if it found the sweep unfinished. [compat:data]
        if (this.layout === 'records' || memory.deletions.delaysCommands) await memory.deletions.swept;
      }
      await this.writes.end();
    } catch (error) {
      this.writes.failed(error);
      throw error;
    } finally {
      this.#isApplying = false;
      this.#applyEnded?.();
    }
  }

  /** Resolves when no history is being removed, collected or converted. */
  backgroundWork(): Promise<void> {
    return this.#background.idle();
  }

  /** What counts towards the quota. How much of the history a late removal will leave is unknown, so none of it counts. */
  get quotaUsedBytes(): number {
    return this.#background.isRemovalLate ? this.sizeInUseBytes : this.sizeBytes - this.movedBytes;
  }

  // ---- the layout ----

  get layout(): Layout {
    return layoutOf(this.memory.history);
  }

  /** Whether parts of the other layout are still to be removed. */
  get hasLeftovers(): boolean {
    return this.memory.hasLeftovers;
  }

  /** A state without versions needs no conversion. */
  #startWithSegments(): void {
    const { memory } = this;
    if (this.layout === 'segments' || memory.hasLeftovers || this.keyCount > 0 || !this.#mayUseSegments()) return;
    memory.useHistory(newHistory('segments', memory.disk));
  }

  /**
   * Converts the stored versions while commands are applied. It needs space for a second copy. Resolves without effect if
   * the state is replaced or closed meanwhile.
   */
  convert(layout: Layout, pace?: ConversionPace): Promise<void> {
    return this.#background.convert(this.#conversionHost(pace), layout);
  }

  #conversionHost(pace?: ConversionPace): ConversionHost {
    const { memory } = this;
    const exclusively = async <T>(task: () => Promise<T>): Promise<T> => {
      const ended = this.#isApplying ? new Promise<void>((resolve) => (this.#applyEnded = resolve)) : undefined;
      const done = Promise.resolve(ended).then(task);
      const reset = (): void => (this.#exclusive = this.#applyEnded = undefined);
      this.#exclusive = done.then(reset, reset);
      return done;
    };
    return { memory, pace, wholeView: () => this.wholeView(), exclusively };
  }

  /** Executes a command atomically. If it needs a disk read first, changes nothing and returns that read. */
  #run(entry: Entry, command: Command): DiskReadNeeded | undefined {
    const { memory } = this;
    memory.midway = true;
    this.#executor.term = entry.term;
    try {
      const outcome = this.#executor.execute(command);
      // C2: a command with a sequencer revision advances the store's revision even if it changed nothing.
      if (command.revision > memory.counters.revision) memory.counters.revision = command.revision;
      this.#finish(entry, command, outcome);
      return undefined;
    } catch (error) {
      if (!(error instanceof DiskReadNeeded)) throw error;
      memory.midway = false;
      return error;
    }
  }

  #finish({ index, term }: Entry, command: Command, outcome: Outcome): void {
    if (command.origin !== this.#self) return;
    const { revision = this.revision, error, response } = outcome;
    const result: ApplyResult = { index, term, revision, error, response };
    for (const listener of this.#appliedListeners) listener(command, result);
  }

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
    return { index: appliedIndex, term: appliedTerm, confState: await readConf(view), chunks: exportChunks(view) };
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
    this.#startBackgroundWork();
    this.memory.leases.announceReset();
    for (const listener of this.#resetListeners) listener();
  }

  async defragment(): Promise<void> {
    await this.#background.defragment();
    await this.state.compact();
  }

  async close(): Promise<void> {
    this.memory.pins.releaseAll();
    this.memory.versions.dropKeyIndex();
    await this.#indexBuild;
    // A failed sweep has been reported.
    await this.memory.deletions.swept?.catch(() => {});
    await this.writes.close();
    await this.#background.idle();
    this.memory.release();
  }
}
