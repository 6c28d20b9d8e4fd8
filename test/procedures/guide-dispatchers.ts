// Runs the dispatcher of docs/guide/recipes/ownership.md as processes of a project that depends on this package. Only the
// options for TLS and a login are added to it.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import type { Access } from './guide-cluster.js';

function writeProgram(folder: string, security: Omit<Access, 'endpoints'>): string {
  const guide = readFileSync(join(ROOT, 'docs/guide/recipes/ownership.md'), 'utf8');
  const [, code] = /^```ts\n(.*?)^```$/ms.exec(guide) ?? [];
  if (code === undefined) throw new Error('the guide has no program');
  const file = join(folder, 'dispatcher.mts');
  writeFileSync(file, code.replace('Client.fromEnv(', `$&${JSON.stringify(security)}`));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(ROOT, join(folder, 'node_modules', 'hexkeep'));
  return file;
}

export class GuideDispatchers {
  /** The rides that the dispatchers have printed as assigned. */
  readonly assigned: string[] = [];
  /** What they have written to stderr, which includes every error of a handler, and their exits. */
  readonly problems: string[] = [];
  readonly #folder = temporaryFolder('dispatchers');
  readonly #children: ChildProcess[] = [];

  async start(count: number, { endpoints, ...security }: Access): Promise<void> {
    const file = writeProgram(this.#folder, security);
    const env = { ...process.env, KVCTL_ENDPOINTS: endpoints.join(',') };
    for (let i = 0; i < count; i++) {
      const child = spawn(process.execPath, [file], { stdio: ['ignore', 'pipe', 'pipe'], env });
      track(child);
      this.#children.push(child);
      createInterface(child.stdout).on('line', (line) => {
        const [, action, ride] = line.split(' ');
        if (action === 'assigned' && ride !== undefined) this.assigned.push(ride);
      });
      createInterface(child.stderr).on('line', (line) => this.problems.push(line));
      child.once('exit', (code, signal) => this.problems.push(`a dispatcher has exited with ${code ?? signal}`));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#children.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    await Promise.all(running.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    removeFolder(this.#folder);
  }
}
