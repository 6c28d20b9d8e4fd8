// Interval timers that wake an idle process as rarely as possible.

import { performance } from 'node:perf_hooks';
import { checkDelay, startTimer } from '../timer.js';
import type { Timer } from './ports.js';

/** Node.js timers have a resolution of one millisecond. */
const INTERVAL_MS_MIN = 1;

/**
 * Fires at multiples of the interval since the start of the process, so that timers with a common multiple share one
 * wake-up. Wake-ups are most of an idle node's work.
 */
export function every(givenMs: number, fn: () => void): Timer {
  checkDelay(givenMs);
  const intervalMs = Math.max(INTERVAL_MS_MIN, givenMs);
  if (intervalMs === Number.POSITIVE_INFINITY) return startTimer(intervalMs, fn);
  let dueMs = 0;
  let timer: Timer;
  const wait = (): void => {
    const nowMs = performance.now();
    // Node.js measures delays from the start of the event-loop tick, so a timer can fire early. Never schedule the same
    // multiple twice.
    dueMs = Math.max(Math.floor(nowMs / intervalMs) + 1, Math.round(dueMs / intervalMs) + 1) * intervalMs;
    timer = startTimer(Math.ceil(dueMs - nowMs), fire);
  };
  const fire = (): void => {
    wait();
    fn();
  };
  wait();
  return { cancel: () => timer.cancel() };
}
