// What holds up every put, whatever the servers do: a host that takes processors away, and a disk that stands still.

import { stolenUs } from './cpu.js';

/** Of a virtual machine. */
export class Host {
  #lastUs = stolenUs();
  /** In each second. */
  readonly #cores: number[] = [];

  constructor() {
    setInterval(() => {
      const us = stolenUs();
      this.#cores.push((us - this.#lastUs) / 1e6);
      this.#lastUs = us;
    }, 1_000).unref();
  }

  /** Since the last call. */
  take(): string {
    const cores = this.#cores.splice(0);
    const mean = cores.reduce((sum, one) => sum + one, 0) / Math.max(1, cores.length);
    return `${mean.toFixed(2)} cores (${Math.max(0, ...cores).toFixed(2)} in its worst second)`;
  }
}

/** A bound of the members' histogram. */
const SLOW_SECONDS = 0.128;

/** As the members' logs find it. */
export class Disk {
  readonly #endpoints: readonly string[];
  #slow = 0;

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
  }

  /** Writes of all members that took more than 128 ms, since the last call. */
  async take(): Promise<number> {
    const before = this.#slow;
    this.#slow = 0;
    for (const endpoint of this.#endpoints) {
      const text = await (await fetch(`http://${endpoint}/metrics`)).text();
      this.#slow += writesUpTo(text, '+Inf') - writesUpTo(text, String(SLOW_SECONDS));
    }
    return this.#slow - before;
  }
}

function writesUpTo(metrics: string, seconds: string): number {
  const name = `etcd_disk_wal_fsync_duration_seconds_bucket{le="${seconds}"} `;
  const line = metrics.split('\n').find((one) => one.startsWith(name));
  if (line === undefined) throw new Error(`the metrics have no ${name}`);
  return Number(line.slice(name.length));
}
