// A scan that several requests wait for, and that ends early when none of them wants it any longer.

import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { CallContext } from '../../rpc/handlers.js';
import type { Runtime, Timer } from '../../runtime/ports.js';

/** What the work of a scan sees of it. */
export interface ScanControl {
  /** The fraction that is done, from 0 to 1. */
  progress: number;
  /** Throws if the scan is cancelled. */
  check(): void;
}

export class SharedScan<T> implements ScanControl {
  progress = 0;
  readonly beganMs: number;
  /** Undefined while the scan runs. */
  endedMs: number | undefined;
  result: T | undefined;
  #failure: { readonly error: unknown } | undefined;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #waiters = new Set<() => void>();
  /** Until this time the scan continues without a waiter, because a client is about to repeat its request. */
  #wantedUntilMs: number;
  #isCancelled = false;

  /** Call `wait` in the same event-loop tick. */
  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, work: (control: ScanControl) => Promise<T>) {
    this.#runtime = runtime;
    this.beganMs = runtime.clock.monotonicMs();
    this.#wantedUntilMs = this.beganMs;
    void Promise.resolve(this)
      .then(work)
      .then(
        (result) => {
          this.result = result;
        },
        (error: unknown) => {
          this.#failure = { error };
        },
      )
      .then(() => {
        this.endedMs = runtime.clock.monotonicMs();
        for (const wake of [...this.#waiters]) wake();
      });
  }

  /** Whether the scan will never have a result. Once true, it stays true. */
  get isDead(): boolean {
    if (this.result !== undefined) return false;
    this.#isCancelled ||= this.#waiters.size === 0 && this.#runtime.clock.monotonicMs() >= this.#wantedUntilMs;
    return this.#isCancelled || this.#failure !== undefined;
  }

  check(): void {
    if (this.isDead) throw errors.contextCanceled();
  }

  cancel(): void {
    this.#isCancelled = true;
  }

  /** Resolves to the result, or to undefined after `waitMs` (0: no limit). Rejects if the scan fails or `call` ends. */
  wait(waitMs: number, call?: Pick<CallContext, 'onCancel'>): Promise<T | undefined> {
    if (this.result !== undefined) return Promise.resolve(this.result);
    const { clock, timers } = this.#runtime;
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      const leave = (): void => {
        timer?.cancel();
        this.#waiters.delete(wake);
      };
      const wake = (): void => {
        leave();
        this.#wantedUntilMs = clock.monotonicMs() + limits.usageScanAbandonMs;
        if (this.#failure === undefined) resolve(this.result);
        else reject(this.#failure.error);
      };
      this.#waiters.add(wake);
      if (waitMs > 0) timer = timers.after(Math.min(waitMs, limits.usageCacheMsMax), wake);
      call?.onCancel(() => {
        leave();
        reject(errors.contextCanceled());
      });
    });
  }
}
