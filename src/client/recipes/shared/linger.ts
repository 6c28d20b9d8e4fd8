// Spaces the requests of one or more batchers while its pacer allows that. All held batches share one wait, and leave together.

import { AsyncLocalStorage } from 'node:async_hooks';
import type { ClientEnvironment, ClientTimer } from '../../base/environment.js';
import { Pacer } from './pacer.js';

/** The gap between two departures doubles with each wait, so callers that await their responses lose little to a trial. */
const GAP_MS_MIN = 5;
const GAP_MS_MAX = 20;
/** Timers are no more exact than this. */
const TIMER_MS_MIN = 1;

interface Wait {
  /** The functions that send the held batches, oldest first. */
  readonly sends: (() => void)[];
  readonly timer: ClientTimer;
}

export class Linger {
  readonly #environment: ClientEnvironment;
  readonly #pacer: Pacer;
  #wait: Wait | undefined;
  #departedMs = Number.NEGATIVE_INFINITY;
  #gapMs = GAP_MS_MIN;
  /** The calls that have joined a held batch. They also count for the next wait if `release` has cut theirs short. */
  #collected = 0;

  constructor(environment: ClientEnvironment) {
    this.#environment = environment;
    this.#pacer = new Pacer(environment);
  }

  /** Notes a call. It `isCollected` if it has joined a batch that is held. */
  arrive(isOverlapping: boolean, isCollected: boolean): void {
    this.#pacer.arrive(1, isOverlapping);
    if (isCollected) this.#collected++;
  }

  /** Returns false if a batch must not wait. Otherwise it calls `send` at the end of the wait. */
  hold(send: () => void): boolean {
    this.#wait ??= this.#begin();
    // Another caller may end the wait, and its async context, such as its use of the reserve, must not apply to this batch.
    this.#wait?.sends.push(AsyncLocalStorage.bind(send));
    return this.#wait !== undefined;
  }

  #begin(): Wait | undefined {
    const environment = this.#environment;
    const pacer = this.#pacer;
    const mayWait = pacer.mayWait() || pacer.isProven;
    if (!pacer.isOnTrial) this.#gapMs = pacer.isProven ? GAP_MS_MAX / 2 : GAP_MS_MIN;
    const leftMs = this.#departedMs + this.#gapMs - environment.nowMs();
    if (!mayWait || leftMs < TIMER_MS_MIN) {
      this.#collected = 0;
      return undefined;
    }
    const end = (): void => {
      if (wait !== this.#wait) return;
      this.release();
      this.#collected = 0;
    };
    // Timers run before the tick's I/O, which may bring more calls.
    const wait: Wait = { sends: [], timer: environment.after(Math.round(leftMs), () => environment.defer(end)) };
    return wait;
  }

  /** Ends the wait, if there is one. Call it also before a batch leaves that has not been held. */
  release(): void {
    const wait = this.#wait;
    this.#departedMs = this.#environment.nowMs();
    if (wait === undefined) return;
    this.#wait = undefined;
    wait.timer.cancel();
    this.#pacer.waited(this.#collected);
    this.#gapMs = Math.min(GAP_MS_MAX, 2 * this.#gapMs);
    for (const send of wait.sends) send();
  }
}
