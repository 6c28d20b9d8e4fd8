// The errors that the client library and kvctl create. No member sends them, so they are not recognised by message.

import { isErrorLike } from '../value-kinds.js';
import { Code, RpcError, withRetryDelay } from './rpc-error.js';
import { errors } from './server.js';

const fixed = (code: Code, text: string) => (): RpcError => new RpcError(code, text);

/** Tells a function that has written directly, and must not run again, from other errors with the same code. */
export class WroteBesideError extends RpcError {}

/** The call itself has had no effect, which is all that the library's own retries need to know. */
export class IdUnconfirmedError extends RpcError {}

/** The errors with which a server rejects a request before proposing it, so that a retry is safe. */
const REFUSED = new Set([
  'etcdserver: no leader',
  'etcdserver: not capable',
  'etcdserver: too many requests',
  errors.memberCorrupt().message,
  errors.standbyLoading().message,
]);

/** What the transport knows about a failed request besides its code and message. */
export interface StatusDetails {
  /** True if the request never reached the server, or if the server's HTTP/2 layer refused it. */
  readonly notSent?: boolean;
  /** The retry delay that the server sent as data. */
  readonly retryAfterMs?: number | undefined;
  readonly cause?: unknown;
}

export const clientErrors = {
  /** Creates the error for a gRPC status. A status with a retry delay is retryable. */
  fromStatus(code: number, text: string, details: StatusDetails = {}): RpcError {
    const { notSent = false, retryAfterMs: afterMs, cause } = details;
    const retryable = notSent || REFUSED.has(text) || afterMs !== undefined;
    const error = new RpcError(code as Code, text, retryable, cause === undefined ? undefined : { cause });
    return withRetryDelay(error, afterMs);
  },

  /** Names the object that `cause` concerns, and keeps its code. */
  about(resource: string, cause: unknown): RpcError {
    const { code, retryable } = cause instanceof RpcError ? cause : { code: Code.unknown, retryable: false };
    const text = isErrorLike(cause) ? cause.message : 'it has failed';
    return new RpcError(code, `${resource}: ${text}`, retryable, { cause });
  },

  // Connections and requests
  closed: fixed(Code.canceled, 'the client is closed'),
  canceled: fixed(Code.canceled, 'the call was cancelled'),
  noConnection: (endpoints: string): RpcError => new RpcError(Code.unavailable, `no connection to ${endpoints}`, true),
  endpointSilent: (address: string): RpcError => new RpcError(Code.unavailable, `${address} does not respond`, true),
  malformedResponse: (cause: unknown): RpcError =>
    new RpcError(Code.internal, 'the server sent a malformed message', false, { cause }),
  streamEnded: fixed(Code.unavailable, 'the server ended the stream'),
  otherCluster: (): RpcError => new RpcError(Code.unavailable, 'the endpoint now belongs to another cluster', true),
  /** The last attempt of a write failed after an earlier attempt may have been applied. */
  unknownOutcome(cause: RpcError): RpcError {
    const code = cause.code === Code.deadlineExceeded || cause.code === Code.canceled ? cause.code : Code.unavailable;
    const text = `the outcome of the write is unknown; the last attempt failed with: ${cause.message}`;
    return new RpcError(code, text, false, { cause });
  },
  /** A call with an ID or an idempotency key that the caller has chosen failed with `cause`, and had no effect itself. */
  idUnconfirmed: (cause: RpcError): RpcError =>
    new IdUnconfirmedError(
      cause.code,
      `${cause.message}; an earlier call with the same ID or idempotency key may have taken effect`,
      false,
      { cause },
    ),
  /** Has the message of Go's gRPC library. `action` is how that message begins. */
  messageTooLarge: (action: string, bytes: number, max: number): RpcError =>
    new RpcError(Code.resourceExhausted, `${action} message larger than max (${bytes} vs. ${max})`),
  snapshotCanceled: fixed(Code.canceled, 'the snapshot was cancelled'),

  // Logins
  credentialsFailed: (text: string, cause: unknown): RpcError =>
    new RpcError(Code.unauthenticated, `the function in options.credentials failed: ${text}`, false, { cause }),
  awaitingCredentials: (cause: RpcError): RpcError =>
    new RpcError(Code.unavailable, `waiting for renewed credentials: ${cause.message}`, true, { cause }),

  // The pipeline
  pipelineFull: (max: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `${max} requests are waiting to be sent: await some before you start more`,
      true,
    ),
  pipelineClosed: (): RpcError =>
    new RpcError(Code.unavailable, 'the server accepts no more requests on this stream', true),
  /** The stream failed with `failure` while the request was in flight. */
  pipelineFailed: (failure: RpcError): RpcError =>
    withRetryDelay(new RpcError(Code.unavailable, failure.message, failure.retryable), failure.retryAfterMs),
  /** The client stopped waiting for a request, which is retryable only if it was never sent. */
  requestAborted: (code: Code, text: string, wasSent: boolean): RpcError => new RpcError(code, text, !wasSent),

  // Leases and sessions
  renewalTimedOut: fixed(Code.deadlineExceeded, 'the lease was not renewed in time'),
  shortLeasesUnsupported: (ttlSecondsMin: number): RpcError =>
    new RpcError(
      Code.unimplemented,
      `this server does not support short leases or grace periods: use a TTL of ${ttlSecondsMin} seconds or more, without graceMs`,
    ),
  sessionTimedOut: fixed(Code.unavailable, 'the lease could not be renewed in time'),
  sessionRestored: fixed(Code.aborted, 'the cluster has been restored or replaced: open a new session'),
  sessionClosed: fixed(Code.canceled, 'the session was closed'),
  sessionAbandoned: fixed(Code.canceled, 'the session was abandoned'),
  sessionEnded: fixed(Code.canceled, 'the session has ended'),

  // Locks and elections
  alreadyQueued: (name: string): RpcError =>
    new RpcError(Code.failedPrecondition, `this session holds or waits for "${name}" already: use another session`),
  candidateRemoved: fixed(Code.aborted, 'the candidate was removed from the queue: its key was deleted'),
  /** Appends to `cause` the explanation of which key blocked the queue. */
  blocked: (cause: RpcError, explanation: string): RpcError =>
    new RpcError(cause.code, `${cause.message}: ${explanation}`, cause.retryable, { cause }),
  waitCanceled: (cause: unknown): RpcError => new RpcError(Code.canceled, 'waiting was cancelled', false, { cause }),
  /** The first key under an election's prefix is not a candidate's. */
  foreignKey: (explanation: string): RpcError => new RpcError(Code.failedPrecondition, explanation),
  staleToken: (name: string, newerToken: number): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `"${name}" has a newer holder with token ${newerToken}: stop writing, and acquire the lock again`,
    ),
  released: fixed(Code.canceled, 'the lock or leadership was released'),
  notAcquired: (timeoutMs: number | undefined): RpcError =>
    new RpcError(Code.deadlineExceeded, `the lock or leadership was not acquired within ${timeoutMs} ms`),

  // Transactions
  guardFailed: fixed(Code.failedPrecondition, 'the guard of the transaction does not hold; nothing was written'),
  tooManyConflicts: (attempts: number): RpcError =>
    new RpcError(Code.aborted, `the transaction conflicted with other writers ${attempts} times`, true),

  /** Its code is not that of a refusal, because the write may have taken effect. */
  wroteBeside: (): RpcError =>
    new WroteBesideError(
      Code.aborted,
      'the transaction has conflicted, and another run of its function would repeat a direct write: write through tx, as in tx.put, collection.in(tx) or queue.enqueueIn(tx, value). Its direct writes have been sent, and its writes through tx have had no effect',
    ),
  /** A task has outlasted its run of a transaction's function or of a method. */
  repeatedWrite: (): RpcError =>
    new WroteBesideError(
      Code.aborted,
      'the write was not sent, because another run of the same transaction or method has already written directly: write through tx',
    ),
  conflictsWithItself: (key: string): RpcError =>
    new WroteBesideError(
      Code.aborted,
      `the step read the key ${JSON.stringify(key)} through tx, but wrote it directly, so it conflicts with itself: write it with tx.put, tx.delete or collection.in(tx). Its direct writes have been sent, and its writes through tx have had no effect`,
    ),

  /** The write has not been sent. */
  idempotencyKeyUnsupported: fixed(
    Code.unimplemented,
    'this server is etcd, which would ignore options.idempotencyKey and apply a repeated write twice: leave the option out, and give the write a condition such as when.missing(key)',
  ),

  // Counters and the service registry
  addUnknown: fixed(Code.unimplemented, 'this server has no atomic add: it is etcd'),
  /** A key of a recipe holds something that the recipe did not write. */
  unexpectedValue: (key: string, expected: string): RpcError =>
    new RpcError(Code.failedPrecondition, `the key ${JSON.stringify(key)} does not hold ${expected}`),
  counterClosed: fixed(Code.canceled, 'the counter is closed'),
  registrationClosed: fixed(Code.canceled, 'the registration is closed'),

  // Watches. `reason` is the server's reason for cancelling the watch.
  watchDenied: (reason: string): RpcError => new RpcError(Code.permissionDenied, reason),
  watchInvalid: (reason: string): RpcError => new RpcError(Code.invalidArgument, reason),
  watchCanceled: (reason: string): RpcError => new RpcError(Code.canceled, reason),
  watchSuspended: fixed(Code.resourceExhausted, 'its events are not consumed as fast as they arrive'),
  watchUnconfirmed: fixed(Code.unavailable, 'the member does not confirm that it has sent all events'),
  cacheUnchanged: (cache: string, timeoutMs: number): RpcError =>
    new RpcError(Code.deadlineExceeded, `${cache} did not change within ${timeoutMs} ms`),
  cacheBehind: (cache: string, revision: number): RpcError =>
    new RpcError(Code.deadlineExceeded, `${cache} did not reach revision ${revision} in time`),
} as const;
