import { expect, it } from 'vitest';
import { simulateRestores } from './simulated.js';

it('applications work across restores', async () => {
  const { anomalies, stats } = await simulateRestores(1, 2);
  expect([anomalies, stats['restore']]).toEqual([[], 2]);
});

it('finds the stale writes of clients that do not detect restores', async () => {
  const found: string[] = [];
  // A stale guard holds only if the restored point has its key, so not every seed shows one.
  for (let seed = 1; seed <= 8 && !found.includes('stale-write'); seed++) {
    const { anomalies } = await simulateRestores(seed, 1, { detectRestores: false }, 8_000);
    found.push(...anomalies.map(({ name }) => name));
  }
  expect(found).toContain('stale-write');
});
