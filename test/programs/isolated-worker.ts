// Runs each test file in a network namespace that has only loopback, so that no program can reach another machine.
// The PID namespace ends daemons, such as PostgreSQL, together with the worker.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { ForksPoolWorker, type PoolRunnerInitializer, type WorkerRequest } from 'vitest/node';

/** The arguments of `unshare` that precede a command. The shell stays as process 1, because it reaps orphans. */
export const ISOLATION: readonly string[] = [
  ...['--net', '--ipc', '--pid', '--mount-proc', '--kill-child'],
  ...['sh', '-c', 'ip link set lo up && "$@"; exit', 'sh'],
];

class IsolatedWorker extends ForksPoolWorker {
  override readonly name = 'isolated';
  #child: ChildProcess | undefined;
  #exited: Promise<unknown> | undefined;

  override async start(): Promise<void> {
    const worker = [process.execPath, ...this.execArgv, this.entrypoint];
    this.#child = spawn('setpriv', ['--pdeathsig=KILL', 'unshare', ...ISOLATION, ...worker], {
      env: this.env,
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      serialization: 'advanced',
    });
    this.#exited = once(this.#child, 'exit');
  }

  override async stop(): Promise<void> {
    // `unshare` ignores SIGTERM.
    this.#child?.kill('SIGKILL');
    await this.#exited;
  }

  override on(event: string, listener: (value: unknown) => void): void {
    this.#child?.on(event, listener);
  }

  override off(event: string, listener: (value: unknown) => void): void {
    this.#child?.off(event, listener);
  }

  override send(message: WorkerRequest): void {
    this.#child?.send(message);
  }
}

export const isolatedWorkers: PoolRunnerInitializer = {
  name: 'isolated',
  createPoolWorker: (options) => new IsolatedWorker(options),
};
