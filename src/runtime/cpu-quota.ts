// Reads this process's CPU quota, which is often less than one core in a container or a service. It comes from Linux's
// cgroup files: cpu.max in version 2, cpu.cfs_quota_us and cpu.cfs_period_us in version 1.

import { readFileSync } from 'node:fs';

type Read = (path: string) => string;

const ROOT = '/sys/fs/cgroup';

/** The quota as a fraction of one core, at most 1. Returns 1 if no limit is found. */
export function processorShare(read: Read = (path) => readFileSync(path, 'utf8')): number {
  const textOf = (path: string): string => {
    try {
      return read(path);
    } catch {
      return '';
    }
  };
  const groups = textOf('/proc/self/cgroup');
  // In a container the process's own cgroup may be mounted as the root.
  const own = (line: RegExp): string[] => [...new Set([line.exec(groups)?.[1] ?? '', ''])];
  const limits = [
    ...own(/^0::\/(.*)$/m).map((group) => textOf(`${ROOT}/${group}/cpu.max`)),
    ...own(/^\d+:(?:.*,)?cpu(?:,.*)?:\/(.*)$/m).map((group) =>
      ['quota', 'period'].map((what) => textOf(`${ROOT}/cpu/${group}/cpu.cfs_${what}_us`)).join(' '),
    ),
  ];
  // A quota of "max" or -1 means no limit.
  const shares = limits
    .map((text) => text.trim().split(/\s+/).map(Number))
    .map(([quota = 0, period = 0]) => quota / period);
  return Math.min(1, ...shares.filter((share) => share > 0));
}
