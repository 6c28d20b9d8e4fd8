// Keeps the target small: removes the objects that have been merged or have expired, and merges small log objects.

import { MissingKeyError } from '../../disk/encryption/sealed-file.js';
import { limits } from '../../limits.js';
import { sleep } from '../../runtime/sleep.js';
import { type Catalog, expired, type Slice } from '../repository/catalog.js';
import type { HistoryOptions } from './full-schedule.js';
import { merge, mergeGroups } from './merge.js';
import { backupLimits } from './settings.js';
import type { Timeline } from './timeline.js';

export class Retention {
  readonly #options: HistoryOptions;
  readonly #timeline: Timeline;
  readonly #signal: AbortSignal;
  /** The objects of groups that need a key which this writer lacks. They stay unmerged until they expire. */
  readonly #locked = new Set<string>();
  #pass: Promise<void> | undefined;
  #nextSweepMs = 0;
  /** Until this time, the objects that the last pass has merged must stay. */
  #keptUntilMs = 0;

  /** `signal` ends the pass in progress. */
  constructor(options: HistoryOptions, timeline: Timeline, signal: AbortSignal) {
    this.#options = options;
    this.#timeline = timeline;
    this.#signal = signal;
  }

  /** Resolves when the pass in progress has ended; undefined if there is none. */
  get done(): Promise<void> | undefined {
    return this.#pass;
  }

  /** Starts one pass over a listing that began after the previous pass. `logTimeMs` is the time that the log has reached. */
  start(catalog: Catalog, logTimeMs: number): void {
    this.#pass = this.#run(catalog, logTimeMs)
      .catch((error: unknown) => this.#report(error))
      .finally(() => {
        this.#pass = undefined;
      });
  }

  async #run(catalog: Catalog, logTimeMs: number): Promise<void> {
    const { runtime, stats, retentionMs = backupLimits.retentionMsDefault } = this.#options;
    const merged = new Set(catalog.merged.map(({ key }) => key));
    const old = (retentionMs === 0 ? [] : expired(catalog, retentionMs)).map(({ key }) => key);
    const keptMs = this.#keptUntilMs - runtime.clock.monotonicMs();
    if (keptMs > 0) await sleep(runtime.timers, keptMs, this.#signal);
    this.#signal.throwIfAborted();
    const unremoved = await this.#remove(merged, old);
    const gone = new Set(old);
    const groups = mergeGroups(
      catalog,
      (key) => !gone.has(key) && !this.#locked.has(key) && !this.#timeline.isDamaged(key),
    );
    const unmerged = await this.#step(groups, 1, (group) => this.#merge(group));
    stats.backlogObjects = unmerged.reduce((sum, { length }) => sum + length, unremoved);
    if (stats.backlogObjects > 0) {
      runtime.logger.warn(
        { objects: stats.backlogObjects },
        'backup: merging and removing old objects is behind, because the target is slow; no changes are lost',
      );
    }
    await this.#sweep(logTimeMs);
  }

  async #merge(group: readonly Slice[]): Promise<void> {
    const { repository, history, runtime } = this.#options;
    try {
      await merge(repository, history, group, this.#signal);
    } catch (error) {
      if (error instanceof MissingKeyError) for (const { object } of group) this.#locked.add(object.key);
      else this.#timeline.noteDamage(error);
    } finally {
      // A write that has failed may still have taken effect.
      this.#keptUntilMs = runtime.clock.monotonicMs() + backupLimits.mergedKeptMs;
    }
  }

  /**
   * Resolves to the number of objects for which the time ran out. Credentials that may not delete are a usual protection
   * of a backup, so a failure ends only the removals.
   */
  async #remove(merged: ReadonlySet<string>, old: readonly string[]): Promise<number> {
    const { store } = this.#options.repository;
    const remove = (key: string): Promise<void> => store.remove(key, this.#signal);
    try {
      const left = new Set(await this.#step([...merged], store.concurrency, remove));
      // Expired objects are few, and go in order, because any other order would show a gap in the log.
      const due = old.filter((key) => !merged.has(key) || left.has(key));
      for (const key of due) left.delete(key);
      return left.size + (await this.#step(due, 1, remove)).length;
    } catch (error) {
      this.#signal.throwIfAborted();
      this.#report(error);
      return 0;
    }
  }

  /**
   * Starts `work` for the items in order, `width` at a time, and resolves to those for which the time ran out. The limit
   * keeps a backlog in one step from starving the others. The first failure ends the step, after the work in progress.
   */
  async #step<T>(items: readonly T[], width: number, work: (item: T) => Promise<void>): Promise<T[]> {
    const { clock } = this.#options.runtime;
    const deadlineMs = clock.monotonicMs() + limits.backupRetentionStepMsMax;
    const failures: unknown[] = [];
    let next = 0;
    const worker = async (): Promise<void> => {
      while (next < items.length && failures.length === 0 && clock.monotonicMs() < deadlineMs)
        await work(items[next++] as T).catch((error: unknown) => failures.push(error));
    };
    await Promise.all(Array.from({ length: width }, worker));
    if (failures.length > 0) throw failures[0];
    return items.slice(next);
  }

  /** Removes the uploads of crashed writers, once a day. */
  async #sweep(logTimeMs: number): Promise<void> {
    const { repository, history, runtime } = this.#options;
    if (runtime.clock.monotonicMs() < this.#nextSweepMs) return;
    this.#nextSweepMs = runtime.clock.monotonicMs() + backupLimits.unfinishedMsMax;
    const beforeMs = Math.min(logTimeMs, runtime.clock.wallMs()) - backupLimits.unfinishedMsMax;
    await repository.store.removeUnfinished(`${history}/`, beforeMs, this.#signal);
  }

  #report(error: unknown): void {
    if (!this.#signal.aborted) this.#options.onFailure('maintenance', error);
  }
}
