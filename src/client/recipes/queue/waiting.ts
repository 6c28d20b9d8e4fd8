// Cancellation and retries for calls that wait as long as a session lasts.

import { queueErrors } from '../../../errors/queue-errors.js';
import { Code, clientErrors, RpcError } from '../../../errors.js';
import type { ClientEnvironment } from '../../connection/environment.js';
import type { CallOptions } from '../../connection/options.js';
import { backoffMs, pause, whenAborted } from '../../connection/timing.js';

const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 1_000;

/**
 * Runs `action` with a signal that aborts when `lifetime` or the caller's signal does, or after `timeoutMs`. It then
 * rejects with the reason of `lifetime`, CANCELLED or DEADLINE_EXCEEDED.
 */
export async function within<T>(
  environment: ClientEnvironment,
  lifetime: AbortSignal | undefined,
  { signal, timeoutMs }: CallOptions,
  action: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  lifetime?.throwIfAborted();
  if (signal?.aborted === true) throw clientErrors.canceled();
  const abort = new AbortController();
  const stops = [
    whenAborted(lifetime, () => abort.abort(lifetime?.reason)),
    whenAborted(signal, () => abort.abort(clientErrors.canceled())),
  ];
  const timer =
    timeoutMs === undefined
      ? undefined
      : environment.after(timeoutMs, () => abort.abort(queueErrors.waitTimedOut(timeoutMs)));
  try {
    return await action(abort.signal);
  } catch (error) {
    throw abort.signal.aborted ? abort.signal.reason : error;
  } finally {
    timer?.cancel();
    for (const stop of stops) stop();
  }
}

const isTransient = (error: unknown): boolean =>
  error instanceof RpcError &&
  (error.retryable ||
    error.code === Code.unavailable ||
    error.code === Code.deadlineExceeded ||
    // etcd reports some timeouts without a status code.
    (error.code === Code.unknown && error.message === 'context deadline exceeded'));

/** Sends a request until it gets a response or `signal` aborts. The request must be safe to apply more than once. */
export async function persistently<T>(
  environment: ClientEnvironment,
  signal: AbortSignal,
  send: (options: CallOptions, isRetry: boolean) => Promise<T>,
): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await send({ signal }, attempt > 0);
    } catch (error) {
      if (signal.aborted || !isTransient(error)) throw error;
    }
    await pause(environment, backoffMs(environment, attempt, RETRY_MS_MIN, RETRY_MS_MAX), signal);
  }
}

/** Settles like `promise`, but rejects as soon as `signal` aborts. The work behind the promise continues. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = whenAborted(signal, () => reject(signal.reason));
    promise.then(resolve, reject).finally(stop);
    if (signal.aborted) reject(signal.reason);
  });
}

/** Resolves once `watcher` delivers an event, its revisions are compacted or it is closed, and closes it. */
export async function firstEvent(watcher: AsyncIterable<{ readonly events: readonly unknown[] }>): Promise<void> {
  try {
    for await (const { events } of watcher) if (events.length > 0) return;
  } catch (error) {
    if (!(error instanceof RpcError && error.code === Code.outOfRange)) throw error;
  }
}
