// The values seeds of the `library` search world.

import { expect, it } from 'vitest';
import { runValuesSeed } from '../../../jepsen-lite/search/library/values/run.js';
import { seeds } from '../../support/seeds.js';

it.each(seeds(10))('values read as they were written, or give an error, across deploys (seed %i)', async (seed) => {
  const { operations, anomalies } = await runValuesSeed(seed);
  expect(anomalies).toEqual([]);
  expect(operations).toBeGreaterThan(200);
});

it('a values seed repeats exactly', async () => {
  const traces: string[][] = [[], []];
  for (const lines of traces) await runValuesSeed(5, (line) => lines.push(line));
  expect(traces[1]).toEqual(traces[0]);
});
