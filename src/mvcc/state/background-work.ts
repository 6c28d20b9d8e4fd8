// The background work on a group's history: removal after a compaction, garbage collection, and conversion. One task runs
// at a time, because each relies on the others not to remove anything.

import { InvariantViolation } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Logger } from '../../runtime/ports.js';
import { SerialQueue } from '../../runtime/serial.js';
import { type ConversionHost, convert } from '../compat/conversion.js';
import type { Maintenance } from '../history/history-types.js';
import { type Layout, layoutOf, removeLeftovers } from '../history/open-history.js';
import { damaged } from '../history/segments/segment.js';
import type { Memory } from './memory.js';
import type { WriteBehind } from './write-behind.js';

export class BackgroundWork {
  readonly #memory: Memory;
  readonly #writes: WriteBehind;
  readonly #logger: Logger | undefined;
  readonly #queue = new SerialQueue();
  /** Tasks that are running or queued. */
  #tasks = 0;
  #yields = 0;
  /** Steps of a conversion that are running or queued, and the unfinished removals that are late. */
  #conversionSteps = 0;
  #lateRemovals = 0;
  /** Defined while the layout that a conversion has replaced has readers. Nothing of it may be removed until then. */
  #oldLayoutClosed: Promise<void> | undefined;

  constructor(memory: Memory, writes: WriteBehind, logger: Logger | undefined) {
    this.#memory = memory;
    this.#writes = writes;
    this.#logger = logger;
  }

  /** Resolves when no task is running. */
  idle(): Promise<void> {
    return this.#queue.idle();
  }

  /** Whether compacted history is still stored because its removal has had to wait for a conversion. */
  get isRemovalLate(): boolean {
    return this.#lateRemovals > 0;
  }

  #conversionStep(what: string, task: (work: Maintenance) => Promise<void>): Promise<void> {
    this.#conversionSteps++;
    const [done, ended] = [this.#run(what, task), () => this.#conversionSteps--];
    done.then(ended, ended);
    return done;
  }

  #run<T>(what: string, task: (work: Maintenance) => Promise<T>): Promise<T | undefined> {
    this.#tasks++;
    const done = this.#queue.run(async () => {
      const work = this.#maintenance();
      try {
        return await this.#untilRead(what, task, work);
      } finally {
        this.#tasks--;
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
    const [memory, writes] = [this.#memory, this.#writes];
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
    };
  }

  /**
   * Resolves when the history below the present compaction revision is removed. Its disk space is freed afterwards. The
   * first removal of a loaded state counts as late, because the state may have been stored during a conversion.
   */
  removeHistory(isLate = this.#conversionSteps > 0): Promise<void> {
    const memory = this.#memory;
    const removed = this.#change('removing compacted history', async (work) => {
      const { removedRevision, compactRevision, revision } = work.counters;
      // With a sequencer, writes at or below the compaction revision may still arrive. The next removal handles them.
      const to = Math.min(revision, compactRevision);
      if (removedRevision >= to) return;
      await memory.deletions.sweptIn(0, to);
      await Promise.all([work.flushed(), memory.pins.released(to)]);
      if (!work.isCancelled()) await memory.history.remove(to, work);
    });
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

  defragment(): Promise<void> {
    return this.#change('defragmentation', async (work) => {
      await this.#memory.deletions.swept;
      if (!work.isCancelled()) await this.#memory.history.reclaim(work, true, () => false);
    });
  }

  /** Removes what an interrupted conversion has left. */
  removeLeftovers(): Promise<void> {
    return this.#conversionStep('removing the remains of a conversion', (work) => this.#removeLeftovers(work));
  }

  async #removeLeftovers(work: Maintenance): Promise<void> {
    // The last reader starts another removal.
    if (this.#oldLayoutClosed !== undefined) return;
    const { disk, history } = this.#memory;
    const isRemoved = await removeLeftovers(disk, layoutOf(history), work);
    if (isRemoved && disk === this.#memory.disk) this.#memory.hasLeftovers = false;
  }

  /** Resolves when the state has this layout, or the conversion was cancelled. */
  convert(host: ConversionHost, layout: Layout): Promise<void> {
    return this.#conversionStep('converting the stored history', () => this.#convert(host, layout));
  }

  async #convert(host: ConversionHost, layout: Layout): Promise<void> {
    const [memory, work] = [this.#memory, this.#maintenance()];
    const old = memory.history;
    if (layoutOf(old) === layout) return;
    await this.#oldLayoutClosed;
    if (memory.hasLeftovers && !work.isCancelled()) await this.#removeLeftovers(work);
    if (work.isCancelled()) return;
    memory.hasLeftovers = true;
    try {
      if (!(await convert(host, layout, work))) return;
    } finally {
      // An unfinished copy only takes space.
      if (memory.history === old) void this.removeLeftovers();
    }
    await this.#writes.flushed();
    // Not awaited: a reader may keep the old layout for long, and compactions should go on.
    this.#oldLayoutClosed = old.close().then(() => {
      this.#oldLayoutClosed = undefined;
      if (memory.hasLeftovers) void this.removeLeftovers();
    });
    await work.pause();
  }

  /**
   * Corrects segments in which release 0.2.0 has replaced a version that was already deleted. Two changes then link to that
   * version, so a removal would count it twice, and the key counter is too low. This must precede the first removal.
   *
   * A conversion derives links and counters from the changes alone, so the history is converted to records and back.
   */
  correct(host: ConversionHost, indexBuild: Promise<unknown>): void {
    const memory = this.#memory;
    const { history, disk } = memory;
    if (layoutOf(history) !== 'segments') return;
    void this.#conversionStep('correcting the stored history', async (work) => {
      await indexBuild;
      const keys = history === memory.history ? await memory.versions.uncountedKeys(work.isCancelled) : 0;
      if (keys <= 0 || work.isCancelled()) return;
      this.#logger?.warn({ keys }, 'release 0.2.0 has written keys on top of deleted versions; rebuilding the history');
      await this.#convert({ ...host, uncountedKeys: keys }, 'records').catch((error: Error) => {
        throw work.isCancelled()
          ? error
          : disk.failed(error instanceof InvariantViolation ? damaged(error.message) : error);
      });
      if (history === memory.history || disk !== memory.disk) return;
      await this.#convert(host, 'segments');
      this.#logger?.info({ keys }, 'rebuilt the history');
    });
  }
}
