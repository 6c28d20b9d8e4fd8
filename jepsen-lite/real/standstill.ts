// Detects a stuck cluster: one that makes no progress for a long time although it gets CPU. On a busy machine processes
// mostly wait for a CPU, so slow membership changes alone are not a failure.

import { readFileSync } from 'node:fs';
import { sleep } from './wait.js';

/** Limit on time without progress. Elections, reconnects, snapshots and process starts all take less. */
export const STILL_MS_MAX = 30_000;
/** Default limit on total time, for a cluster that keeps changing but never settles. */
const MOVING_MS_MAX = 300_000;
/** Minimum fraction of wall-clock time that counts, so that a permanently starved cluster still times out. */
const SHARE_MIN = 0.1;
const POLL_EVERY_MS = 100;
const seconds = (ms: number): number => Math.round(ms / 1_000);

/** Total time that a process has waited for a CPU, including throttling. Undefined if the OS does not report it. */
export function waitedMs(pid: number): number | undefined {
  try {
    // The fields are CPU time (ns), run-queue wait (ns) and timeslices (Documentation/scheduler/sched-stats.rst).
    return Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[1]) / 1e6;
  } catch {
    return undefined;
  }
}

export class Standstill {
  readonly #startMs: number;
  readonly #limitMs: number;
  #atMs: number;
  #waited: ReadonlyMap<number, number> = new Map();
  #state = '';
  #stillMs = 0;
  #movingMs = 0;

  constructor(nowMs: number, limitMs = MOVING_MS_MAX) {
    this.#startMs = nowMs;
    this.#limitMs = limitMs;
    this.#atMs = nowMs;
  }

  /**
   * Call this periodically. `state` must change whenever there is progress; `waited` is `waitedMs` by process ID.
   * Returns the reason to give up, or undefined to keep waiting.
   */
  look(nowMs: number, state: string, waited: ReadonlyMap<number, number>): string | undefined {
    const passedMs = nowMs - this.#atMs;
    // Any process may be needed for progress, so the longest wait counts.
    const lostMs = Math.max(0, ...[...waited].map(([pid, ms]) => ms - (this.#waited.get(pid) ?? ms)));
    const couldMs = Math.max(passedMs - lostMs, passedMs * SHARE_MIN);
    this.#atMs = nowMs;
    this.#waited = waited;
    this.#movingMs += couldMs;
    this.#stillMs = state === this.#state ? this.#stillMs + couldMs : 0;
    this.#state = state;
    const clock = `${seconds(nowMs - this.#startMs)} s of wall-clock time`;
    if (this.#stillMs >= STILL_MS_MAX)
      return `stuck: no progress for ${seconds(this.#stillMs)} s in which all processes could run (${clock})`;
    if (this.#movingMs >= this.#limitMs)
      return `not settling: still changing after ${seconds(this.#movingMs)} s in which all processes could run (${clock})`;
    return undefined;
  }
}

interface Awaited {
  /** The awaited condition. A rejection counts as false. */
  readonly holds: () => boolean | Promise<boolean>;
  /** A fingerprint that changes whenever there is progress. */
  readonly state?: () => string;
  readonly pids: () => readonly number[];
  /** Limit on total time even with progress, excluding waits for a CPU. Default 300 s. */
  readonly limitMs?: number;
}

/** Waits for a condition. Resolves to undefined once it holds, or to the reason for giving up. */
export async function waitWhileProgressing({
  holds,
  state = () => '',
  pids,
  limitMs,
}: Awaited): Promise<string | undefined> {
  const standstill = new Standstill(performance.now(), limitMs);
  for (;;) {
    const isSo = await Promise.resolve()
      .then(holds)
      .catch(() => false);
    if (isSo) return undefined;
    const waited = pids().flatMap((pid): [number, number][] => {
      const ms = waitedMs(pid);
      return ms === undefined ? [] : [[pid, ms]];
    });
    const why = standstill.look(performance.now(), state(), new Map(waited));
    if (why !== undefined) return why;
    await sleep(POLL_EVERY_MS);
  }
}
