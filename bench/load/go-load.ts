// Builds and drives bench/go, the load generator that uses etcd's Go client.

import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from '../../test/support/harness/paths.js';

export interface GoProgram {
  readonly path: string;
  /** The versions of etcd's client and of grpc-go. */
  readonly version: string;
}

/** Returns the program that HEXKEEP_GO_LOAD names, or else builds it in `folder` from Debian's packages. */
export function goProgram(folder: string): GoProgram {
  const given = process.env['HEXKEEP_GO_LOAD'];
  const path = given ?? join(folder, 'go-load');
  try {
    // Debian's Go packages are not modules.
    const env = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };
    if (given === undefined)
      execFileSync('go', ['build', '-tags=etcd34', '-o', path], { env, cwd: join(ROOT, 'bench', 'go') });
    return { path, version: execFileSync(path, ['--version'], { encoding: 'utf8' }).trim() };
  } catch (error) {
    const remedy = 'Install golang-go and golang-etcd-server-dev, or set HEXKEEP_GO_LOAD to a build of bench/go.';
    throw new Error(`${(error as Error).message}\n${remedy}`);
  }
}

/** The first message. Each of the `connections` is a client with all endpoints, without TLS. */
interface PlainSettings {
  readonly endpoints: readonly string[];
  readonly connections: number;
}

/** The first message, for clients that have one endpoint each. The certificates and the key are in PEM. */
interface Settings extends PlainSettings {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  readonly token: string;
}

export type GoCommand =
  | { readonly name: 'put' | 'get'; readonly seconds: number; readonly keys: number }
  | { readonly name: 'watch'; readonly watchers: number }
  | { readonly name: 'publish'; readonly seconds: number; readonly perSecond: number }
  /** Starts an open loop of puts, and responds at once. `end` stops it, and responds with its figures. */
  | { readonly name: 'begin'; readonly perSecond: number; readonly keys: number; readonly valueBytes: number }
  | { readonly name: 'end' };

type Figures = Readonly<Record<'perSecond' | 'p50Ms' | 'p99Ms' | 'operations', number>> & {
  /** Only for `end`, and absent if they are 0. */
  readonly slowestMs?: number;
  readonly failed?: number;
};

/** A running generator. It keeps its connections between commands. */
export class GoLoad {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  readonly #closed: Promise<unknown>;
  #lastError = '';

  constructor({ path }: GoProgram) {
    this.#child = spawn(path);
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.#closed = new Promise((resolve) => this.#child.once('close', resolve));
    createInterface(this.#child.stderr).on('line', (line) => {
      this.#lastError = line;
    });
    // `send` reports why the process has ended.
    this.#child.stdin.on('error', () => {});
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  async send(message: PlainSettings | Settings | GoCommand): Promise<Figures> {
    this.#child.stdin.write(`${JSON.stringify(message)}\n`);
    const line = await this.#lines.next();
    if (line.done !== true) return JSON.parse(line.value) as Figures;
    await this.#closed;
    throw new Error(`the Go client failed: ${this.#lastError}`);
  }

  async close(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }
}
