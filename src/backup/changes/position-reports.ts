// Tells a source how far a backup or a standby has durably copied, so that its timed compactions wait for the rest.

import { limits } from '../../limits.js';
import type { Clock } from '../../runtime/ports.js';
import type { ChangeSource, Copied } from './source.js';

export class PositionReports {
  readonly #clock: Clock;
  readonly #consumer: Omit<Copied, 'revision'>;
  #nextMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, consumer: Omit<Copied, 'revision'>) {
    this.#clock = clock;
    this.#consumer = consumer;
  }

  /** Call it after every success, and never during an outage: the source counts that from the last report. */
  report(source: ChangeSource, revision: number, signal: AbortSignal): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + limits.holdReportMs;
    // The source keeps the earlier position, so a failure only makes the next call report again.
    source.noteCopied?.({ ...this.#consumer, revision }, signal).catch(() => {
      this.#nextMs = Number.NEGATIVE_INFINITY;
    });
  }
}
