// When the drivers and riders of a gateway act. The load is open: no event waits for an earlier call.

import type { Parent } from './processes.js';
import { countFailure } from './tally.js';

const TICK_MS = 1;
const RETRY_MS = 1_000;

export const between = (least: number, most: number): number => least + Math.random() * (most - least);

export class Traffic {
  readonly #parent: Parent;
  readonly #calls = new Set<Promise<unknown>>();
  #isStopped = false;

  constructor(parent: Parent) {
    this.#parent = parent;
  }

  /** Calls `action` at even intervals, with the event's number and the time at which it was due. It catches up after a delay. */
  every(intervalMs: number, firstMs: number, action: (count: number, dueMs: number) => void): void {
    let count = 0;
    const dueMs = (): number => firstMs + count * intervalMs;
    const tick = (): void => {
      if (this.#isStopped) return;
      for (const nowMs = performance.now(); dueMs() <= nowMs; count++) action(count, dueMs());
      setTimeout(tick, Math.max(TICK_MS, dueMs() - performance.now()));
    };
    tick();
  }

  after(delayMs: number, action: () => void): void {
    setTimeout(() => this.#isStopped || action(), delayMs);
  }

  /** Counts a failure of the call, and then calls `onFailure`. */
  call(method: string, send: () => Promise<unknown>, onFailure?: () => void): void {
    const call = send()
      .catch((error: unknown) => {
        countFailure(this.#parent.observed.tally, method, error);
        onFailure?.();
      })
      .finally(() => this.#calls.delete(call));
    this.#calls.add(call);
  }

  /** Repeats the call until it succeeds, as an app would. Each failure counts. */
  insist(method: string, send: () => Promise<unknown>): void {
    this.call(method, send, () => this.after(RETRY_MS, () => this.insist(method, send)));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#calls);
  }
}
