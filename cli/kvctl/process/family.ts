// Tracks a process and its descendants through Linux's /proc. On other systems only the process itself is tracked.

import { closeSync, constants, openSync, readdirSync, readFileSync } from 'node:fs';
import { pause } from '../../../src/timer.js';

interface Stat {
  readonly parent: number;
  readonly group: number;
  /** The foreground process group of the process's terminal; -1 without a terminal. */
  readonly foreground: number;
  /** Start time. PIDs are reused, so only the PID and start time together identify a process. */
  readonly started: string;
  readonly isKernelThread: boolean;
}

const PF_KTHREAD = 0x200000;
const POLL_MS = 50;

/** Reads /proc/PID/stat. Returns undefined if the process has exited. */
export function statOf(pid: number | 'self'): Stat | undefined {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    return undefined;
  }
  // Parse the fields after the command name, which is in parentheses and may itself contain parentheses (see proc(5)).
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [state = '', parent, group, , , foreground, flags] = fields;
  if ('ZX'.includes(state)) return undefined;
  return {
    parent: Number(parent),
    group: Number(group),
    foreground: Number(foreground),
    started: fields[19] ?? '',
    isKernelThread: (Number(flags) & PF_KTHREAD) !== 0,
  };
}

/** Returns a field of a file in Linux's /proc, or '0' if there is none. */
export function procField(path: string, name: string): string {
  try {
    return new RegExp(`^${name}:\\s*(\\w+)`, 'm').exec(readFileSync(`/proc/${path}`, 'latin1'))?.[1] ?? '0';
  } catch {
    return '0';
  }
}

export function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}

/** Whether this process is in the terminal's foreground group, in which case its children receive Ctrl-C directly. */
export function isInForeground(): boolean {
  const own = statOf('self');
  return own === undefined ? process.stdin.isTTY : own.foreground === own.group;
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

export class Family {
  readonly #root: number;
  /** Start times of the known processes, by PID. Includes descendants whose parent has exited. */
  readonly #known = new Map<number, string>();

  /** `known` is what another process has found out about the family. */
  constructor(root: number, known: readonly string[] = []) {
    this.#root = root;
    for (const [pid, started = ''] of known.map((word) => word.split(':'))) this.#known.set(Number(pid), started);
  }

  /** The processes that ran at the last signal or check, each as `PID:START`. */
  get known(): readonly string[] {
    return [...this.#known].map(([pid, started]) => `${pid}:${started}`);
  }

  /** Returns the PIDs of the root process and its descendants that are still running. */
  #members(): readonly number[] {
    const all = new Map<number, Stat>();
    for (const name of procNames()) {
      const stat = statOf(Number(name));
      if (stat !== undefined) all.set(Number(name), stat);
    }
    if (all.size === 0) return isAlive(this.#root) ? [this.#root] : [];
    const root = all.get(this.#root);
    if (root !== undefined && this.#known.size === 0) this.#known.set(this.#root, root.started);
    for (const [pid, started] of this.#known) if (all.get(pid)?.started !== started) this.#known.delete(pid);
    // Iterating a Map also visits entries added meanwhile, so this finds descendants at every depth.
    for (const [pid] of this.#known)
      for (const [child, { parent, started }] of all) if (parent === pid) this.#known.set(child, started);
    return [...this.#known.keys()];
  }

  /** Resolves when all have exited. Those that still run after `killAfterMs` get SIGKILL. */
  async exited(killAfterMs: number): Promise<void> {
    const killAtMs = performance.now() + killAfterMs;
    while (this.#members().length > 0) {
      if (performance.now() >= killAtMs) this.signal('SIGKILL');
      await pause(POLL_MS);
    }
  }

  signal(...signals: readonly NodeJS.Signals[]): void {
    for (const pid of this.#members()) {
      for (const signal of signals) {
        try {
          process.kill(pid, signal);
        } catch {
          // The process has already exited.
        }
      }
    }
  }
}

function procNames(): readonly string[] {
  try {
    return readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  } catch {
    return [];
  }
}
