// Delays the next attempt of proposals and reads that were refused for lack of a leader.

import type { Timers } from '../../runtime/ports.js';
import { retryPauses } from '../../runtime/retry.js';

/** Returns a function that schedules `retry` after a pause. Calls during that pause share the same retry. */
export function retryTimer(timers: Timers, retry: () => void): () => void {
  let isArmed = false;
  return () => {
    if (isArmed) return;
    isArmed = true;
    timers.after(retryPauses.requestMs, () => {
      isArmed = false;
      retry();
    });
  };
}
