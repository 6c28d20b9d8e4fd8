// Starts the full snapshots of one history, and ties each to its place in the change log.

import type { SnapshotHead } from '../../../proto/gen/snapshot.js';
import { missingText } from '../changes/missing.js';
import type { Catalog } from '../repository/catalog.js';
import type { Run } from '../repository/names.js';
import { FullSchedule, type HistoryOptions } from './full-schedule.js';
import type { LogWriter } from './log-writer.js';
import type { Timeline } from './timeline.js';

export class Snapshots extends FullSchedule {
  readonly #options: HistoryOptions;
  readonly #timeline: Timeline;

  /** `signal` cancels the snapshot in progress. */
  constructor(options: HistoryOptions, timeline: Timeline, signal: AbortSignal) {
    super(options, signal);
    this.#options = options;
    this.#timeline = timeline;
    timeline.onDoubt = () => this.distrustLog();
  }

  /** Starts the snapshot that a run continues from, and resolves to its revision while it is still being copied. */
  async startBefore({ id, start }: Run): Promise<number> {
    this.cancel();
    await this.done;
    return new Promise((resolve, reject) => this.#startAt(id, start, true, resolve, reject));
  }

  /** `written` is its value from before the listing, which lacks any snapshot that has finished since. */
  startIfDue(catalog: Catalog, written: number, log: LogWriter): void {
    if (written !== this.written) return;
    const newest = catalog.ranges.at(-1);
    this.#options.stats.lastFullMs = newest?.full.timeMs ?? 0;
    if (this.isRunning || !this.isDue(catalog, log.timeMs)) return;
    // A restore from an earlier snapshot has at least the older state of a missing partition.
    const mayBePartial = newest?.to !== catalog.log.length;
    if (this.#timeline.missing.length > 0 && !mayBePartial) return;
    if (!this.isBackingOff) this.#startAt(log.run.id, log.nextSeq, mayBePartial);
  }

  /**
   * A restore lacks even the new changes of a partition that was missing, until a snapshot has it. That snapshot therefore
   * does not wait for the next round, but only for one in progress, which began too early. `signal` ends with the run.
   */
  async startAfterReturn(log: LogWriter, signal: AbortSignal): Promise<void> {
    await this.done;
    if (signal.aborted || this.isRunning || this.#timeline.missing.length > 0) return;
    this.#startAt(log.run.id, log.nextSeq, false);
  }

  /** A failure before the head goes to `onNoHead` if that is given. */
  #startAt(
    runId: string,
    seq: number,
    mayBePartial: boolean,
    onHead?: (at: number) => void,
    onNoHead?: (error: unknown) => void,
  ): void {
    const timeline = this.#timeline;
    let reportInstead = onNoHead;
    const checkHead = async ({ revision, missing }: SnapshotHead, signal: AbortSignal): Promise<void> => {
      if (missing.length > 0 && !mayBePartial)
        throw new Error(`the snapshot would lack ${missing.map(missingText).join(', and ')}`);
      await timeline.checkSource(signal);
      // The source may have gone back while the log is waiting to reconnect.
      await timeline.checkCopied(signal);
      await timeline.markMissing([...missing, ...(onHead === undefined ? timeline.missing : [])], runId, seq, signal);
      reportInstead = undefined;
      onHead?.(revision);
    };
    this.start({ runId, seq }, checkHead, (error) => {
      reportInstead?.(error);
      return reportInstead !== undefined;
    });
  }
}
