// Runs the built jepsen-lite command.

import { spawnSync } from 'node:child_process';
import { INHERITED_OPTIONS } from './short-runs.js';

const COMMAND = 'dist/jepsen-lite/main.js';

export function call(...args: string[]): { code: number | null; out: string; err: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [...INHERITED_OPTIONS, COMMAND, ...args], {
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
  });
  return { code: status, out: stdout, err: stderr };
}

/** Uses one worker process, because each worker spends its first seeds on compiling the same code. */
export const sim = (...args: string[]): ReturnType<typeof call> => call('sim', '--jobs', '1', ...args);
