import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { hasUnknownOutcome } from './doubt.js';

const failure = (message: string, fields: object = {}): Error => Object.assign(new Error(message), fields);

it.each([
  ['a timeout of the program', failure('Request timed out'), true],
  ['a rejection with a string', 'timeout', true],
  ['a reset connection', failure('payment failed', { cause: failure('read', { code: 'ECONNRESET' }) }), true],
  ['a cancelled request', failure('canceled', { code: 'ERR_CANCELED' }), true],
  ['the connection error of an SDK', failure('an error occurred', { type: 'StripeConnectionError' }), true],
  ['an unavailable gRPC server', failure('14 UNAVAILABLE', { code: 14, details: 'Connection dropped' }), true],
  ['a gateway without a response', failure('status code 504', { status: 504 }), true],
  ['a gateway whose status is in the response', failure('Bad Gateway', { response: { statusCode: 502 } }), true],
  ['a refused connection', failure('fetch failed', { cause: failure('connect', { code: 'ECONNREFUSED' }) }), false],
  ['a declined card', failure('card declined', { statusCode: 402, code: 1 }), false],
  ['undefined', undefined, false],
])('classifies %s', (_, error, isUnknown) => {
  expect(hasUnknownOutcome(error)).toBe(isUnknown);
});

type Sample = readonly [name: string, message: string, fields?: object];

/** As pg 8, mysql2 3, ioredis 6 and undici 7 report them. */
const BROKEN: readonly Sample[] = [
  ['pg', 'Connection terminated unexpectedly'],
  ['pg', 'Connection terminated'],
  ['pg', 'Query read timeout'],
  ['pg', 'Client has encountered a connection error and is not queryable'],
  ['pg', 'Client was closed and is not queryable'],
  ['pg', 'a message in any language', { code: '57P01' }],
  ['pg', 'a message in any language', { code: '08006' }],
  ['mysql2', 'Connection lost: The server closed the connection.', { code: 'PROTOCOL_CONNECTION_LOST' }],
  ['mysql2', 'Query inactivity timeout', { code: 'PROTOCOL_SEQUENCE_TIMEOUT' }],
  ['mysql2', "Can't add new command when connection is in closed state", { fatal: true }],
  ['mysql2', "Can't write in closed state", { fatal: true }],
  ['mysql2', 'Server shutdown in progress', { code: 'ER_SERVER_SHUTDOWN' }],
  ['ioredis', 'Connection is closed.'],
  ['ioredis', 'Command timed out'],
  ['ioredis', 'Command aborted due to connection close', { name: 'AbortError' }],
  ['ioredis', 'Reached the max retries per request limit (which is 20).', { name: 'MaxRetriesPerRequestError' }],
  ['ioredis', 'Failed to refresh slots cache.', { name: 'ClusterAllFailedError' }],
  ['undici', 'other side closed', { code: 'UND_ERR_SOCKET' }],
  ['undici', 'terminated', { name: 'TypeError' }],
  ['undici', 'The client is destroyed', { code: 'UND_ERR_DESTROYED' }],
  ['undici', 'HTTP/2: stream half-closed (remote)', { code: 'UND_ERR_INFO' }],
  ['undici', 'Response body length does not match', { code: 'UND_ERR_RES_CONTENT_LENGTH_MISMATCH' }],
  ['Node.js', 'read EHOSTUNREACH', { code: 'EHOSTUNREACH' }],
  ['another copy of the library', 'no leader', { name: 'RpcError', code: 14, retryable: false }],
];
const REFUSED: readonly Sample[] = [
  ['pg', 'duplicate key value violates unique constraint "charges_pkey"', { code: '23505' }],
  ['mysql2', "Access denied for user 'app'", { code: 'ER_ACCESS_DENIED_ERROR', fatal: true }],
  ['ioredis', 'WRONGTYPE Operation against a key holding the wrong kind of value', { name: 'ReplyError' }],
  ['undici', 'invalid path', { code: 'UND_ERR_INVALID_ARG' }],
  ['Node.js', 'connect ECONNREFUSED 127.0.0.1:5432', { code: 'ECONNREFUSED' }],
  ['Node.js', '', { name: 'AggregateError', code: 'ECONNREFUSED', errors: [failure('connect ETIMEDOUT')] }],
  ['a program', 'the account is closed, and its contract was terminated'],
  ['a program', 'the ticket is in closed state'],
  ['a program', 'the archive is not queryable'],
  ['a program', 'the contract has ended', { code: 'TERMINATED' }],
  ['a validator', 'invalid request', { errors: [{ message: 'timeout must be positive' }] }],
  ['another copy of the library', 'deadline of a limit', { name: 'RpcError', code: 8, retryable: true }],
];

const WRAPPERS: readonly ((error: unknown) => unknown)[] = [
  (error) => error,
  (cause) => failure('the charge failed', { cause }),
  (error) => new AggregateError([failure('connect', { code: 'ECONNREFUSED' }), error]),
  (error) => failure('the disposal failed', { name: 'SuppressedError', error: failure('busy'), suppressed: error }),
  (error) => runInNewContext('new AggregateError([new Error("failed", { cause: error })])', { error }),
];

it.each([
  ...BROKEN.map((sample) => [sample[0], sample[1], true, sample[2]] as const),
  ...REFUSED.map((sample) => [sample[0], sample[1], false, sample[2]] as const),
])('%s: "%s" leaves doubt: %s, also wrapped and from another realm', (_, message, isUnknown, fields) => {
  const foreign: unknown = runInNewContext('Object.assign(new Error(message), fields)', { message, fields });
  for (const error of [failure(message, fields), foreign])
    for (const inner of WRAPPERS)
      for (const outer of WRAPPERS) expect(hasUnknownOutcome(outer(inner(error)))).toBe(isUnknown);
});

it('ends at a cycle of causes, and doubts a value that cannot be read', () => {
  const cycle = failure('declined');
  cycle.cause = cycle;
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  expect([hasUnknownOutcome(cycle), hasUnknownOutcome(proxy)]).toEqual([false, true]);
});
