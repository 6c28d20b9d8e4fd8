// Runs the command of `lock` or `watch`, and describes its failure in Go's words.

import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { Exit } from './exit.js';
import { fromUtf8, toUtf8 } from './text.js';

export interface ProgramFailure {
  /** The message, such as `exit status 3`, `signal: killed` or `exec: "x": executable file not found in $PATH`. */
  readonly text: string;
  /** The program's exit code or, as in a shell, 128 plus the number of the signal that killed it. */
  readonly exit: number;
}

export interface StartedProgram {
  /** Undefined if the program could not be started. */
  readonly pid: number | undefined;
  /** Resolves when the program exits; with undefined if it succeeded. */
  readonly ended: Promise<ProgramFailure | undefined>;
}

const SIGNAL_NAMES: Readonly<Record<string, string>> = {
  SIGABRT: 'aborted',
  SIGALRM: 'alarm clock',
  SIGBUS: 'bus error',
  SIGFPE: 'floating point exception',
  SIGHUP: 'hangup',
  SIGILL: 'illegal instruction',
  SIGINT: 'interrupt',
  SIGKILL: 'killed',
  SIGPIPE: 'broken pipe',
  SIGQUIT: 'quit',
  SIGSEGV: 'segmentation fault',
  SIGTERM: 'terminated',
};

/** Starts a program with empty standard input. It inherits kvctl's standard output and error. */
export function startProgram(command: readonly string[], env: NodeJS.ProcessEnv): StartedProgram {
  const [file = '', ...args] = command.map((word) => toUtf8(word));
  const child = spawn(file, args, { stdio: ['ignore', 'inherit', 'inherit'], env });
  const ended = new Promise<ProgramFailure | undefined>((resolve) => {
    child.once('error', (error: NodeJS.ErrnoException) => {
      const missing = error.code === 'ENOENT' && !file.includes('/');
      const reason = missing ? 'executable file not found in $PATH' : goReason(error);
      const text = missing ? `exec: "${fromUtf8(file)}": ${reason}` : `fork/exec ${fromUtf8(file)}: ${reason}`;
      resolve({ text, exit: Exit.error });
    });
    child.once('exit', (code, signal) => {
      if (code === 0) resolve(undefined);
      else if (signal === null) resolve({ text: `exit status ${code}`, exit: code ?? Exit.error });
      else resolve({ text: `signal: ${SIGNAL_NAMES[signal] ?? signal}`, exit: 128 + constants.signals[signal] });
    });
  });
  return { pid: child.pid, ended };
}

function goReason(error: NodeJS.ErrnoException): string {
  if (error.code === 'ENOENT') return 'no such file or directory';
  return error.code === 'EACCES' ? 'permission denied' : error.message;
}
