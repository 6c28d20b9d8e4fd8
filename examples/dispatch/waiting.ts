// The waits of both demos. Each gives up only after a time without progress, so a slow machine takes longer instead of failing.

import { StallTimer } from '../../cli/kvctl/commands/local/cluster/stall-timer.js';
import { isTransient } from '../../src/client/base/timing.js';
import { pause } from '../../src/timer.js';

export const POLL_MS = 100;
const STALL_MS = 30_000;

export interface WaitOptions {
  /** Returns a number that rises while the work advances. Default: a constant. */
  readonly progress?: () => number;
  /** How long `progress` may fail to rise. */
  readonly stallMs?: number;
  readonly pollMs?: number;
}

/** Resolves to true when `holds` does, or to false after a stall. A timeout or an outage in `holds` counts as false. */
export async function settles(holds: () => boolean | Promise<boolean>, options: WaitOptions = {}): Promise<boolean> {
  const { progress = () => 0, stallMs = STALL_MS, pollMs = POLL_MS } = options;
  for (const stall = new StallTimer(); stall.poll(progress()) <= stallMs; await pause(pollMs)) {
    try {
      if (await holds()) return true;
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
  }
  return false;
}

/** Waits until no steps are left, for as long as their number keeps falling. Rejects after a stall. */
export async function waitFor(what: string, stepsLeft: () => number | Promise<number>): Promise<void> {
  let left = Number.POSITIVE_INFINITY;
  const isDone = async (): Promise<boolean> => {
    left = await stepsLeft();
    return left <= 0;
  };
  if (!(await settles(isDone, { progress: () => -left })))
    throw new Error(`no progress for ${STALL_MS / 1_000} s while waiting until ${what}`);
}

/** Repeats `action`, which must be idempotent, until it succeeds. After a stall, rejects with its last error. */
export async function retried<T>(what: string, action: () => Promise<T>, options: WaitOptions = {}): Promise<T> {
  const { progress = () => 0, stallMs = STALL_MS, pollMs = POLL_MS } = options;
  for (const stall = new StallTimer(); ; await pause(pollMs)) {
    try {
      return await action();
    } catch (error) {
      if (stall.poll(progress()) > stallMs)
        throw new Error(`no progress for ${stallMs / 1_000} s while ${what}: ${(error as Error).message}`);
    }
  }
}
