// Tells a step that has failed from one that is in doubt: it may have taken effect outside the store.
//
// The job's error carries the doubt from one attempt to the next, because workers of every release keep that field.

import { Code, RpcError } from '../../../errors.js';
import { messageOf } from '../../callbacks.js';
import { hadNoEffect } from '../../connection/timing.js';
import { wasLost } from '../queue/suspects.js';

/** How the names, codes and messages of errors say that a request has got no response. */
const NO_RESPONSE =
  /time(d[ _]?)?out|deadline|AbortError|ERR_CANCELED|ECONN(ABORTED|RESET)|EPIPE|UND_ERR_SOCKET|socket hang up|ConnectionError|fetch failed/i;
/** The connection was never established. */
const NOT_SENT = /ECONNREFUSED|ENOTFOUND|EAI_AGAIN/;
/** The codes of gRPC, and the statuses with which an HTTP gateway says that its upstream server did not respond. */
const NO_RESPONSE_CODES: ReadonlySet<unknown> = new Set([Code.canceled, Code.deadlineExceeded, Code.unavailable]);
const NO_RESPONSE_STATUSES: ReadonlySet<unknown> = new Set([502, 504]);
const CAUSES_MAX = 4;

/** Whether a thrown value, or one of its causes, says that a request may have been executed. */
export function hasUnknownOutcome(error: unknown, causesLeft = CAUSES_MAX): boolean {
  if (error instanceof RpcError) return !hadNoEffect(error);
  if (typeof error !== 'object' || error === null) return typeof error === 'string' && NO_RESPONSE.test(error);
  const { name, type, code, message, status, statusCode, details, cause } = error as Readonly<Record<string, unknown>>;
  if (NOT_SENT.test(`${messageOf(code)} ${messageOf((cause as { code?: unknown } | null)?.code)}`)) return false;
  return (
    [name, type, code, message].some((text) => typeof text === 'string' && NO_RESPONSE.test(text)) ||
    (typeof details === 'string' && NO_RESPONSE_CODES.has(code)) ||
    NO_RESPONSE_STATUSES.has(status ?? statusCode) ||
    (causesLeft > 0 && hasUnknownOutcome(cause, causesLeft - 1))
  );
}

/** Begins the error of each attempt from the one that has left the step in doubt. */
export const doubtPrefix = (stepIndex: number): string => `step ${stepIndex + 1} may have taken effect: `;

/** Whether the previous attempt of a step, which ended with `error`, has left it in doubt. */
export const leftInDoubt = (stepIndex: number, error: string | undefined): boolean =>
  wasLost({ error }) || error?.startsWith(doubtPrefix(stepIndex)) === true;
