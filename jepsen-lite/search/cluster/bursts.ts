// Spreads a number of requests over a run, in bursts. An even rate that a seed can afford would leave members idle, so that
// nothing is batched, and a fault would rarely meet a request in flight.

import type { SimWorld } from '../../runtime/sim-world.js';
import type { Dice } from '../model/profile.js';
import type { Scenario } from './scenario.js';

/** A burst starts at most this long before each fault or other event. */
const LEAD_MS_MAX = 40;

export class Bursts {
  readonly #waiting: (() => void)[] = [];
  #allowed = 0;
  #hasEnded = false;

  constructor(
    world: SimWorld,
    { plan, requests, randomBurstsMax = 60 }: Scenario,
    dice: Dice,
    eventsMs: readonly number[],
  ) {
    const { faults, safetyMs } = plan;
    const startsMs = [
      ...[...faults.map(({ atMs }) => atMs), ...eventsMs].map((atMs) => atMs - dice.scale(0, LEAD_MS_MAX)),
      ...Array.from({ length: dice.scale(4, randomBurstsMax) }, () => dice.below(0.9 * safetyMs)),
    ];
    for (const startMs of startsMs) {
      world.after(startMs, () => {
        this.#allowed += requests / startsMs.length;
        this.#wake();
      });
    }
    world.after(safetyMs, () => {
      this.#hasEnded = true;
      this.#wake();
    });
  }

  #wake(): void {
    for (const resume of this.#waiting.splice(0)) resume();
  }

  /** Waits until a caller may send its next request, or the run has ended. */
  async isOver(): Promise<boolean> {
    while (this.#allowed <= 0 && !this.#hasEnded) await new Promise<void>((resume) => this.#waiting.push(resume));
    this.#allowed--;
    return this.#hasEnded;
  }
}
