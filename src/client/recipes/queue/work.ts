// Runs a handler for the jobs of a queue, and ends each attempt by the handler's result.

import { ClaimLostError } from '../../../errors/queue-errors.js';
import { warnIfRejected } from '../../base/callbacks.js';
import { waitForShared, whenAborted, withEither } from '../../base/cancellation.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { Serial } from '../../base/serial.js';
import type { Session } from '../../lease/session.js';
import { RETRY_DELAY_MS_DEFAULT, retryDelayOf } from '../shared/delays.js';
import { isOutOfSpace, needsSpace, runHandler, waitForSpace } from '../shared/full-store.js';
import { parsed } from '../shared/reader.js';
import { takeTurn } from '../shared/turns.js';
import { startHandler } from '../shared/worker.js';
import type { Claim } from './claim.js';
import { Job } from './job.js';
import type { Line } from './line.js';

/** How long the other handlers of a worker may go on after the server has refused one of its requests. */
const DRAIN_MS_MAX = 10_000;
/** The places that one worker takes in the line. Each costs two watches, and makes every read of the queue longer. */
const PLACES_MAX = 64;

export interface Handling<T> {
  readonly handler: (job: Job<T>) => unknown;
  readonly onError: (error: unknown, job: Job<T>) => void;
  readonly retryDelayMs?: number;
  readonly timeoutMs?: number;
  /** Interrupts the running handler. It aborts only after the signal that stops the loop. */
  readonly cutOff?: AbortSignal;
}

export interface Taken<T> {
  readonly claim: Claim;
  readonly value: T;
}

interface Failure<T> {
  readonly error: unknown;
  readonly job: Job<T>;
}

/** Claims the next job that has a value. */
export async function claimValue<T>(line: Line, ...how: Parameters<Line['claim']>): Promise<Taken<T> | undefined> {
  for (;;) {
    const claim = await line.claim(...how);
    if (claim === undefined) return undefined;
    const value = parsed<T>(claim.job.data);
    if (value !== undefined) return { value, claim };
    await claim.bury('the value of the job is missing or is not JSON', {});
  }
}

async function attempt<T>(
  { claim, value }: Taken<T>,
  { handler, timeoutMs }: Handling<T>,
  lifetime: AbortSignal,
): Promise<Failure<T> | undefined> {
  let job!: Job<T>;
  try {
    await startHandler(claim.space.environment, lifetime, timeoutMs, (signal) => {
      job = new Job(claim, value, signal);
      return runHandler(claim.space, lifetime, () => handler(job));
    });
    return undefined;
  } catch (error) {
    return { error, job };
  }
}

const INTERRUPTED = Symbol('interrupted');

/**
 * Settles like `running`, unless `cutOff` aborts first. The job is then returned before the handler can react to its signal
 * with an error, which would count as a failure, or with a return, which would count as success.
 */
function unlessInterrupted<T>(
  claim: Claim,
  running: Promise<T>,
  cutOff?: AbortSignal,
): Promise<T | typeof INTERRUPTED> {
  if (cutOff === undefined) return running;
  return new Promise((resolve) => {
    const stopListening = whenAborted(cutOff, () => resolve(claim.interrupt().then(() => INTERRUPTED)));
    void running.then((result) => {
      stopListening();
      resolve(result);
    });
  });
}

/** Ends the claim by the handler's result, unless it has ended. */
async function conclude<T>(claim: Claim, failure: Failure<T> | undefined, retryDelayMs: number): Promise<void> {
  if (claim.outcome !== undefined) return;
  try {
    // A call that the handler has not awaited, or that has timed out, still says what became of the job.
    if (claim.endAsRequested !== undefined) await claim.endAsRequested();
    else if (failure === undefined) await claim.ack({});
    else await claim.fail(failure.error, retryDelayOf(claim.space, failure.job.attempt, retryDelayMs), {});
  } catch (error) {
    // The handler's own transaction has acknowledged the job, or the session is about to report its loss.
    if (!(error instanceof ClaimLostError)) throw error;
  }
}

async function end<T>(
  claim: Claim,
  failure: Failure<T> | undefined,
  handling: Handling<T>,
  stop: AbortSignal,
): Promise<void> {
  const { onError, retryDelayMs = RETRY_DELAY_MS_DEFAULT } = handling;
  const report = (): void => failure && warnIfRejected('onError', onError(failure.error, failure.job));
  const isUndecided = claim.outcome === undefined && claim.endAsRequested === undefined;
  if (!isUndecided || !needsSpace(failure?.error)) return conclude(claim, failure, retryDelayMs).finally(report);
  try {
    report();
    await waitForSpace(claim.space, stop);
    if (stop.aborted) await claim.interrupt();
  } finally {
    // If `onError` throws, the job would otherwise stay claimed for as long as the caller's session lasts.
    await conclude(claim, failure, retryDelayMs);
  }
}

/** Handles one job after another until `stop` aborts. The loops that share a `place` wait for a job one at a time. */
export function work<T>(
  line: Line,
  session: Session,
  stop: AbortSignal | undefined,
  handling: Handling<T>,
  place?: Serial,
): Promise<void> {
  const { cutOff } = handling;
  const loop = async (either: AbortSignal, lifetime: AbortSignal): Promise<void> => {
    let ended: Promise<void> | undefined;
    const claim = () => claimValue<T>(line, session, either, true, ended);
    for (;;) {
      const next = await (place?.run({}, claim) ?? claim()).catch(async (error) => {
        await ended;
        if (stop?.aborted !== true) throw session.signal.aborted ? session.signal.reason : error;
      });
      if (next === undefined) return line.released();
      await takeTurn(next.claim.space.environment);
      if (either.aborted) {
        line.release(Promise.resolve(next.claim));
        continue;
      }
      const failure = await unlessInterrupted(next.claim, attempt(next, handling, lifetime), cutOff);
      if (failure === INTERRUPTED) return;
      // A job that returns to the queue must be there for the next read. A loop that waits for its place would not notice a refusal.
      const overlaps = failure === undefined && next.claim.endAsRequested === undefined && place?.isIdle !== false;
      ended = end(next.claim, failure, handling, either);
      if (overlaps) ended.catch(() => {});
      else await ended;
    }
  };
  return withEither(session.signal, stop, (either) =>
    withEither(session.signal, cutOff, (lifetime) => loop(either as AbortSignal, lifetime as AbortSignal)),
  );
}

/** Runs `count` loops. If one rejects, the others finish their jobs first, which would otherwise each lose an attempt. */
export function runLoops(
  environment: ClientEnvironment,
  count: number,
  stop: AbortSignal,
  cutOff: AbortSignal,
  loop: (stop: AbortSignal | undefined, place: Serial | undefined, index: number) => Promise<void>,
): Promise<void> {
  const failed = new AbortController();
  return withEither(stop, failed.signal, async (either) => {
    const places = Array.from({ length: PLACES_MAX }, () => new Serial(environment));
    const loops = Array.from({ length: count }, (_, i) => loop(either, places[i % PLACES_MAX], i));
    try {
      await Promise.all(loops);
    } catch (error) {
      failed.abort();
      // At a full quota, the running handlers are what frees space.
      const limits = { timeoutMs: isOutOfSpace(error) ? undefined : DRAIN_MS_MAX, signal: cutOff };
      await waitForShared(environment, Promise.allSettled(loops), limits, 'not drained').catch(() => {});
      throw error;
    }
  });
}
