// Waits until processes without timers have finished their work. Unlike a quiet period, this holds under any load.

import { readdirSync, readFileSync } from 'node:fs';
import { until } from '../../test/support/harness/wait.js';

const WAIT_MS_MAX = 120_000;
const POLL_MS = 3;

/** False if the thread runs, or waits for a core or for the disk. */
function isAsleep(pid: number, thread: string): boolean {
  try {
    const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, 'latin1');
    return stat[stat.lastIndexOf(')') + 2] === 'S';
  } catch {
    // The thread has just exited, and may have woken another.
    return false;
  }
}

const areAsleep = (pids: readonly number[]): boolean =>
  pids.every((pid) => isAsleep(pid, String(pid))) &&
  pids.every((pid) => readdirSync(`/proc/${pid}/task`).every((thread) => isAsleep(pid, thread)));

/** Checks twice, because a thread can wake one that was already checked and then fall asleep itself. */
export async function untilAsleep(pids: readonly number[]): Promise<void> {
  await until('the members to be idle', () => areAsleep(pids) && areAsleep(pids), WAIT_MS_MAX, POLL_MS);
}
