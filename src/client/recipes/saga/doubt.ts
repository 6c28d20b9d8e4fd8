// A step is in doubt if it may have taken effect outside the store. No error shows that it has not, so every call of its function
// that does not complete the step leaves a doubt, unless that call ends with `abort`.
//
// The job's error carries the doubt from one attempt to the next, because workers of 0.6.0 keep that field too.

import { workerErrors } from '../../../errors/worker.js';
import type { Interruption } from '../queue/claim.js';
import type { Progress } from './progress.js';

/** Begins the error of each attempt from the one that has left the step in doubt. */
export const doubtPrefix = (stepIndex: number): string => `step ${stepIndex + 1} may have taken effect: `;
/** Begins the error of an attempt after which the step is not in doubt, as when the worker lacks its definition. */
export const NO_DOUBT_PREFIX = 'the step has had no effect: ';
const PREFIX = new RegExp(`^(step \\d+ may have taken effect: |${NO_DOUBT_PREFIX})`);

export const withoutPrefix = (error: string): string => error.replace(PREFIX, '');

/**
 * Whether the previous attempt of a step, which ended with `error`, has left it in doubt. The prefix of another step means that
 * the attempt has not reached this one. An error without a prefix comes from a lost session, or from a worker of 0.6.0 or earlier,
 * which takes most throws for harmless. [compat:peer]
 */
export function leftInDoubt(stepIndex: number, error = ''): boolean {
  return error.startsWith(doubtPrefix(stepIndex)) || !PREFIX.test(error);
}

/**
 * A call that a closing worker gives up leaves its step in doubt. Workers see no doubt in a step's first attempt, so that one
 * counts, and later ones do not. A limit of 1 means at most once.
 */
export function interruptionOf({ state, at }: Progress<unknown>, attempt: number, attemptsMax: number): Interruption {
  const { message } = workerErrors.closed();
  if (state === 'running') return { error: doubtPrefix(at) + message, isCounted: attempt === 1 };
  return { error: message, isCounted: attemptsMax === 1 };
}
