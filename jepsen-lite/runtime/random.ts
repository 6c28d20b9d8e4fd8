import type { Random } from '../../src/runtime/ports.js';

/** The mulberry32 generator: small, fast, and uniform enough to decide schedules. */
export class SimRandom implements Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  float(): number {
    return this.#uint32() / 4294967296;
  }

  below(bound: number): number {
    return Math.floor(this.float() * bound);
  }

  uint64(): bigint {
    return (BigInt(this.#uint32()) << 32n) | BigInt(this.#uint32());
  }

  /** Returns an independent generator, so that draws from one do not change the sequence of the other. */
  fork(): SimRandom {
    return new SimRandom(this.#uint32());
  }

  #uint32(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return (t ^ (t >>> 14)) >>> 0;
  }
}
