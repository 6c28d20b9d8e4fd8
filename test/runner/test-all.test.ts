// Runs scripts/test-all.mjs on projects whose scripts are short shell commands.

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { writeFiles } from '../release/checks.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { gitIn, type Run, runIn } from './project.js';

let project: string;
beforeEach(() => {
  project = temporaryFolder('test-all');
});
afterEach(() => removeFolder(project));

const testAll = (...args: string[]): Run => runIn(project, 'test-all.mjs', args);
const started = (): string[] => readFileSync(join(project, 'started.log'), 'utf8').trim().split('\n');

const git = (...args: string[]): string => gitIn(project, ...args);

/** Commits a project whose scripts log their start. */
function commitProject(commands: Readonly<Record<string, string>>): void {
  const scripts = Object.entries(commands).map(([name, command]) => [name, `echo ${name} >> started.log; ${command}`]);
  writeFiles(project, {
    'package.json': { scripts: Object.fromEntries(scripts) },
    '.gitignore': '*.log\n.verify\n',
    source: '1',
  });
  git('init', '-q');
  git('add', '-A');
  git('commit', '-qm', 'First');
}

describe('npm run test:all', () => {
  it('runs every test script despite failures, and adds up their counts', () => {
    commitProject({
      build: 'exit 1',
      test: 'echo "5 passed, 2 failed, 1 skipped"; exit 1',
      'test:all': 'exit 1',
      'test:crash': 'echo "3 passed, 0 failed"; exit 1',
      'test:silent': 'exit 3',
      'test:plain': 'echo "9 passed, 9 failed"; echo done',
    });
    const { status, stdout } = testAll();
    expect([status, ...stdout.split('==== results\n')[1]!.trimEnd().split('\n')]).toEqual([
      1,
      'test: 5 passed, 2 failed, 1 skipped',
      'test:crash: 3 passed, 1 failed',
      'test:silent: 0 passed, 1 failed',
      'test:plain: 1 passed, 0 failed',
      '',
      '9 passed, 4 failed, 1 skipped',
    ]);
  });

  it('resumes at the interrupted script, and keeps earlier failures', () => {
    const interrupt = 'touch once.log; kill -TERM "$(cat runner.log)"; exec sleep 20';
    commitProject({
      test: 'echo "5 passed, 1 failed"; exit 1',
      'test:long': `if [ ! -e once.log ]; then ${interrupt}; fi`,
    });
    // The runner starts first, so it is the one Node process that creates the file.
    writeFiles(project, {
      'pid.log': "try { require('fs').writeFileSync('runner.log', String(process.pid), { flag: 'wx' }) } catch {}",
    });
    const interrupted = runIn(project, 'test-all.mjs', [], { NODE_OPTIONS: '--require ./pid.log' });
    expect(interrupted).toMatchObject({ status: 143, stderr: expect.stringContaining('npm run test:all -- --resume') });
    expect(testAll('--resume')).toMatchObject({ status: 1, lastLine: '6 passed, 1 failed' });
    expect(started()).toEqual(['test', 'test:long', 'test:long']);
  });

  it('resumes only a run of the same source, and starts again without --resume', () => {
    const expectRefusal = (why: string): void =>
      expect(testAll('--resume')).toMatchObject({ status: 2, stderr: expect.stringContaining(why) });
    commitProject({ test: 'true' });
    expectRefusal('there is no saved run');
    expect(testAll()).toMatchObject({ status: 0, lastLine: '1 passed, 0 failed' });

    writeFiles(project, { untracked: '' });
    expectRefusal('the uncommitted changes differ');
    rmSync(join(project, 'untracked'));
    writeFiles(project, { source: '2' });
    expectRefusal('the uncommitted changes differ');
    git('commit', '-qam', 'Second');
    expectRefusal('the saved run tested commit');
    expect(started()).toEqual(['test']);

    expect(testAll().status).toBe(0);
    expect(started()).toEqual(['test', 'test']);
  });

  it('rejects an unknown argument', () => {
    writeFiles(project, { 'package.json': { scripts: {} } });
    expect(testAll('--resum')).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('unknown argument "--resum"'),
    });
  });
});
