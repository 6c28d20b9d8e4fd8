import { expect, it } from 'vitest';
import { clientErrors, messageOf as plainMessageOf } from '../../errors.js';
import { describeError } from '../recipes/shared/stored-error.js';

/** Some libraries create their errors without calling the constructor of Error, and attach the request to them. */
const requestError = (): unknown =>
  Object.assign(Object.create(Error.prototype), {
    message: 'status 503',
    request: { headers: { authorization: 'Bearer secret' } },
  });

it('stores only the message of an error that merely inherits from Error, and none of its other fields', () => {
  expect(describeError(requestError())).toBe('status 503');
});

it('quotes the message of such an error in other errors', () => {
  expect(plainMessageOf(requestError())).toBe('status 503');
  expect(clientErrors.about('the cache', requestError()).message).toBe('the cache: status 503');
});
