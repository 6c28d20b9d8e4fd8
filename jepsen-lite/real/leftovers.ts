// Cleans up processes and directories when this process exits. If a run is killed outright, the next run removes its
// leftovers.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const PREFIX = 'jepsen-lite';
const undo = new Set<() => void>();
let installed = false;

function install(): void {
  if (installed) return;
  installed = true;
  process.on('exit', () => {
    for (const fn of [...undo].reverse()) fn();
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => process.exit(130));
}

/** Calls `fn` when this process exits. The returned function cancels that. */
export function onExit(fn: () => void): () => void {
  install();
  undo.add(fn);
  return () => undo.delete(fn);
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** Sends SIGKILL, ignoring a process that has already exited. */
export function end(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** A temporary directory with this process's ID in its name, so that other runs can tell whether it is still in use. */
export class TemporaryFolder {
  readonly path: string;
  readonly #forget: () => void;

  constructor() {
    this.path = mkdtempSync(join(tmpdir(), `${PREFIX}-${process.pid}-`));
    this.#forget = onExit(() => remove(this.path));
  }

  remove(): void {
    remove(this.path);
    this.#forget();
  }
}

const remove = (path: string): void => rmSync(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 20 });

/** Kills the servers of dead runs and removes their directories. */
export function removeLeftovers(): void {
  const pattern = new RegExp(`^${PREFIX}-(\\d+)-`);
  for (const name of readdirSync(tmpdir())) {
    const pid = Number(pattern.exec(name)?.[1] ?? Number.NaN);
    if (Number.isNaN(pid) || isAlive(pid)) continue;
    const folder = join(tmpdir(), name);
    for (const server of serversOf(folder)) end(server);
    remove(folder);
  }
}

/** IDs of the processes whose data directory is under `folder`. Empty on systems without /proc. */
export function serversOf(folder: string): number[] {
  let entries: string[];
  try {
    entries = readdirSync('/proc');
  } catch {
    return [];
  }
  return entries.filter((e) => /^\d+$/.test(e) && commandLine(e).includes(`--data-dir=${folder}/`)).map(Number);
}

function commandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}
