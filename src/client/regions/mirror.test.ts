import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { op } from '../txn.js';
import { changesBetween } from './mirror.js';

const kv = (key: string, value: string): KeyValue => ({
  ...KeyValue.empty(),
  key: Buffer.from(key),
  value: Buffer.from(value),
});

it('writes only the differences, in one transaction', () => {
  const copy = [kv('gone', ''), kv('same', '1'), kv('other', '1')];
  const original = [kv('same', '1'), kv('other', '2'), kv('new', '')];
  expect(changesBetween(copy, original)).toEqual([[op.put('other', '2'), op.put('new', ''), op.delete('gone')]]);
  expect(changesBetween(original, original)).toEqual([]);
});

it('splits changes that exceed the limits of a transaction', () => {
  const sizes = (count: number, bytes: number): number[] =>
    changesBetween(
      [],
      Array.from({ length: count }, (_, i) => kv(`k${i}`, 'x'.repeat(bytes))),
    ).map(({ length }) => length);
  expect(sizes(250, 1)).toEqual([120, 120, 10]);
  expect(sizes(5, 400_000)).toEqual([2, 2, 1]);
  expect(sizes(2, 1_200_000)).toEqual([1, 1]);
});
