// Tells a step that has failed from one that is in doubt: it may have taken effect outside the store.
//
// The job's error carries the doubt from one attempt to the next, because workers of every release keep that field.

import { RpcError } from '../../../errors.js';
import { hadNoEffect } from '../../connection/timing.js';
import { wasLost } from '../queue/suspects.js';

/** The names and codes with which Node.js, fetch and HTTP clients report a request that got no response. */
const NO_RESPONSE: ReadonlySet<unknown> = new Set([
  'AbortError',
  'TimeoutError',
  'ECONNABORTED',
  'ECONNRESET',
  'EPIPE',
  'ETIMEDOUT',
  'UND_ERR_BODY_TIMEOUT',
  'UND_ERR_HEADERS_TIMEOUT',
  'UND_ERR_SOCKET',
]);
const CAUSES_MAX = 4;

/** Whether a thrown value, or one of its causes, says that a request may have been executed. */
export function hasUnknownOutcome(error: unknown, causesLeft = CAUSES_MAX): boolean {
  if (error instanceof RpcError) return !hadNoEffect(error);
  if (typeof error !== 'object' || error === null) return false;
  const { name, code, cause } = error as { name?: unknown; code?: unknown; cause?: unknown };
  return NO_RESPONSE.has(name) || NO_RESPONSE.has(code) || (causesLeft > 0 && hasUnknownOutcome(cause, causesLeft - 1));
}

/** Begins the error of each attempt from the one that has left the step in doubt. */
export const doubtPrefix = (stepIndex: number): string => `step ${stepIndex + 1} may have taken effect: `;

/** Whether the previous attempt of a step, which ended with `error`, has left it in doubt. */
export const leftInDoubt = (stepIndex: number, error: string | undefined): boolean =>
  wasLost({ error }) || error?.startsWith(doubtPrefix(stepIndex)) === true;
