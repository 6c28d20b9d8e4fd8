// When the log's cleaner takes its next step, and how long that is. A step reads on the event loop, and goes to the disk with what
// writers wait for; and members that get the same writes all clean at one moment. So steps are short, with pauses between them.
//
// Invariant: a pause ends early when groups have written a quarter of a step: the cleaner's pace grows with the load.

import { SECTOR_BYTES } from '../runtime/log-batch.js';
import type { Timer, Timers } from '../runtime/ports.js';

/** Of old batches that a step reads. */
export const STEP_BYTES = 64 * 1024;
/** Half of what is read may be written again: twice as much would only just keep the log from growing. */
const READ_PER_WRITTEN = 4;
const PAUSE_MS = 20;

export class CleaningPace {
  readonly #timers: Pick<Timers, 'after'> | undefined;
  readonly #onRested: () => void;
  #pause: Timer | undefined;
  /** Bytes to be read for what was written since the last step. */
  #owed = 0;

  /** Without timers there are no pauses. */
  constructor(timers: Pick<Timers, 'after'> | undefined, onRested: () => void) {
    this.#timers = timers;
    this.#onRested = onRested;
  }

  /** While there is something to clean: bytes that a step is to read now; 0: it is not its time. `written`: by groups, in the last batch. */
  step(written: number): number {
    if (written > 0) this.#owed += READ_PER_WRITTEN * Math.max(SECTOR_BYTES, written);
    if (this.#pause !== undefined && this.#owed < STEP_BYTES) return 0;
    const bytes = Math.max(STEP_BYTES, this.#owed);
    this.#owed = 0;
    this.stop();
    this.#pause = this.#timers?.after(PAUSE_MS, () => {
      this.#pause = undefined;
      this.#onRested();
    });
    return bytes;
  }

  stop(): void {
    this.#pause?.cancel();
    this.#pause = undefined;
  }
}
