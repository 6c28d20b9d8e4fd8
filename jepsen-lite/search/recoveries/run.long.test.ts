import { expect, it } from 'vitest';
import { seeds } from '../../../test/support/seeds.js';
import { runSeed } from './run.js';

it.each(seeds([1, 3], { regressions: [30, 3159, 628933573] }))(
  'applications outlive the recoveries of seed %i',
  async (seed) => {
    expect((await runSeed(seed)).anomalies).toEqual([]);
  },
);
