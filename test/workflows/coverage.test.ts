// Checks that no suite is forgotten: each one has a script, and both the workflows and `npm run test:all` run it.

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from '../support/harness/paths.js';
import { WORKFLOW_FILES } from './workflows.js';

const { SUITES } = await import(new URL('../../scripts/test-programs.mjs', import.meta.url).href);
const { firstSeedOf } = await import(new URL('../../scripts/daily-seeds.mjs', import.meta.url).href);

interface Job {
  readonly strategy?: { readonly matrix: { readonly script?: readonly string[] } };
  readonly steps: readonly { readonly run?: string; readonly uses?: string; readonly with?: object }[];
}

interface Workflow {
  readonly on: object;
  readonly env: object;
  readonly jobs: Readonly<Record<string, Job>>;
}

const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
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
      (strategy?.matrix.script ?? ['']).flatMap((script) =>
        steps.flatMap(({ run }) => run?.replace(/\$\{\{ matrix\.script }}/, script) ?? []),
      ),
    )
    .filter((command) => command !== 'npm ci');

describe('the workflows', () => {
  it('run the scripts of test:all and nothing else', () => {
    const listed = execFileSync(process.execPath, ['scripts/test-all.mjs', '--list'], { cwd: ROOT, encoding: 'utf8' });
    const [first, ...slow] = listed.trim().split('\n');
    expect([first, commandsOn('push')]).toEqual(['test', ['npm test']]);
    expect(commandsOn('schedule').sort()).toEqual(slow.map((name) => `npm run ${name}`).sort());
  });

  it('pack a release only after its tests', () => {
    expect(commandsOn('release').filter((command) => command.startsWith('npm '))).toEqual([
      ...['npm test', 'npm run test:long', 'npm run test:crashes', 'npm run test:release', 'npm run packages'],
      ...['npm run test:install', 'npm run packages:linux'],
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

it('every suite file is in a folder that a script runs', () => {
  const files = readdirSync(join(ROOT, 'test'), { recursive: true, encoding: 'utf8' });
  const folders = new Set(files.filter((file) => file.endsWith('.suite.ts')).map((file) => dirname(file)));
  expect(folders).toEqual(new Set(Object.keys(SUITES)));
  for (const folder of folders) {
    expect(scripts[`test:${folder}`]).toBe(`node scripts/test.mjs --${folder}`);
    expect([folder, existsSync(join(ROOT, 'test', folder, 'vitest.config.ts'))]).toEqual([folder, true]);
  }
});

it('each night has seeds of its own', () => {
  const seeds = Number(/ --first=today --seeds=(\d+)$/.exec(scripts['test:seeds'])?.[1]);
  const times = ['2027-01-01T00:00:00Z', '2027-01-01T23:59:59Z', '2027-01-02T00:00:00Z'];
  const [early, late, next] = times.map((time) => firstSeedOf(new Date(time)));
  expect([early, late]).toEqual([208_190_000, 208_190_000]);
  expect(next).toBeGreaterThanOrEqual(late + seeds);
});
