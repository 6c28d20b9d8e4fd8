// Runs scripts/mutate.mjs on small projects.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, it, onTestFinished } from 'vitest';
import { writeFiles } from '../release/checks.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { gitIn, projectWith, type Run, runIn } from './project.js';

function mutate(project: string, line: string): Run {
  const TMPDIR = temporaryFolder('mutate');
  onTestFinished(() => removeFolder(TMPDIR));
  const run = runIn(project, 'mutate.mjs', ['--jobs=1', ...line.split(' ')], { TMPDIR });
  expect(readdirSync(TMPDIR)).toEqual([]);
  return run;
}

const testsOf = (path: string, body: string): string =>
  `import { expect, it } from 'vitest';\nimport * as a from '${path}';\n${body}\n`;
const killsIn = ({ stdout }: Run): string[] => (stdout.match(/(?<=^killed src\/a\/a\.ts:).*/gm) ?? []).toSorted();

const SOURCE = `export const unit = (n: number) => n + 1;
export const scenario = (n: number) => n + 2;
export const searched = (n: number) => n + 3;
export const unchecked = (n: number) => n + 4;
export const broken = (n: number) => n + 5;
export const flaky = (n: number) => n + 6;
export const loaded = ((n: number) => n + 7)(0);
export const slow = (n: number) => 100 - n;
`;

it('counts only failures that the mutation causes, and tests the survivors again', () => {
  const project = projectWith({
    'src/a/a.ts': SOURCE,
    'src/a/a.test.ts': testsOf(
      './a.js',
      `it('unit', () => expect(a.unit(0)).toBe(1));
      it('unchecked', () => void a.unchecked(0));
      it('broken', () => expect(a.broken(0)).toBe(0));
      it('loaded', () => expect(a.loaded).toBe(7));
      it('slow', () => { if (a.slow(1) > 100) throw new Error('Test timed out in 5ms.'); });
      it('flaky', () => { if (a.flaky(0) < 0 && !globalThis.hasFailed) throw (globalThis.hasFailed = new Error('once')); });`,
    ),
    'test/sim/b/b.test.ts': testsOf('../../../src/a/a.js', "it('scenario', () => expect(a.scenario(0)).toBe(2));"),
    'jepsen-lite/search/w/run.ts': `import { searched } from '../../../src/a/a.js';
      export const runSeed = async (seed) => ({ anomalies: seed === 1002 && searched(0) !== 3 ? ['wrong'] : [] });`,
  });
  const first = mutate(project, 'src/a');
  expect([first.status, first.lastLine, first.stderr]).toEqual([1, '4 killed, 4 survived', '']);
  expect(killsIn(first).map((line) => line.split(': expected')[0])).toEqual([
    '1 by src/a/a.test.ts: unit',
    '2 by test/sim/b/b.test.ts: scenario',
    '3 by jepsen-lite/search/w/sampled-seeds.test.ts: seed 1002',
    '7 by src/a/a.test.ts: loaded',
  ]);
  expect(first.stdout).toContain('src/a/a.ts:4: survived 1 of the 1 tests that reach it\n  - n + 4\n  + n - 4\n');
  expect(first.stdout).toContain('fail without a mutation\nsrc/a/a.test.ts: broken');
  expect(gitIn(project, 'status', '--porcelain')).toBe('');

  writeFiles(project, {
    'src/a/a.ts': `// A new line.\n${SOURCE.replace('n + 5', 'n')}`,
    'src/a/new.test.ts': testsOf('./a.js', "it('new', () => expect(a.unchecked(0) + a.unit(0)).toBe(5));"),
  });
  const second = mutate(project, '--survivors --tests src/a/new.test.ts');
  expect(killsIn(second)).toEqual([expect.stringMatching(/^5 by src\/a\/new/)]);
  expect(second.stdout).toContain('the code has changed, so it is not counted\n  - n + 5');
  expect(mutate(project, '--report').lastLine).toBe('5 killed, 2 survived');
});

it('ends an endless loop and an endless wait, and notices a crash and an unhandled rejection', () => {
  const project = projectWith({
    'src/a/a.ts': ['loop', 'wait', 'crash', 'reject'].map((name) => `export const ${name} = () => false;\n`).join(''),
    'src/a/a.test.ts': testsOf(
      './a.js',
      `it('loop', () => { while (a.loop()); });
      it('wait', () => a.wait() && new Promise(() => {}));
      it('crash', () => a.crash() && process.kill(process.pid, 'SIGKILL'));
      it('reject', () => void (a.reject() && Promise.reject(new Error('unhandled'))));`,
    ),
  });
  const run = mutate(project, 'src/a --jobs=2');
  expect([run.status, ...killsIn(run)]).toEqual([
    0,
    '1 by src/a/a.test.ts: loop: it exceeds its CPU time',
    '2 by src/a/a.test.ts: wait: it waits forever',
    '3 by src/a/a.test.ts: outside of its tests: the process crashes',
    '4 by src/a/a.test.ts: reject: unhandled',
  ]);
});

it('does not count a deadline in real time that is missed twice', () => {
  const project = projectWith({
    'src/a/a.ts': 'export const isMutated = () => false;',
    'src/a/a.test.ts': testsOf(
      './a.js',
      `globalThis.misses ??= 0;
      it('deadline', async () => {
        if (!a.isMutated() || globalThis.misses++ >= 2) return;
        await new Promise((_, reject) => setTimeout(reject, 500, new Error('deadline exceeded')));
      });`,
    ),
  });
  expect(mutate(project, 'src/a').stdout).toContain('1 failed, but not only or always with it');
});

it('does not spend all of the time on the short tests of an unrelated file', () => {
  const sleep = (ms: number): string => `await new Promise((resolve) => setTimeout(resolve, ${ms}))`;
  const project = projectWith({
    'src/a/sum.ts': 'export const sum = () => 1 + 2;',
    'src/a/cases.test.ts': testsOf(
      './sum.js',
      `for (let i = 0; i < 60; i++) it('case', async () => a.sum(${sleep(50)}));`,
    ),
    'src/a/sum.test.ts': testsOf('./sum.js', `it('sum', async () => expect(a.sum(${sleep(200)})).toBe(3));`),
  });
  expect(mutate(project, 'src/a --seconds=1').lastLine).toBe('1 killed, 0 survived');
});

it('a mutation that a hook reaches concerns only the tests of that file', () => {
  const project = projectWith({
    'src/a/a.ts': 'export const sum = () => 1 + 2;',
    'src/a/hook.test.ts': testsOf(
      './a.js',
      "import { beforeAll } from 'vitest'; beforeAll(() => void a.sum()); it('hook', () => {});",
    ),
    'src/a/other.test.ts': testsOf('./a.js', "it('other', () => void a.sum);"),
  });
  expect(mutate(project, 'src/a').stdout).toContain('survived 1 of the 1 tests that reach it');
});

it('resumes after an interruption, without repeating a result', async () => {
  const project = projectWith({
    'src/a/a.ts': SOURCE.split('\n').slice(0, 2).join('\n'),
    'src/a/a.test.ts': testsOf('./a.js', "it('unit', () => expect(a.unit(0)).toBe(1));"),
    'test/sim/a/a.test.ts': testsOf(
      '../../../src/a/a.js',
      "it('scenario', () => process.env.HANG ? new Promise(() => {}) : expect(a.scenario(0)).toBe(2));",
    ),
  });
  const env = { PATH: process.env['PATH'], TMPDIR: tmpdir(), HANG: '1' };
  const child = spawn(process.execPath, [join(ROOT, 'scripts', 'mutate.mjs'), 'src/a'], { cwd: project, env });
  createInterface(child.stdout).on('line', (line) => line.startsWith('== simulated') && child.kill('SIGINT'));
  expect(await once(child, 'close')).toEqual([130, null]);
  expect(mutate(project, '--report').lastLine).toBe('1 killed, 1 survived so far; the run is not finished');
  const resumed = mutate(project, '--resume');
  expect([killsIn(resumed).length, resumed.lastLine]).toEqual([1, '2 killed, 0 survived']);
});

it('samples by seed, equally from each path, or from a diff', () => {
  const project = projectWith({
    'src/a/a.ts': SOURCE.repeat(9).replaceAll('export const', 'var'),
    'src/b/b.ts': SOURCE,
  });
  const places = (line: string): string[] => mutate(project, `--list ${line}`).stdout.match(/^src.*/gm) ?? [];
  const sample = places('src/a src/b --count=6');
  expect(sample.map((place) => place[4]).join('')).toBe('ababab');
  expect(places('src/a src/b --count=4')).toEqual(sample.slice(0, 4));
  expect(places('src/a src/b --count=6 --seed=2')).not.toEqual(sample);
  writeFiles(project, { 'src/b/b.ts': SOURCE.replace('+ 3', '+ 9'), 'src/c.ts': 'export const c = () => true;' });
  expect(places('--diff=HEAD').sort()).toEqual(['src/b/b.ts:3', 'src/c.ts:1']);
});

it.each([
  ['src/none', 'there is no source file in src/none'],
  ['src --count=0', 'positive integer'],
  ['src --tests none', 'there is no test in none'],
  ['--resume', 'there is no saved run'],
  ['--survivors --seed=2', 'cannot be used with'],
])('refuses %s', (line, message) => {
  const project = projectWith({ 'src/a/a.ts': SOURCE });
  expect(mutate(project, line)).toMatchObject({ status: 2, stderr: expect.stringContaining(message) });
});
