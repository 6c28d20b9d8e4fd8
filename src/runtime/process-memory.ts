// How much memory this process may use.

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { ProcessMemory } from './ports.js';

let limitBytes: number | undefined;

/** Replaces the limit that the operating system reports. */
export function setMemoryLimit(bytes: number): void {
  limitBytes = bytes;
}

/** Without a cgroup limit, Node reports 0, undefined or a number beyond the machine's memory, depending on its version. */
export const processMemory = (): ProcessMemory => ({
  totalBytes: limitBytes ?? Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY),
  heapBytes: getHeapStatistics().heap_size_limit,
});
