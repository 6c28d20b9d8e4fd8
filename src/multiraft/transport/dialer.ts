// Decides when to dial one peer, and what failed attempts say about its process.

import type { Runtime, Timer } from '../../runtime/ports.js';
import { backoffMs } from '../../runtime/retry.js';

const REDIAL_MIN_MS = 20;
const REDIAL_MAX_MS = 500;
/** Without a stream the member with the larger ID waits this long, so that the other's dial usually comes first. */
const YIELD_MS = 1_000;
/** An attempt that fails later than this has timed out, which says nothing about the peer's process. */
const REFUSAL_MS = 900;
const FIRST_CHECK_MS = 1_000;
const REPEATED_CHECK_MS = 5_000;
/** An open connection hides a new firewall rule or a bad certificate, so working dials are tested again. */
export const ROUTINE_CHECK_MS = 60_000;

/** Called once, with the reason of a failure or with undefined. */
export type DialResultFn = (error: string | undefined) => void;

export interface DialerEvents {
  needsConnection(): boolean;
  yields(): boolean;
  /** Opens a connection for the stream. */
  dial(address: string, done: DialResultFn): void;
  /** Tests whether the peer responds at `address`. */
  check(address: string, done: DialResultFn): void;
  /** Reports why dials fail although the peer is connected; undefined if they work. */
  checked(error: string | undefined): void;
  /** Every address has refused a connection since the last one was lost. */
  refused(reason: string): void;
}

export class Dialer {
  addresses: readonly string[] = [];
  /** The latest failure of the current round of attempts. */
  lastError: string | undefined;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers' | 'random'>;
  readonly #events: DialerEvents;
  /** Selects the address. It stays at one that works. */
  #position = 0;
  #failures = 0;
  /** Attempts that may still follow each other without a pause. */
  #promptAttempts = 0;
  /** The results of attempts from earlier rounds are ignored. */
  #round = 0;
  #isDialing = false;
  /** Whether `#timer` ends a pause between two attempts. */
  #isPausing = false;
  #lostMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers' | 'random'>, events: DialerEvents) {
    this.#runtime = runtime;
    this.#events = events;
  }

  /** Dials until no connection is needed. Has no effect while it already does so. */
  start(): void {
    if (!this.#isDialing) this.#begin(0, this.#events.yields());
  }

  /** Call after a stream has ended. */
  restart(): void {
    this.#begin(0, true);
  }

  /** Call when a stream has lost its connection. One address is tried twice, since the same reset may hit an attempt. */
  redial(): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    const isRepeated = nowMs - this.#lostMs < REDIAL_MIN_MS;
    this.#lostMs = nowMs;
    this.#begin(this.addresses.length + 1, isRepeated);
  }

  /** Ends the pause before the next attempt. Call when the peer seems to run, but its own dials are of no use. */
  hurry(): void {
    if (!this.#isPausing) return;
    this.#timer?.cancel();
    this.#dial();
  }

  stop(): void {
    this.#round++;
    this.#isPausing = false;
    this.#isDialing = false;
    this.#failures = 0;
    this.lastError = undefined;
    this.#timer?.cancel();
  }

  /** Finds out whether this side can dial. If it cannot, a refused connection does not show a dead process. */
  checkLater(afterMs: number = FIRST_CHECK_MS): void {
    this.stop();
    this.#timer = this.#runtime.timers.after(afterMs, () => this.#check());
  }

  #check(): void {
    this.#attempt(this.#events.check, (error) => {
      if (error !== undefined && this.#failures <= this.addresses.length) return this.#check();
      this.#events.checked(error);
      this.checkLater(error === undefined ? ROUTINE_CHECK_MS : REPEATED_CHECK_MS);
    });
  }

  #begin(promptAttempts: number, pauses: boolean): void {
    this.stop();
    this.#isDialing = true;
    this.#promptAttempts = promptAttempts;
    if (pauses) this.#dialLater();
    else this.#dial();
  }

  #dialLater(): void {
    const { timers, random } = this.#runtime;
    const cap = backoffMs(this.#failures, REDIAL_MIN_MS, REDIAL_MAX_MS);
    const delayMs = (this.#events.yields() ? YIELD_MS : REDIAL_MIN_MS) + random.below(cap);
    this.#isPausing = true;
    this.#timer = timers.after(delayMs, () => this.#dial());
  }

  #dial(): void {
    this.#isPausing = false;
    if (!this.#events.needsConnection()) return this.checkLater();
    const { clock } = this.#runtime;
    const beganMs = clock.monotonicMs();
    this.#attempt(this.#events.dial, (error) => {
      if (error === undefined) return;
      if (--this.#promptAttempts > 0) return this.#dial();
      this.#dialLater();
      if (clock.monotonicMs() - beganMs < REFUSAL_MS) this.#events.refused(error);
    });
  }

  #attempt(open: DialerEvents['dial'], done: DialResultFn): void {
    const address = this.addresses[this.#position % this.addresses.length];
    if (address === undefined) return this.stop();
    const round = this.#round;
    open(address, (error) => {
      if (round !== this.#round) return;
      if (error !== undefined) {
        this.#position++;
        this.#failures++;
        this.lastError = error;
      }
      done(error);
    });
  }
}
