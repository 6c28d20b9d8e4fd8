// One token bucket per caller, each stored as a single number: the time at which the bucket is full again (GCRA).

import { limits } from '../../limits.js';

export class Rate {
  readonly #intervalMs: number;
  readonly #burst: number;
  /** The time at which each recent caller's bucket is full again, least recently active caller first. */
  readonly #fullAtMs = new Map<string, number>();

  constructor(perSecond: number, burst: number) {
    this.#intervalMs = 1_000 / perSecond;
    this.#burst = burst;
  }

  /** How long `caller` must wait for a token; 0 if one is available. */
  waitMs(caller: string, nowMs: number): number {
    const fullAtMs = this.#fullAtMs.get(caller) ?? 0;
    return Math.max(0, fullAtMs - nowMs - (this.#burst - 1) * this.#intervalMs);
  }

  take(caller: string, nowMs: number): void {
    const all = this.#fullAtMs;
    const fullAtMs = Math.max(nowMs, all.get(caller) ?? 0) + this.#intervalMs;
    all.delete(caller);
    all.set(caller, fullAtMs);
    // Evict the least recently active caller, which then starts with a full bucket.
    if (all.size > limits.callersCountedMax) for (const oldest of all.keys()) return void all.delete(oldest);
  }
}
