import { expect, it } from 'vitest';
import { Ledger } from './history-usage.js';

it('a ledger overestimates by less than a hundredth of its former total after a compaction', () => {
  for (const compacted of [1, 777, 50_000, 99_999, 100_000]) {
    const ledger = new Ledger();
    for (let revision = 1; revision <= 100_000; revision++) ledger.add(revision, 10);
    ledger.compact(compacted);
    const excess = ledger.bytes - 10 * (100_000 - compacted);
    expect(excess).toBeGreaterThanOrEqual(0);
    expect(excess).toBeLessThanOrEqual(compacted / 10);
  }
});
