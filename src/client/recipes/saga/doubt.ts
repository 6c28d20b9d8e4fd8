// Tells a step that has failed from one that is in doubt: it may have taken effect outside the store.
//
// No list of errors is complete. This one only decides for steps that do not declare what their failure means.
//
// The job's error carries the doubt from one attempt to the next, because workers of every release keep that field.

import { workerErrors } from '../../../errors/worker.js';
import { Code, RpcError } from '../../../errors.js';
import { isError } from '../../../value-kinds.js';
import { hadNoEffect } from '../../base/timing.js';
import type { Interruption } from '../queue/claim.js';
import { wasLost } from '../queue/suspects.js';
import type { Progress } from './progress.js';

/** How the names, codes and messages of errors say that a request has got no complete response. */
const NO_RESPONSE: readonly RegExp[] = [
  /time(d[ _]?)?out|deadline|AbortError|ERR_CANCELED|ConnectionError/i,
  // Node.js
  /ECONN(ABORTED|RESET)|EPIPE|socket hang up|ERR_STREAM_PREMATURE_CLOSE|^ERR_HTTP2_(STREAM|SESSION|GOAWAY)|^HPE_/i,
  /\b(read|write) E(HOST|NET)[A-Z]+/,
  // Most drivers, as in "Connection terminated unexpectedly" (pg) and "Connection is closed." (ioredis)
  /\b(connection|socket)[ _]?(is |was |has been )?(unexpectedly )?(terminated|closed|lost|reset|broken|dropped|ended)/i,
  /\b(lost|broken|closed) (the )?connection/i,
  // pg and mysql2 refuse the ROLLBACK that follows a broken COMMIT, and that error usually replaces the first.
  /and is not queryable|(connection is|Can't write) in closed state/,
  // PostgreSQL's SQLSTATEs for a failed connection, an unknown completion, and a server that shuts down
  /^(08(000|003|006|007|P01)|40003|57P0[12])$/,
  // mysql2
  /^(PROTOCOL_(CONNECTION_LOST|ERROR|UNEXPECTED_PACKET)|ER_(SERVER_SHUTDOWN|CONNECTION_KILLED|ERROR_DURING_COMMIT))$/,
  // ioredis gives up commands that it has sent, and has kept for the next connection.
  /^(MaxRetriesPerRequestError|ClusterAllFailedError)$|^(Cluster|Node) is disconnect|^None of startup nodes/,
  // undici and fetch
  /fetch failed/i,
  /^terminated$|UND_ERR_(SOCKET|ABORT|DESTROYED|INFO|HEADERS_OVERFLOW|RES_)/,
];
/** The connection was never established. */
const NOT_SENT = /ECONNREFUSED|ENOTFOUND|EAI_AGAIN/;
/** The codes of gRPC, and the statuses with which an HTTP gateway says that its upstream server did not respond. */
const NO_RESPONSE_CODES: ReadonlySet<unknown> = new Set([Code.canceled, Code.deadlineExceeded, Code.unavailable]);
const NO_RESPONSE_STATUSES: ReadonlySet<unknown> = new Set([502, 504]);
/** An error that wraps more errors than this counts as unknown. */
const WRAPPED_MAX = 1_000;

type Fields = Readonly<Record<string, unknown>>;
type Outcome = 'unknown' | 'not sent' | 'failed';

const saysNoResponse = (text: unknown): boolean =>
  typeof text === 'string' && NO_RESPONSE.some((pattern) => pattern.test(text));

/** The cause, the errors of an AggregateError or a SuppressedError, and the originals that some libraries keep. */
function wrappedIn({ name, cause, errors, error, suppressed, originalError, original }: Fields): unknown[] {
  const others = [...(Array.isArray(errors) ? errors : []), error, suppressed, originalError, original];
  // A refusal may list its reasons under the same names, as data.
  const wrapped = others.filter((one) => name === 'AggregateError' || isError(one));
  return [cause, ...wrapped].filter((one) => one !== undefined);
}

function outcomeOf(error: unknown, seen: Set<unknown>): Outcome {
  if (typeof error !== 'object' || error === null) return saysNoResponse(error) ? 'unknown' : 'failed';
  if (seen.has(error)) return 'failed';
  if (seen.add(error).size > WRAPPED_MAX) return 'unknown';
  const { name, type, code, message, status, statusCode, response, details, retryable } = error as Fields;
  if (error instanceof RpcError) return hadNoEffect(error) ? 'failed' : 'unknown';
  // It comes from another copy of this library.
  if (name === 'RpcError' && typeof retryable === 'boolean')
    return !retryable && (NO_RESPONSE_CODES.has(code) || code === Code.aborted) ? 'unknown' : 'failed';
  if (typeof code === 'string' && NOT_SENT.test(code)) return 'not sent';
  const inner = [...new Set(wrappedIn(error as Fields))].map((one) => outcomeOf(one, seen));
  // The text of a wrapper, such as "fetch failed", says less than its cause.
  if (inner.length > 0 && inner.every((one) => one === 'not sent')) return 'not sent';
  const inResponse = response as Fields | null | undefined;
  const isUnknown =
    inner.includes('unknown') ||
    [name, type, code, message].some(saysNoResponse) ||
    (typeof details === 'string' && NO_RESPONSE_CODES.has(code)) ||
    [status, statusCode, inResponse?.['status'], inResponse?.['statusCode']].some((one) =>
      NO_RESPONSE_STATUSES.has(one),
    );
  return isUnknown ? 'unknown' : 'failed';
}

/** Whether a thrown value, or an error that it wraps, says that a request may have been executed. It never throws. */
export function hasUnknownOutcome(error: unknown): boolean {
  try {
    return outcomeOf(error, new Set()) === 'unknown';
  } catch {
    return true;
  }
}

/** Begins the error of each attempt from the one that has left the step in doubt. */
export const doubtPrefix = (stepIndex: number): string => `step ${stepIndex + 1} may have taken effect: `;

/** Whether the previous attempt of a step, which ended with `error`, has left it in doubt. */
export const leftInDoubt = (stepIndex: number, error: string | undefined): boolean =>
  wasLost({ error }) || error?.startsWith(doubtPrefix(stepIndex)) === true;

/**
 * A call that a closing worker gives up leaves its step in doubt. Workers see no doubt in a step's first attempt, so that one
 * counts, and later ones do not. A limit of 1 means at most once.
 */
export function interruptionOf({ state, at }: Progress<unknown>, attempt: number, attemptsMax: number): Interruption {
  const { message } = workerErrors.closed();
  if (state === 'running') return { error: doubtPrefix(at) + message, isCounted: attempt === 1 };
  return { error: message, isCounted: attemptsMax === 1 };
}
