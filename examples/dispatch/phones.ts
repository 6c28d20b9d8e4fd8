// What the simulated drivers and riders share: the service, and a way to keep using it through outages.

import { pause } from '../../src/timer.js';
import type { cityOf } from './city-service.js';
import { POLL_MS, retried } from './waiting.js';

export type CityService = ReturnType<typeof cityOf>;

export class Phones {
  readonly city: CityService;
  readonly #closing = new AbortController();
  readonly #progress: () => number;
  readonly #say: (line: string) => void;

  /** `progress` rises while the city's rides advance. */
  constructor(city: CityService, progress: () => number, say: (line: string) => void) {
    this.city = city;
    this.#progress = progress;
    this.#say = say;
  }

  get isOpen(): boolean {
    return !this.#closing.signal.aborted;
  }

  /** Repeats an idempotent action until it succeeds. Resolves to undefined after `close`, and rejects if the city stalls. */
  persistently<T>(what: string, action: () => Promise<T>): Promise<T | undefined> {
    return retried(what, async () => (this.isOpen ? action() : undefined), { progress: this.#progress });
  }

  /** Passes values to `onValue` until it returns false, or until `close`. */
  async follow<T>(
    what: string,
    open: (signal: AbortSignal) => AsyncIterable<T>,
    onValue: (value: T) => boolean,
  ): Promise<void> {
    await this.persistently(what, async () => {
      for await (const value of open(this.#closing.signal)) if (!onValue(value)) return;
    });
  }

  /** Waits until `holds` does, and resolves to false if the phones were closed first. */
  async until(holds: () => boolean): Promise<boolean> {
    while (this.isOpen && !holds()) await pause(POLL_MS);
    return this.isOpen;
  }

  /** Reports a failure of work that nobody awaits. The waits of the run then end it, because its ride does not advance. */
  inBackground(work: Promise<unknown>): void {
    work.catch((error: Error) => this.isOpen && this.#say(error.message));
  }

  close(): void {
    this.#closing.abort();
  }
}
