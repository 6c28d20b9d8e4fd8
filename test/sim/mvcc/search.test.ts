// Short seeds of the search world `machine`.

import { expect, it } from 'vitest';
import { runSeed } from '../../../jepsen-lite/search/machine/run.js';
import { seeds } from '../../support/seeds.js';

it.each(seeds(10))('the state machine matches the model: seed %i', async (seed) => {
  const { operations, anomalies } = await runSeed(seed, undefined, { steps: 3_000 });
  expect(anomalies).toEqual([]);
  expect(operations).toBeGreaterThan(20);
});

it('a seed runs the same way twice', async () => {
  const traces: string[][] = [[], []];
  for (const lines of traces) await runSeed(17, (line) => lines.push(line), { steps: 1_500 });
  expect(traces[0]?.length).toBeGreaterThan(100);
  expect(traces[1]).toEqual(traces[0]);
});
