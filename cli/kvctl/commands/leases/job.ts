// A child process that may run only while a lock is held.

import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Family, isInForeground } from '../../process/family.js';
import { isHangupIgnored } from '../../process/hangup.js';
import { type ProgramFailure, startProgram } from '../../process/spawn.js';

interface Guard {
  /** Passes on `Family.known`. The guard could not find a descendant whose parent has exited. */
  tell(known: readonly string[]): void;
  dismiss(): void;
}

/** Waits for the end of its input, and then runs its arguments with the words of the last line. */
const GUARD_SCRIPT = 'known=; while read -r line; do known=$line; done; exec "$@" $known';

/**
 * Ends the job if this process dies without doing so, as by SIGKILL. A shell waits for the end of a pipe from this
 * process, and only then starts a second Node.js.
 */
function guard(pid: number, killAfterMs: number): Guard | undefined {
  const script = fileURLToPath(new URL('./job-guard.js', import.meta.url));
  const command = [process.execPath, script, String(pid), String(killAfterMs)];
  // If the shell cannot start, the job runs unguarded, as with etcdctl. To throw would release the lock of a running job.
  try {
    // In a session of its own, the shell gets none of the signals for this process's group.
    const shell = spawn('/bin/sh', ['-c', GUARD_SCRIPT, 'kvctl-lock-guard', ...command], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    }).on('error', () => {});
    shell.stdin.on('error', () => {});
    return {
      tell: (known) => void shell.stdin.write(`${known.join(' ')}\n`),
      dismiss: () => void shell.kill('SIGKILL'),
    };
  } catch {
    return undefined;
  }
}

/** States: running; terminating, after the first `end` call or interrupt; exited. */
export class Job {
  readonly #family: Family | undefined;
  readonly #program: Promise<ProgramFailure | undefined>;
  readonly #killAfterMs: number;
  readonly #guard: Guard | undefined;
  readonly #forwarded: readonly NodeJS.Signals[] = [
    'SIGINT',
    'SIGTERM',
    ...(isHangupIgnored() ? [] : ['SIGHUP' as const]),
  ];
  #terminating: Promise<void> | undefined;
  #isOver = false;

  /**
   * Starts the command. From now on, signals to this process are forwarded to the job instead of ending this process.
   */
  constructor(command: readonly string[], env: NodeJS.ProcessEnv, killAfterMs: number) {
    const { pid, ended } = startProgram(command, env);
    this.#family = pid === undefined ? undefined : new Family(pid);
    this.#guard = pid === undefined ? undefined : guard(pid, killAfterMs);
    this.#program = ended;
    this.#killAfterMs = killAfterMs;
    for (const signal of this.#forwarded) process.on(signal, this.#interrupted);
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
    this.#guard?.tell(this.#family.known);
    this.#terminating ??= this.#family.exited(this.#killAfterMs);
  }

  /**
   * Resolves when the program has exited and, if it was signalled, its descendants have too. Undefined means that it
   * succeeded.
   */
  async ended(): Promise<ProgramFailure | undefined> {
    const failure = await this.#program;
    await this.#terminating;
    this.#isOver = true;
    this.#guard?.dismiss();
    for (const signal of this.#forwarded) process.removeListener(signal, this.#interrupted);
    return failure;
  }
}
