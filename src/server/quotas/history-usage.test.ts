import { expect, it } from 'vitest';
import { Ledger } from './history-usage.js';

it('after a compaction, the count of history bytes is too high by less than a hundredth of its former total', () => {
  for (const compacted of [1, 777, 50_000, 99_999, 100_000]) {
    const ledger = new Ledger();
    for (let revision = 1; revision <= 100_000; revision++) ledger.add(revision, 10);
    ledger.compact(compacted);
    const excess = ledger.bytes - 10 * (100_000 - compacted);
    expect(excess).toBeGreaterThanOrEqual(0);
    expect(excess).toBeLessThanOrEqual(compacted / 10);
  }
});

it('a compaction removes the late parts of a mass deletion, and no later revision', () => {
  const ledger = new Ledger();
  for (const [revision, bytes] of [
    [6, 1],
    [5, 1_000],
    [7, 1],
    [5, 1_000],
    [8, 1],
  ] as const)
    ledger.add(revision, bytes);
  expect(ledger.bytes).toBe(2_003);
  ledger.compact(5);
  ledger.add(5, 1_000);
  expect(ledger.bytes).toBe(3);
});
