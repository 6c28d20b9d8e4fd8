// Judges a worker by its handlers. A resource whose handler fails repeatedly should move. If most handlers fail, the worker
// itself is broken, and must not get other resources in exchange.

import { messageOf } from '../../base/callbacks.js';
import { whenAborted } from '../../base/cancellation.js';
import type { ClientEnvironment, ClientTimer } from '../../base/environment.js';

/** A resource should move after this many failures in a row. */
const FAILURES_MAX = 3;
/** A handler works once it has run for this long, and for twice as long as the last one took to fail. */
const PROVEN_MS_MIN = 10_000;
/** A failure after this long is the first of a new series. */
const SERIES_MS_MAX = 60_000;
/** How long a failing worker waits before it asks for one resource. The wait doubles each time it fails again soon. */
const TRIAL_MS_MIN = 10_000;
const TRIAL_MS_MAX = 300_000;
const ERROR_CHARS_MAX = 200;

interface Attempts {
  startedMs: number;
  failures: number;
  error: string | undefined;
}

/** States (`phase`): healthy (undefined); failing; recovering. A handler that works ends the last two. */
export class Health {
  readonly #environment: ClientEnvironment;
  readonly #signal: AbortSignal;
  readonly #onResource: (id: string) => void;
  readonly #onPhase: () => void;
  readonly #assigned = new Map<string, Attempts>();
  /** Invariant: the assigned resources whose `failures` is not 0. */
  readonly #failed = new Set<string>();
  #phase: 'failing' | 'recovering' | undefined;
  #provenMs = PROVEN_MS_MIN;
  #trials = 0;
  /** When the worker last began to fail. */
  #failingMs = 0;
  #trial: ClientTimer | undefined;

  /** The callbacks report changes of `errorOf` and of `phase`. */
  constructor(
    environment: ClientEnvironment,
    signal: AbortSignal,
    onResource: (id: string) => void,
    onPhase: () => void,
  ) {
    this.#environment = environment;
    this.#signal = signal;
    this.#onResource = onResource;
    this.#onPhase = onPhase;
    whenAborted(signal, () => this.#trial?.cancel());
  }

  get phase(): 'failing' | 'recovering' | undefined {
    return this.#phase;
  }

  /** The last error of a resource that should move. */
  errorOf(id: string): string | undefined {
    return this.#assigned.get(id)?.error;
  }

  setAssigned(id: string, isAssigned: boolean): void {
    if (!isAssigned) {
      this.#assigned.delete(id);
      if (this.#failed.delete(id) && this.#phase === 'recovering') this.#recover();
    } else if (!this.#assigned.has(id)) this.#assigned.set(id, { startedMs: 0, failures: 0, error: undefined });
  }

  /** `signal` is that of the handler. */
  started(id: string, signal: AbortSignal): void {
    const attempts = this.#assigned.get(id);
    if (attempts === undefined || signal.aborted) return;
    attempts.startedMs = this.#environment.nowMs();
    if (attempts.failures === 0 && this.#phase === undefined) return;
    const timer = this.#environment.after(this.#provenMs, () => {
      attempts.failures = 0;
      attempts.error = undefined;
      this.#failed.delete(id);
      this.#onResource(id);
      if (!this.#isMostlyFailing) this.#enter(undefined);
    });
    whenAborted(signal, () => timer.cancel());
  }

  /** After a timeout, the resource should move at once, because each further attempt could take as long. */
  failed(id: string, error: unknown, ranMs: number, isTimeout: boolean): void {
    const attempts = this.#assigned.get(id);
    if (attempts === undefined) return;
    this.#provenMs = Math.max(PROVEN_MS_MIN, 2 * Math.min(ranMs, SERIES_MS_MAX));
    this.#failed.add(id);
    attempts.failures = ranMs > SERIES_MS_MAX ? 1 : attempts.failures + 1;
    if (attempts.failures < FAILURES_MAX && !isTimeout) return;
    attempts.error = messageOf(error).slice(0, ERROR_CHARS_MAX);
    if (this.#isMostlyFailing) this.#enter('failing');
  }

  get #isMostlyFailing(): boolean {
    return 2 * this.#failed.size > this.#assigned.size;
  }

  #enter(phase: Health['phase']): void {
    if (phase === this.#phase || this.#signal.aborted) return;
    this.#phase = phase;
    this.#trial?.cancel();
    if (phase === 'failing') {
      const nowMs = this.#environment.nowMs();
      if (nowMs - this.#failingMs > 2 * TRIAL_MS_MAX) this.#trials = 0;
      this.#failingMs = nowMs;
      const waitMs = Math.min(TRIAL_MS_MAX, TRIAL_MS_MIN * 2 ** this.#trials++);
      this.#trial = this.#environment.after(waitMs, () => this.#recover());
    }
    this.#onPhase();
  }

  /** A worker that has kept some working resources needs no trial. */
  #recover(): void {
    let startedMs = Number.POSITIVE_INFINITY;
    for (const one of this.#assigned.values())
      if (one.failures === 0 && one.startedMs > 0) startedMs = Math.min(startedMs, one.startedMs);
    const leftMs = startedMs + this.#provenMs - this.#environment.nowMs();
    this.#enter(leftMs <= 0 && !this.#isMostlyFailing ? undefined : 'recovering');
    if (leftMs <= 0 || leftMs === Number.POSITIVE_INFINITY || this.#signal.aborted) return;
    // A handler that started while the worker was healthy has no timer, and its resource prevents a trial.
    this.#trial?.cancel();
    this.#trial = this.#environment.after(leftMs, () => this.#recover());
  }
}
