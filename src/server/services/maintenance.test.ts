import { crc32 } from 'node:zlib';
import { expect, it } from 'vitest';
import { hashOfAll } from './maintenance.js';

const of = (hashes: Record<number, number>): number =>
  hashOfAll(Object.entries(hashes).map(([id, hash]) => ({ id: Number(id), hash })));

it('the combined hash does not depend on which empty partitions a member includes', () => {
  expect(of({ 1: 7, 2: 0, 3: 0, 4: 0 })).toBe(of({ 1: 7 }));
  expect(of({ 1: 0, 2: 7, 3: 0, 4: 9 })).toBe(of({ 2: 7, 4: 9 }));
  expect(of({ 1: 0, 2: 0 })).toBe(of({ 2: 0 }));
});

it('the combined hash depends on which partition holds the data', () => {
  expect(of({ 1: 7, 2: 9 })).toBe(crc32(Buffer.from([7, 0, 0, 0, 9, 0, 0, 0])));
  expect(of({ 1: 7 })).not.toBe(of({ 2: 7 }));
});
