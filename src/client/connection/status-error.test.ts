import { expect, it } from 'vitest';
import { Code } from '../../errors.js';
import { NO_CONNECTION, STREAM_REFUSED, statusError } from './status-error.js';

it.each([
  [Code.unavailable, `${NO_CONNECTION}. Last error: connect ECONNREFUSED`, undefined, true],
  [Code.unavailable, STREAM_REFUSED, undefined, true],
  [Code.unavailable, 'Connection dropped', undefined, false],
  [Code.unknown, NO_CONNECTION, undefined, false],
  [Code.resourceExhausted, 'busy', '25', true],
  [Code.resourceExhausted, 'busy', '-1', false],
  [Code.unavailable, 'busy', '25', false],
])('status %i "%s" with the pushback %s is retryable: %s', (code, message, pushback, retryable) => {
  expect(statusError(code, message, { pushback })).toMatchObject({ code, message, retryable });
});

it('reports a stream that could not start as unavailable, and keeps the cause', () => {
  const cause = new Error('Failed to start HTTP/2 stream with error The session has been destroyed');
  const error = statusError(Code.internal, cause.message, { cause });
  expect(error).toMatchObject({ code: Code.unavailable, retryable: true, cause });
});
