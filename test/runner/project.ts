// Runs the test runners in scripts/ on a small project that a test has written.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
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
