import { expect, it } from 'vitest';
import { Code, RpcError } from '../../../errors.js';
import { describeError, ERROR_CHARS_MAX, type ErrorSummary, summaryOf } from './stored-error.js';

const coded = <E extends Error>(error: E, code: unknown): E => Object.assign(error, { code });
const refused = (address: string): Error => coded(new Error(`connect ${address}`), 'ECONNREFUSED');
const throws = (): never => {
  throw new Error('unreadable');
};

it.each([
  [new Error('declined'), 'declined'],
  [new RangeError(), 'RangeError'],
  ['text', 'text'],
  [undefined, 'undefined'],
  [{ code: 7 }, '{ code: 7 }'],
  [coded(new Error('duplicate'), 11_000), 'duplicate [11000]'],
  [new RpcError(Code.notFound, 'no lease'), 'no lease [NotFound]'],
  [new Error('outer', { cause: 'a reason' }), 'outer; caused by: a reason'],
  [new TypeError('fetch failed', { cause: refused('a') }), 'fetch failed; caused by: connect a [ECONNREFUSED]'],
  [
    coded(new AggregateError([refused('a'), refused('b')]), 'ECONNREFUSED'),
    'AggregateError [ECONNREFUSED]; error 1: connect a [ECONNREFUSED]; error 2: connect b [ECONNREFUSED]',
  ],
])('describes %o', (thrown, text) => expect(describeError(thrown)).toBe(text));

it('keeps only the message and the code of a cause that is no error', () => {
  const headers = { authorization: 'secret' };
  expect(describeError(new Error('outer', { cause: { headers } }))).toBe('outer');
  const cause = { message: 'denied', code: 403, headers };
  expect(describeError(new Error('outer', { cause }))).toBe('outer; caused by: denied [403]');
});

it('shortens a long message instead of dropping the code and the cause', () => {
  const text = describeError(coded(new Error('x'.repeat(10_000), { cause: refused('a') }), 'E_LONG'));
  expect(text).toMatch(/^x+ \[E_LONG\]; caused by: connect a \[ECONNREFUSED\]$/);
  expect(text).toHaveLength(ERROR_CHARS_MAX);
});

it('ends at a cycle, and in a chain without an end', () => {
  const first = new Error('first');
  first.cause = new Error('second', { cause: first });
  expect(describeError(first)).toBe('first; caused by: second');
  const endless = (): Error => Object.defineProperty(new Error('again'), 'cause', { get: endless });
  expect(describeError(endless()).split('; caused by: ')).toHaveLength(8);
});

it('stays bounded and never throws, for any web of errors with unreadable parts', () => {
  let seed = 1;
  const below = (count: number): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % count;
  };
  const sizeOf = ({ cause, errors = [] }: ErrorSummary): number =>
    [...errors, ...(cause ? [cause] : [])].reduce((sum, one) => sum + sizeOf(one), 1);
  const { proxy, revoke } = Proxy.revocable([], {});
  revoke();
  for (let round = 0; round < 300; round++) {
    const errors = Array.from({ length: 12 }, () => new Error('m'.repeat(below(900))));
    const odd = [proxy, null, 1n, Symbol('s'), 'c'.repeat(5_000), Object.create(null), new Array(2 ** 32 - 1)];
    const values = [...errors, errors, errors.toReversed(), ...odd];
    for (const error of errors)
      for (const name of ['name', 'message', 'code', 'cause', 'errors'].filter(() => below(3) > 0))
        Object.defineProperty(error, name, below(6) === 0 ? { get: throws } : { value: values[below(values.length)] });
    for (const thrown of [errors[0], odd[round % odd.length]]) {
      expect(describeError(thrown).length).toBeLessThanOrEqual(ERROR_CHARS_MAX);
      const summary = summaryOf(thrown, 'message');
      expect(sizeOf(summary)).toBeLessThanOrEqual(8);
      expect(JSON.stringify(summary).length).toBeLessThan(8_000);
    }
  }
});
