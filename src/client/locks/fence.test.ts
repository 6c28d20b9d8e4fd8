import { expect, it } from 'vitest';
import { Code } from '../../errors.js';
import { Fence } from './fence.js';

it('rejects tokens of former holders, separately for each name', () => {
  const fence = new Fence();
  fence.check('door', 5);
  fence.check('door', 5);
  fence.check('door', 9);
  fence.check('gate', 2);
  expect(() => fence.check('door', 5)).toThrow(expect.objectContaining({ code: Code.failedPrecondition }));
  expect(() => new Fence(fence).check('door', 8)).toThrow('"door" has a newer holder with token 9');
  fence.forget('door');
  fence.check('door', 1);
});

it.each([0, -1, 1.5, Number.NaN])('rejects %s as a token', (token) => {
  expect(() => new Fence().check('door', token)).toThrow(RangeError);
});
