// The commands of the search group. Each prints how to replay what it finds.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { ROOT } from '../support/harness/paths.js';

/** Runs Node.js with its output shown, and resolves to the exit code. */
export async function node(...args: string[]): Promise<number | null> {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('VITEST')));
  const [code] = await once(spawn(process.execPath, args, { cwd: ROOT, env, stdio: 'inherit' }), 'close');
  return code;
}

/** The rolling upgrades of the search start from the code of the last release. */
export const search = (...args: string[]): Promise<number | null> =>
  node('scripts/with-previous-releases.mjs', 'dist/jepsen-lite/main.js', 'search', ...args);

/** Runs every simulated part of `npm run verify` with consecutive seeds. */
export const simulate = (seeds: readonly number[]): Promise<number | null> =>
  node(
    'scripts/verify.mjs',
    '--only=sim,sim4,keys4,sim8,moves8,operations,core,components',
    `--first=${seeds[0]}`,
    `--seeds=${seeds.length}`,
  );
