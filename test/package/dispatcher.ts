// Runs the dispatcher of the ownership guide in a project that has installed one of the packages.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { Client } from '../../src/client/index.js';
import { track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { ROOT } from '../support/harness/paths.js';

/** Compiles files of the project in strict mode, and resolves to the compiler's errors. */
export async function compile(project: string, ...args: string[]): Promise<string> {
  const options = ['--strict', '--target', 'es2022', '--types', 'node'];
  const tsc = join(ROOT, 'node_modules', '.bin', 'tsc');
  const typeRoots = ['--typeRoots', join(ROOT, 'node_modules', '@types')];
  const compiling = promisify(execFile)(tsc, [...options, ...typeRoots, ...args], { cwd: project });
  return (await compiling.catch((error) => ({ stdout: error.stdout || String(error) }))).stdout;
}

export async function expectDispatcherWorks(project: string, name: 'hexkeep' | 'hexkeep-client'): Promise<void> {
  const guide = readFileSync(join(ROOT, 'docs/guide/recipes/ownership.md'), 'utf8');
  const [, code = ''] = /^## A dispatcher$.*?^```ts\n(.*?)^```$/ms.exec(guide) ?? [];
  writeFileSync(join(project, 'dispatcher.mts'), code.replace("from 'hexkeep'", `from '${name}'`));
  expect(await compile(project, '--module', 'nodenext', '--noEmit', 'dispatcher.mts')).toBe('');

  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 1, flags: ['--compact-before-quota'] });
  using client = new Client({ endpoints: cluster.endpoints });
  await client.kv.put('cells/north/requests/ride-1', '');
  const env = { ...process.env, KVCTL_ENDPOINTS: cluster.endpoints.join() };
  const child = spawn(process.execPath, ['dispatcher.mts'], { cwd: project, env });
  track(child);
  const closed = once(child, 'close');
  let printed = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      printed += chunk;
    });
  }
  const owner = `dispatcher-${child.pid}`;
  const lines = ['assigned ride-1 in north', 'owns east', 'owns north', 'owns south', 'owns west'];
  await expect
    .poll(() => printed.trimEnd().split('\n').sort(), { timeout: 30_000 })
    .toEqual(lines.map((line) => `${owner} ${line}`));
  expect(String((await client.kv.get('cells/north/assigned/ride-1'))?.value)).toBe(owner);
  child.kill('SIGTERM');
  expect(await closed).toEqual([0, null]);
}
