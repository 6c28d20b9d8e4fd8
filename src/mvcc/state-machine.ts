// The replicated state machine of one group.
//
// Commands take effect in memory at once (reads and watchers see them, callers are answered: the
// log already made them durable). What they changed is written later, many commands together, with
// the applied position as one; after a crash the log is replayed from there.
//
// Reading may take time, taking effect never does: a command that must read the disk first is evaluated before it changes
// anything, and a state that replaces this one is loaded aside. Whoever reads for longer than a turn has a frozen view, taken
// at a moment when the disk held everything that was visible, and the counters of that moment.
//
//   command, requests     what the log holds: commands, and what requests must satisfy to become one
//   executor, evaluate    what commands do; write-txn: the changes of one; lease-commands, answers: those of leases, repeated ones
//   memory, versions      the state in memory, of keys the newest versions; key-index, key-set: which keys there are; lease-table, txn-table, answers: what is kept of it beside the keys
//   registry              the cluster's own tables, with member-table and routing-record
//   records, write-behind the state on disk: its records, when they are written, frozen views
//   reads, scan           what others see of it; range-response: shaped as clients ask for it
//   history, compaction   changes in revision order, and how old ones go
//   snapshot              whole states

import type { RoutingTable } from '../../proto/gen/routing.js';
import type { Member } from '../../proto/gen/rpc.js';
import { invariant } from '../errors.js';
import { type ConfState, type Entry, EntryType, type NodeId } from '../raft/types.js';
import type { Logger } from '../runtime/ports.js';
import type { StateReplacement, StateSnapshot } from '../storage/types.js';
import { Executor, type Outcome, Unread } from './apply/executor.js';
import { decodeCommand } from './format/command.js';
import { getConf } from './format/state-records.js';
import { type MvccOptions, MvccReads } from './read/state-reader.js';
import { Removal } from './state/history-compaction.js';
import { loadTables } from './state/memory.js';
import { decodeChunk, exportChunks } from './state-transfer.js';
import type { ApplyResult, Command, ExportedSnapshot, RevisionEvents } from './types.js';

/** That are applied together: with more of them, callers come faster than they are answered. */
const FEW_ENTRIES = 8;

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
  readonly #removal: Removal;
  readonly #appliedListeners: ((command: Command, result: ApplyResult) => void)[] = [];
  readonly #eventListeners: ((events: RevisionEvents) => void)[] = [];
  readonly #moveListeners: ((events: RevisionEvents) => void)[] = [];
  readonly #compactListeners: ((revision: number) => void)[] = [];
  readonly #resetListeners: (() => void)[] = [];
  #learning: Promise<unknown> = Promise.resolve();
  #generation = 0;

  constructor(options: MvccOptions) {
    super(options);
    const { self, logger } = options;
    this.#self = self;
    this.#logger = logger;
    this.#removal = new Removal(this.memory, this.writes);
    this.#executor = new Executor({
      self,
      memory: this.memory,
      sequenced: this.sequenced,
      logger,
      read: (scan) => this.scan(scan),
      listeners: this.#eventListeners,
      moveListeners: this.#moveListeners,
      compacted: (revision) => {
        for (const listener of this.#compactListeners) listener(revision);
        return this.#removeHistory();
      },
    });
  }

  async load(): Promise<void> {
    this.memory.goOver(await loadTables(this.state));
    this.#learnKeys();
    this.#removeHistory();
  }

  #learnKeys(): void {
    const { versions, counters } = this.memory;
    const logged = (error: unknown): void =>
      this.#logger?.error({ error: String(error) }, 'the keys are not held in memory: ranges and counts take longer');
    this.#learning = versions.learnKeys(counters).then((problem) => problem && logged(problem), logged);
  }

  #removeHistory(): Promise<void> {
    const removed = this.#removal.start();
    removed.catch((error) => this.#logger?.error({ error: String(error) }, 'removing compacted history failed'));
    return removed;
  }

  // ---- applying ----

  /** Called once per command of `origin === self` (others need no response), in log order. */
  onApplied(fn: (command: Command, result: ApplyResult) => void): void {
    this.#appliedListeners.push(fn);
  }

  /** Called after each applied write, in revision order, before onApplied of that command. */
  onEvents(fn: (events: RevisionEvents) => void): void {
    this.#eventListeners.push(fn);
  }

  /** Called with keys that come from another partition, as puts, and that go to one, as deletes. They are no events for watches. */
  onKeysMoved(fn: (events: RevisionEvents) => void): void {
    this.#moveListeners.push(fn);
  }

  onCompact(fn: (revision: number) => void): void {
    this.#compactListeners.push(fn);
  }

  /** After a snapshot of another node replaced everything. */
  onReset(fn: () => void): void {
    this.#resetListeners.push(fn);
  }

  /** Writes that a leader should not have let into the log (B3, E4), since this replica started: none. */
  get revisionsRefused(): number {
    return this.#executor.revisionsRefused;
  }

  /**
   * Applies committed entries in order (confChange entries only move the applied index; the host
   * hands their configuration over by `setConfState`). Effects are visible to reads, and `onApplied`
   * is called for each command, before anything is on disk; what was evaluated is written within
   * milliseconds, or when a scan needs it. Rejects when a write failed: the node must stop.
   */
  async apply(entries: readonly Entry[]): Promise<void> {
    const { memory } = this;
    try {
      const writing = this.writes.begin();
      if (writing !== undefined) await writing;
      this.#executor.hasTime = entries.length <= FEW_ENTRIES;
      for (const entry of entries) {
        invariant(
          entry.index === memory.appliedIndex + 1,
          `entry ${entry.index} applied behind ${memory.appliedIndex}`,
        );
        if (entry.type === EntryType.normal && entry.data.length > 0) {
          const command = decodeCommand(entry.data);
          // Awaited only when the disk must be read: the usual command is answered in the same turn.
          for (let unread = this.#run(entry, command); unread !== undefined; unread = this.#run(entry, command)) {
            await unread.read();
          }
        }
        memory.appliedIndex = entry.index;
        memory.appliedTerm = entry.term;
        memory.midway = false;
      }
      await this.writes.end();
    } catch (error) {
      this.writes.failed(error);
      throw error;
    }
  }

  /** All effects of a command, or none: then what it has to wait for. */
  #run(entry: Entry, command: Command): Unread | undefined {
    const { memory } = this;
    memory.midway = true;
    this.#executor.term = entry.term;
    try {
      const outcome = this.#executor.execute(command);
      // A stamped command that changed nothing has its place in the order all the same (C2).
      if (command.revision > memory.counters.revision) memory.counters.revision = command.revision;
      this.#finish(entry, command, outcome);
      return undefined;
    } catch (error) {
      if (!(error instanceof Unread)) throw error;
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

  /** Of a group that starts for the first time. */
  seedMembers(members: readonly Member[]): void {
    this.memory.registry.members.seed(this.memory.batch, members);
  }

  /** The same of the routing table. */
  seedRouting(table: RoutingTable): void {
    this.memory.registry.routing.change(this.memory.batch, table);
  }

  setConfState(conf: ConfState): void {
    this.memory.registry.conf = conf;
  }

  // ---- whole states ----

  /** The state at one moment, of which everything that is visible now is a part. Must be closed. */
  async frozen(): Promise<StateSnapshot> {
    return (await this.writes.frozen()).view;
  }

  /** Chunks of the whole state at one applied index, for a follower; the same bytes for the same state. */
  async exportSnapshot(): Promise<ExportedSnapshot> {
    const view = await this.frozen();
    const { appliedIndex, appliedTerm } = view;
    // That of the view: the one in memory may be of a later entry, which the receiver would apply once more.
    return { index: appliedIndex, term: appliedTerm, confState: getConf(view), chunks: exportChunks(view) };
  }

  /** Decodes chunks (in order) into a replacement. */
  importChunk(replacement: StateReplacement, chunk: Uint8Array): Promise<void> {
    return replacement.put(decodeChunk(chunk));
  }

  /**
   * Before the state is replaced: writes what is visible, and nothing after that, which would set the applied position back.
   * Until the end of `reload` all is answered from the old state.
   */
  suspend(): Promise<void> {
    return this.writes.suspend();
  }

  /** Counts how often the state was discarded. Invariant: within one generation the applied index never decreases. */
  get generation(): number {
    return this.#generation;
  }

  /** After the state was replaced: goes over to the new one, all at once. */
  async reload(): Promise<void> {
    invariant(this.writes.isSuspended, 'the state was replaced under a store that was at work');
    const tables = await loadTables(this.state);
    if (this.state.appliedIndex < this.appliedIndex) this.#generation++;
    // In one turn with the listeners: a closed revision of this group that counts from here on must find them told (D1).
    this.memory.goOver(tables);
    this.#learnKeys();
    const resumed = this.writes.resume();
    this.#removeHistory();
    this.memory.leases.announceReset();
    for (const listener of this.#resetListeners) listener();
    await resumed;
  }

  defragment(): Promise<void> {
    return this.state.compact();
  }

  async close(): Promise<void> {
    await this.writes.close();
    this.memory.versions.forgetKeys();
    await this.#learning;
    await this.#removal.idle();
  }
}
