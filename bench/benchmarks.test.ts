import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../test/support/harness/paths.js';
import { BENCHMARKS, USAGE } from './benchmarks.js';

const bench = (...args: string[]) =>
  spawnSync(process.execPath, [join(ROOT, 'dist', 'bench', 'main.js'), ...args], { encoding: 'utf8' });

it('has a module for every benchmark', () => {
  const missing = Object.values(BENCHMARKS).filter(([module]) => !existsSync(join(ROOT, 'bench', `${module}.ts`)));
  expect(missing).toEqual([]);
});

it('lists the benchmarks, and refuses an unknown name', () => {
  expect(bench('list')).toMatchObject({ status: 0, stdout: USAGE });
  expect(bench('constructor')).toMatchObject({ status: 2, stderr: expect.stringContaining('no benchmark') });
});

it('passes the options to the named benchmark, or else to "rows"', () => {
  expect(bench('grow', '--help').stdout).toContain('Usage: npm run bench -- grow');
  expect(bench('--keys', '5').stderr).toContain('at least 1000');
});

it('is what every bench: script runs', () => {
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { scripts: object };
  const commands = Object.entries(scripts).flatMap(([name, command]) => (name.startsWith('bench:') ? [command] : []));
  const names = commands.map((command) => /^node dist\/bench\/main\.js (\S+)/.exec(command)?.[1]);
  expect(Object.keys(BENCHMARKS)).toEqual(expect.arrayContaining(names));
});
