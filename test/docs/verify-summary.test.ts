import { describe, expect, it } from 'vitest';

const { summary } = await import(new URL('../../scripts/verify-summary.mjs', import.meta.url).href);

const batch = (seeds: number, more: object = {}) => ({
  seeds,
  failed: 0,
  simulatedMs: 3_600 * seeds,
  operations: { bank: { ok: 10 * seeds, fail: 1, info: 0 } },
  faults: { moveReplica: seeds },
  ...more,
});

describe('the summary of npm run verify', () => {
  it('adds up the batches of each part', () => {
    const batches = new Map([
      ['sim4', [batch(500), batch(500, { failed: 2 })]],
      ['real', [batch(1, { minutes: 1.6 }), batch(1, { minutes: 1.6 })]],
    ]);
    expect(summary(batches, ['A note.']).split('\n').slice(2)).toEqual([
      '| sim4 | 1,000 | 1.0 h simulated | 10,002 | 1,000 | 2 |',
      '| real | 2 | 3 min real | 22 | 2 | 0 |',
      '',
      'A note.',
      '',
    ]);
  });

  it('has no table if no seeds ran', () => {
    expect(summary(new Map(), ['A note.'])).toBe('A note.\n');
  });
});
