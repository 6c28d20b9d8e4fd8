import { expect, it } from 'vitest';
import { RecentLines } from './recent-lines.js';

it.each([
  [10, 2_000],
  [1_024, 512],
])('keeps the newest lines of %i characters, at most %i', (length, count) => {
  const recent = new RecentLines();
  for (let i = 0; i < 5_000; i++) recent.add(String(i).padEnd(length));
  recent.add('x'.repeat(2 ** 20));
  expect([recent.all().length, recent.all().at(-1)?.trim()]).toEqual([count, '4999']);
});
