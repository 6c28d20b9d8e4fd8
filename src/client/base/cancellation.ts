// How a wait or an action ends early: by a signal, or by a timeout.
//
// | function           | use it to                                          | when it is cancelled, it rejects with           |
// | ------------------ | -------------------------------------------------- | ----------------------------------------------- |
// | `whenAborted`      | listen to a signal that many calls share           |                                                 |
// | `withCancellation` | give an action one signal for several, and a limit | whatever the action throws                      |
// | `withEither`       | do the same for two signals, without a limit       | whatever the action throws                      |
// | `within`           | run a public call that ends with a session or lock | their reason, CANCELLED or DEADLINE_EXCEEDED    |
// | `unlessAborted`    | stop waiting for work that continues               | the signal's reason                             |
// | `waitForShared`    | do the same under the options of a public call     | CANCELLED or DEADLINE_EXCEEDED                  |
//
// Each removes its listeners and its timer when it ends. `AbortSignal.any` is not used, because a long-lived signal would
// keep its result in memory.

import { setMaxListeners } from 'node:events';
import { queueErrors } from '../../errors/queue-errors.js';
import { Code, clientErrors, type RpcError } from '../../errors.js';
import { withCallerStack } from './caller-stack.js';
import type { ClientEnvironment } from './environment.js';

/** The options of a call that limit how long it waits. */
export interface WaitLimits {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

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

/** Runs `action` with a signal that aborts when one of two does. If only one is given, `action` gets that one. */
export function withEither<T, Second extends AbortSignal | undefined>(
  first: AbortSignal | undefined,
  second: Second,
  action: (signal: AbortSignal | Second) => Promise<T>,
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

/**
 * Waits for work that other calls share, within the caller's own timeout and signal. The work continues either way.
 * `timeoutText` is the message of the DEADLINE_EXCEEDED error.
 */
export async function waitForShared<T>(
  environment: ClientEnvironment,
  work: Promise<T>,
  { signal, timeoutMs }: { readonly signal?: AbortSignal | undefined; readonly timeoutMs?: number | undefined },
  timeoutText: string,
): Promise<T> {
  const timedOut = () => clientErrors.requestAborted(Code.deadlineExceeded, timeoutText, false);
  try {
    return await withCancellation(environment, [signal], timeoutMs, timedOut, (stop) => unlessAborted(work, stop));
  } catch (error) {
    throw withCallerStack(signal?.aborted === true ? clientErrors.canceled() : error);
  }
}

/**
 * Runs `action` with a signal that aborts when `lifetime` or the caller's signal does, or after `timeoutMs`. It then
 * rejects with the reason of `lifetime`, CANCELLED or DEADLINE_EXCEEDED.
 */
export async function within<T>(
  environment: ClientEnvironment,
  lifetime: AbortSignal | undefined,
  { signal, timeoutMs }: WaitLimits,
  action: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  lifetime?.throwIfAborted();
  if (signal?.aborted === true) throw clientErrors.canceled();
  const run = async (stop: AbortSignal): Promise<T> => {
    try {
      return await action(stop);
    } catch (error) {
      if (!stop.aborted) throw error;
      const isByCaller = stop.reason === signal?.reason && stop.reason !== lifetime?.reason;
      throw isByCaller ? clientErrors.canceled() : stop.reason;
    }
  };
  // Creating a signal is slow, and every acknowledgement comes here.
  if (lifetime !== undefined && signal === undefined && timeoutMs === undefined) return run(lifetime);
  return withCancellation(environment, [lifetime, signal], timeoutMs, queueErrors.waitTimedOut, run);
}
