// Paces a key move: the size of the next page (batch of keys), and the pause before it. Writers wait while a page locks
// their partition, so its size determines their worst latency, and the pause determines how many of them wait.

import { limits } from '../../limits.js';
import type { PageCost, PagePlan } from './key-move.js';

/** The usual duration of a write is the median of this many. */
const WRITES_KEPT = 9;

const clamp = (value: number, least: number, most: number): number => Math.max(least, Math.min(most, value));

/** The pacing state of one key move. */
export class MovePace {
  /** In keys. A larger key counts once for each `movePageBytesPerKey`. */
  #size: number = limits.movePageKeysMin;
  /** The fastest page since the last one of minimum size. It estimates the duration of a page without keys. */
  #fastestMs = 0;
  readonly #writesMs: number[] = [];
  #last: PageCost | undefined;

  /** The limits of the next page, and the listener for its cost. */
  get next(): Required<Omit<PagePlan, 'stamp'>> {
    return {
      keysMax: Math.min(limits.movePageKeys, Math.round(this.#size)),
      bytesMax: Math.min(
        limits.movePageBytes,
        limits.txnChangesBytesMax,
        Math.round(this.#size * limits.movePageBytesPerKey),
      ),
      onApplied: (cost) => this.#adapt(cost),
    };
  }

  /** Adapts the size, so that a page's keys add as much to its duration as `movePageExtraWrites` writes take. */
  #adapt(cost: PageCost): void {
    const { keys, bytes, prepareMs, lockedMs, isBehind } = cost;
    this.#last = cost;
    this.#fastestMs = this.#size <= limits.movePageKeysMin ? lockedMs : Math.min(this.#fastestMs, lockedMs);
    if (this.#writesMs.push(prepareMs) > WRITES_KEPT) this.#writesMs.shift();
    const writeMs = this.#writesMs.toSorted((a, b) => a - b)[(this.#writesMs.length - 1) >> 1] as number;
    const { movePageStepMax: stepMax, movePageBytesPerKey: keyBytes } = limits;
    // On a narrow link, large pages also slow down writes, which alone would allow ever larger pages.
    const extraMsMax = Math.max(limits.movePageExtraMsMax, this.#fastestMs);
    const extraMs = isBehind ? extraMsMax : Math.min(limits.movePageExtraWrites * writeMs, extraMsMax);
    const keysMs = lockedMs - this.#fastestMs;
    // The root damps the response, because a garbage collection or a slow fsync also delays single pages.
    const step = keysMs === 0 ? stepMax : clamp(Math.sqrt(extraMs / keysMs), 1 / stepMax, stepMax);
    // A page that was not even half full does not show that a larger one would be fast.
    if (step > 1 && Math.max(keys, bytes / keyBytes) < this.#size / 2) return;
    const sizeMax = Math.max(limits.movePageKeys, limits.movePageBytes / keyBytes);
    this.#size = clamp(step * this.#size, limits.movePageKeysMin, sizeMax);
  }

  /**
   * How long to wait after a page that took `pageMs` in all. The time that it spent on reading ahead and on registering
   * leases counts as a pause, because the next page will again lock nothing for that long.
   */
  pauseMs(pageMs: number): number {
    const { lockedMs = pageMs, isAlone = false } = this.#last ?? {};
    const unlockedMs = Math.min((isAlone ? 1 : limits.movePauseFactor) * lockedMs, limits.movePauseMsMax);
    return Math.max(1, unlockedMs - (pageMs - lockedMs));
  }
}
