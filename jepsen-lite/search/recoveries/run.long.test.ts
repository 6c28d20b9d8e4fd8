import { expect, it } from 'vitest';
import { seeds } from '../../../test/support/seeds.js';
import { runSeed } from './run.js';

it.each(
  seeds([2, 3, 23, 25], {
    regressions: [90, 1007, 117079, 810038, 930151, 940410, 940781, 1100099, 2800591, 5510989, 912710080, 912710169],
  }),
)('applications outlive the recoveries of seed %i', async (seed) => {
  expect((await runSeed(seed)).anomalies).toEqual([]);
});
