// Keeps a job that crashes its process from using up the attempts of the process's other jobs.
//
// The jobs of a crashed process return to the front of the queue together, and would crash together again. So a job that
// may be the cause is a suspect, which must pass shared/suspect-gate.ts. A job's error marks it, because workers of
// every release keep that field.

import { workerErrors } from '../../../errors/worker.js';
import type { Interruption } from './claim.js';
import type { JobState } from './stored.js';

const SESSION_LOST = 'the session of the worker ended';
const SESSION_LOST_AGAIN = `${SESSION_LOST} again`;

export const wasLost = ({ error }: Pick<JobState, 'error'>): boolean =>
  error === SESSION_LOST || error === SESSION_LOST_AGAIN;

/** Whether a ready job is a suspect. Most sessions end for other reasons, so the first retry is not, unless it is the last. */
export const isSuspect = (state: JobState, attemptsMax: number): boolean =>
  wasLost(state) && state.attempts + 1 >= Math.min(3, attemptsMax, state.attemptsMax);

/**
 * Whether a last attempt that ended with `error` is repeated, because it was lost without having run as a suspect. A
 * limit of 1 means at most once, so it has no exception.
 */
export const repeatsLastAttempt = (error: string | undefined, attemptsMax: number): boolean =>
  error === SESSION_LOST && attemptsMax > 1;

/** The state of an active job whose session has ended. */
export function afterLoss(state: JobState): JobState {
  const { attempts, attemptsMax } = state;
  const error = wasLost(state) ? SESSION_LOST_AGAIN : SESSION_LOST;
  const attemptsCounted = repeatsLastAttempt(error, attemptsMax) ? attemptsMax - 1 : attemptsMax;
  return { attempts: Math.min(attempts, attemptsCounted), attemptsMax, error };
}

/** A worker that closes says nothing about its job. As above, a limit of 1 means at most once. */
export const interruptionOf = ({ attemptsMax, error }: JobState): Interruption =>
  attemptsMax === 1 ? { error: workerErrors.closed().message, isCounted: true } : { error, isCounted: false };
