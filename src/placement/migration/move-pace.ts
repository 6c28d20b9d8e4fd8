// Paces a key move: the size of the next page (batch of keys), and the pause before it. Writers wait while a page locks
// their partition, so its size determines their worst latency, and the pause determines how many of them wait.

import { limits } from '../../limits.js';
import type { PageCost, PagePlan } from './key-move.js';

/** The latency of a write is estimated from this many. */
const WRITES_KEPT = 15;
/** On a busy machine, this quantile is close to the mean. Unlike the mean, it ignores an outage. */
const WRITES_QUANTILE = 2 / 3;

const clamp = (value: number, least: number, most: number): number => Math.max(least, Math.min(most, value));

/** A page's size as a multiple of the base size. One key counts as one base page at most. */
const inBasePages = ({ keys, bytes }: Pick<PageCost, 'keys' | 'bytes'>): number =>
  Math.max(keys / limits.movePageBaseKeys, Math.min(keys, bytes / limits.movePageBaseBytes));

/** Multiplies one of a page's limits by `step`. `used` is what the last page had, which one large key can exceed. */
function stepped(limit: number, used: number, step: number): number {
  if (step <= 1) return step * limit;
  // A page that was not even half full does not show that a larger one would be fast.
  return used < limit / 2 ? limit : step * Math.max(limit, used);
}

/** The pacing state of one key move. */
export class MovePace {
  #keysMax: number = limits.movePageKeysMin;
  #bytesMax: number = limits.movePageBytesMin;
  /** The fastest page since the last one with the smallest limits. */
  #fastestMs = 0;
  readonly #writesMs: number[] = [];
  #last: PageCost | undefined;

  /** The limits of the next page, and the listener for its cost. */
  get next(): Required<Omit<PagePlan, 'stamp'>> {
    return {
      keysMax: Math.min(limits.movePageKeys, Math.round(this.#keysMax)),
      bytesMax: Math.min(limits.movePageBytes, limits.txnChangesBytesMax, Math.round(this.#bytesMax)),
      onApplied: (cost) => this.#adapt(cost),
    };
  }

  /** Adapts the limits, so that a page's keys add as much to its duration as `movePageExtraWrites` writes take. */
  #adapt(cost: PageCost): void {
    const { keys, bytes, prepareMs, lockedMs, isBehind } = cost;
    const { movePageKeysMin: keysMin, movePageBytesMin: bytesMin, movePageStepMax: stepMax } = limits;
    this.#last = cost;
    const isSmallest = this.#keysMax <= keysMin && this.#bytesMax <= bytesMin;
    this.#fastestMs = isSmallest ? lockedMs : Math.min(this.#fastestMs, lockedMs);
    if (this.#writesMs.push(prepareMs) > WRITES_KEPT) this.#writesMs.shift();
    const sorted = this.#writesMs.toSorted((a, b) => a - b);
    const writeMs = sorted[Math.floor(WRITES_QUANTILE * (sorted.length - 1))] as number;
    // On a busy machine, most pages are much slower than the fastest one whatever their size, and so are writes. If that
    // delay were attributed to the keys, pages would shrink to their minimum and become no faster.
    const emptyMs = Math.max(this.#fastestMs, limits.movePageRounds * writeMs);
    const extraMsMax = Math.max(limits.movePageExtraMsMax, emptyMs);
    const extraMs = isBehind ? extraMsMax : Math.min(limits.movePageExtraWrites * writeMs, extraMsMax);
    const stepFor = (allowedMs: number): number => (lockedMs > 0 ? (emptyMs + allowedMs) / lockedMs : stepMax);
    // Pages below the base size would spend most of their time on rounds of consensus, so they may take the longest time.
    const towardsBase = Math.min(stepFor(extraMsMax), 1 / inBasePages(cost));
    const step = clamp(Math.max(stepFor(extraMs), towardsBase), 1 / stepMax, stepMax);
    this.#keysMax = clamp(stepped(this.#keysMax, keys, step), keysMin, limits.movePageKeys);
    this.#bytesMax = clamp(stepped(this.#bytesMax, bytes, step), bytesMin, limits.movePageBytes);
  }

  /**
   * How long to wait after a page that took `pageMs` in all. The time that it spent on reading ahead and on registering
   * leases counts as a pause, because the next page will again lock nothing for that long.
   */
  pauseMs(pageMs: number): number {
    const { lockedMs = pageMs, isAlone = false, keys = 0, bytes = 0 } = this.#last ?? {};
    const unlockedMs = Math.min(
      (isAlone ? 1 : limits.movePauseFactor) * lockedMs,
      Math.max(1, inBasePages({ keys, bytes })) * limits.movePauseBaseMs,
      limits.movePauseMsMax,
    );
    return Math.max(1, unlockedMs - (pageMs - lockedMs));
  }
}
