// Cancellable delays and retries.

import { IdUnconfirmedError } from '../../errors/client.js';
import { Code, clientErrors, isQuotaFull, RpcError } from '../../errors.js';
import { whenAborted } from './cancellation.js';
import type { ClientEnvironment } from './environment.js';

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

/** Resolves after `ms`, when `signal` aborts, or when the function that it keeps in `waiting` meanwhile is called. */
export function untilWoken(
  environment: ClientEnvironment,
  waiting: Set<() => void>,
  ms: number,
  signal?: AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const wake = (): void => {
      waiting.delete(wake);
      timer.cancel();
      stopListening();
      resolve();
    };
    waiting.add(wake);
    const timer = environment.after(ms, wake);
    const stopListening = whenAborted(signal, wake);
  });
}

const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 1_000;

const isSafeToRepeat = (error: RpcError): boolean => error.retryable || error instanceof IdUnconfirmedError;

/** Whether the failure comes from an outage or an overload, so that the same request may succeed later. */
export const isTransient = (error: unknown): boolean =>
  error instanceof RpcError &&
  (isSafeToRepeat(error) ||
    error.code === Code.unavailable ||
    error.code === Code.deadlineExceeded ||
    // etcd reports some timeouts without a status code.
    (error.code === Code.unknown && error.message === 'context deadline exceeded'));

const REFUSALS: ReadonlySet<Code> = new Set([
  Code.invalidArgument,
  Code.notFound,
  Code.permissionDenied,
  Code.failedPrecondition,
  Code.outOfRange,
  Code.unauthenticated,
]);

/**
 * Whether the server has rejected the request without applying it. RESOURCE_EXHAUSTED does not say so: etcd applies the
 * write that exceeds its quota, and a response may be too large.
 */
export const isRefused = (error: unknown): boolean => error instanceof RpcError && REFUSALS.has(error.code);

/** Whether the error of a write shows that it was not applied, and never will be. An earlier call with its ID may have been. */
export const hadNoEffect = (error: unknown): boolean =>
  error instanceof RpcError && (isSafeToRepeat(error) || isRefused(error) || isQuotaFull(error));

/** Sends a request until it gets a response or `signal` aborts. The request must be safe to apply more than once. */
export async function persistently<T>(
  environment: ClientEnvironment,
  signal: AbortSignal,
  send: (options: { readonly signal: AbortSignal }, isRetry: boolean) => Promise<T>,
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
