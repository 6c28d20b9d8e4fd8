// Decides when a seed counts as stuck. The measure is its process's CPU time rather than wall-clock time, because on a
// busy machine a healthy four-second seed can take minutes.

import { readFileSync } from 'node:fs';

/** CPU time limit. A seed normally takes about a second. */
const WORK_MS_MAX = 180_000;
/** Wall-clock limit, for a seed that waits forever and so uses no CPU time. */
const WAIT_MS_MAX = 600_000;
/** The unit of the times in /proc (USER_HZ), which is the same on every Linux. */
const TICKS_PER_SECOND = 100;

/** CPU time of a process so far, in ms. Undefined if there is no /proc or no such process. */
export function workedMs(pid: number): number | undefined {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return undefined;
  }
  // The program name is in parentheses and may contain spaces; utime and stime are fields 14 and 15 (proc(5)).
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return ((Number(fields[11]) + Number(fields[12])) * 1_000) / TICKS_PER_SECOND;
}

/**
 * Returns why a seed counts as stuck, or undefined if it does not. `idleMs` is the wall-clock time since its CPU time
 * `worked` last grew, and replaces that if it is unknown.
 */
export function whyStuck(worked: number | undefined, idleMs: number, workMsMax = WORK_MS_MAX): string | undefined {
  if ((worked ?? idleMs) >= workMsMax) {
    return `not finished after ${workMsMax / 1_000} s of CPU time: probably an endless loop`;
  }
  return idleMs >= WAIT_MS_MAX ? `no CPU time used for ${WAIT_MS_MAX / 1_000} s: probably a deadlock` : undefined;
}
