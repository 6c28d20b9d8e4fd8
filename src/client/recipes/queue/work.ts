// Runs a handler for the jobs of a queue, and ends each attempt by the handler's result.

import { ClaimLostError } from '../../../errors/queue-errors.js';
import { warnIfRejected } from '../../base/callbacks.js';
import { waitForShared, whenAborted, withEither } from '../../base/cancellation.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { Serial } from '../../base/serial.js';
import type { Session } from '../../lease/session.js';
import { isOutOfSpace, needsSpace, runHandler, waitForSpace } from '../shared/full-store.js';
import { isPermanent } from '../shared/permanent-error.js';
import { parsed } from '../shared/reader.js';
import { delayAfter, type RetryDelayOptions, retryDelaysOf } from '../shared/retry-policy.js';
import { takeTurn } from '../shared/turns.js';
import { startHandler } from '../shared/worker.js';
import type { Claim } from './claim.js';
import { Job } from './job.js';
import type { Line } from './line.js';

/** How long the other handlers of a worker may go on after the server has refused one of its requests. */
const DRAIN_MS_MAX = 10_000;
/** The places that one worker takes in the line. Each costs two watches, and makes every read of the queue longer. */
const PLACES_MAX = 64;

export interface Handling<T> extends RetryDelayOptions {
  readonly handler: (job: Job<T>) => unknown;
  readonly onError: (error: unknown, job: Job<T>) => void;
  readonly timeoutMs?: number;
  /** Interrupts the running handler. It aborts only after the signal that stops the loop. */
  readonly cutOff?: AbortSignal;
}

export interface Taken<T> {
  readonly claim: Claim;
  readonly value: T;
}

/** How a call of the handler has ended. */
type Result<T> =
  { readonly state: 'returned' } | { readonly state: 'threw'; readonly error: unknown; readonly job: Job<T> };

/** The worker has stopped waiting for the handler, and has returned its job to the queue. */
interface Interrupted {
  readonly state: 'interrupted';
}

/** What stays the same while one loop handles its jobs. */
interface Loop<T> {
  readonly line: Line;
  readonly session: Session;
  readonly handling: Handling<T>;
  readonly place: Serial | undefined;
  /** The caller's request to take no more jobs. */
  readonly stop: AbortSignal | undefined;
  /** Aborts with `stop` or the session. */
  readonly taking: AbortSignal;
  /** The signal of the handlers. It aborts with `handling.cutOff` or the session. */
  readonly lifetime: AbortSignal;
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

/**
 * Resolves to undefined once the loop is stopped. `previousEnd` is the end of the previous claim, which may still be on its way.
 * If that fails, so does this call.
 */
async function claimNext<T>(loop: Loop<T>, previousEnd: Promise<void> | undefined): Promise<Taken<T> | undefined> {
  const { line, session, place, stop, taking } = loop;
  const claim = () => claimValue<T>(line, session, taking, true, previousEnd);
  try {
    return await (place === undefined ? claim() : place.run({}, claim));
  } catch (error) {
    await previousEnd;
    if (stop?.aborted === true) return undefined;
    throw session.signal.aborted ? session.signal.reason : error;
  }
}

async function callHandler<T>({ handling, lifetime }: Loop<T>, { claim, value }: Taken<T>): Promise<Result<T>> {
  let job!: Job<T>;
  try {
    await startHandler(claim.space.environment, lifetime, handling.timeoutMs, (signal) => {
      job = new Job(claim, value, signal);
      return runHandler(claim.space, lifetime, () => handling.handler(job));
    });
    return { state: 'returned' };
  } catch (error) {
    return { state: 'threw', error, job };
  }
}

/**
 * Settles like `running`, unless `cutOff` aborts first. The job is then returned before the handler can react to its signal
 * with an error, which would count as a failure, or with a return, which would count as success.
 */
function unlessInterrupted<T>(claim: Claim, running: Promise<T>, cutOff?: AbortSignal): Promise<T | Interrupted> {
  if (cutOff === undefined) return running;
  return new Promise((resolve) => {
    const stopListening = whenAborted(cutOff, () => resolve(claim.interrupt().then(() => ({ state: 'interrupted' }))));
    void running.then((result) => {
      stopListening();
      resolve(result);
    });
  });
}

/** Ends the claim by the handler's result, unless it has ended. */
async function conclude<T>(claim: Claim, result: Result<T>, options: RetryDelayOptions): Promise<void> {
  if (claim.outcome !== undefined) return;
  try {
    // A call that the handler has not awaited, or that has timed out, still says what became of the job.
    if (claim.endAsRequested !== undefined) await claim.endAsRequested();
    else if (result.state === 'returned') await claim.ack({});
    else if (isPermanent(result.error)) await claim.bury(result.error, {});
    else {
      const delayMs = delayAfter(retryDelaysOf(options), result.job.attempt, claim.space.environment.random());
      await claim.fail(result.error, delayMs, {});
    }
  } catch (error) {
    // The handler's own transaction has acknowledged the job, or the session is about to report its loss.
    if (!(error instanceof ClaimLostError)) throw error;
  }
}

/** Ends the claim, and reports the handler's error. A job that has failed for lack of space stays claimed until there is some. */
async function end<T>({ handling, taking }: Loop<T>, claim: Claim, result: Result<T>): Promise<void> {
  const { onError } = handling;
  if (result.state === 'returned') return conclude(claim, result, handling);
  const report = (): void => warnIfRejected('onError', onError(result.error, result.job));
  const isUndecided = claim.outcome === undefined && claim.endAsRequested === undefined;
  const waitsForSpace = isUndecided && !isPermanent(result.error) && needsSpace(result.error);
  if (!waitsForSpace) return conclude(claim, result, handling).finally(report);
  try {
    report();
    await waitForSpace(claim.space, taking);
    if (taking.aborted) await claim.interrupt();
  } finally {
    // If `onError` throws, the job would otherwise stay claimed for as long as the caller's session lasts.
    await conclude(claim, result, handling);
  }
}

/** Whether the loop may join the line for its next job while the end of `claim` is on its way. */
function mayOverlap<T>({ place }: Loop<T>, claim: Claim, result: Result<T>): boolean {
  // A job that returns to the queue must be there for the next read.
  const hasFailed = result.state === 'threw';
  const hasChosenItsEnd = claim.endAsRequested !== undefined;
  // A loop that waits for its place would not notice that the acknowledgement is refused.
  const mustWaitForPlace = place !== undefined && !place.isIdle;
  return !hasFailed && !hasChosenItsEnd && !mustWaitForPlace;
}

async function handleJobs<T>(loop: Loop<T>): Promise<void> {
  const { line, taking, handling } = loop;
  let previousEnd: Promise<void> | undefined;
  for (;;) {
    const next = await claimNext(loop, previousEnd);
    if (next === undefined) return line.released();
    const { claim } = next;
    await takeTurn(claim.space.environment);
    if (taking.aborted) {
      line.release(Promise.resolve(claim));
      continue;
    }
    const result = await unlessInterrupted(claim, callHandler(loop, next), handling.cutOff);
    if (result.state === 'interrupted') return;
    const overlaps = mayOverlap(loop, claim, result);
    previousEnd = end(loop, claim, result);
    // The next claim waits for an end that overlaps it, and gets its error.
    if (overlaps) previousEnd.catch(() => {});
    else await previousEnd;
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
  return withEither(stop, session.signal, (taking) =>
    withEither(handling.cutOff, session.signal, (lifetime) =>
      handleJobs({ line, session, handling, place, stop, taking, lifetime }),
    ),
  );
}

/** Runs `count` loops. If one rejects, the others finish their jobs first, which would otherwise each lose an attempt. */
export function runLoops(
  environment: ClientEnvironment,
  count: number,
  stop: AbortSignal,
  cutOff: AbortSignal,
  loop: (stop: AbortSignal, place: Serial | undefined, index: number) => Promise<void>,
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
