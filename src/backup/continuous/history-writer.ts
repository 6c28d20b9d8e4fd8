// The active writer of one history: continues its change log, and starts its full snapshots, merging and retention.

import type { MissingPartition, SnapshotHead } from '../../../proto/gen/snapshot.js';
import { CorruptionError, errors } from '../../errors.js';
import { AGAIN, type Attempt, retry } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import { missingText, partitionsIn } from '../changes/missing.js';
import { checkTrail, DivergenceError, Trail, wentBack } from '../changes/trail.js';
import { type Catalog, expired } from '../repository/catalog.js';
import { compareRuns, epochOf, NO_RUN, type Run, type Segment, timelineOf } from '../repository/names.js';
import { readTrails } from '../repository/stored-trails.js';
import { FullSchedule, type HistoryOptions } from './full-schedule.js';
import { LogWriter } from './log-writer.js';
import { merge, mergeGroups } from './merge.js';
import { hasGrown, type Progress, progressOf } from './progress.js';
import { scoped } from './scoped.js';
import { BACKOFF, backupLimits } from './settings.js';

/** Why a writer stopped: it was told to, a newer writer is active, or the source is now another cluster or timeline. */
export type Ending = 'stopped' | 'superseded' | 'other history';

export class BackupWriter {
  readonly #options: HistoryOptions;
  readonly #scope: AbortController;
  #ending: Ending = 'stopped';
  /** The current run, or the last one if the log has failed. */
  #log: LogWriter | undefined;
  /** The end of the timeline that the log has copied. */
  #trail = new Trail(0);
  /** Kept until it is recorded in the target, because the evidence may be compacted while the target fails. */
  #divergence: DivergenceError | undefined;
  /** The source has compacted the changes after this revision. */
  #compactedAfter: number | undefined;
  readonly #fulls: FullSchedule;
  /** The paths of damaged objects. */
  readonly #damaged = new Set<string>();
  #rivalProgress: Progress = new Map();
  #nextSweepMs = 0;
  /** The partitions that the current run leaves out. */
  #missing: readonly MissingPartition[] = [];

  /** The writer stops when `scope` aborts, and aborts it when it stops by itself. */
  constructor(options: HistoryOptions, scope: AbortController) {
    this.#options = options;
    this.#scope = scope;
    this.#fulls = new FullSchedule(options, scope.signal);
  }

  async run(): Promise<Ending> {
    await Promise.all([this.#keepLogging(), this.#keepMaintaining()]);
    await this.#fulls.done;
    return this.#ending;
  }

  #end(ending: Ending): void {
    this.#ending = ending;
    this.#scope.abort();
  }

  async #keepLogging(): Promise<void> {
    const { runtime, stats, onFailure } = this.#options;
    const { signal } = this.#scope;
    const attempt: Attempt<never> = async (pause) => {
      const { lastWriteMs } = stats;
      await scoped(signal, (scope) => this.#continueHistory(scope)).finally(() => {
        if (stats.lastWriteMs !== lastWriteMs) pause.ms = BACKOFF.pauseMs;
      });
      return AGAIN;
    };
    await retry(runtime, { ...BACKOFF, onRetry: (error) => onFailure('log', error) }, attempt, { signal });
  }

  /** Writes one run, or ends the history if the source has left its timeline. */
  async #continueHistory(scope: AbortController): Promise<void> {
    const { repository, history, runtime, stats } = this.#options;
    const { signal } = scope;
    const fullsWritten = this.#fulls.written;
    const catalog = await repository.catalog(history, signal);
    if (catalog.hasDiverged) return this.#end('other history');
    if (this.#divergence === undefined) {
      return this.#writeRun(catalog, fullsWritten, scope).catch((error: unknown) => {
        if (!(error instanceof DivergenceError)) throw error;
        this.#divergence = error;
        this.#log = undefined;
        this.#fulls.cancel();
      });
    }
    await repository.markDiverged(history, lastEpochOf(catalog), signal);
    stats.divergences++;
    stats.lastDivergenceMs = runtime.clock.wallMs();
    runtime.logger.error(
      { history, reason: this.#divergence.message },
      'backup: the cluster has lost changes that the backup holds; keeping that history and starting a new one',
    );
    this.#end('other history');
  }

  /** Continues the log from what the target holds, until the source or the target fails. */
  async #writeRun(catalog: Catalog, fullsWritten: number, scope: AbortController): Promise<void> {
    const { source, runtime, stats } = this.#options;
    const { signal } = scope;
    const tail = catalog.log.at(-1)?.segment;
    await this.#checkSource(signal);
    if (tail !== undefined) {
      await this.#checkKey(tail, signal);
      stats.revision = tail.revision;
      // The previous writer's lag is known only from wall clocks, which may raise this writer's but never lower it.
      const coveredAtMs = runtime.clock.monotonicMs() - (runtime.clock.wallMs() - tail.toMs);
      if (this.#log === undefined) stats.coveredAtMs = Math.min(stats.coveredAtMs, coveredAtMs);
    }
    await this.#checkTimeline(catalog, signal);
    const id = `${lastEpochOf(catalog) + 1}.${runtime.random.uint64().toString(16)}`;
    const run: Run = { id, start: tail === undefined ? 0 : tail.last + 1, parent: tail?.run.id ?? NO_RUN };
    const canResume = tail !== undefined && tail.revision !== this.#compactedAfter;
    const after = canResume ? tail.revision : await this.#restartFromFull(run);
    if (!canResume) this.#trail = new Trail(after);
    const log = new LogWriter(this.#options, run, after, scope);
    this.#log = log;
    this.#rivalProgress = new Map();
    let revision = after;
    try {
      let isFirst = true;
      for await (const batch of source.follow(after, signal, () => this.#checkBeforeResume(signal))) {
        // The endpoint may have become another cluster since the last check.
        if (isFirst) await this.#checkSource(signal);
        const hasReturned = this.#missing.length > 0 && batch.missing.length === 0;
        if (isFirst || partitionsIn(batch.missing) !== partitionsIn(this.#missing))
          await this.#noteMissing(batch.missing, id, log.nextSeq, signal);
        await log.add(batch);
        this.#trail.add(batch);
        revision = batch.revision;
        // Snapshots that failed for lack of a partition are no reason to delay the next one.
        if (hasReturned) this.#fulls.resetBackoff();
        if (hasReturned && !isFirst) void this.#startFullAfterReturn(log, signal);
        if (isFirst && canResume) this.#startFullIfDue(catalog, fullsWritten);
        isFirst = false;
        if (signal.aborted) break;
      }
      throw new Error('the change stream ended');
    } catch (error) {
      await log.flush();
      signal.throwIfAborted();
      if (errors.futureRevision.is(error)) throw wentBack(revision);
      if (!errors.compacted.is(error)) throw error;
      this.#compactedAfter = revision;
      stats.gaps++;
      runtime.logger.error(
        { revision },
        'backup: gap in the change log: the changes after this revision were compacted before they were copied; taking a new full snapshot',
      );
    }
  }

  /** Records which partitions the log leaves out from the batch `seq` on. */
  async #noteMissing(
    missing: readonly MissingPartition[],
    runId: string,
    seq: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { stats, runtime } = this.#options;
    this.#missing = missing;
    stats.missingSinceMs = missing.length === 0 ? undefined : (stats.missingSinceMs ?? runtime.clock.monotonicMs());
    await this.#mark(missing, runId, seq, signal);
  }

  async #mark(missing: readonly MissingPartition[], runId: string, seq: number, signal: AbortSignal): Promise<void> {
    const { repository, history } = this.#options;
    for (const one of missing) await repository.markMissing(history, { ...one, runId, seq }, signal);
  }

  /** Throws unless the source is still this cluster and incarnation. */
  async #checkSource(signal: AbortSignal): Promise<void> {
    const { source, history } = this.#options;
    const { clusterId, incarnation } = await source.status(signal);
    if (timelineOf(history, clusterId, incarnation) === undefined) this.#end('other history');
    signal.throwIfAborted();
  }

  /** Throws DivergenceError unless the source still has the timeline that the target holds. */
  async #checkTimeline(catalog: Catalog, signal: AbortSignal): Promise<void> {
    const { source, repository } = this.#options;
    const { log, full } = await readTrails(repository, catalog, (error) => this.#noteDamage(error), signal);
    this.#trail = log;
    const hasLog = await checkTrail(source, log, signal);
    const hasFull = full !== undefined && (await checkTrail(source, full, signal)) && full.revision >= log.revision;
    // With nothing left to compare, a new snapshot keeps later restores from depending on the log so far.
    if (!hasLog && !hasFull) this.#fulls.distrustLog();
  }

  async #checkBeforeResume(signal: AbortSignal): Promise<void> {
    if (await checkTrail(this.#options.source, this.#trail, signal)) return;
    // The next run also compares the full snapshot.
    throw new Error('the change stream was interrupted');
  }

  /** Refuses to append to a log that the given keys cannot read, because no key could then restore it. */
  async #checkKey(tail: Segment, signal: AbortSignal): Promise<void> {
    const batches = this.#options.repository.readSegment(tail, tail.first, tail.last, signal);
    await batches.next().catch((error: unknown) => this.#noteDamage(error));
    await batches.return(undefined);
  }

  /** Throws any other error. */
  #noteDamage(error: unknown): void {
    if (!(error instanceof CorruptionError)) throw error;
    if (this.#damaged.has(error.file)) return;
    this.#damaged.add(error.file);
    this.#fulls.distrustLog();
    this.#options.onFailure('maintenance', error);
  }

  /** Starts a full snapshot, and resolves to its revision while the snapshot is still being copied. */
  async #restartFromFull({ id, start }: Run): Promise<number> {
    this.#fulls.cancel();
    await this.#fulls.done;
    return new Promise((resolve, reject) => this.#startFull(id, start, true, resolve, reject));
  }

  /** `fullsWritten` is its value from before the listing, which lacks any snapshot that has finished since. */
  #startFullIfDue(catalog: Catalog, fullsWritten: number): void {
    const fulls = this.#fulls;
    if (fullsWritten !== fulls.written) return;
    const newest = catalog.ranges.at(-1);
    this.#options.stats.lastFullMs = newest?.full.timeMs ?? 0;
    if (this.#log === undefined || fulls.isRunning || !fulls.isDue(catalog, this.#log.timeMs)) return;
    // A restore from an earlier snapshot has at least the older state of a missing partition.
    const mayBePartial = newest?.to !== catalog.log.length;
    if (this.#missing.length > 0 && !mayBePartial) return;
    if (!fulls.isBackingOff) this.#startFull(this.#log.run.id, this.#log.nextSeq, mayBePartial);
  }

  /**
   * A restore lacks even the new changes of a partition that was missing, until a snapshot has it. That snapshot therefore
   * does not wait for the next round, but only for one in progress, which began too early. `signal` ends with the run.
   */
  async #startFullAfterReturn(log: LogWriter, signal: AbortSignal): Promise<void> {
    await this.#fulls.done;
    if (signal.aborted || this.#fulls.isRunning || this.#missing.length > 0) return;
    this.#startFull(log.run.id, log.nextSeq, false);
  }

  /** A failure before the head goes to `onNoHead` if that is given. */
  #startFull(
    runId: string,
    seq: number,
    mayBePartial: boolean,
    onHead?: (at: number) => void,
    onNoHead?: (error: unknown) => void,
  ): void {
    const { source } = this.#options;
    let reportInstead = onNoHead;
    const checkHead = async ({ revision, missing }: SnapshotHead, signal: AbortSignal): Promise<void> => {
      if (missing.length > 0 && !mayBePartial)
        throw new Error(`the snapshot would lack ${missing.map(missingText).join(', and ')}`);
      await this.#checkSource(signal);
      // The source may have gone back while the log is waiting to reconnect.
      await checkTrail(source, this.#trail, signal);
      await this.#mark([...missing, ...(onHead === undefined ? this.#missing : [])], runId, seq, signal);
      reportInstead = undefined;
      onHead?.(revision);
    };
    this.#fulls.start({ runId, seq }, checkHead, (error) => {
      reportInstead?.(error);
      return reportInstead !== undefined;
    });
  }

  /** Runs apart from the log, so that retention can free space on a full target. */
  async #keepMaintaining(): Promise<void> {
    const { runtime, onFailure } = this.#options;
    const { signal } = this.#scope;
    for (;;) {
      await sleep(runtime.timers, backupLimits.roundMs, signal);
      if (signal.aborted) return;
      await this.#maintain(signal).catch((error: unknown) => signal.aborted || onFailure('maintenance', error));
    }
  }

  async #maintain(signal: AbortSignal): Promise<void> {
    const { repository, history, runtime, retentionMs = backupLimits.retentionMsDefault } = this.#options;
    const { store } = repository;
    const fullsWritten = this.#fulls.written;
    const catalog = await repository.catalog(history, signal);
    // Without a run, the target has not been checked to belong to this cluster and this key.
    if (this.#log === undefined) return;
    if (this.#isSuperseded(catalog, this.#log.run)) return this.#end('superseded');
    const { timeMs } = this.#log;
    const old = new Set([...(retentionMs === 0 ? [] : expired(catalog, retentionMs)), ...catalog.merged].map(keyOf));
    await this.#remove(old, signal);
    this.#startFullIfDue(catalog, fullsWritten);
    const isUsable = (key: string): boolean => !old.has(key) && !this.#damaged.has(`${store.location}/${key}`);
    for (const group of mergeGroups(catalog, isUsable)) {
      await merge(repository, history, group, signal).catch((error: unknown) => this.#noteDamage(error));
    }
    if (runtime.clock.monotonicMs() < this.#nextSweepMs) return;
    this.#nextSweepMs = runtime.clock.monotonicMs() + backupLimits.unfinishedMsMax;
    await store.removeUnfinished(
      `${history}/`,
      Math.min(timeMs, runtime.clock.wallMs()) - backupLimits.unfinishedMsMax,
      signal,
    );
  }

  /** Credentials that may not delete are a usual protection of a backup, so a failure ends only the removals. */
  async #remove(keys: Iterable<string>, signal: AbortSignal): Promise<void> {
    try {
      for (const key of keys) await this.#options.repository.store.remove(key, signal);
    } catch (error) {
      signal.throwIfAborted();
      this.#options.onFailure('maintenance', error);
    }
  }

  /** Whether a newer run has grown between two rounds. One that has stopped is no reason to pause. */
  #isSuperseded({ segments }: Catalog, own: Run): boolean {
    const before = this.#rivalProgress;
    this.#rivalProgress = progressOf(segments.filter(({ run }) => compareRuns(run.id, own.id) > 0));
    return before.size > 0 && hasGrown(before, this.#rivalProgress);
  }
}

const lastEpochOf = ({ segments, ranges }: Catalog): number =>
  [...segments.map(({ run }) => run.id), ...ranges.map(({ full }) => full.runId)].reduce(
    (most, id) => Math.max(most, epochOf(id)),
    0,
  );

const keyOf = ({ key }: { readonly key: string }): string => key;
