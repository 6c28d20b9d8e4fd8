// Checks that the workflows run every test.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { WORKFLOW_FILES } from './workflows.js';

const { readTable } = await import(new URL('../../scripts/suite/table.mjs', import.meta.url).href);
const { firstSeedOf } = await import(new URL('../../scripts/daily-seeds.mjs', import.meta.url).href);

interface Job {
  readonly strategy?: { readonly matrix: { readonly group?: readonly string[] } };
  readonly steps: readonly { readonly run?: string; readonly uses?: string; readonly with?: object }[];
}

interface Workflow {
  readonly on: object;
  readonly env: object;
  readonly jobs: Readonly<Record<string, Job>>;
}

/** The site's workflow runs no tests. */
const workflows = WORKFLOW_FILES.filter((file) => !file.endsWith('site.yml')).map(
  (file): Workflow => parse(readFileSync(file, 'utf8')),
);

/** The commands that run on `event`, other than the installation, with their matrix expanded. */
const commandsOn = (event: string): string[] =>
  workflows
    .filter(({ on }) => event in on)
    .flatMap(({ jobs }) => Object.values(jobs))
    .flatMap(({ strategy, steps }) =>
      (strategy?.matrix.group ?? ['']).flatMap((group) =>
        steps.flatMap(({ run }) => run?.replace(/\$\{\{ matrix\.group }}/, group) ?? []),
      ),
    )
    .filter((command) => command !== 'npm ci');

describe('the workflows', () => {
  it('run CI for each push, and every group of suites each night', () => {
    const groups = new Set<string>(readTable().suites.map(({ group }: { group: string }) => group));
    expect(commandsOn('push')).toEqual(['bash .ci/run']);
    expect(commandsOn('schedule').sort()).toEqual([...groups].map((group) => `npm run suite -- ${group}`).sort());
  });

  it('pack a release only after its tests', () => {
    expect(commandsOn('release').filter((command) => command.startsWith('npm '))).toEqual([
      ...['npm test', 'npm run suite -- long crashes release', 'npm run packages'],
      ...['npm run suite -- install', 'npm run packages:linux'],
    ]);
    const { attach, ...builds } = workflows.find(({ on }) => 'release' in on)?.jobs ?? {};
    expect(attach).toMatchObject({ needs: Object.keys(builds) });
  });

  it('fail on a skipped test, and fetch the history that the upgrade tests need', () => {
    for (const { env, jobs } of workflows) {
      expect(env).toMatchObject({ CI: 'true' });
      for (const { steps } of Object.values(jobs))
        expect(steps[0]).toMatchObject({
          uses: expect.stringMatching(/^actions\/checkout@/),
          with: { 'fetch-depth': 0 },
        });
    }
  });
});

it('`npm run verify -- --first=today` gives each day seeds of its own', () => {
  const times = ['2027-01-01T00:00:00Z', '2027-01-01T23:59:59Z', '2027-01-02T00:00:00Z'];
  const [early, late, next] = times.map((time) => firstSeedOf(new Date(time)));
  expect([early, late]).toEqual([208_190_000, 208_190_000]);
  expect(next).toBeGreaterThanOrEqual(late + 10_000);
});
