import { expect, it } from 'vitest';
import { encodeDoubles } from './bytes.js';

it('encodes numbers as consecutive little-endian doubles', () => {
  expect(encodeDoubles([1, -1, 2 ** 53 - 1]).toString('hex')).toBe('000000000000f03f000000000000f0bfffffffffffff3f43');
  expect(encodeDoubles([])).toHaveLength(0);
});
