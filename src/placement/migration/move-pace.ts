// Paces the migration of keys between partitions, which proceeds in pages (batches of keys): the pause before the next
// page, and the page's size. A page loads every member and blocks writes to its partitions, so the move uses a bounded
// share of the time. When pages become slower than usual, the CPUs or disks have other work, and the move backs off.

import { limits } from '../../limits.js';

/**
 * Factors by which each page (batch of moved keys) raises or lowers the baseline duration. The baseline settles where a
 * third of the pages are faster, and a few slow pages barely move it.
 */
const [UP, DOWN] = [1.02, 0.96];

/**
 * Keys per page (batch), for each ms that the fastest page took. Processing that many keys takes a fraction of that
 * time; the rest is network latency.
 */
const KEYS_PER_MS = 4;

/** The pacing state of one key move. */
export class MovePace {
  /** Usual time to move one page (batch of keys) while the cluster has spare capacity. 0: unknown. */
  #baselineMs = 0;
  /** Duration of the fastest page. 0: unknown. */
  #fastestMs = 0;

  /**
   * Number of keys to move in the next page (batch). It grows with network latency, because small pages would then
   * block writers just as long, but more often.
   */
  get keysMax(): number {
    return Math.min(limits.movePageKeys, Math.max(limits.movePageKeysMin, Math.round(KEYS_PER_MS * this.#fastestMs)));
  }

  /** How long to wait after a page (batch of keys) that took `pageMs` to move. */
  pauseMs(pageMs: number): number {
    const ms = Math.max(1, pageMs);
    this.#fastestMs = Math.min(ms, this.#fastestMs || ms);
    const baselineMs = this.#baselineMs || ms;
    this.#baselineMs = ms > baselineMs ? baselineMs * UP : Math.max(ms, baselineMs * DOWN);
    const pause = Math.min(limits.movePauseFactor * ms, limits.movePauseMsMax);
    return pause * Math.min(Math.max(1, ms / this.#baselineMs), limits.movePauseStretchMax);
  }
}
