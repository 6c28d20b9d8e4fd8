// Measures what one operation costs the servers, including the work that it leaves to the background.

import { writeFileSync } from 'node:fs';
import { sleep } from '../../test/support/harness/wait.js';
import { processCpuUs, residentBytes, threadsCpuUs } from './cpu.js';

/**
 * The servers count as idle when they use less than this many cores each for `IDLE_WINDOWS` windows in a row. It is twice
 * what the heartbeats and timers of an idle member take on a slow machine.
 */
const IDLE_CORES = 0.1;
const IDLE_WINDOW_MS = 200;
const IDLE_WINDOWS = 2;
/** A timer may start the work that an operation has left behind, so a pause of a second does not show that it is done. */
const FINISHED_WINDOWS = 8;
const IDLE_WAIT_MS_MAX = 60_000;
/** The error of `processCpuUs`: one tick each for user and system time. */
const ROUNDING_US = 20_000;

export interface Cost {
  /** CPU time of all members, until they are idle again. */
  readonly cpuSeconds: number;
  /** Time until the client has its response. */
  readonly wallSeconds: number;
  /** The largest peak resident memory of a member. */
  readonly peakBytes: number;
}

const exactCpuUs = (pid: number): number => [...threadsCpuUs(pid).values()].reduce((total, us) => total + us, 0);

/** Returns a function that gives the CPU time in µs that the processes have used since, even if they started later. */
function cpuClock(pids: () => readonly number[]): () => number {
  const before = new Map(pids().map((pid) => [pid, [exactCpuUs(pid), processCpuUs(pid)] as const]));
  return () =>
    pids().reduce((total, pid) => {
      const [threads, rounded] = before.get(pid) ?? [0, 0];
      const [exactUs, roundedUs] = [exactCpuUs(pid) - threads, processCpuUs(pid) - rounded];
      // The exact figure misses threads that have exited.
      return total + (Math.abs(exactUs - roundedUs) <= ROUNDING_US ? exactUs : roundedUs);
    }, 0);
}

/** Waits until the processes are idle, or for a minute. Returns the reading of `clock` at which they became idle. */
export async function untilIdle(
  pids: () => readonly number[],
  clock = cpuClock(pids),
  windows = IDLE_WINDOWS,
): Promise<number> {
  const deadline = performance.now() + IDLE_WAIT_MS_MAX;
  let busyUntilUs = clock();
  for (let idle = 0, lastUs = busyUntilUs; idle < windows && performance.now() < deadline;) {
    await sleep(IDLE_WINDOW_MS);
    const nowUs = clock();
    idle = nowUs - lastUs <= pids().length * IDLE_CORES * IDLE_WINDOW_MS * 1_000 ? idle + 1 : 0;
    if (idle === 0) busyUntilUs = nowUs;
    lastUs = nowUs;
  }
  return busyUntilUs;
}

/** Like `untilIdle`, but also waits for background work that starts after a pause. */
export const untilFinished = (pids: () => readonly number[], clock = cpuClock(pids)): Promise<number> =>
  untilIdle(pids, clock, FINISHED_WINDOWS);

export interface Measured {
  readonly pids: () => readonly number[];
  /** Resolves when all members have applied all writes. */
  readonly applied: () => Promise<unknown>;
}

export async function costOf(work: () => Promise<unknown>, { pids, applied }: Measured): Promise<Cost> {
  await untilIdle(pids);
  // Writing 5 resets the peak to the current resident memory (proc(5)).
  for (const pid of pids()) writeFileSync(`/proc/${pid}/clear_refs`, '5');
  const clock = cpuClock(pids);
  const start = performance.now();
  await work();
  const wallSeconds = (performance.now() - start) / 1_000;
  await applied();
  const cpuSeconds = (await untilFinished(pids, clock)) / 1e6;
  const peakBytes = Math.max(...pids().map((pid) => residentBytes(pid, 'VmHWM')));
  return { cpuSeconds, wallSeconds, peakBytes };
}
