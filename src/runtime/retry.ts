// The server's retry loop and backoff. They add no jitter, so that they draw no random numbers in a simulation.

import { Code, errors, RpcError } from '../errors.js';
import type { Runtime } from './ports.js';
import { sleep } from './sleep.js';

/** The result of an attempt that has not failed, but must be repeated after a pause. */
export const AGAIN = Symbol('again');

/** An attempt may change the pause that follows it, for example to reset the backoff after it has made progress. */
export type Attempt<T> = (pause: { ms: number }) => Promise<T | typeof AGAIN>;

export interface RetryPolicy {
  readonly pauseMs: number;
  /** If set, the pause doubles after each attempt, up to this limit. */
  readonly pauseMsMax?: number;
  /** On the monotonic clock. An attempt that ends later is the last: its error is thrown, or else timeout. */
  readonly deadlineMs?: number;
  /** Which errors are retried. Default: all. */
  readonly retries?: (error: unknown) => boolean;
  /** Called with each error that is retried, before the pause. If it throws, that error ends the retries. */
  readonly onRetry?: (error: unknown) => void;
}

/** The usual pauses between attempts, by what is retried. */
export const retryPauses = {
  /** A request for which a client waits, for example until a leader is known. */
  requestMs: 20,
  /** Background work that has failed. */
  backgroundMs: 100,
  /** Reaching a member or a quorum that may be down for a while. */
  unreachableMs: 500,
} as const;

/**
 * The pause after a failure, for work that keeps its own schedule instead of running inside `retry`. It starts at `firstMs`,
 * and doubles with each of the `earlierFailures` in a row.
 */
export const backoffMs = (earlierFailures: number, firstMs: number, maxMs: number): number =>
  Math.min(firstMs * 2 ** earlierFailures, maxMs);

/** Ends the retries without a result or an error. `signal` also ends the current pause. */
type Stop = { readonly until?: () => boolean; readonly signal?: AbortSignal };
type Time = Pick<Runtime, 'clock' | 'timers'>;

/** Whether a request failed for a reason other than a bug or the stop of this node. */
export const isRequestFailure = (error: unknown): boolean => error instanceof RpcError && !errors.stopped.is(error);

/** Whether a request failed because a group or a member did not respond. */
export const isUnavailable = (error: unknown): boolean =>
  isRequestFailure(error) && (error as RpcError).code === Code.unavailable;

/** Runs `attempt` at once, and then after pauses until it has a result. Resolves to undefined if it is stopped. */
export function retry<T>(time: Time, policy: RetryPolicy, attempt: Attempt<T>): Promise<T>;
export function retry<T>(time: Time, policy: RetryPolicy, attempt: Attempt<T>, stop: Stop): Promise<T | undefined>;
export async function retry<T>(time: Time, policy: RetryPolicy, attempt: Attempt<T>, { until, signal }: Stop = {}) {
  const { pauseMs, pauseMsMax = pauseMs, deadlineMs } = policy;
  const isStopped = (): boolean => signal?.aborted === true || until?.() === true;
  const isLate = (): boolean => deadlineMs !== undefined && time.clock.monotonicMs() >= deadlineMs;
  for (const pause = { ms: pauseMs }; !isStopped(); pause.ms = Math.min(2 * pause.ms, pauseMsMax)) {
    try {
      const result = await attempt(pause);
      if (result !== AGAIN) return result;
      if (isLate()) throw errors.timeout();
    } catch (error) {
      if (policy.retries?.(error) === false || isLate()) throw error;
      if (isStopped()) break;
      policy.onRetry?.(error);
    }
    await sleep(time.timers, pause.ms, signal);
  }
  return undefined;
}
