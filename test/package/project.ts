// A new project that installs one of the packages, as users do.

import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { compile } from './dispatcher.js';
import { namesIn, RELEASED } from './released.js';

/** Runs a command and returns both stdout and stderr, where warnings appear. */
export async function output(cwd: string, command: string, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(command, args, { cwd, maxBuffer: 64 * 1024 * 1024 });
  return stdout + stderr;
}

/** Imports every released export under an alias, so that the compiler reports any that is missing. */
export const RELEASED_IMPORTS = Object.entries(RELEASED.exports).map(([entry, { values, types }], i) => {
  const names = namesIn(`${values} ${types}`).map((name) => `${name} as ${name}${i}`);
  return `import type { ${names.join(', ')} } from '${entry}';\n`;
});

const RESOLUTIONS = [
  ['node16', 'node16', 'use.mts', 'use.cts'],
  ['nodenext', 'nodenext', 'use.mts', 'use.cts'],
  ['esnext', 'bundler', 'use.mts'],
] as const;

/** Creates the folder `project` and installs the package in it. Resolves to npm's output. */
export function install(project: string, source: string, ...flags: string[]): Promise<string> {
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "private": true }');
  return output(project, 'npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...flags, source);
}

export async function expectCompiles(project: string, code: string): Promise<void> {
  for (const file of ['use.mts', 'use.cts']) writeFileSync(join(project, file), code);
  for (const [module, resolution, ...files] of RESOLUTIONS) {
    const log = await compile(project, '--noEmit', '--module', module, '--moduleResolution', resolution, ...files);
    expect([resolution, log]).toEqual([resolution, '']);
  }
}
