import { expect, it } from 'vitest';
import { runSeed } from './run.js';

it.each([1, 3, 30, 3159, 628933573])(
  'applications outlive the recoveries of seed %i',
  { timeout: 120_000 },
  async (seed) => {
    expect((await runSeed(seed)).anomalies).toEqual([]);
  },
);
