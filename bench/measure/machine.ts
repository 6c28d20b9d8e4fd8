// Measures causes of latency outside the servers: CPU steal time and disk stalls.

import { stolenUs } from './cpu.js';
import { metricsOf, sum } from './member-metrics.js';

/** Samples the CPU time that the host steals from this virtual machine. */
export class Host {
  #lastUs = stolenUs();
  /** Stolen cores, one sample per second. */
  readonly #cores: number[] = [];

  constructor() {
    setInterval(() => {
      const us = stolenUs();
      this.#cores.push((us - this.#lastUs) / 1e6);
      this.#lastUs = us;
    }, 1_000).unref();
  }

  /** Formats the mean and maximum since the last call, and resets the samples. */
  take(): string {
    const cores = this.#cores.splice(0);
    const mean = cores.reduce((total, one) => total + one, 0) / Math.max(1, cores.length);
    return `${mean.toFixed(2)} cores (${Math.max(0, ...cores).toFixed(2)} in its worst second)`;
  }
}

const WRITES = /^etcd_disk_wal_fsync_duration_seconds_bucket\{le="\+Inf"\} (\S+)$/gm;
const QUICK_WRITES = /^etcd_disk_wal_fsync_duration_seconds_bucket\{le="0\.128"\} (\S+)$/gm;

/** Counts the WAL fsyncs that took more than 128 ms, on all members since they started. */
export async function slowWrites(endpoints: readonly string[]): Promise<number> {
  const all = await metricsOf(endpoints);
  const slow = sum(all, WRITES) - sum(all, QUICK_WRITES);
  if (Number.isNaN(slow)) throw new Error('the metrics have no WAL fsync durations');
  return slow;
}
