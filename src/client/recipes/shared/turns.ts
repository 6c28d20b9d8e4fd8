// Spreads the handlers of a process over event-loop ticks. One response can start many of them, and no session is renewed
// until the tick ends, so their synchronous work would add up.

import type { ClientEnvironment } from '../../base/environment.js';

/** No handler starts in a tick whose first handler started this long ago. */
const SLICE_MS = 50;
/** The pause after a full slice, as a fraction of its duration. A request needs several ticks, which then are short. */
const PAUSE_OF_SLICE = 1 / 50;
const PAUSE_MS_MAX = 50;

class Turns {
  readonly #environment: ClientEnvironment;
  /** Oldest first. Invariant: there is one for each deferred call of `#next`, and one for each of `#postponed`. */
  readonly #waiting = new Set<() => void>();
  /** Above 0 exactly during a pause. */
  #postponed = 0;
  #sliceBeganMs: number | undefined;

  constructor(environment: ClientEnvironment) {
    this.#environment = environment;
  }

  take(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.add(resolve);
      this.#environment.defer(this.#next);
    });
  }

  /** Promise callbacks run between two deferred functions, so the clock shows all that the previous handler did without I/O. */
  readonly #next = (): void => {
    if (this.#postponed > 0) {
      this.#postponed++;
      return;
    }
    const nowMs = this.#environment.nowMs();
    const usedMs = nowMs - (this.#sliceBeganMs ?? this.#beginSlice(nowMs));
    if (usedMs >= SLICE_MS) {
      this.#pause(Math.min(PAUSE_MS_MAX, usedMs * PAUSE_OF_SLICE));
      return;
    }
    const [first] = this.#waiting;
    this.#waiting.delete(first as () => void);
    first?.();
  };

  #beginSlice(nowMs: number): number {
    this.#sliceBeganMs = nowMs;
    this.#environment.defer(() => {
      this.#sliceBeganMs = undefined;
    });
    return nowMs;
  }

  #pause(pauseMs: number): void {
    this.#postponed = 1;
    this.#environment.after(pauseMs, () => {
      this.#sliceBeganMs = undefined;
      for (; this.#postponed > 0; this.#postponed--) this.#environment.defer(this.#next);
    });
  }
}

/** The clients of a process share one environment. */
const turnsByProcess = new WeakMap<ClientEnvironment, Turns>();

/** Resolves when the caller may start a handler. The caller must do so without waiting for I/O, and check first that it still should. */
export function takeTurn(environment: ClientEnvironment): Promise<void> {
  const turns = turnsByProcess.get(environment) ?? new Turns(environment);
  turnsByProcess.set(environment, turns);
  return turns.take();
}
