// Runs the programs in scripts/release on this checkout, or on a project that a test has written.

import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../support/harness/paths.js';

export interface Outcome {
  readonly status: number | null;
  readonly problems: readonly string[];
}

export const PASSED: Outcome = { status: 0, problems: [] };

/** Throws if the program crashes, so that a crash is never taken for a rejection. */
export function runScript(name: string, cwd = ROOT): Outcome {
  const script = join(ROOT, 'scripts', 'release', `${name}.mjs`);
  const { status, stdout, stderr } = spawnSync(process.execPath, [script], { cwd, encoding: 'utf8' });
  if (status !== 0 && stdout === '') throw new Error(`${name} crashed:\n${stderr}`);
  return { status, problems: stdout.split('\n').filter((line) => line !== '') };
}

/** Objects are written as JSON. */
export function writeFiles(folder: string, files: Readonly<Record<string, string | object>>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), typeof content === 'string' ? content : JSON.stringify(content));
  }
}
