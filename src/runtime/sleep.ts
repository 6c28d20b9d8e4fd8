import type { Timers } from './ports.js';

/**
 * Resolves after `ms` on the clock of `timers`. It cannot be cancelled, so the caller must recheck its state
 * afterwards.
 */
export const sleep = (timers: Pick<Timers, 'after'>, ms: number): Promise<void> =>
  new Promise((resolve) => void timers.after(ms, resolve));

/** Resolves in a later tick of the event loop, so that timers and I/O can run first. */
export const nextTick = (timers: Pick<Timers, 'defer'>): Promise<void> =>
  new Promise((resolve) => timers.defer(resolve));
