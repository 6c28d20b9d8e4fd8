// The background work on a group's history: removal after a compaction, and garbage collection. One task runs at a
// time, because each relies on the others not to remove anything.

import { InvariantViolation } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Logger } from '../../runtime/ports.js';
import { SerialQueue } from '../../runtime/serial.js';
import type { Maintenance } from '../history/history-types.js';
import type { Memory } from './memory.js';
import type { WriteBehind } from './write-behind.js';

export class BackgroundWork {
  readonly #memory: Memory;
  readonly #writes: WriteBehind;
  readonly #logger: Logger | undefined;
  readonly #isShortOfSpace: () => boolean;
  readonly #queue = new SerialQueue();
  /** Tasks that are running or queued. */
  #tasks = 0;
  #yields = 0;
  #isHurried = false;
  /** The unfinished removals that are late. */
  #lateRemovals = 0;
  /** The newest removal, until it has ended. */
  removal: Promise<void> | undefined;

  constructor(memory: Memory, writes: WriteBehind, logger: Logger | undefined, isShortOfSpace: () => boolean) {
    this.#isShortOfSpace = isShortOfSpace;
    this.#memory = memory;
    this.#writes = writes;
    this.#logger = logger;
  }

  /** Resolves when no task is running. */
  idle(): Promise<void> {
    return this.#queue.idle();
  }

  /** Somebody waits for the present tasks, so they no longer rest. */
  hurry(): void {
    this.#isHurried = this.#tasks > 0;
  }

  /** Whether compacted history is still stored from before the state was loaded. */
  get isRemovalLate(): boolean {
    return this.#lateRemovals > 0;
  }

  #run<T>(what: string, task: (work: Maintenance) => Promise<T>): Promise<T | undefined> {
    this.#tasks++;
    const done = this.#queue.run(async () => {
      const work = this.#maintenance();
      try {
        return await this.#untilRead(what, task, work);
      } finally {
        if (--this.#tasks === 0) this.#isHurried = false;
      }
    });
    done.catch((error) => this.#logger?.error({ error: String(error) }, `${what} failed`));
    return done;
  }

  /** Each task can start again, as it does after a crash. */
  async #untilRead<T>(
    what: string,
    task: (work: Maintenance) => Promise<T>,
    work: Maintenance,
  ): Promise<T | undefined> {
    for (let isFirst = true; !work.isCancelled(); isFirst = false) {
      try {
        return await task(work);
      } catch (error) {
        if (!(await this.#writes.mayRetry(error))) throw error;
        if (isFirst) this.#logger?.warn({ error: String(error) }, `${what} failed; retrying`);
      }
    }
    return undefined;
  }

  /** For tasks that change the history in use. After a failed assertion it cannot be trusted, so the node stops. */
  #change(what: string, task: (work: Maintenance) => Promise<void>): Promise<void> {
    return this.#run(what, (work) =>
      task(work).catch((error: unknown) => {
        throw error instanceof InvariantViolation ? this.#memory.disk.failed(error) : error;
      }),
    );
  }

  #maintenance(): Maintenance {
    const memory = this.#memory;
    const writes = this.#writes;
    const { counters, history } = memory;
    return {
      counters,
      get batch() {
        return memory.batch;
      },
      get unfinishedRevision() {
        return memory.deletions.all[0]?.record.revision ?? Number.POSITIVE_INFINITY;
      },
      // A state that replaces this one starts its own tasks.
      isCancelled: () => writes.isStopped || history !== memory.history,
      flushed: () => writes.flushed(),
      pause: () => writes.pause(),
      rest: () => (this.#isHurried || this.#isShortOfSpace() ? undefined : writes.rest()),
    };
  }

  /**
   * Resolves when the history below the present compaction revision is removed. Its disk space is freed afterwards. The
   * first removal of a loaded state counts as late, because releases 0.2.0 and 0.3.0 remove nothing while they convert a
   * state. [compat:data]
   */
  removeHistory(isLate = false): Promise<void> {
    const memory = this.#memory;
    const removed = this.#change('removing compacted history', async (work) => {
      const { removedRevision, compactRevision, revision } = work.counters;
      // With a sequencer, writes at or below the compaction revision may still arrive. The next removal handles them.
      const to = Math.min(revision, compactRevision);
      if (removedRevision >= to) return;
      await memory.deletions.sweptUpTo(to);
      await Promise.all([work.flushed(), memory.pins.released(to)]);
      if (!work.isCancelled()) await memory.history.remove(to, work);
    });
    this.removal = removed;
    const forget = (): void => {
      if (this.removal === removed) this.removal = undefined;
    };
    removed.then(forget, forget);
    if (isLate) {
      this.#lateRemovals++;
      const ended = () => this.#lateRemovals--;
      removed.then(ended, ended);
    }
    this.#change('garbage collection', async (work) => {
      const mustYield = (): boolean => this.#tasks > 1 && this.#yields < limits.collectionYieldsMax;
      await memory.history.reclaim(work, false, mustYield);
      this.#yields = mustYield() ? this.#yields + 1 : 0;
    });
    return removed;
  }

  /** Rewrites the segments that have removed changes, or an old encryption key. */
  defragment(): Promise<void> {
    const memory = this.#memory;
    this.#isHurried = true;
    return this.#change('defragmentation', async (work) => {
      // A mass deletion that begins meanwhile keeps the newest segments from being rewritten in this pass.
      do {
        await memory.deletions.swept;
        if (!work.isCancelled()) await memory.history.reclaim(work, true, () => false);
      } while (!work.isCancelled() && memory.history.hasGarbage);
    });
  }

  /**
   * Removes what `removeHistory` leaves in a partition that is behind the compaction revision: writes that have arrived late,
   * and the deletions of its last revision.
   */
  completeRemoval(): Promise<void> {
    const memory = this.#memory;
    this.#isHurried = true;
    return this.#change('removing compacted history', async (work) => {
      const { compactRevision, revision } = work.counters;
      const to = Math.min(revision, compactRevision);
      const watched = Math.min(revision + 1, compactRevision);
      await memory.deletions.sweptUpTo(to);
      await Promise.all([work.flushed(), memory.pins.released(watched)]);
      if (!work.isCancelled()) await memory.history.remove(to, work, watched);
    });
  }
}
