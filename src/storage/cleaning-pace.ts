// Paces the log cleaner. A cleaning step reads on the event loop and shares a batch with client writes, and members
// with the same writes all clean at the same time. So steps are short, with pauses between them.
//
// Invariant: a pause ends early once groups have written a quarter of a step's bytes, so cleaning keeps up with the
// load.

import { SECTOR_BYTES } from '../disk/wal/batch.js';
import type { Timer, Timers } from '../runtime/ports.js';

/** Bytes of old batches that one step reads, unless the load requires more. */
export const STEP_BYTES = 64 * 1024;
/**
 * Bytes to read per byte written. Half of what is read may be rewritten, so a factor of 2 would only just keep the log
 * from growing.
 */
const READ_PER_WRITTEN = 4;
const PAUSE_MS = 20;

export class CleaningPace {
  readonly #timers: Pick<Timers, 'after'> | undefined;
  readonly #onRested: () => void;
  #pause: Timer | undefined;
  /** Bytes that the cleaner must read to make up for the writes since its last step. */
  #owed = 0;

  /** Without timers there are no pauses. */
  constructor(timers: Pick<Timers, 'after'> | undefined, onRested: () => void) {
    this.#timers = timers;
    this.#onRested = onRested;
  }

  /**
   * Call it while cleaning is due. Returns the bytes to read in a step now, or 0 during a pause. `written` is the bytes
   * that groups wrote in the last batch.
   */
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
