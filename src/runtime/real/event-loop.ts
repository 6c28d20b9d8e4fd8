// How much this process has to do.

import { readFileSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import type { Workload } from '../ports.js';
import { processorShare } from './processor-share.js';

const BUSY_FOR_MS = 1_000;

/** Of all threads. */
function processMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Of this thread alone, where the system tells: others compile, and merge tables, whatever is asked of the server. */
function threadMs(): number {
  try {
    return Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'latin1'), 10) / 1e6 || processMs();
  } catch {
    return processMs();
  }
}

/**
 * Measured anew by who asks after a second or more. On a crowded machine an event loop that waits for the processor looks
 * busy, too: so no more counts than it has had of that.
 */
export class EventLoop implements Workload {
  #since = performance.eventLoopUtilization();
  #cpuMs = { process: processMs(), thread: threadMs() };
  #sinceMs = performance.now();
  #busy = 0;

  get busy(): number {
    const nowMs = performance.now();
    if (nowMs - this.#sinceMs < BUSY_FOR_MS) return this.#busy;
    // Limits change while a process runs: those of a service, or of a container.
    const share = processorShare();
    const now = performance.eventLoopUtilization();
    const cpuMs = { process: processMs(), thread: threadMs() };
    const worked = (who: keyof typeof cpuMs): number => (cpuMs[who] - this.#cpuMs[who]) / (nowMs - this.#sinceMs);
    const { utilization } = performance.eventLoopUtilization(now, this.#since);
    // Where the processor is limited the event loop has what other threads leave, and what it may not use it does not have.
    this.#busy = share < 1 ? Math.min(1, worked('process') / share) : Math.min(worked('thread'), utilization);
    this.#cpuMs = cpuMs;
    this.#since = now;
    this.#sinceMs = nowMs;
    return this.#busy;
  }
}
