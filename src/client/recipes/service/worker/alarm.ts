// Wakes the loop of a cell when its next timer is due.

import { type ClientEnvironment, type ClientTimer, skippable, wallMs } from '../../../base/environment.js';

/** The time of day can jump, and Node.js fires a timer of more than 24 days at once. So a long wait has several steps. */
const STEP_MS_MAX = 10_000;

export class Alarm {
  readonly #environment: ClientEnvironment;
  readonly #wake: () => void;
  #pending: { readonly dueMs: number; readonly timer: ClientTimer } | undefined;

  constructor(environment: ClientEnvironment, wake: () => void) {
    this.#environment = environment;
    this.#wake = wake;
  }

  /** Ensures a call of `wake` no later than `dueMs`, in milliseconds since 1970. It may come earlier. */
  ringBy(dueMs: number | undefined): void {
    if (dueMs === undefined || (this.#pending !== undefined && this.#pending.dueMs <= dueMs)) return;
    this.cancel();
    const delayMs = Math.min(Math.max(1, Math.ceil(dueMs - wallMs(this.#environment))), STEP_MS_MAX);
    const timer = skippable(this.#environment).after(delayMs, () => {
      this.#pending = undefined;
      this.#wake();
    });
    this.#pending = { dueMs, timer };
  }

  cancel(): void {
    this.#pending?.timer.cancel();
    this.#pending = undefined;
  }
}
