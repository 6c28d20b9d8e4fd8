// Applies batches of committed entries in order.

import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { type ConfState, type Entry, EntryType, type NodeId } from '../../raft/raft-types.js';
import { decodeCommand } from '../format/command.js';
import type { Memory } from '../state/memory.js';
import type { WriteBehind } from '../state/write-behind.js';
import type { ApplyResult, Command, Outcome } from '../state-machine-types.js';
import { DiskReadNeeded, type Executor } from './executor.js';

interface ApplyHost {
  readonly self: NodeId;
  readonly memory: Memory;
  readonly writes: WriteBehind;
  /** Called for each command that this member has proposed. */
  readonly appliedListeners: readonly ((command: Command, result: ApplyResult) => void)[];
  startSweeps(): void;
}

export class ApplyLoop {
  readonly #executor: Executor;
  readonly #host: ApplyHost;

  constructor(executor: Executor, host: ApplyHost) {
    this.#executor = executor;
    this.#host = host;
  }

  /** See `MvccStore.apply`. */
  async apply(entries: readonly Entry[], conf?: ConfState): Promise<void> {
    const { memory, writes } = this.#host;
    try {
      const writing = writes.begin();
      if (writing !== undefined) await writing;
      this.#executor.hasShortQueue = entries.length <= limits.shortApplyQueueEntries;
      let { keyCount, liveBytes } = memory.counters;
      for (const entry of entries) {
        // Small entries can add up to a mass deletion, as when many leases expire together.
        if (
          keyCount - memory.counters.keyCount > limits.massDeletionKeys ||
          liveBytes - memory.counters.liveBytes > limits.massDeletionBytes
        ) {
          await writes.pause();
          ({ keyCount, liveBytes } = memory.counters);
        }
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
        this.#host.startSweeps();
        if (memory.deletions.delaysCommands) await memory.deletions.swept;
      }
      await writes.end();
    } catch (error) {
      writes.failed(error);
      throw error;
    }
  }

  /** Executes a command atomically. If it needs a disk read first, changes nothing and returns that read. */
  #run(entry: Entry, command: Command): DiskReadNeeded | undefined {
    const { memory } = this.#host;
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
    if (command.origin !== this.#host.self) return;
    const { revision = this.#host.memory.counters.revision, error, response } = outcome;
    const result: ApplyResult = { index, term, revision, error, response };
    for (const listener of this.#host.appliedListeners) listener(command, result);
  }
}
