// A cluster, and the files and processes of the programs that use it.

import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { MemberProcess } from '../../cli/kvctl/commands/local/cluster/member-process.js';
import { KVService } from '../../proto/gen/rpc.js';
import type { Cluster } from '../support/harness/cluster.js';
import type { Caller } from '../support/harness/rpc.js';

/** The options of `expect.poll`. The longest wait is for the expiry of a lease of 20 seconds. */
export const SOON = { timeout: 45_000, interval: 200 } as const;
const LOG_CHARS_MAX = 4_000;

export class Program extends MemberProcess {
  /** The tail of stdout and stderr. */
  log = '';

  /** The environment is nearly empty, so that the program finds no proxy and no credentials of the developer. */
  constructor(command: readonly string[], folder: string) {
    super();
    expect(Object.keys(networkInterfaces()), 'the network interfaces').toEqual(['lo']);
    this.launch({
      command: ['env', `--chdir=${folder}`, ...command],
      env: { PATH: process.env['PATH'], HOME: folder, TMPDIR: folder, CHECKPOINT_DISABLE: '1' },
      output: (chunk) => {
        this.log = `${this.log}${chunk}`.slice(-LOG_CHARS_MAX);
      },
    });
  }
}

export class Host {
  readonly cluster: Cluster;
  readonly #programs: Program[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** A connection to a running member. */
  get caller(): Caller {
    return this.cluster.caller(this.cluster.members.find((m) => m.isRunning) ?? expect.fail('no member runs'));
  }

  get urls(): string[] {
    return this.cluster.endpoints.map((endpoint) => `http://${endpoint}`);
  }

  /** Writes a file, as JSON unless `content` is text, and returns its path. */
  write(name: string, content: string | object): string {
    const path = join(this.cluster.folder, name);
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
    return path;
  }

  start(...command: string[]): Program {
    const program = new Program(command, this.cluster.folder);
    this.#programs.push(program);
    return program;
  }

  /** Runs a command to its end, and returns its output. */
  async run(...command: string[]): Promise<string> {
    const program = new Program(command, this.cluster.folder);
    expect(await program.exited, program.log).toBe(0);
    return program.log.trim();
  }

  /** Puts the keys in one transaction, and deletes those whose value is undefined. Returns the revision. */
  async change(values: Readonly<Record<string, string | undefined>>): Promise<number> {
    const success = Object.entries(values).map(([name, value]) => {
      const key = Buffer.from(name);
      return value === undefined ? { requestDeleteRange: { key } } : { requestPut: { key, value: Buffer.from(value) } };
    });
    return (await this.caller.unary(KVService.txn, { success })).header?.revision ?? 0;
  }

  logs(): string {
    return [this.cluster.logs(1_000), ...this.#programs.map(({ log }, i) => `--- program ${i + 1}\n${log}`)].join('\n');
  }

  async close(): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.kill()));
    await this.cluster.close();
  }
}

export interface Reply {
  readonly status: number;
  readonly text: string;
}

/** Sends an HTTP request to a port on loopback. */
export async function http(port: number, path: string, request: RequestInit = {}): Promise<Reply> {
  const signal = AbortSignal.timeout(SOON.timeout);
  // SeaweedFS can stall a reused connection for over 10 seconds, also on etcd, and may then cancel its requests.
  const headers = new Headers(request.headers);
  headers.set('connection', 'close');
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { ...request, headers, signal });
  return { status: response.status, text: await response.text() };
}

/** Like `http`, but expects success and returns the body. */
export async function httpOk(port: number, path: string, request: RequestInit = {}): Promise<string> {
  const { status, text } = await http(port, path, request);
  expect(status, `${path}: ${text}`).toBeLessThan(300);
  return text;
}
