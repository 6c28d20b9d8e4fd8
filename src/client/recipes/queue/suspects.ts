// Keeps a job that crashes its process from using up the attempts of the process's other jobs.
//
// The jobs of a crashed process return to the front of the queue together, and would crash together again. So a job that
// may be the cause is a suspect, and a process runs one suspect at a time. A job's error marks it, because workers of
// every release keep that field.

import { workerErrors } from '../../../errors/worker.js';
import type { ClientEnvironment } from '../../base/environment.js';
import type { Claim, Interruption } from './claim.js';
import type { JobState } from './stored.js';

const SESSION_LOST = 'the session of the worker ended';
const SESSION_LOST_AGAIN = `${SESSION_LOST} again`;

/** A suspect that has run this long no longer holds back the others. It may be waiting for one of them. */
const EXCLUSIVE_MS_MAX = 300_000;
const DEFERRAL_MS_MIN = 250;
const DEFERRAL_MS_MAX = 10_000;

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

/** The latest suspect of each process. Its clients share one environment. */
const latest = new WeakMap<
  ClientEnvironment,
  { readonly claim: Promise<Claim | undefined>; readonly sinceMs: number }
>();

/**
 * Claims a suspect with `claim`, unless the process is running another. Then it calls `defer` with a delay, which grows
 * with the other's running time, and resolves to undefined.
 */
export async function admitSuspect(
  environment: ClientEnvironment,
  claim: () => Promise<Claim | undefined>,
  defer: (delayMs: number) => Promise<unknown>,
): Promise<Claim | undefined> {
  for (let other = latest.get(environment); other !== undefined; other = latest.get(environment)) {
    const runningMs = environment.nowMs() - other.sinceMs;
    const isRunning = runningMs < EXCLUSIVE_MS_MAX && (await other.claim.then((it) => it?.isHeld()).catch(() => false));
    if (isRunning) {
      await defer(Math.min(DEFERRAL_MS_MAX, DEFERRAL_MS_MIN + runningMs) * (1 + environment.random()));
      return undefined;
    }
    // Another worker of the process may have claimed a suspect meanwhile.
    if (latest.get(environment) === other) break;
  }
  const claimed = claim();
  latest.set(environment, { claim: claimed, sinceMs: environment.nowMs() });
  return claimed;
}
