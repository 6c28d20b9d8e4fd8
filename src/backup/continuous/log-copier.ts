// Copies the change stream to the log of one history. After every failure it lists the target and starts a new run.

import type { MissingPartition } from '../../../proto/gen/snapshot.js';
import { MissingKeyError } from '../../disk/encryption/sealed-file.js';
import { errors } from '../../errors.js';
import { AGAIN, type Attempt, retry } from '../../runtime/retry.js';
import { partitionsIn } from '../changes/missing.js';
import { PositionReports } from '../changes/position-reports.js';
import { DivergenceError, Trail, wentBack } from '../changes/trail.js';
import type { Catalog } from '../repository/catalog.js';
import { epochOf, type LogObject, NO_RUN, type Run } from '../repository/names.js';
import type { HistoryOptions } from './full-schedule.js';
import { LogWriter } from './log-writer.js';
import { scoped } from './scoped.js';
import { BACKOFF } from './settings.js';
import type { Snapshots } from './snapshots.js';
import { RejoinedError, type Timeline } from './timeline.js';

export class LogCopier {
  readonly #options: HistoryOptions;
  readonly #timeline: Timeline;
  readonly #snapshots: Snapshots;
  readonly #positions: PositionReports;
  #writer: LogWriter | undefined;
  /** Kept until it is recorded in the target, because the evidence may be compacted while the target fails. */
  #divergence: DivergenceError | undefined;
  /** The source has compacted the changes after this revision. */
  #compactedAfter: number | undefined;

  constructor(options: HistoryOptions, timeline: Timeline, snapshots: Snapshots) {
    this.#options = options;
    this.#timeline = timeline;
    this.#snapshots = snapshots;
    this.#positions = new PositionReports(options.runtime.clock);
  }

  /** Of the current run, or of the last one if the log has failed. */
  get writer(): LogWriter | undefined {
    return this.#writer;
  }

  /** Resolves after `signal` has aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const { source, runtime, stats, onFailure } = this.#options;
    const attempt: Attempt<never> = async (pause) => {
      const { lastWriteMs } = stats;
      await scoped(signal, (scope) => this.#continueHistory(scope)).finally(() => {
        if (stats.lastWriteMs !== lastWriteMs) pause.ms = BACKOFF.pauseMs;
        stats.isInterrupted = this.#writer !== undefined && !signal.aborted;
        this.#positions.flush(source, signal);
      });
      return AGAIN;
    };
    await retry(runtime, { ...BACKOFF, onRetry: (error) => onFailure('log', error) }, attempt, { signal });
    stats.isInterrupted = false;
  }

  /** Writes one run, or ends the history if the source has left its timeline. */
  async #continueHistory(scope: AbortController): Promise<void> {
    const { repository, history, runtime, stats } = this.#options;
    const { signal } = scope;
    const fullsWritten = this.#snapshots.written;
    const catalog = await repository.catalog(history, signal);
    if (catalog.hasDiverged) return this.#timeline.leave();
    stats.noteGaps(catalog);
    if (this.#divergence === undefined) {
      return this.#writeRun(catalog, fullsWritten, scope).catch((error: unknown) => {
        if (!(error instanceof DivergenceError)) throw error;
        this.#divergence = error;
        this.#writer = undefined;
        this.#snapshots.cancel();
      });
    }
    await repository.markDiverged(history, lastEpochOf(catalog), signal);
    if (this.#divergence instanceof RejoinedError) {
      runtime.logger.info({ history }, 'backup: the cluster has rejoined its source; starting a new history');
      return this.#timeline.leave();
    }
    stats.divergences++;
    stats.lastDivergenceMs = runtime.clock.wallMs();
    runtime.logger.error(
      { history, reason: this.#divergence.message },
      'backup: the cluster has lost changes that the backup holds; keeping that history and starting a new one',
    );
    this.#timeline.leave();
  }

  /** Continues the log from what the target holds, until the source or the target fails. */
  async #writeRun(catalog: Catalog, fullsWritten: number, scope: AbortController): Promise<void> {
    const { source, runtime, stats } = this.#options;
    const [timeline, snapshots] = [this.#timeline, this.#snapshots];
    const { signal } = scope;
    const tail = catalog.log.at(-1)?.object;
    await timeline.checkSource(signal);
    if (tail !== undefined) {
      await this.#checkKey(tail, signal);
      stats.revision = tail.revision;
      // The previous writer's lag is known only from wall clocks, which may raise this writer's but never lower it.
      const coveredAtMs = runtime.clock.monotonicMs() - (runtime.clock.wallMs() - tail.toMs);
      if (this.#writer === undefined) stats.coveredAtMs = Math.min(stats.coveredAtMs, coveredAtMs);
    }
    await timeline.checkStored(catalog, signal);
    await timeline.keys.checkEnd(catalog, signal);
    const id = `${lastEpochOf(catalog) + 1}.${runtime.random.uint64().toString(16)}`;
    const run: Run = { id, start: tail === undefined ? 0 : tail.last + 1, parent: tail?.run.id ?? NO_RUN };
    // The first writer may have stored its snapshot and no log. A new snapshot would leave a gap after that one.
    const newest = catalog.ranges.at(-1)?.full;
    const stored = tail ?? (newest?.seq === 0 ? newest : undefined);
    const canResume = stored !== undefined && stored.revision !== this.#compactedAfter;
    const after = canResume ? stored.revision : await snapshots.startBefore(run);
    if (!canResume || tail === undefined) timeline.trail = new Trail(after);
    const name = this.#options.repository.store.location;
    const report = (revision: number): void =>
      this.#positions.report(source, { name, isStandby: false, revision }, signal);
    const log = new LogWriter(this.#options, run, after, scope, report);
    this.#writer = log;
    let revision = after;
    try {
      let isFirst = true;
      for await (const batch of source.follow(after, signal, () => this.#checkBeforeResume(signal))) {
        // The endpoint may have become another cluster since the last check.
        if (isFirst) await timeline.checkSource(signal);
        const hasReturned = timeline.missing.length > 0 && batch.missing.length === 0;
        if (isFirst || partitionsIn(batch.missing) !== partitionsIn(timeline.missing))
          await this.#noteMissing(batch.missing, log, signal);
        await log.add(batch);
        timeline.trail.add(batch);
        revision = batch.revision;
        stats.isInterrupted = false;
        // Snapshots that failed for lack of a partition are no reason to delay the next one.
        if (hasReturned) snapshots.resetBackoff();
        if (hasReturned && !isFirst) void snapshots.startAfterReturn(log, signal);
        if (isFirst && canResume) snapshots.startIfDue(catalog, fullsWritten, log);
        isFirst = false;
        if (signal.aborted) break;
      }
      throw new Error('the change stream ended');
    } catch (error) {
      await log.flush();
      signal.throwIfAborted();
      if (errors.futureRevision.is(error)) throw wentBack(revision);
      if (!errors.compacted.is(error)) throw error;
      await timeline.checkNotReloaded(revision, signal);
      this.#compactedAfter = revision;
      stats.gaps++;
      stats.lastGap = { after: revision, timeMs: runtime.clock.wallMs() };
      runtime.logger.error(
        { revision },
        'backup: gap in the change log: the changes after this revision were compacted before they were copied; taking a new full snapshot',
      );
    }
  }

  /** Records which partitions the log leaves out from its next batch on. */
  async #noteMissing(missing: readonly MissingPartition[], log: LogWriter, signal: AbortSignal): Promise<void> {
    const { stats, runtime } = this.#options;
    this.#timeline.missing = missing;
    stats.missingSinceMs = missing.length === 0 ? undefined : (stats.missingSinceMs ?? runtime.clock.monotonicMs());
    await this.#timeline.markMissing(missing, log.run.id, log.nextSeq, signal);
  }

  async #checkBeforeResume(signal: AbortSignal): Promise<void> {
    if (await this.#timeline.checkCopied(signal)) return;
    // The next run also compares the full snapshot.
    throw new Error('the change stream was interrupted');
  }

  /**
   * Refuses to append to a log that the given keys cannot read, because they are probably the wrong ones. Members may have
   * different keys for their data, so a writer with such a key continues, and takes a full snapshot.
   */
  async #checkKey(tail: LogObject, signal: AbortSignal): Promise<void> {
    const { repository } = this.#options;
    const batches = repository.readLogObject(tail, tail.first, tail.last, signal);
    await batches.next().catch((error: unknown) => {
      if (!(error instanceof MissingKeyError && repository.followsMember)) this.#timeline.noteDamage(error);
    });
    await batches.return(undefined);
  }
}

const lastEpochOf = ({ logObjects, ranges }: Catalog): number =>
  [...logObjects.map(({ run }) => run.id), ...ranges.map(({ full }) => full.runId)].reduce(
    (most, id) => Math.max(most, epochOf(id)),
    0,
  );
