// Tells a source how far a backup or a standby has durably copied, so that its timed compactions wait for the rest.

import { limits } from '../../limits.js';
import type { Clock } from '../../runtime/ports.js';
import type { ChangeSource, Copied } from './source.js';

export class PositionReports {
  readonly #clock: Clock;
  #nextMs = Number.NEGATIVE_INFINITY;
  /** The newest position, if the source may lack it. */
  #unsent: Copied | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it after every success, and never during an outage: the source counts that from the last report. */
  report(source: ChangeSource, position: Copied, signal: AbortSignal): void {
    this.#unsent = position;
    if (this.#clock.monotonicMs() >= this.#nextMs) this.flush(source, signal);
  }

  /** Call it when an outage begins. A client's compaction may have passed the last report, but not the newest position. */
  flush(source: ChangeSource, signal: AbortSignal): void {
    const position = this.#unsent;
    if (position === undefined || signal.aborted) return;
    this.#unsent = undefined;
    this.#nextMs = this.#clock.monotonicMs() + limits.holdReportMs;
    // The source keeps the earlier position, so a failure only makes the next call report again.
    source.noteCopied?.(position, signal).catch(() => {
      this.#unsent ??= position;
      this.#nextMs = Number.NEGATIVE_INFINITY;
    });
  }
}
