import { errors } from '../errors.js';
import type { Timers } from './ports.js';

/** Settles as `promise` does, or rejects with a timeout error after `timeoutMs`. A later result is ignored. */
export function within<T>(promise: Promise<T>, timeoutMs: number, timers: Pick<Timers, 'after'>): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const timer = timers.after(Math.max(0, timeoutMs), () => reject(errors.timeout()));
    promise.then(resolve, reject).finally(() => timer.cancel());
  });
}

/** Like `within`, and aborts the signal of `work` once the result is known. */
export function runWithin<T>(
  work: (signal: AbortSignal) => Promise<T>,
  timeoutMs: number,
  timers: Pick<Timers, 'after'>,
): Promise<T> {
  const stop = new AbortController();
  return within(work(stop.signal), timeoutMs, timers).finally(() => stop.abort());
}
