// Lets cells collect their sends while the worker is too busy to serve calls promptly. A commit costs more than a run, so fewer
// and larger commits free time for the calls, whose callers wait. The cells also resume at an even rate, so no burst follows a stall.
//
// Invariant: a cell waits only while a tick is due, and each tick resumes at least the one that has waited longest.

import type { ClientEnvironment, ClientTimer } from '../../../base/environment.js';

const TICK_MS = 20;
/** A tick that is later than this shows that calls wait for the event loop too. */
const LATE_MS = 4;
/** A late tick lengthens the wait, and a punctual one shortens it. It settles where one tick in nine is late. */
const RISE_MS = 24;
const FALL_MS = 3;
const WAIT_MS_MAX = 1_000;
/** A shorter wait would collect too little. */
const WAIT_MS_MIN = 2 * RISE_MS;
/** No cell waits for longer, however rare the ticks become. One whose last commit is older would collect nothing. */
export const GATHER_MS_MAX = 2 * WAIT_MS_MAX;
/** Without a call in this time, nobody gains from a wait. */
const CALLS_RECENT_MS = 1_000;

export interface Gatherer {
  /** Ends its wait. */
  resume(): void;
}

export class Gathering {
  readonly #environment: ClientEnvironment;
  /** Since when each cell has waited, the longest first. */
  readonly #waiting = new Map<Gatherer, number>();
  /** The usual duration of a wait. */
  #waitMs = 0;
  #calledMs = Number.NEGATIVE_INFINITY;
  #tick: ClientTimer | undefined;

  constructor(environment: ClientEnvironment) {
    this.#environment = environment;
  }

  onCall(): void {
    const nowMs = this.#environment.nowMs();
    if (nowMs - this.#calledMs > CALLS_RECENT_MS) this.#waitMs = 0;
    this.#calledMs = nowMs;
  }

  /** Returns whether a cell that last committed at `committedMs` must wait. It is then resumed, unless it leaves before. */
  holds(cell: Gatherer, committedMs: number): boolean {
    if (this.#waiting.has(cell)) return true;
    const nowMs = this.#environment.nowMs();
    if (nowMs - this.#calledMs > CALLS_RECENT_MS || nowMs - committedMs > GATHER_MS_MAX) return false;
    this.#tick ??= this.#schedule(nowMs);
    if (this.#waitMs < WAIT_MS_MIN) return false;
    this.#waiting.set(cell, nowMs);
    return true;
  }

  leave(cell: Gatherer): void {
    this.#waiting.delete(cell);
  }

  #schedule(beganMs: number): ClientTimer {
    return this.#environment.after(TICK_MS, () => this.#onTick(beganMs));
  }

  #onTick(beganMs: number): void {
    const nowMs = this.#environment.nowMs();
    const elapsedMs = nowMs - beganMs;
    const change = elapsedMs > TICK_MS + LATE_MS ? RISE_MS : -FALL_MS;
    this.#waitMs = Math.min(WAIT_MS_MAX, Math.max(0, this.#waitMs + change));
    let due = (this.#waiting.size * Math.min(elapsedMs, 2 * TICK_MS)) / Math.max(TICK_MS, this.#waitMs);
    for (const [cell, sinceMs] of this.#waiting) {
      if (due-- <= 0 && nowMs - sinceMs < GATHER_MS_MAX) break;
      this.#waiting.delete(cell);
      cell.resume();
    }
    this.#tick = this.#waiting.size > 0 ? this.#schedule(nowMs) : undefined;
  }
}
