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
  ['a refused connection', failure('fetch failed', { cause: failure('connect', { code: 'ECONNREFUSED' }) }), false],
  ['a declined card', failure('card declined', { statusCode: 402, code: 1 }), false],
  ['undefined', undefined, false],
])('classifies %s', (_, error, isUnknown) => {
  expect(hasUnknownOutcome(error)).toBe(isUnknown);
});
