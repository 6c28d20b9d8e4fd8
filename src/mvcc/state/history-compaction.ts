// Removes compacted history from disk in the background, in bounded steps.
//
// Each change in (removed, target] makes the previous version obsolete, since no read at or above target can see it. A
// tombstone below target is itself obsolete. A tombstone at target stays until the next compaction, for watchers that
// start there.
//
// A step's deletions are written in the store's next flush, together with the counters that they change. After a crash
// before that flush, the records are found and counted again.
//
// Invariant: steps follow the order of the changes, and blocks are deleted in the same step as the history records that
// list their versions. So what remains of a key is always its newest versions, without gaps. Snapshots rely on that, and
// so do earlier releases, which may receive this state and continue the removal.

import { fromName } from '../../bytes.js';
import { blockKey, changeKey, historyKey } from '../format/state-records.js';
import { blocksOf, endOfWindow, separate } from '../format/version-blocks.js';
import type { Memory } from './memory.js';
import { type PlannedChange, RemovalPlanner, type Step } from './removal-planner.js';
import type { WriteBehind } from './write-behind.js';

export class Removal {
  readonly #memory: Memory;
  readonly #writes: WriteBehind;
  #running: Promise<void> = Promise.resolve();

  constructor(memory: Memory, writes: WriteBehind) {
    this.#memory = memory;
    this.#writes = writes;
  }

  /**
   * Queues a removal. Removals run one at a time, each up to the compaction revision at its start. Resolves when its
   * deletions are on disk.
   */
  start(): Promise<void> {
    const run = (): Promise<void> => this.#run();
    this.#running = this.#running.then(run, run);
    return this.#running;
  }

  /** Resolves when no removal is running. */
  async idle(): Promise<void> {
    await this.#running.catch(() => {});
  }

  async #run(): Promise<void> {
    const memory = this.#memory;
    const writes = this.#writes;
    const { counters } = memory;
    const from = counters.removedRevision;
    if (from >= counters.compactRevision) return;
    // Stop if the state was replaced: the new state starts its own removal.
    const isCancelled = (): boolean => writes.isStopped || counters !== memory.counters;
    const flushed = async (): Promise<number> => {
      const { view, revision, compactRevision } = await writes.frozen();
      await view.close();
      return Math.min(revision, compactRevision);
    };
    if (isCancelled()) return;
    // With a sequencer, writes at or below the compaction revision may still arrive. The next removal handles them.
    let to = await flushed();
    // The revision of a mass deletion is incomplete on disk until its sweep has ended.
    while (memory.deletions !== undefined) {
      await memory.deletions.swept;
      to = await flushed();
    }
    await memory.pins.released(to);
    if (from >= to || isCancelled()) return;
    // No frozen view is needed from here on. The changes up to `to` and the versions that they replaced are on disk, and
    // only this removal modifies their records. What is read from a replaced state is discarded.
    const { disk } = memory;
    const end = await endOfWindow(disk, to);
    if (end > to) {
      const write = await separate(disk, await blocksOf(disk, end));
      if (isCancelled()) return;
      write(memory.batch);
      await flushed();
    }
    const planner = new RemovalPlanner(disk, from, to, isCancelled, () => writes.pause());
    while (!planner.isDone && !isCancelled()) {
      for (const step of await planner.nextRound()) {
        if (isCancelled()) return;
        this.#remove(step, from, to);
        await flushed();
      }
    }
  }

  #remove({ changes, blocks, done }: Step, from: number, to: number): void {
    const { batch, counters } = this.#memory;
    for (const { revision, sub, bytes } of blocks) {
      batch.del(blockKey(revision, sub));
      counters.sizeBytes -= bytes;
    }
    for (const change of changes) {
      const { name, type, revision, previous } = change;
      // Skip a tombstone that is handled as its own change, so that it is not counted twice. Keep a version that a
      // transaction put and deleted at the compaction revision, for watchers that start there.
      if (previous !== undefined && previous.revision < (previous.tombstone ? from : to)) this.#delete(name, previous);
      if (type === 'delete' && revision < to) {
        this.#delete(name, change);
      }
    }
    counters.removedRevision = Math.max(counters.removedRevision, done);
  }

  /** Deletes a history record, and the change record of its first version. The others cannot have one. */
  #delete(name: string, { revision, sub, bytes }: Pick<PlannedChange, 'revision' | 'sub' | 'bytes'>): void {
    const { batch, counters } = this.#memory;
    batch.del(changeKey(revision, sub));
    batch.del(historyKey(fromName(name), revision, sub));
    counters.sizeBytes -= bytes;
  }
}
