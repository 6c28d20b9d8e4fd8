// Delays the next attempt of proposals and reads that were refused for lack of a leader.

import type { Timers } from '../../runtime/ports.js';
import { RETRY_MS } from '../transport/leader-client.js';

/** Returns a function that schedules `retry` after RETRY_MS. Calls during that delay share the same retry. */
export function retryTimer(timers: Timers, retry: () => void): () => void {
  let isArmed = false;
  return () => {
    if (isArmed) return;
    isArmed = true;
    timers.after(RETRY_MS, () => {
      isArmed = false;
      retry();
    });
  };
}
