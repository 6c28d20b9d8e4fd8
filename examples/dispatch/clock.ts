// Revisions have no times, so the demo writes the time into the history. The proof checks the deadlines against it, and
// so does not depend on the clock that the library gives to methods.

import type { Keys } from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import { CLOCK } from './keys.js';
import { retried } from './waiting.js';

const TICK_MS = 200;

/** The store had reached `revision` at `ms`, in milliseconds since 1970. */
export interface Reading {
  readonly revision: number;
  readonly ms: number;
}

export class Clock {
  readonly #city: Keys;
  readonly #nowMs: () => number;
  #reading: Reading;
  #isRunning = true;
  #running: Promise<void> | undefined;

  constructor(city: Keys, nowMs: () => number = Date.now) {
    this.#city = city;
    this.#nowMs = nowMs;
    this.#reading = { revision: 0, ms: nowMs() };
  }

  /** Stores the previous reading, and takes the next one from the response. */
  async tick(): Promise<void> {
    const { revision } = await this.#city.kv.put(CLOCK, JSON.stringify(this.#reading));
    this.#reading = { revision, ms: this.#nowMs() };
  }

  /** Ticks until `stop`. A tick that fails in an outage only leaves a longer gap. */
  start(): void {
    this.#running = (async () => {
      for (; this.#isRunning; await pause(TICK_MS)) await this.tick().catch(() => {});
    })();
  }

  stop(): void {
    this.#isRunning = false;
  }

  /** Stops, and stores a reading that comes after all writes so far. */
  async finish(): Promise<void> {
    this.stop();
    await this.#running;
    await retried('reading the clock', () => this.tick());
    await retried('storing the last reading of the clock', () => this.tick());
  }
}
