// Runs the built kvctl for the tests of continuous backups.

import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect } from 'vitest';
import { track } from '../support/harness/cleanup.js';
import { NO_AWS } from '../support/harness/no-aws.js';
import { ROOT } from '../support/harness/paths.js';

export interface Outcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** The process gets only `env`, so it sees none of this machine's AWS settings. */
export function startKvctl(args: readonly string[], env = {}): { child: ChildProcess; ended: Promise<Outcome> } {
  const child = spawn(process.execPath, [join(ROOT, 'dist/cli/kvctl.js'), ...args], {
    env: { ...NO_AWS, ...env },
    stdio: 'pipe',
  });
  track(child);
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].on('data', (chunk) => {
      output[name] += chunk;
    });
  }
  return { child, ended: new Promise((resolve) => child.once('close', (code) => resolve({ code, ...output }))) };
}

/** Resolves to the standard output of a command that must succeed. */
export async function kvctl(args: readonly string[], env = {}): Promise<string> {
  const { code, stdout, stderr } = await startKvctl(args, env).ended;
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Resolves to the output of a command that must fail. */
export async function failingKvctl(args: readonly string[], env = {}): Promise<string> {
  const { code, stdout, stderr } = await startKvctl(args, env).ended;
  expect(code, stdout + stderr).toBeGreaterThan(0);
  return stdout + stderr;
}

/** The value of a metric without labels; NaN if the endpoint or the metric is not there. */
export async function metricAt(endpoint: string, name: string): Promise<number> {
  const text = await fetch(`http://${endpoint}/metrics`).then(
    (response) => response.text(),
    () => '',
  );
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1]);
}
