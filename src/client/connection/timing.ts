// Cancellable delays and retries.

import { setMaxListeners } from 'node:events';
import { Code, clientErrors, RpcError } from '../../errors.js';
import type { ClientEnvironment } from './environment.js';

/**
 * The signals whose listener limit has been lifted. Many requests may share a signal, and Node.js warns above ten
 * listeners.
 */
const unlimitedSignals = new WeakSet<AbortSignal>();

/** Calls `fn` once when `signal` aborts. Returns a function that removes the listener. */
export function whenAborted(signal: AbortSignal | undefined, fn: () => void): () => void {
  if (signal === undefined) return () => {};
  if (!unlimitedSignals.has(signal)) setMaxListeners(0, signal);
  unlimitedSignals.add(signal);
  signal.addEventListener('abort', fn, { once: true });
  return () => signal.removeEventListener('abort', fn);
}

/** Exponential backoff up to `maxMs`, with jitter so that clients do not retry at the same time. */
export const backoffMs = (environment: ClientEnvironment, attempt: number, minMs: number, maxMs: number): number =>
  Math.min(maxMs, minMs * 2 ** Math.min(attempt, 10)) * (0.5 + environment.random() / 2);

/** Resolves after `ms`. Rejects with CANCELLED as soon as `signal` aborts. */
export function pause(environment: ClientEnvironment, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const aborted = (): void => {
      timer.cancel();
      reject(clientErrors.canceled());
    };
    const timer = environment.after(ms, () => {
      stopListening();
      resolve();
    });
    const stopListening = whenAborted(signal, aborted);
    if (signal?.aborted === true) aborted();
  });
}

const RETRY_DELAY_MS = 100;

/**
 * Resolves to the result of `send`. With `retries`, it retries timeouts and UNAVAILABLE until `signal` aborts, so that
 * a temporary overload does not cost a waiter its place in the queue of a lock or election.
 */
export async function answerOf<T>(
  environment: ClientEnvironment,
  retries: boolean,
  signal: AbortSignal,
  send: () => Promise<T>,
): Promise<T> {
  for (;;) {
    try {
      return await send();
    } catch (error) {
      const isTransient =
        error instanceof RpcError && (error.code === Code.deadlineExceeded || error.code === Code.unavailable);
      if (!retries || !isTransient || signal.aborted) throw error;
    }
    await pause(environment, RETRY_DELAY_MS, signal);
  }
}
