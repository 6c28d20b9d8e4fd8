import { expect, it } from 'vitest';
import { isInUse } from './partition.js';

it.each([
  ['the system group', { number: 0, slots: 0, keys: 0 }, true],
  ['one that owns slots', { number: 1, slots: 5, keys: 0 }, true],
  ['one that is getting keys, and owns them when all have come', { number: 2, slots: 0, keys: 3 }, true],
  ['a spare partition', { number: 3, slots: 0, keys: 0 }, false],
])('"partition list" shows %s: %o', (_, partition, isShown) => {
  expect(isInUse(partition)).toBe(isShown);
});
