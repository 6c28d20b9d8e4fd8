// Runs the test runners in scripts/ on a small project that a test has written.

import { execFileSync, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { writeFiles } from '../release/checks.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';

export interface Run {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly lastLine: string | undefined;
}

/** The variables of the run that contains this test are not passed on. */
export function runIn(
  project: string,
  script: string,
  args: readonly string[],
  variables: NodeJS.ProcessEnv = {},
): Run {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(CI$|VITEST|HEXKEEP_|GITHUB_|npm_)/.test(name));
  const env = { ...Object.fromEntries(inherited), npm_config_update_notifier: 'false', ...variables };
  const command = [join(ROOT, 'scripts', script), ...args];
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { cwd: project, env, encoding: 'utf8' });
  return { status, stdout, stderr, lastLine: stdout.trimEnd().split('\n').at(-1) };
}

export function gitIn(project: string, ...args: string[]): string {
  const settings = ['user.name=test', 'user.email=test@localhost', 'commit.gpgsign=false'].flatMap((s) => ['-c', s]);
  return execFileSync('git', [...settings, ...args], { cwd: project, stdio: 'pipe', encoding: 'utf8' });
}

/** Commits a TypeScript project that uses this project's dependencies. It is removed after the test. */
export function projectWith(files: Readonly<Record<string, string>>): string {
  const project = temporaryFolder('project');
  onTestFinished(() => removeFolder(project));
  writeFiles(project, {
    'package.json': { type: 'module' },
    'tsconfig.json': { compilerOptions: { module: 'NodeNext', rootDir: '.' }, exclude: ['node_modules'] },
    'vitest.config.mjs': 'export default { test: { maxWorkers: 1, cache: false } };',
    '.gitignore': 'node_modules\n.verify\n',
    ...files,
  });
  symlinkSync(join(ROOT, 'node_modules'), join(project, 'node_modules'));
  for (const args of [['init'], ['add', '-A'], ['commit', '-m', 'First']]) gitIn(project, ...args);
  return project;
}
