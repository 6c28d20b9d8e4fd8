// Starts the process of a member. `kvctl cluster`, jepsen-lite, the tests and the benchmarks all use this.

import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { ALLOCATOR_ENVIRONMENT } from '../../../../kvd/allocator.js';

export interface MemberSettings {
  readonly name: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly initialCluster: string;
  readonly token: string;
  /** If undefined, the server uses its default. */
  readonly clusterState?: 'new' | 'existing' | undefined;
}

/** The flags that make kvd or etcd a member of a cluster. */
export const memberFlags = (member: MemberSettings): string[] => [
  `--name=${member.name}`,
  `--data-dir=${member.dataDir}`,
  `--listen-client-urls=${member.clientUrl}`,
  `--advertise-client-urls=${member.clientUrl}`,
  `--listen-peer-urls=${member.peerUrl}`,
  `--initial-advertise-peer-urls=${member.peerUrl}`,
  `--initial-cluster=${member.initialCluster}`,
  `--initial-cluster-token=${member.token}`,
  ...(member.clusterState === undefined ? [] : [`--initial-cluster-state=${member.clusterState}`]),
];

export interface Launch {
  /** The program and its arguments. */
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** Where stdout and stderr go: a file to which they are appended, or a function. */
  readonly output: string | ((chunk: Buffer) => void);
  /** Whether the process may outlive this one. */
  readonly isDetached?: boolean;
}

export function launch({ command: [program = '', ...args], env, output, isDetached = false }: Launch): ChildProcess {
  const log = typeof output === 'string' ? openSync(output, 'a') : 'pipe';
  const child = spawn(program, args, {
    detached: isDetached,
    stdio: ['ignore', log, log],
    env: { ...ALLOCATOR_ENVIRONMENT, ...env },
  });
  if (log !== 'pipe') closeSync(log);
  if (typeof output === 'function') for (const stream of [child.stdout, child.stderr]) stream?.on('data', output);
  if (isDetached) child.unref();
  return child;
}

/** An exit code, the name of a signal, or the reason why the process did not start. */
export type Exit = number | string;

/** Controls a member that runs as a child of this process, across its restarts. */
export class MemberProcess {
  #child: ChildProcess | undefined;
  #exit: Promise<Exit> = Promise.resolve('not started');
  #isPaused = false;

  /** Undefined while the process is not running. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  get isPaused(): boolean {
    return this.isRunning && this.#isPaused;
  }

  /** How the last run ended. It resolves after all of its output has arrived. */
  get exited(): Promise<Exit> {
    return this.#exit;
  }

  /** Does not wait until the member serves. The process must not be running. */
  protected launch(what: Launch): ChildProcess {
    const child = launch(what);
    this.#child = child;
    this.#isPaused = false;
    this.#exit = new Promise((resolve) => {
      const ended = (exit: Exit): void => {
        if (this.#child === child) this.#child = undefined;
        resolve(exit);
      };
      child.once('error', (error) => ended(error.message));
      child.once('close', (code, signal) => ended(code ?? signal ?? 'unknown'));
    });
    return child;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** Sends SIGKILL, and resolves once the process has exited. */
  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.#exit;
  }

  /** Suspends the process with SIGSTOP, like a stalled machine. */
  pause(): void {
    this.#isPaused = true;
    this.signal('SIGSTOP');
  }

  resume(): void {
    this.#isPaused = false;
    this.signal('SIGCONT');
  }
}
