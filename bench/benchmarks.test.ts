import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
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
  expect(bench('split', '--help').stdout).toContain('Usage: npm run bench -- split');
  expect(bench('--keys', '5').stderr).toContain('at least 1000');
});
