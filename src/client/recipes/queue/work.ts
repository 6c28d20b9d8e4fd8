// Runs a handler for the jobs of a queue, and ends each attempt by the handler's result.

import { ClaimLostError } from '../../../errors/queue-errors.js';
import { warnIfRejected } from '../../callbacks.js';
import type { ClientEnvironment } from '../../connection/environment.js';
import { waitForShared } from '../../connection/serial.js';
import { backoffMs, withEither } from '../../connection/timing.js';
import { callHandler } from '../worker/worker.js';
import type { Claim } from './claim.js';
import { Job } from './job.js';
import type { Space } from './space.js';

export const RETRY_DELAY_MS_DEFAULT = 1_000;
const RETRY_DELAY_FACTOR_MAX = 64;
/** How long the other handlers of a worker may go on after the server has refused one of its requests. */
const DRAIN_MS_MAX = 10_000;

export const retryDelayOf = ({ environment }: Space, attempt: number, firstMs: number): number =>
  backoffMs(environment, attempt - 1, firstMs, firstMs * RETRY_DELAY_FACTOR_MAX);

export interface Handling<T> {
  readonly handler: (job: Job<T>) => unknown;
  readonly onError: (error: unknown, job: Job<T>) => void;
  readonly retryDelayMs?: number;
  readonly timeoutMs?: number;
}

export async function handle<T>(claim: Claim, value: T, handling: Handling<T>): Promise<void> {
  const { handler, onError, timeoutMs, retryDelayMs = RETRY_DELAY_MS_DEFAULT } = handling;
  const { space, session } = claim;
  let job!: Job<T>;
  let failure: { readonly error: unknown } | undefined;
  try {
    await callHandler(space.environment, session.signal, timeoutMs, (signal) => {
      job = new Job(claim, value, signal);
      return handler(job);
    });
  } catch (error) {
    failure = { error };
  }
  try {
    if (claim.outcome !== undefined) return;
    // A call that the handler has not awaited, or that has timed out, still says what became of the job.
    if (claim.endAsRequested !== undefined) await claim.endAsRequested();
    else if (failure === undefined) await claim.ack({});
    else await claim.fail(failure.error, retryDelayOf(space, job.attempt, retryDelayMs), {});
  } catch (error) {
    // The handler's own transaction has acknowledged the job, or the session is about to report its loss.
    if (!(error instanceof ClaimLostError)) throw error;
  } finally {
    if (failure !== undefined) warnIfRejected('onError', onError(failure.error, job));
  }
}

/** Runs `count` loops. If one rejects, the others finish their jobs first, which would otherwise each lose an attempt. */
export function runLoops(
  environment: ClientEnvironment,
  count: number,
  stop: AbortSignal,
  loop: (stop: AbortSignal | undefined) => Promise<void>,
): Promise<void> {
  const failed = new AbortController();
  return withEither(stop, failed.signal, async (either) => {
    const loops = Array.from({ length: count }, () => loop(either));
    try {
      await Promise.all(loops);
    } catch (error) {
      failed.abort();
      await waitForShared(environment, Promise.allSettled(loops), { timeoutMs: DRAIN_MS_MAX }, 'not drained').catch(
        () => {},
      );
      throw error;
    }
  });
}
