// Cancellable delays and retries.

import { setMaxListeners } from 'node:events';
import { Code, clientErrors, isQuotaFull, RpcError } from '../../errors.js';
import type { ClientEnvironment } from './environment.js';

/**
 * The callbacks of one signal, behind one listener. Thousands of requests may share a signal, and Node.js scans all its
 * listeners to add or remove one. Invariant: the signal has that listener only while there are callbacks.
 */
interface Callbacks {
  readonly all: Set<() => void>;
  readonly listener: () => void;
}

const callbacksBySignal = new WeakMap<AbortSignal, Callbacks>();

function createCallbacks(signal: AbortSignal): Callbacks {
  // A handler may pass its signal to many requests of its own, and Node.js warns above ten listeners.
  setMaxListeners(0, signal);
  const all = new Set<() => void>();
  const listener = (): void => {
    for (const callback of all) callback();
    all.clear();
  };
  const callbacks = { all, listener };
  callbacksBySignal.set(signal, callbacks);
  return callbacks;
}

/** Calls `fn`, which must not throw, once when `signal` aborts. Returns a function that cancels that. */
export function whenAborted(signal: AbortSignal | undefined, fn: () => void): () => void {
  if (signal === undefined || signal.aborted) return () => {};
  const { all, listener } = callbacksBySignal.get(signal) ?? createCallbacks(signal);
  if (all.size === 0) signal.addEventListener('abort', listener, { once: true });
  all.add(fn);
  return () => {
    if (all.delete(fn) && all.size === 0) signal.removeEventListener('abort', listener);
  };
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

/** Whether the failure comes from an outage or an overload, so that the same request may succeed later. */
export const isTransient = (error: unknown): boolean =>
  error instanceof RpcError &&
  (error.retryable ||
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

/** Whether the error of a write shows that it was not applied, and never will be. */
export const hadNoEffect = (error: unknown): boolean =>
  error instanceof RpcError && (error.retryable || isRefused(error) || isQuotaFull(error));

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

/** Returns a controller that aborts with the first of `signals`, and a function that removes its listeners from them. */
function linkedTo(signals: readonly (AbortSignal | undefined)[]): [AbortController, () => void] {
  const abort = new AbortController();
  const stops = signals.map((signal) => {
    if (signal?.aborted === true) abort.abort(signal.reason);
    return whenAborted(signal, () => abort.abort(signal?.reason));
  });
  const unlink = (): void => {
    for (const stop of stops) stop();
  };
  return [abort, unlink];
}

/**
 * Runs `action` with a signal that aborts with the reason of the first of `signals` that does, or with the result of
 * `timedOut` after `timeoutMs`.
 */
export async function withCancellation<T>(
  environment: ClientEnvironment,
  signals: readonly (AbortSignal | undefined)[],
  timeoutMs: number | undefined,
  timedOut: (timeoutMs: number) => RpcError,
  action: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const [abort, unlink] = linkedTo(signals);
  const timer =
    timeoutMs === undefined ? undefined : environment.after(timeoutMs, () => abort.abort(timedOut(timeoutMs)));
  try {
    return await action(abort.signal);
  } finally {
    timer?.cancel();
    unlink();
  }
}

/** Runs `action` with a signal that aborts when one of two does. `AbortSignal.any` would stay referenced by a long-lived one. */
export function withEither<T>(
  first: AbortSignal | undefined,
  second: AbortSignal | undefined,
  action: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  if (first === undefined || second === undefined) return action(first ?? second);
  const [abort, unlink] = linkedTo([first, second]);
  return action(abort.signal).finally(unlink);
}

/** Settles like `promise`, but rejects as soon as `signal` aborts. The work behind the promise continues. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = whenAborted(signal, () => reject(signal.reason));
    promise.then(resolve, reject).finally(stop);
    if (signal.aborted) reject(signal.reason);
  });
}
