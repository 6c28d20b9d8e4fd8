// A child process that may run only while a lock is held.

import { pause } from '../../src/timer.js';
import { Family, isInForeground } from './family.js';
import { type ProgramFailure, startProgram } from './spawn.js';

const POLL_MS = 50;
const FORWARDED = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** States: running; terminating, after the first `end` call or interrupt; exited. */
export class Job {
  readonly #family: Family | undefined;
  readonly #program: Promise<ProgramFailure | undefined>;
  readonly #killAfterMs: number;
  #terminating: Promise<void> | undefined;
  #isOver = false;

  /**
   * Starts the command. From now on, signals to this process are forwarded to the job instead of ending this process.
   */
  constructor(command: readonly string[], env: NodeJS.ProcessEnv, killAfterMs: number) {
    const { pid, ended } = startProgram(command, env);
    this.#family = pid === undefined ? undefined : new Family(pid);
    this.#program = ended;
    this.#killAfterMs = killAfterMs;
    for (const signal of FORWARDED) process.on(signal, this.#interrupted);
  }

  readonly #interrupted = (signal: NodeJS.Signals): void => {
    // A foreground job has already received Ctrl-C from the terminal. Do not forward it, because many programs exit
    // abruptly on a second one.
    this.#terminate(signal === 'SIGINT' && isInForeground() ? [] : [signal, 'SIGCONT']);
  };

  /** Sends SIGTERM to the program and its descendants, and SIGKILL to those that still run after `killAfterMs`. */
  end(): void {
    this.#terminate(['SIGTERM', 'SIGCONT']);
  }

  #terminate(signals: readonly NodeJS.Signals[]): void {
    if (this.#family === undefined || this.#isOver) return;
    this.#family.signal(...signals);
    this.#terminating ??= this.#awaitExit(this.#family);
  }

  async #awaitExit(family: Family): Promise<void> {
    const killAtMs = performance.now() + this.#killAfterMs;
    while (family.isRunning) {
      if (performance.now() >= killAtMs) family.signal('SIGKILL');
      await pause(POLL_MS);
    }
  }

  /**
   * Resolves when the program has exited and, if it was signalled, its descendants have too. Undefined means that it
   * succeeded.
   */
  async ended(): Promise<ProgramFailure | undefined> {
    const failure = await this.#program;
    await this.#terminating;
    this.#isOver = true;
    for (const signal of FORWARDED) process.removeListener(signal, this.#interrupted);
    return failure;
  }
}
