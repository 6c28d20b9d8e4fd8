// Holds the batches of a batcher back while its pacer allows that. All of them share one wait, whatever their number.

import { AsyncLocalStorage } from 'node:async_hooks';
import type { ClientEnvironment, ClientTimer } from '../../base/environment.js';
import { Pacer } from './pacer.js';

const WAIT_MS_MAX = 20;
/** A wait ends when no call has arrived for this long, so the end of a burst ends it. */
const QUIET_MS = 5;
/** Timers are no more exact than this. */
const TIMER_MS_MIN = 1;

interface Wait {
  readonly endMs: number;
  /** The functions that send the held batches, oldest first. */
  readonly sends: (() => void)[];
  timer?: ClientTimer;
}

export class Linger {
  readonly #environment: ClientEnvironment;
  readonly #pacer: Pacer;
  #wait: Wait | undefined;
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
    if (this.#wait === undefined) {
      if (!this.#pacer.mayWait()) {
        this.#collected = 0;
        return false;
      }
      this.#wait = { endMs: this.#environment.nowMs() + WAIT_MS_MAX, sends: [] };
      this.#checkAfter(this.#wait, QUIET_MS);
    }
    // Another caller may end the wait, and its async context, such as its use of the reserve, must not apply to this batch.
    this.#wait.sends.push(AsyncLocalStorage.bind(send));
    return true;
  }

  /** Ends the wait, if there is one. */
  release(): void {
    const wait = this.#wait;
    if (wait === undefined) return;
    this.#wait = undefined;
    wait.timer?.cancel();
    this.#pacer.waited(this.#collected);
    for (const send of wait.sends) send();
  }

  #checkAfter(wait: Wait, delayMs: number): void {
    // Timers run before the tick's I/O, which may bring more calls.
    wait.timer = this.#environment.after(delayMs, () => this.#environment.defer(() => this.#check(wait)));
  }

  #check(wait: Wait): void {
    if (wait !== this.#wait) return;
    const leftMs = Math.min(wait.endMs, this.#pacer.arrivedMs + QUIET_MS) - this.#environment.nowMs();
    if (leftMs >= TIMER_MS_MIN) {
      this.#checkAfter(wait, Math.round(leftMs));
      return;
    }
    this.release();
    this.#collected = 0;
  }
}
