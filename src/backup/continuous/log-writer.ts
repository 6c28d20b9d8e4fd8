// Writes one run of the change log: collects batches, and stores them as a log object a few times a second.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import { limits } from '../../limits.js';
import type { Timer } from '../../runtime/ports.js';
import { isStepBack } from '../repository/log-times.js';
import type { LogObjectName, Run } from '../repository/names.js';
import type { Repository } from '../repository/repository.js';
import { type BackupRuntime, type BackupStats, backupLimits } from './settings.js';

export interface LogTarget {
  readonly repository: Repository;
  readonly history: string;
  readonly runtime: BackupRuntime;
  readonly stats: BackupStats;
}

const isEmpty = (batch: ChangeBatch): boolean =>
  batch.revision === batch.after &&
  batch.leases.length + batch.endedLeases.length + batch.compactRevision === 0 &&
  !batch.hasAllLeases &&
  (batch.users ?? batch.limits ?? batch.routing) === undefined;

export class LogWriter {
  readonly run: Run;
  readonly #target: LogTarget;
  /** Aborted with the error of a failed upload. After that nothing is written, so a run never has a hole. */
  readonly #scope: AbortController;
  readonly #onStored: (revision: number) => void;
  #nextSeq: number;
  #revision: number;
  #pending: { name: LogObjectName; readonly batches: Uint8Array[]; bytes: number } | undefined;
  /** When the stream had last caught up with its source, on the monotonic clock. */
  #caughtUpAtMs: number | undefined;
  /** The source's time in the last batch. */
  timeMs = 0;
  #uploads: Promise<void> = Promise.resolve();
  #unfinishedUploads = 0;
  #timer: Timer | undefined;
  /** When the last upload began, on the monotonic clock. */
  #flushedMs = Number.NEGATIVE_INFINITY;

  constructor(
    target: LogTarget,
    run: Run,
    after: number,
    scope: AbortController,
    onStored: (revision: number) => void,
  ) {
    this.#onStored = onStored;
    this.#target = target;
    this.run = run;
    this.#scope = scope;
    this.#nextSeq = run.start;
    this.#revision = after;
  }

  /** The sequence number of the next batch. */
  get nextSeq(): number {
    return this.#nextSeq;
  }

  /** Waits only if the target is behind, so that memory stays bounded. Throws if `batch` does not continue the run. */
  async add(batch: ChangeBatch): Promise<void> {
    const { after, revision, timeMs } = batch;
    if (after !== this.#revision || revision < after) {
      throw new Error(`the source sent revisions ${after} to ${revision} after revision ${this.#revision}`);
    }
    const { runtime, stats } = this.#target;
    // The names must show where the clock was set back, so a log object ends there.
    if (this.#pending !== undefined && isStepBack(this.timeMs, timeMs)) await this.flush();
    this.timeMs = timeMs;
    if (revision >= batch.sourceRevision) this.#caughtUpAtMs = runtime.clock.monotonicMs();
    if (isEmpty(batch) && runtime.clock.monotonicMs() - this.#flushedMs < backupLimits.heartbeatMs) {
      if (this.#pending === undefined && this.#unfinishedUploads === 0)
        stats.coveredAtMs = this.#caughtUpAtMs ?? stats.coveredAtMs;
      return;
    }
    const seq = this.#nextSeq++;
    this.#revision = revision;
    const end = { last: seq, revision, toMs: timeMs };
    this.#pending ??= { name: { run: this.run, first: seq, after, fromMs: timeMs, ...end }, batches: [], bytes: 0 };
    const encoded = ChangeBatch.encode({ ...batch, usersAhead: undefined });
    this.#pending.name = { ...this.#pending.name, ...end };
    this.#pending.batches.push(encoded);
    this.#pending.bytes += encoded.length;
    if (this.#pending.bytes >= limits.backupPendingBytesMax) await this.flush();
    else this.#schedule();
  }

  /** Stores what has been added. A failure is reported through the scope's signal. */
  flush(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#unfinishedUploads++;
    this.#uploads = this.#uploads
      .then(() => this.#upload())
      .catch((error: unknown) => this.#scope.abort(error))
      .finally(() => {
        this.#unfinishedUploads--;
        this.#schedule();
      });
    return this.#uploads;
  }

  #schedule(): void {
    if (this.#pending === undefined || this.#unfinishedUploads > 0 || this.#scope.signal.aborted) return;
    const { clock, timers } = this.#target.runtime;
    const delayMs = Math.max(0, this.#flushedMs + backupLimits.flushMs - clock.monotonicMs());
    this.#timer ??= timers.after(delayMs, () => void this.flush());
  }

  async #upload(): Promise<void> {
    const { repository, history, runtime, stats } = this.#target;
    const { signal } = this.#scope;
    if (this.#pending === undefined || signal.aborted) return;
    const { name, batches } = this.#pending;
    const caughtUpAtMs = this.#caughtUpAtMs;
    this.#pending = undefined;
    this.#flushedMs = runtime.clock.monotonicMs();
    await repository.writeLogObject(history, name, batches, signal);
    stats.revision = name.revision;
    stats.coveredAtMs = caughtUpAtMs ?? stats.coveredAtMs;
    stats.lastWriteMs = runtime.clock.wallMs();
    this.#onStored(name.revision);
  }
}
