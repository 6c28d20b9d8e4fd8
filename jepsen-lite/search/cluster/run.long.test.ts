import { expect, it } from 'vitest';
import { seeds } from '../../../test/support/seeds.js';
import { runSeed } from './run.js';

const REQUESTS = 300;

it.each(seeds([4, 6, 13, 7]))('finds no anomaly in a short run of seed %i', async (seed) => {
  const { operations, anomalies } = await runSeed(seed, undefined, REQUESTS);
  expect(anomalies).toEqual([]);
  expect(operations).toBeGreaterThan(REQUESTS / 3);
});
