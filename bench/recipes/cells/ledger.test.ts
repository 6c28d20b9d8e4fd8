import { expect, it } from 'vitest';
import { Ledger } from './ledger.js';

function check(additions: readonly string[], counts: Record<string, number>) {
  const ledger = new Ledger();
  for (const cell of additions) ledger.add(cell);
  return ledger.check(new Map(Object.entries(counts)));
}

it('accepts counters that have all their additions', () => {
  expect(check(['a', 'a', 'b'], { a: 2, b: 1, c: 0 })).toEqual({ isRight: true, verdict: 'All 3 counters are right.' });
});

it('finds a lost and a repeated addition, although the sum is right', () => {
  expect(check(['a', 'a', 'b'], { a: 1, b: 2 })).toEqual({
    isRight: false,
    verdict: '2 of 2 counters are wrong: a has 1 after 2 additions.',
  });
});

it('finds a counter that was not read, and one that nobody added to', () => {
  expect(check(['a'], {}).isRight).toBe(false);
  expect(check([], { a: 1 }).isRight).toBe(false);
});
