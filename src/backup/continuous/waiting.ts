// Cancellable waits of the backup's tasks.

import type { Timers } from '../../runtime/ports.js';

/** Resolves after `ms`, or as soon as `signal` aborts. */
export function pause(timers: Timers, ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = timers.after(ms, end);
    signal.addEventListener('abort', end);
  });
}

/** Runs `work` with a controller that aborts when `parent` does, and when `work` ends. */
export async function scoped<T>(parent: AbortSignal, work: (scope: AbortController) => Promise<T>): Promise<T> {
  const scope = new AbortController();
  const abort = (): void => scope.abort();
  if (parent.aborted) abort();
  parent.addEventListener('abort', abort);
  try {
    return await work(scope);
  } finally {
    parent.removeEventListener('abort', abort);
    abort();
  }
}
