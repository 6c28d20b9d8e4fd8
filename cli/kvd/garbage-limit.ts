// Keeps uncollected garbage within a member's memory limit. V8 lets 64 MiB of dead buffers and more accumulate whatever
// the limit, and its heap limit cannot be changed once the process runs.

import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const CHECK_MS = 10;
/** The fraction of the memory limit by which the heap and the buffers may grow between two full collections. */
const GARBAGE_PART = 1 / 10;
/** Below this fraction of the limit, V8's own collections suffice. They are incremental, so their pauses are shorter. */
const RESIDENT_PART = 1 / 2;

function usedBytes(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}

/** Collects garbage whenever it has grown by a part of `limitBytes`, for as long as the process runs. */
export function limitGarbage(limitBytes: number): void {
  setFlagsFromString('--expose-gc');
  // Otherwise dead buffers would still count after a collection.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
  let liveBytes = usedBytes();
  const hasGrownBy = (part: number): boolean => usedBytes() > liveBytes + part * limitBytes;
  setInterval(() => {
    liveBytes = Math.min(liveBytes, usedBytes());
    if (!hasGrownBy(GARBAGE_PART) || process.memoryUsage.rss() < RESIDENT_PART * limitBytes) return;
    // This is much cheaper, and often enough.
    collect({ type: 'minor' });
    if (!hasGrownBy(GARBAGE_PART * 0.75)) return;
    collect();
    liveBytes = usedBytes();
  }, CHECK_MS).unref();
}
