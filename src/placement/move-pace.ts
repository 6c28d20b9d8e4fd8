// When the next page of keys moves, and how large it is. A page is work for every member, and its partitions take no writes meanwhile. So it
// takes a bounded share of the time; and where pages take longer than they did, the processors or disks have other work,
// and the move steps aside.

import { limits } from '../limits.js';

/** With each page the usual time comes nearer to what pages take, by these: a third of them are quicker, or few in a row slow. */
const [UP, DOWN] = [1.02, 0.96];

/** For each ms of the quickest page: the work on so many takes a fraction of it, and the rest is the way between members. */
const KEYS_PER_MS = 4;

/** Of one change. */
export class MovePace {
  /** What a page takes while the cluster has time for it. 0: not known. */
  #usualMs = 0;
  /** Of the quickest page. 0: not known. */
  #leastMs = 0;

  /** Of the next page. Between members that are far apart small pages would only make more of them, which hold up writers as long. */
  get keysMax(): number {
    return Math.min(limits.movePageKeys, Math.max(limits.movePageKeysMin, Math.round(KEYS_PER_MS * this.#leastMs)));
  }

  /** How long to wait after a page that took `pageMs`. */
  pauseMs(pageMs: number): number {
    const ms = Math.max(1, pageMs);
    this.#leastMs = Math.min(ms, this.#leastMs || ms);
    const usualMs = this.#usualMs || ms;
    this.#usualMs = ms > usualMs ? usualMs * UP : Math.max(ms, usualMs * DOWN);
    const pause = Math.min(limits.movePauseOfPage * ms, limits.movePauseMsMax);
    return pause * Math.min(Math.max(1, ms / this.#usualMs), limits.movePauseStretchMax);
  }
}
