// How much memory this process may use.

import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { ProcessMemory } from './ports.js';

const ROOT = '/sys/fs/cgroup';

let limitBytes: number | undefined;

/** Replaces the limit that the operating system reports. */
export function setMemoryLimit(bytes: number): void {
  limitBytes = bytes;
}

/**
 * The lowest limit of this process's cgroup and of those above it, or Infinity. `process.constrainedMemory` misses the
 * limit of a systemd slice or an ECS task, and in version 1 it takes a mere reservation for the limit.
 */
export function cgroupLimitBytes(read = (path: string): string => readFileSync(path, 'utf8')): number {
  const textOf = (path: string): string => {
    try {
      return read(path);
    } catch {
      return '';
    }
  };
  const groups = textOf('/proc/self/cgroup');
  // This includes the root, where a container finds its own cgroup.
  const foldersOf = (root: string, line: RegExp): string[] => {
    const names = line.exec(groups)?.[1]?.match(/[^/]+/g) ?? [];
    return [root, ...names.map((_, i) => [root, ...names.slice(0, i + 1)].join('/'))];
  };
  const limits = [
    ...foldersOf(ROOT, /^0::(.*)$/m).flatMap((folder) =>
      ['max', 'high'].map((name) => textOf(`${folder}/memory.${name}`)),
    ),
    ...foldersOf(`${ROOT}/memory`, /^\d+:(?:.*,)?memory(?:,.*)?:(.*)$/m).flatMap((folder) => [
      textOf(`${folder}/memory.limit_in_bytes`),
      // This covers the cgroups above a container, which it cannot see.
      /^hierarchical_memory_limit (\d+)$/m.exec(textOf(`${folder}/memory.stat`))?.[1],
    ]),
  ];
  // "max" means no limit.
  return Math.min(...limits.map(Number).filter((bytes) => bytes > 0));
}

export const processMemory = (): ProcessMemory => ({
  totalBytes: limitBytes ?? Math.min(totalmem(), cgroupLimitBytes()),
  heapBytes: getHeapStatistics().heap_size_limit,
});
