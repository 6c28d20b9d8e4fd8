// Runs the command of `lock` or `watch`, and describes its failure in Go's words.

import { type ChildProcess, spawn } from 'node:child_process';
import { accessSync, constants as fileConstants, statSync } from 'node:fs';
import { constants } from 'node:os';
import { delimiter, resolve as resolvePath } from 'node:path';
import { getSystemErrorMap } from 'node:util';
import { Exit } from '../exit.js';
import { fromUtf8, toUtf8 } from '../text.js';
import { isHangupIgnored } from './hangup.js';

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

/** Where Node.js looks for programs if PATH is not set. */
const DEFAULT_PATH = '/usr/bin:/bin';

function isExecutable(path: string): boolean {
  try {
    accessSync(path, fileConstants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Returns the path of the program that `file` names, or undefined if there is none that can be executed. */
function findProgram(file: string, env: NodeJS.ProcessEnv): string | undefined {
  if (file.includes('/')) return isExecutable(file) ? file : undefined;
  const folders = (env['PATH'] ?? DEFAULT_PATH).split(delimiter);
  return folders.map((folder) => resolvePath(folder, file)).find(isExecutable);
}

/**
 * The words that start a command with SIGHUP ignored. nohup does nothing else if no stream is a terminal, whereas a shell
 * may drop variables with unusual names. On macOS, nohup also leaves the console, and fails where there is none.
 */
const IGNORING_HANGUP = process.platform === 'darwin' ? ['sh', '-c', 'trap "" HUP; exec "$@"', 'sh'] : ['nohup'];

/**
 * Node.js starts every child with the default action for SIGHUP, so another program must pass on that it is ignored. A
 * command that cannot be executed is started directly, so that the failure is not taken for its exit code.
 */
function inheritingHangup(command: readonly string[], env: NodeJS.ProcessEnv): readonly string[] {
  const [file = ''] = command;
  if (!isHangupIgnored() || file.startsWith('-') || findProgram(file, env) === undefined) return command;
  const [name = '', ...args] = IGNORING_HANGUP;
  const starter = findProgram(name, { PATH: DEFAULT_PATH }) ?? findProgram(name, env);
  return starter === undefined ? command : [starter, ...args, ...command];
}

function startFailure(file: string, env: NodeJS.ProcessEnv, error: NodeJS.ErrnoException): ProgramFailure {
  const failure = (text: string): ProgramFailure => ({ text: fromUtf8(text), exit: Exit.error });
  if (file === '') return failure('exec: no command');
  const path = file.includes('/') ? file : findProgram(file, env);
  if (path === undefined) return failure(`exec: "${file}": executable file not found in $PATH`);
  // Node.js itself refuses an argument with a NUL byte.
  const reason = error.errno === undefined ? 'invalid argument' : getSystemErrorMap().get(error.errno)?.[1];
  return failure(`fork/exec ${path}: ${reason ?? error.message}`);
}

/** Starts a program with empty standard input. It inherits kvctl's standard output and error. Never throws. */
export function startProgram(command: readonly string[], env: NodeJS.ProcessEnv): StartedProgram {
  const words = command.map((word) => toUtf8(word));
  const notStarted = (error: unknown): ProgramFailure =>
    startFailure(words[0] ?? '', env, error as NodeJS.ErrnoException);
  const [file = '', ...args] = inheritingHangup(words, env);
  let child: ChildProcess;
  try {
    child = spawn(file, args, { stdio: ['ignore', 'inherit', 'inherit'], env });
  } catch (error) {
    // Node.js reports only a few causes as an event, and throws the others, such as E2BIG.
    return { pid: undefined, ended: Promise.resolve(notStarted(error)) };
  }
  const ended = new Promise<ProgramFailure | undefined>((resolve) => {
    child.once('error', (error) => resolve(notStarted(error)));
    child.once('exit', (code, signal) => {
      if (code === 0) resolve(undefined);
      else if (signal === null) resolve({ text: `exit status ${code}`, exit: code ?? Exit.error });
      else resolve({ text: `signal: ${SIGNAL_NAMES[signal] ?? signal}`, exit: 128 + constants.signals[signal] });
    });
  });
  return { pid: child.pid, ended };
}
