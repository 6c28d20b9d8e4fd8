// Paces the resources of one worker whose handlers keep failing. Every attempt writes to the store, and handlers usually
// fail together, for example with their database. So they wait in a line, and one at a time tests whether the fault is over.

import { whenAborted } from '../../base/cancellation.js';
import { type ClientEnvironment, type ClientTimer, skippable } from '../../base/environment.js';
import { backoffMs, untilWoken } from '../../base/timing.js';

/** The pause between two probes doubles from the first of these to the second. */
const PROBE_MS_MIN = 100;
const PROBE_MS_MAX = 1_000;
/** A resource does not wait longer than this behind others that will never work. */
const WAIT_MS_MAX = 60_000;
/** A probe has succeeded once it has run for this long, plus a multiple of the time that recent failures took. */
const SUCCESS_MS_MIN = 100;
const SUCCESS_TIMES = 1.5;
/** With each failure, the time that earlier ones took counts this much less. */
const KEPT = 0.9;

export class Retries {
  readonly #environment: ClientEnvironment;
  /** At most one entry for each resource, in order of arrival. */
  readonly #line = new Set<() => void>();
  #probe: ClientTimer | undefined;
  #probes = 0;
  #failsAfterMs = 0;
  /** How often the whole line has been released. */
  #releases = 0;

  constructor(environment: ClientEnvironment) {
    this.#environment = skippable(environment);
  }

  /** Resolves when the resource may be tried again, or when `signal` aborts. */
  async turn(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const woken = untilWoken(this.#environment, this.#line, WAIT_MS_MAX, signal);
    this.#schedule();
    await woken;
    if (this.#line.size > 0) return;
    this.#probe?.cancel();
    this.#probe = undefined;
  }

  failed(ranMs: number): void {
    this.#failsAfterMs = Math.max(ranMs, KEPT * this.#failsAfterMs);
  }

  /** Reports the start of a handler that has failed before. If it lasts, all others are tried at once. */
  started(signal: AbortSignal): void {
    if (signal.aborted) return;
    const releases = this.#releases;
    const timer = this.#environment.after(SUCCESS_MS_MIN + SUCCESS_TIMES * this.#failsAfterMs, () => {
      // Handlers that started together must not release the line once each.
      if (releases !== this.#releases) return;
      this.#releases++;
      this.#probes = 0;
      for (const wake of this.#line) wake();
    });
    whenAborted(signal, () => timer.cancel());
  }

  #schedule(): void {
    if (this.#probe !== undefined || this.#line.size === 0) return;
    const pauseMs = backoffMs(this.#environment, this.#probes++, PROBE_MS_MIN, PROBE_MS_MAX);
    this.#probe = this.#environment.after(pauseMs, () => {
      this.#probe = undefined;
      const [wake] = this.#line;
      wake?.();
      this.#schedule();
    });
  }
}
