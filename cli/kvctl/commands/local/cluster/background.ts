// Node.js processes that outlive the command that starts them.

import { closeSync, existsSync, openSync, readFileSync, readSync, statSync } from 'node:fs';
import { pause } from '../../../../../src/timer.js';
import { isAlive, statOf } from '../../../process/family.js';
import { launch } from './member-process.js';

const STOP_TIMEOUT_MS = 10_000;
export const POLL_MS = 50;

/** Runs a script with its output appended to `logFile`. Returns the PID, or 0 if there is no process. */
export function startInBackground(args: readonly string[], logFile: string, env: NodeJS.ProcessEnv): number {
  return launch({ command: [process.execPath, ...args], env, output: logFile, isDetached: true }).pid ?? 0;
}

/** Whether the process is running. PIDs are reused, so it must also have `path` in its command line. */
export function isRunning(pid: number, path: string): boolean {
  if (pid === 0 || !isAlive(pid)) return false;
  try {
    const commandLine = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
    // `spawn` can return before execve has set the command line. Zombies and kernel threads have none either.
    return commandLine === '' ? statOf(pid)?.isKernelThread === false : commandLine.includes(path);
  } catch {
    return true; // without /proc, trust the recorded PID
  }
}

/** Waits for a signalled process to exit, and sends SIGKILL if that takes too long. */
export async function untilExited(pid: number, path: string): Promise<void> {
  const deadline = Date.now() + STOP_TIMEOUT_MS;
  while (isRunning(pid, path)) {
    if (Date.now() > deadline) process.kill(pid, 'SIGKILL');
    await pause(POLL_MS);
  }
}

export function lastLine(file: string): string {
  if (!existsSync(file)) return 'it has no log';
  const lines = readFileSync(file, 'utf8').trim().split('\n');
  return lines.at(-1) ?? 'its log is empty';
}

const sizeOf = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0;

/** Returns a function that counts the distinct messages that a JSON log has gained since this call. */
export function newMessagesOf(file: string): () => number {
  const start = sizeOf(file);
  return () => {
    const added = Buffer.alloc(Math.max(0, sizeOf(file) - start));
    if (added.length === 0) return 0;
    const log = openSync(file, 'r');
    readSync(log, added, 0, added.length, start);
    closeSync(log);
    return new Set(added.toString().match(/"msg":"[^"]*"/g)).size;
  };
}
