// Samples the members' memory all the time, because a container ends a member at its peak. It also notes when the
// processes were starved of CPU. All times are those of the wall clock, as in the members' logs.

import type { RealCluster } from '../cluster.js';
import { waitedMs } from '../standstill.js';
import { heldMiB } from './proc.js';

const SAMPLE_MS = 20;
/** As in `npm run suite -- memory`. A container also charges a member for its code and its sockets. */
const LIMIT_PERCENT = 95;

export interface Second {
  readonly atMs: number;
  /** The peak of each member that was running. */
  readonly memoryMiB: Record<string, number>;
  /** By process, the time in which it waited for a CPU. `clock` is how long the sampling was overdue. */
  readonly starvedMs: Record<string, number>;
}

export class Monitor {
  readonly #cluster: Pick<RealCluster, 'names' | 'pid'>;
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_MS).unref();
  readonly #waitedMs = new Map<number, number>();
  #seconds: Second[] = [];
  #sampledMs = Date.now();

  constructor(cluster: Pick<RealCluster, 'names' | 'pid'>) {
    this.#cluster = cluster;
  }

  #secondOf(ms: number): Second {
    const atMs = ms - (ms % 1_000);
    if (this.#seconds.at(-1)?.atMs !== atMs) this.#seconds.push({ atMs, memoryMiB: {}, starvedMs: {} });
    return this.#seconds.at(-1) as Second;
  }

  #sample(): void {
    const nowMs = Date.now();
    const add = ({ starvedMs }: Second, name: string, ms: number): void => {
      starvedMs[name] = (starvedMs[name] ?? 0) + ms;
    };
    // The clients run in this process, so they stood still as well.
    for (let ms = this.#sampledMs + 2 * SAMPLE_MS; ms < nowMs; ms += SAMPLE_MS)
      add(this.#secondOf(ms), 'clock', SAMPLE_MS);
    this.#sampledMs = nowMs;
    const second = this.#secondOf(nowMs);
    const noteWait = (name: string, pid: number): void => {
      const beforeMs = this.#waitedMs.get(pid);
      const totalMs = Math.round(waitedMs(pid) ?? beforeMs ?? 0);
      add(second, name, Math.max(0, totalMs - (beforeMs ?? totalMs)));
      this.#waitedMs.set(pid, totalMs);
    };
    noteWait('clients', process.pid);
    for (const name of this.#cluster.names) {
      const pid = this.#cluster.pid(name);
      if (pid === undefined) continue;
      second.memoryMiB[name] = Math.max(second.memoryMiB[name] ?? 0, Math.round(heldMiB(pid)));
      noteWait(name, pid);
    }
  }

  /** Returns the seconds since the last call. */
  take(): Second[] {
    return this.#seconds.splice(0);
  }

  close(): void {
    clearInterval(this.#timer);
  }
}

/** Any process may be needed for progress, so the longest wait of each second counts. */
export function starvedMs(seconds: readonly Second[], fromMs: number, toMs: number): number {
  return seconds.reduce((sum, second) => {
    const overlapMs = Math.max(0, Math.min(toMs, second.atMs + 1_000) - Math.max(fromMs, second.atMs));
    return sum + overlapMs * Math.min(1, Math.max(0, ...Object.values(second.starvedMs)) / 1_000);
  }, 0);
}

export interface Memory {
  readonly peaksMiB: Readonly<Record<string, number>>;
  readonly boundMiB: number;
  readonly violations: readonly string[];
}

export function memory(seconds: readonly Second[], members: readonly string[], limitMiB: number): Memory {
  const boundMiB = Math.floor((limitMiB * LIMIT_PERCENT) / 100);
  const peaksMiB: Record<string, number> = {};
  const violations: string[] = [];
  for (const member of members) {
    const series = seconds.map(({ memoryMiB }) => memoryMiB[member] ?? 0);
    const peak = Math.max(0, ...series);
    peaksMiB[member] = peak;
    if (peak <= boundMiB) continue;
    const time = new Date((seconds[series.indexOf(peak)] as Second).atMs).toISOString();
    violations.push(
      `${member} held ${peak} MiB at ${time}; the bound is ${boundMiB} MiB, ${LIMIT_PERCENT}% of its memory limit`,
    );
  }
  return { peaksMiB, boundMiB, violations };
}
