// Runs etcdctl against one of the two clusters of a session.

import { spawn } from 'node:child_process';
import { track } from '../support/harness/cleanup.js';
import { ETCDCTL_PROGRAM } from '../support/harness/paths.js';
import { until } from '../support/harness/wait.js';
import type { Session, Step } from './session.js';

export interface RunOptions {
  readonly stdin?: string;
  /** Index of the member to connect to; default: the first. */
  readonly member?: number;
  /** Use the endpoints of all three members. */
  readonly all?: boolean;
}

export interface Answer {
  readonly code: number | string;
  readonly out: string;
  readonly err: string;
}

/** A command that runs until it is stopped. */
export class Running {
  out = '';
  err = '';
  readonly exit: Promise<number | string>;
  readonly #kill: (signal: NodeJS.Signals) => void;
  readonly #write: (text: string) => void;

  constructor(session: Session, args: readonly string[], options: RunOptions = {}) {
    const endpoints = options.all === true ? session.cluster.endpoints : [session.member(options.member ?? 0).endpoint];
    const child = spawn(ETCDCTL_PROGRAM, [`--endpoints=${endpoints.join(',')}`, ...args], {
      stdio: ['pipe', 'pipe', 'pipe'],
      cwd: session.cluster.folder,
      env: { PATH: process.env['PATH'], HOME: session.cluster.folder, ETCDCTL_API: '3' },
    });
    track(child);
    child.stdin.on('error', () => undefined);
    if (options.stdin !== undefined) child.stdin.end(options.stdin);
    child.stdout.on('data', (chunk: Buffer) => {
      this.out += chunk.toString('latin1');
    });
    child.stderr.on('data', (chunk: Buffer) => {
      this.err += chunk.toString('latin1');
    });
    this.exit = new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code, signal) => resolve(code ?? signal ?? 'unknown'));
    });
    this.#kill = (signal) => void child.kill(signal);
    this.#write = (text) => void child.stdin.write(text);
  }

  type(text: string): void {
    this.#write(text);
  }

  /**
   * Waits until the command's output ends with `ending`. etcdctl writes each line separately, so stopping it after a
   * match in the middle of a response could cut off the rest.
   */
  async printsLast(ending: RegExp): Promise<void> {
    const atEnd = new RegExp(`(?:${ending.source})$`);
    await until(`output that ends with ${ending}`, () => atEnd.test(this.out)).catch((error: Error) => {
      throw new Error(`${error.message}\n${this.out}\n${this.err}`);
    });
  }

  async answer(): Promise<Answer> {
    const code = await this.exit;
    return { code, out: this.out, err: this.err };
  }

  /** Stops the command with `signal` and returns all its output. */
  stop(signal: NodeJS.Signals = 'SIGINT'): Promise<Answer> {
    this.#kill(signal);
    return this.answer();
  }
}

export function etcdctl(session: Session, args: readonly string[], options: RunOptions = {}): Promise<Answer> {
  return new Running(session, args, { stdin: '', ...options }).answer();
}

/** Saves the revision of the newest version of `key`. */
export const remember = (name: string, key: string): Step => ({
  name: `${name} is the revision of ${key}`,
  run: async (session) => {
    const { out } = await etcdctl(session, ['get', key, '-w', 'json']);
    const { kvs } = JSON.parse(out) as { kvs: { mod_revision: number }[] };
    session.saved.set(name, String(kvs[0]?.mod_revision));
    return '';
  },
});

/**
 * A step that runs one command, written as in a shell but without quoting. `$name` expands to the value saved under
 * that name.
 */
export function ctl(command: string, options: RunOptions = {}, name = command): Step {
  return {
    name,
    run: (session) => {
      const args = command.split(' ').map((arg) => arg.replace(/\$(\w+)/, (_, saved: string) => session.get(saved)));
      return etcdctl(session, args, options);
    },
  };
}
