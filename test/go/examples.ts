// Builds and starts the programs of examples/languages. The file that imports this module ends them after each test.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll } from 'vitest';
import { KVCTL } from '../kvctl/run.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';

const EXAMPLES = join(ROOT, 'examples', 'languages');
/** The interpreter that finds Debian's packages. */
export const PYTHON = '/usr/bin/python3';

const folder = temporaryFolder('languages');
export const COMMANDS = {
  typescript: [process.execPath, join(ROOT, 'dist', 'examples', 'languages', 'worker.js')],
  python: [PYTHON, '-B', join(EXAMPLES, 'worker.py')],
  go: [join(folder, 'worker')],
} as const;
export const CONSUMER = [PYTHON, '-B', join(EXAMPLES, 'consumer.py')];
export type Language = keyof typeof COMMANDS;

export const started: Example[] = [];

/** A running example, and what it has printed. */
export class Example {
  /** The cells whose handlers run, as "CELL TOKEN". */
  readonly running = new Set<string>();
  readonly lines: string[] = [];
  readonly child: ChildProcess;
  readonly #pidFile = join(folder, `agent-${started.length}.pid`);

  constructor([file = '', ...args]: readonly string[]) {
    const env = { ...cleanEnvironment(), PATH: folder + delimiter + process.env['PATH'], PID_FILE: this.#pidFile };
    const child = spawn(file, args, { env, stdio: ['ignore', 'pipe', 'inherit'], detached: true });
    this.child = child;
    track(child);
    started.push(this);
    createInterface({ input: child.stdout }).on('line', (line) => {
      const [word, ...task] = line.split(' ');
      if (word === 'acquired') this.running.add(task.join(' '));
      if (word === 'released') this.running.delete(task.join(' '));
      this.lines.push(line);
    });
  }

  signalAgent(signal: NodeJS.Signals): void {
    process.kill(Number(readFileSync(this.#pidFile, 'utf8')), signal);
  }

  /** Kills the program and its agent. */
  async kill(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    process.kill(-(this.child.pid as number), 'SIGKILL');
    await once(this.child, 'exit');
  }
}

beforeAll(async () => {
  const kvctl = `#!/bin/sh\necho $$ > "$PID_FILE"\nexec '${process.execPath}' '${KVCTL}' "$@"\n`;
  writeFileSync(join(folder, 'kvctl'), kvctl, { mode: 0o755 });
  // Debian's Go packages are not modules.
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };
  await promisify(execFile)('go', ['build', '-o', COMMANDS.go[0], join(EXAMPLES, 'worker.go')], { env });
});

afterEach(() => Promise.all(started.map((example) => example.kill())));

afterAll(() => removeFolder(folder));
