// Runs the full snapshots of one history, one at a time, and says when the next one is due.

import type { SnapshotHead } from '../../../proto/gen/snapshot.js';
import { backoffMs } from '../../runtime/retry.js';
import type { ChangeSource } from '../changes/source.js';
import type { Catalog } from '../repository/catalog.js';
import { agesIn } from '../repository/log-times.js';
import type { FullName } from '../repository/names.js';
import { copyFull } from './full-snapshot.js';
import type { LogTarget } from './log-writer.js';
import { scoped } from './scoped.js';
import { type BackupSchedule, type BackupTask, backupLimits } from './settings.js';

export interface HistoryOptions extends LogTarget, BackupSchedule {
  readonly source: ChangeSource;
  readonly onFailure: (task: BackupTask, error: unknown) => void;
}

export class FullSchedule {
  readonly #options: HistoryOptions;
  readonly #signal: AbortSignal;
  #running: { readonly cancel: () => void; readonly done: Promise<void> } | undefined;
  #written = 0;
  #failures = 0;
  #nextAttemptMs = 0;
  /** Counts the reasons to distrust the log. A snapshot is due until one has begun after the last. */
  #doubts = 0;
  #doubtsBeforeLast = 0;

  /** `signal` cancels the snapshot in progress. */
  constructor(options: HistoryOptions, signal: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
  }

  /** The number of snapshots that have been completed. */
  get written(): number {
    return this.#written;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Resolves when the snapshot in progress has ended. */
  get done(): Promise<void> | undefined {
    return this.#running?.done;
  }

  /** Whether the pause after a failed snapshot is still in effect. */
  get isBackingOff(): boolean {
    return this.#options.runtime.clock.monotonicMs() < this.#nextAttemptMs;
  }

  resetBackoff(): void {
    [this.#failures, this.#nextAttemptMs] = [0, 0];
  }

  distrustLog(): void {
    this.#doubts++;
  }

  cancel(): void {
    this.#running?.cancel();
  }

  /** `logTimeMs` is the time that the log has reached. */
  isDue({ ranges, log }: Catalog, logTimeMs: number): boolean {
    const { fullIntervalMs = backupLimits.fullIntervalMsDefault } = this.#options;
    const newest = ranges.at(-1);
    return (
      newest?.to !== log.length ||
      newest.missing.length > 0 ||
      this.#doubts > this.#doubtsBeforeLast ||
      // The first covers an outage, and the second a snapshot from a clock that was ahead.
      logTimeMs - newest.full.timeMs >= fullIntervalMs ||
      agesIn(log)(newest.from, newest.full.timeMs) >= fullIntervalMs
    );
  }

  /**
   * `checkHead` may reject the snapshot before anything is written. If `takesFailure` returns true for an error, that
   * error is not reported and does not delay the next snapshot.
   */
  start(
    position: Pick<FullName, 'runId' | 'seq'>,
    checkHead: (head: SnapshotHead, signal: AbortSignal) => Promise<void>,
    takesFailure: (error: unknown) => boolean,
  ): void {
    const { source, runtime, onFailure } = this.#options;
    const doubts = this.#doubts;
    let cancel = (): void => {};
    const done = scoped(this.#signal, async (scope) => {
      const { signal } = scope;
      cancel = () => scope.abort();
      try {
        await copyFull(source, this.#options, position, (head) => checkHead(head, signal), signal);
        this.#written++;
        this.#failures = 0;
        this.#doubtsBeforeLast = doubts;
      } catch (error) {
        if (takesFailure(error) || signal.aborted) return;
        const retryMs = backoffMs(this.#failures++, backupLimits.roundMs, backupLimits.fullRetryMsMax);
        // Unless the log resumes, a round starts the retry. The wait for that round is part of the pause.
        this.#nextAttemptMs = runtime.clock.monotonicMs() + retryMs - backupLimits.roundMs;
        onFailure('full', error);
      }
    }).finally(() => {
      this.#running = undefined;
    });
    this.#running = { cancel, done };
  }
}
