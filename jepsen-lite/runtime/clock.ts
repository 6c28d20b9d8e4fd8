import type { Clock } from '../../src/runtime/ports.js';
import type { SimWorld } from './sim-world.js';

/** A simulated machine's clock. It may run faster or slower than the simulation's time, and its wall clock may jump. */
export class SimClock implements Clock {
  readonly #world: SimWorld;
  #baseMs = 0;
  #sinceMs = 0;
  #rate = 1;
  /** The offset of the wall clock from the monotonic clock. Changing it simulates a jump, which must be harmless. */
  wallOffsetMs = 0;

  constructor(world: SimWorld) {
    this.#world = world;
  }

  /** Milliseconds on this clock per millisecond of simulated time. */
  get rate(): number {
    return this.#rate;
  }

  set rate(rate: number) {
    this.#baseMs = this.#elapsedMs();
    this.#sinceMs = this.#world.nowMs;
    this.#rate = rate;
  }

  #elapsedMs(): number {
    return this.#baseMs + (this.#world.nowMs - this.#sinceMs) * this.#rate;
  }

  monotonicMs(): number {
    return this.#world.uptimeMs + this.#elapsedMs();
  }

  wallMs(): number {
    return this.#world.epochMs + this.#elapsedMs() + this.wallOffsetMs;
  }
}
