// Short runs of the `library` search world, with and without faults for each part of the library.

import { expect, it } from 'vitest';
import { METHODS } from '../../../jepsen-lite/search/library/careless/methods.js';
import { runCarelessSeed } from '../../../jepsen-lite/search/library/careless/run.js';
import { runLifecycleSeed, SCENARIOS, type Scenario } from '../../../jepsen-lite/search/library/lifecycle/run.js';
import { runSeed, THEMES, type Theme } from '../../../jepsen-lite/search/library/run.js';
import { runServiceSeed } from '../../../jepsen-lite/search/library/services/run.js';
import { ALL_SEEDS, seeds } from '../../support/seeds.js';

const STEPS = 100;

const cases = (Object.keys(THEMES) as Theme[]).flatMap((theme, i) => [
  { seed: 2 * i + 1, theme, hasFaults: false },
  { seed: 2 * i + 2, theme, hasFaults: true },
]);

it.each(cases)(
  'concurrent use of $theme matches the model (faults: $hasFaults)',
  async ({ seed, theme, hasFaults }) => {
    const plan = { themes: [theme], members: hasFaults ? 3 : 1, partitions: 1, hasFaults, steps: STEPS };
    const { operations, anomalies } = await runSeed(seed, undefined, plan);
    expect(anomalies).toEqual([]);
    expect(operations).toBeGreaterThan(STEPS / 2);
  },
);

it('long-lived objects are current or say that they are not', async () => {
  const plan = { members: 1, partitions: 1, hasFaults: true, hasUsers: true, checksLongLived: true, steps: 30 };
  const { operations, anomalies } = await runSeed(2, undefined, { ...plan, themes: ['reads'] });
  expect(anomalies).toEqual([]);
  expect(operations).toBeGreaterThan(80);
});

it.each(seeds(6))('good and bad deploys leave no resource unserved (seed %i)', async (seed) => {
  const plan = { themes: [], members: 1, partitions: 1, hasFaults: false, checksDeploys: true, steps: 0 };
  const { operations, anomalies } = await runSeed(seed, undefined, plan);
  expect(anomalies).toEqual([]);
  expect(operations).toBeGreaterThan(1);
});

it.each(seeds(10))('the calls of a service are linearizable and take effect once (seed %i)', async (seed) => {
  const { operations, anomalies } = await runServiceSeed(seed);
  expect(anomalies).toEqual([]);
  if (ALL_SEEDS) expect(operations).toBeGreaterThan(40);
});

it.each((Object.keys(SCENARIOS) as Scenario[]).flatMap((scenario) => seeds(2).map((seed) => ({ scenario, seed }))))(
  'the lifecycle of a service matches the model ($scenario, seed $seed)',
  async ({ scenario, seed }) => {
    const { operations, anomalies } = await runLifecycleSeed(seed, scenario);
    expect(anomalies).toEqual([]);
    expect(operations).toBeGreaterThan(40);
  },
);

it('a lane that begins again after a compaction reports the sends of a commit without a response', async () => {
  expect((await runServiceSeed(767_523_243)).anomalies).toEqual([]);
});

it('a seed repeats exactly', async () => {
  const plan = { themes: Object.keys(THEMES) as Theme[], members: 1, partitions: 1, hasFaults: true, steps: 30 };
  const traces: string[][] = [[], []];
  for (const lines of traces) await runSeed(1, (line) => lines.push(line), plan);
  expect(traces[1]).toEqual(traces[0]);
});

it('careless programs call 19 methods in 20 within 60 seeds, and find no anomaly', async () => {
  // Each area has its own objects for its methods, so only the labels identify them.
  const uncalled = new Set(METHODS.map(({ label }) => label));
  // Each of these needs a valid schema or definition, or several earlier calls that fit together.
  const unsuccessful = new Set([
    'AttemptCollection.put',
    'CellClient.a',
    'CellCollection.put',
    'CellWorker.handle',
    'CellClient.q',
    'CellSender.a',
    'MethodContext.send',
    'Timers.set',
    'Collection.follow',
  ]);
  const run = async (seed: number): Promise<void> => {
    const { anomalies, calls } = await runCarelessSeed(seed);
    expect(anomalies, `seed ${seed}`).toEqual([]);
    for (const { method, outcome } of calls) {
      uncalled.delete(method.label);
      if (outcome === 'done') unsuccessful.delete(method.label);
    }
  };
  for (const seed of seeds(60)) await run(seed);
  if (!ALL_SEEDS) return;
  expect(uncalled.size, [...uncalled].join(', ')).toBeLessThan(METHODS.length / 20);
  // The rarest succeed in about one seed of thirty, and each new method of the library changes what the seeds draw.
  for (let seed = 61; seed <= 180 && unsuccessful.size > 0; seed++) await run(seed);
  expect([...unsuccessful]).toEqual([]);
});

it.each([
  { kind: 'careless', seed: 2 },
  { kind: 'service', seed: 3 },
  { kind: 'lifecycle', seed: 18 },
])('a $kind seed repeats exactly', async ({ seed }) => {
  const traces: string[][] = [[], []];
  // The library emits some warnings only once in a process.
  for (const lines of traces) await runSeed(seed, (line) => line.includes(' warning: ') || lines.push(line));
  expect(traces[1]).toEqual(traces[0]);
});
