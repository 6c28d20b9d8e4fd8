// Supervises the dispatcher processes and collects their reports.

import { type ChildProcess, fork } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { FromDispatcher, SessionTimes, Start } from './messages.js';
import { V8_FLAGS } from './v8-flags.js';

const RESTART_MS = 3_000;
const ERRORS_MAX = 20;

interface Member {
  readonly child: ChildProcess;
  lease: bigint | undefined;
}

interface FleetOptions {
  readonly names: readonly string[];
  /** The endpoints of the cluster. */
  readonly endpoints: readonly string[];
  readonly session: SessionTimes;
  /** The prefix of the city's keys. Default: none. */
  readonly prefix?: string;
  /** Returns the additional environment variables of a dispatcher. */
  readonly environmentOf: (name: string) => NodeJS.ProcessEnv;
  /** Called when the process that held this lease has exited. */
  readonly ended: (lease: bigint) => void;
}

export class Fleet {
  readonly names: readonly string[];
  /** The cluster endpoints that newly started dispatchers receive. */
  endpoints: readonly string[];
  readonly #session: SessionTimes;
  readonly #prefix: string;
  readonly #environmentOf: FleetOptions['environmentOf'];
  readonly #ended: FleetOptions['ended'];
  readonly #processes = new Map<string, Member>();
  #stopped = false;
  /** The number of calls that ran again after a conflict, for example because two cells chose the same driver. */
  conflicts = 0;
  /** The most recent distinct errors of the dispatchers. */
  readonly troubles: string[] = [];

  constructor({ names, endpoints, session, prefix = '', environmentOf, ended }: FleetOptions) {
    this.names = names;
    this.endpoints = endpoints;
    this.#session = session;
    this.#prefix = prefix;
    this.#environmentOf = environmentOf;
    this.#ended = ended;
  }

  /** Starts all processes. They join the group only when all of them are running. */
  async start(): Promise<void> {
    const left = [...this.names];
    const launchNext = async (): Promise<void> => {
      for (let name = left.shift(); name !== undefined && !this.#stopped; name = left.shift()) await this.#launch(name);
    };
    // Starting all processes at once would starve the nodes of CPU time.
    await Promise.all(Array.from({ length: availableParallelism() }, launchNext));
    for (const name of this.names) this.#begin(name);
  }

  /** Resolves when the process is ready for its start message, or has exited. */
  #launch(name: string): Promise<void> {
    const program = join(dirname(fileURLToPath(import.meta.url)), 'dispatcher.js');
    const env = { ...process.env, ...this.#environmentOf(name) };
    const execArgv = [...process.execArgv, ...V8_FLAGS];
    // Linux divides CPU time among sessions first. Without `detached`, all dispatchers would share the demo's portion.
    const child = fork(program, [], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'], env, execArgv, detached: true });
    const member: Member = { child, lease: undefined };
    child.on('message', (message: FromDispatcher) => {
      if (message.type === 'ready') return;
      if (message.type === 'session') {
        member.lease = BigInt(`0x${message.lease}`);
        return;
      }
      if (message.type === 'conflict') this.conflicts++;
      else this.#recordError(message.text);
    });
    child.on('exit', () => {
      this.#processes.delete(name);
      if (this.#stopped) return;
      // Like a supervisor, the demo revokes the lease of a process that has exited instead of waiting for it to expire.
      if (member.lease !== undefined) this.#ended(member.lease);
      // The others lead its cells until it has restarted.
      setTimeout(() => void this.#replace(name), RESTART_MS).unref();
    });
    this.#processes.set(name, member);
    return new Promise((resolve) => {
      child.once('message', () => resolve());
      child.once('exit', () => resolve());
    });
  }

  #recordError(text: string): void {
    const before = this.troubles.indexOf(text);
    if (before >= 0) this.troubles.splice(before, 1);
    if (this.troubles.push(text) > ERRORS_MAX) this.troubles.shift();
  }

  async #replace(name: string): Promise<void> {
    if (this.#stopped) return;
    await this.#launch(name);
    this.#begin(name);
  }

  #begin(name: string): void {
    const start: Start = { name, endpoints: this.endpoints, session: this.#session, prefix: this.#prefix };
    const child = this.#processes.get(name)?.child;
    // A send error means that the process is exiting.
    if (child?.connected === true) child.send(start, () => {});
  }

  /** The names of the dispatchers whose processes are running. */
  get running(): string[] {
    return [...this.#processes.keys()];
  }

  signal(name: string, signal: NodeJS.Signals): void {
    this.#processes.get(name)?.child.kill(signal);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    const children = [...this.#processes.values()].map(({ child }) => child);
    const ended = children.map((child) => new Promise((resolve) => child.once('exit', resolve)));
    for (const child of children) {
      child.kill('SIGCONT');
      child.kill('SIGKILL');
    }
    await Promise.all(ended);
  }
}
