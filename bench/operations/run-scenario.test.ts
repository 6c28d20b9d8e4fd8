import { expect, it } from 'vitest';
import type { Scenario } from './operation.js';
import { isFailure, type Runner, runScenario } from './run-scenario.js';

const scenario: Scenario = ['fill', 'list', 'count'].map((name) => ({
  name,
  title: name,
  isNeeded: name === 'fill',
  run: async () => {},
}));

/** Returns what happened, in order. */
async function run(wanted: string, failing?: string): Promise<string[]> {
  const steps: string[] = [];
  const step = async (name: string): Promise<void> => {
    steps.push(name);
    if (name === failing) throw new Error('too slow\nthe logs');
  };
  const start = async (): Promise<Runner> => {
    await step('start');
    return {
      measure: ({ name }) => step(name).then(() => ({ cpuSeconds: 1, wallSeconds: 1, peakBytes: 1 })),
      close: () => step('close'),
    };
  };
  await runScenario(scenario, wanted.split(','), start, ({ name }, outcome) =>
    steps.push(`${name}: ${isFailure(outcome) ? outcome.error : 'ok'}`),
  );
  return steps;
}

it('shares one cluster between the operations', async () => {
  expect(await run('fill,list')).toEqual(['start', 'fill', 'fill: ok', 'list', 'list: ok', 'close']);
});

it('runs only what a chosen operation needs, and does not report it', async () => {
  expect(await run('count')).toEqual(['start', 'fill', 'count', 'count: ok', 'close']);
  expect(await run('other')).toEqual([]);
});

it('continues on a new cluster after a failure', async () => {
  expect(await run('list,count', 'list')).toEqual([
    ...['start', 'fill', 'list', 'list: too slow', 'close'],
    ...['start', 'fill', 'count', 'count: ok', 'close'],
  ]);
});

it('does not repeat a needed operation that has failed', async () => {
  const reason = 'needs fill, which failed: too slow';
  expect(await run('list,count', 'fill')).toEqual(['start', 'fill', `list: ${reason}`, 'close', `count: ${reason}`]);
});

it('reports a cluster that does not start', async () => {
  expect(await run('fill', 'start')).toEqual(['start', 'fill: too slow']);
});
