// Computes each member's rates and current values from two samples of its metrics.

import type { Counters, Sample } from './sample.js';

export interface MemberRow {
  readonly member: string;
  readonly up: boolean;
  /** Number of partitions that the member leads, including the system group; 1 or 0 for etcd. */
  readonly leads: number;
  /** CPU usage as a percentage of one core. */
  readonly cpuPercent: number;
  readonly memoryMb: number;
  /** RPCs completed per second. */
  readonly requests: number;
  /** Puts and deletes applied per second, including those that were sent to other members. */
  readonly changes: number;
  /** Mean duration of a WAL fsync, in milliseconds. */
  readonly fsyncMs: number;
  readonly watchers: number;
  readonly leases: number;
}

/** The metrics for the number of leases: Hexkeep's, then etcd's. */
const LEASES = ['hexkeep_leases', 'etcd_debugging_lease_granted_total'];

const first = (counters: Counters, names: readonly string[]): number => {
  const name = names.find((one) => counters?.has(one) === true);
  return name === undefined ? 0 : (counters?.get(name) ?? 0);
};

/** Returns one row per member. `partitions` is empty for etcd. */
export function memberRows(
  before: Sample,
  after: Sample,
  partitions: readonly { readonly leader: string }[],
): MemberRow[] {
  const seconds = Math.max(1e-3, (after.atMs - before.atMs) / 1_000);
  return after.members.map(({ name, counters }) => {
    const earlier = before.members.find((member) => member.name === name)?.counters;
    const value = (metric: string): number => counters?.get(metric) ?? 0;
    // A restarted member's counters begin again at 0, so a negative difference counts as 0.
    const increase = (metric: string): number => Math.max(0, value(metric) - (earlier?.get(metric) ?? value(metric)));
    const synced = increase('etcd_disk_wal_fsync_duration_seconds_count');
    return {
      member: name,
      up: counters !== undefined,
      leads:
        partitions.length === 0
          ? value('etcd_server_is_leader')
          : partitions.filter(({ leader }) => leader === name).length,
      cpuPercent: (100 * increase('process_cpu_seconds_total')) / seconds,
      memoryMb: value('process_resident_memory_bytes') / 2 ** 20,
      requests: increase('grpc_server_handled_total') / seconds,
      changes: (increase('etcd_mvcc_put_total') + increase('etcd_mvcc_delete_total')) / seconds,
      fsyncMs: synced === 0 ? 0 : (1_000 * increase('etcd_disk_wal_fsync_duration_seconds_sum')) / synced,
      watchers: value('etcd_debugging_mvcc_watcher_total'),
      leases: first(counters, LEASES),
    };
  });
}

/** Counts changes by key prefix. The prefix ends at the first `/` that is not the key's first character. */
export class Prefixes {
  #counts = new Map<string, number>();
  #sinceMs: number;

  constructor(nowMs: number) {
    this.#sinceMs = nowMs;
  }

  add(key: string): void {
    const end = key.indexOf('/', 1);
    const prefix = end === -1 ? key : key.slice(0, end + 1);
    this.#counts.set(prefix, (this.#counts.get(prefix) ?? 0) + 1);
  }

  /** Returns the `most` busiest prefixes since the last call, with their changes per second. */
  take(nowMs: number, most: number): readonly (readonly [prefix: string, rate: number])[] {
    const seconds = Math.max(1e-3, (nowMs - this.#sinceMs) / 1_000);
    const rates = [...this.#counts].map(([prefix, count]) => [prefix, count / seconds] as const);
    this.#counts = new Map();
    this.#sinceMs = nowMs;
    return rates.sort(([, a], [, b]) => b - a).slice(0, most);
  }
}
