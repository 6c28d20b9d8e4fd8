// Runs the commands of a guide as a reader would: in a shell, in an empty folder. Only the addresses are changed, to free
// loopback ports.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../src/net/free-ports.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { KVD, ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { LONG_WAIT, until } from '../support/harness/wait.js';

const ADDRESS = /\b(?:127\.0\.0\.1|10\.0\.0\.\d):\d+/g;

/** The commands that any shell has started. */
const printed: Job[] = [];

/** Without the numbers, times, IDs and member names that differ between runs. */
const shapeOf = (line: string): string => line.replace(/[\w.:-]*\d[\w.:-]*/g, '#').trim();

/** The commands in the `sh` blocks of a page. Each can be taken once, so a test can prove that it has run all of them. */
export class Guide {
  readonly #commands: string[];
  readonly #outputs: string[];

  constructor(page: string) {
    const text = readFileSync(join(ROOT, 'docs', 'guide', page), 'utf8');
    const blocks = [...text.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, block = '']) => block.replace(/\\\n\s*/g, ''));
    this.#commands = blocks.flatMap((block) => block.split('\n').map((line) => line.trim())).filter(Boolean);
    // A block that starts with a prompt shows a command that is not run.
    const outputs = [...text.matchAll(/```text\n(?! *\$ )([\s\S]*?)```/g)];
    this.#outputs = outputs.flatMap(([, block = '']) => block.split('\n'));
  }

  /** The lines of the `text` blocks that no command has printed. A line may end early, with an ellipsis. */
  get unseenOutput(): readonly string[] {
    const shapes = printed.flatMap(({ output }) => output.split('\n').map(shapeOf));
    return this.#outputs.filter((line) => !shapes.some((shape) => shape.startsWith(shapeOf(line.replace(/…$/, '')))));
  }

  /** Returns the first remaining command that contains `part`. */
  take(part: string): string {
    const at = this.#commands.findIndex((command) => command.includes(part));
    expect(at, `a command with "${part}"`).toBeGreaterThanOrEqual(0);
    return this.#commands.splice(at, 1).join('');
  }

  get remaining(): readonly string[] {
    return this.#commands;
  }
}

export class Job {
  readonly #child: ChildProcess;
  readonly ended: Promise<unknown>;
  stdout = '';
  /** Standard output and standard error. */
  output = '';

  constructor(child: ChildProcess) {
    this.#child = child;
    track(child);
    child.stdout?.on('data', (chunk) => {
      this.stdout += chunk;
      this.output += chunk;
    });
    child.stderr?.on('data', (chunk) => {
      this.output += chunk;
    });
    this.ended = once(child, 'close').then(([code, signal]) => code ?? signal);
  }

  async prints(text: string): Promise<this> {
    const check = (): boolean => {
      if (this.output.includes(text)) return true;
      expect(this.#child.exitCode, this.output).toBeNull();
      return false;
    };
    await until(`"${text}"`, check);
    return this;
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#child.kill(signal);
    await this.ended;
  }
}

/** A folder, and the processes that were started in it. Both are removed when the test ends. */
export class Shell {
  readonly folder = temporaryFolder('guide');
  readonly #ports: number[];
  readonly #addresses = new Map<string, string>();
  readonly #jobs: Job[] = [];

  static async open(): Promise<Shell> {
    return new Shell(await freePorts(16));
  }

  private constructor(ports: number[]) {
    this.#ports = ports;
    for (const [name, path] of Object.entries({ kvd: KVD, kvctl: join(ROOT, 'dist', 'cli', 'kvctl.js') })) {
      writeFileSync(join(this.folder, name), `#!/bin/sh\nexec '${process.execPath}' '${path}' "$@"\n`, { mode: 0o755 });
    }
    onTestFinished(async () => {
      await Promise.all(this.#jobs.map((job) => job.stop('SIGKILL')));
      removeFolder(this.folder);
    });
  }

  start(command: string): Job {
    const line = withAddresses(command).replace(ADDRESS, (address) => this.addressOf(address));
    const env = { ...cleanEnvironment(), PATH: `${this.folder}${delimiter}${process.env['PATH']}` };
    const job = new Job(
      spawn('sh', ['-c', `exec ${line}`], { cwd: this.folder, env, stdio: ['ignore', 'pipe', 'pipe'] }),
    );
    this.#jobs.push(job);
    printed.push(job);
    return job;
  }

  /** Starts kvd or etcd, and waits until it serves. */
  serve(command: string): Promise<Job> {
    return this.start(command).prints('ready to serve client requests');
  }

  /** Runs a command that must end with `code`. Resolves to its standard output. */
  async run(command: string, code = 0): Promise<string> {
    const job = this.start(command);
    expect(await job.ended, `${command}\n${job.output}`).toBe(code);
    return job.stdout.trim();
  }

  /** Repeats a command until its output contains `text`. Resolves to that output. */
  waitFor(command: string, text: string): Promise<string> {
    const attempt = async (): Promise<string | undefined> => {
      const job = this.start(command);
      await job.ended;
      return job.stdout.includes(text) ? job.stdout : undefined;
    };
    return until(`"${text}" from ${command}`, attempt, LONG_WAIT.timeout, 250);
  }

  /** The free loopback address that replaces an address of the guide. */
  addressOf(address: string): string {
    const free = this.#addresses.get(address) ?? `127.0.0.1:${this.#ports.pop() ?? expect.fail('no port is left')}`;
    this.#addresses.set(address, free);
    return free;
  }
}

/** Spells out the default addresses that a command relies on, so that they are replaced like the others. */
function withAddresses(command: string): string {
  const [client, peer] = ['http://127.0.0.1:2379', 'http://127.0.0.1:2380'];
  const name = /--name[= ](\S+)/.exec(command)?.[1] ?? 'default';
  const member = { 'initial-advertise-peer-urls': peer, 'initial-cluster': `${name}=${peer}` };
  const server = { ...member, 'listen-client-urls': client, 'advertise-client-urls': client, 'listen-peer-urls': peer };
  const isServer = /^(kvd|etcd)( |$)/.test(command);
  const defaults = isServer ? server : command.includes(' restore ') ? member : { endpoints: client };
  const missing = Object.entries(defaults).filter(([flag]) => !new RegExp(`--${flag}[= ]`).test(command));
  return [command, ...missing.map(([flag, value]) => `--${flag}=${value}`)].join(' ');
}
