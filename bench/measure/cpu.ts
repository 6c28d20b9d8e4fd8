// CPU time of processes and of the whole machine, from /proc.

import { readdirSync, readFileSync } from 'node:fs';

/** The unit of times in /proc: 100 ticks per second on all common Linux builds. */
const TICK_US = 10_000;

/** User and system CPU time of a process in µs; 0 if the process has exited. */
export function processCpuUs(pid: number): number {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The process name in parentheses may contain spaces, so fields are counted from after it.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return (Number(fields[11]) + Number(fields[12])) * TICK_US;
  } catch {
    return 0;
  }
}

/** CPU time in µs of each living thread of a process, by thread ID. The kernel does not round these. */
export function threadsCpuUs(pid: number): Map<string, number> {
  const threads = new Map<string, number>();
  try {
    for (const id of readdirSync(`/proc/${pid}/task`))
      threads.set(id, Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'latin1'), 10) / 1_000);
  } catch {
    // A thread or the process has just exited.
  }
  return threads;
}

/** CPU time of this process in µs, including child processes that have exited and been reaped. */
function ownCpuUs(): number {
  const stat = readFileSync('/proc/self/stat', 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return [11, 12, 13, 14].reduce((sum, i) => sum + Number(fields[i]), 0) * TICK_US;
}

const machineTicks = (): number[] =>
  readFileSync('/proc/stat', 'latin1').split('\n', 1)[0]?.trim().split(/\s+/).slice(1).map(Number) ?? [];

/** Steal time in µs: how long the virtual machine's CPUs were runnable but not scheduled by the host. */
export const stolenUs = (): number => (machineTicks()[7] ?? 0) * TICK_US;

/** CPU time of all processes on the machine plus steal time, in µs. */
export function machineCpuUs(): number {
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0, steal = 0] = machineTicks();
  // Interrupt time is included because interrupts handled for the measured processes are also charged to those
  // processes.
  return (user + nice + system + irq + softirq + steal) * TICK_US;
}

export interface CpuUse {
  readonly seconds: number;
  /** Total CPU time of the servers, in µs. */
  readonly serversUs: number;
  /** CPU time of the server that used the most, and of the busiest thread of any server, in µs. */
  readonly busiestServerUs: number;
  readonly busiestThreadUs: number;
  /** CPU time of the load generator in µs: this process and `generatorPid`. */
  readonly generatorUs: number;
  /** Cores used by everything other than the servers and the load generator. */
  readonly otherCores: number;
}

/** Starts a measurement and returns a function that ends it. The processes must not restart in between. */
export function measureCpu(pids: readonly number[], generatorPid?: number): () => CpuUse {
  const loadUs = (): number => ownCpuUs() + (generatorPid === undefined ? 0 : processCpuUs(generatorPid));
  const allThreads = (): [string, number][] => pids.flatMap((pid) => [...threadsCpuUs(pid)]);
  const threads = new Map(allThreads());
  // The scale-out benchmark slows `performance.now` down.
  const [servers, own, machine, start] = [pids.map(processCpuUs), loadUs(), machineCpuUs(), process.uptime()];
  return () => {
    const seconds = process.uptime() - start;
    const used = pids.map((pid, i) => processCpuUs(pid) - (servers[i] as number));
    const serversUs = used.reduce((total, us) => total + us, 0);
    const busiest = {
      busiestServerUs: Math.max(0, ...used),
      busiestThreadUs: Math.max(0, ...allThreads().map(([id, us]) => us - (threads.get(id) ?? 0))),
    };
    const generatorUs = loadUs() - own;
    const otherUs = machineCpuUs() - machine - serversUs - generatorUs;
    return { seconds, serversUs, ...busiest, generatorUs, otherCores: Math.max(0, otherUs / 1e6 / seconds) };
  };
}

/**
 * Resident memory of a process in bytes. `VmHWM` selects its peak, `RssFile` the file-backed part, which the kernel
 * can reclaim, and `RssAnon` the anonymous part.
 */
export function residentBytes(pid: number, kind: 'VmRSS' | 'VmHWM' | 'RssFile' | 'RssAnon' = 'VmRSS'): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return Number(new RegExp(`^${kind}:\\s+(\\d+) kB`, 'm').exec(status)?.[1] ?? 0) * 1_024;
}
