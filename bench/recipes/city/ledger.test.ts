import { expect, it } from 'vitest';
import { Ledger } from './ledger.js';

it('accepts a bill before or after the end of its trip', () => {
  const ledger = new Ledger();
  ledger.add({ finished: ['a'], billed: ['b'] });
  ledger.add({ finished: ['b'], billed: ['a'] });
  expect(ledger.verdict).toBe('Each of the 2 finished trips was billed once.');
});

it('finds a missing bill and a second one', () => {
  const ledger = new Ledger();
  ledger.add({ finished: ['a', 'b'], billed: ['a'] });
  ledger.add({ finished: [], billed: ['a'] });
  expect(ledger.verdict).toMatch(/1 of 2 finished trips were not billed, and 1 rides were billed twice/);
});
