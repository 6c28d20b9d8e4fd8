// Keeps uncollected garbage within a member's memory limit. V8 lets 64 MiB of dead buffers and more accumulate whatever
// the limit, and its heap limit cannot be changed once the process runs.

import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { SLAB_BYTES } from '../../proto/buffers.js';
import { setUnlessGiven } from './v8-flags.js';

const CHECK_MS = 10;
/**
 * The fractions of the memory limit by which the heap and the buffers may grow between two collections. The smaller one
 * applies near the limit, where the allocator's fragmentation has used up the margin.
 */
const GARBAGE_PART = { usual: 1 / 10, least: 1 / 24 };
/** The fraction of the memory limit up to which the young generation may grow. */
const YOUNG_PART = 1 / 16;

const isNearLimit = (residentBytes: number, limitBytes: number): boolean => residentBytes >= 0.8 * limitBytes;

/** The garbage that may accumulate at a resident size, which includes about 50 MiB of Node's code. */
function garbageBytesMax(residentBytes: number, limitBytes: number): number {
  // V8's own collections suffice here. They are incremental, so their pauses are shorter.
  if (residentBytes < limitBytes / 2) return Number.POSITIVE_INFINITY;
  return limitBytes * (isNearLimit(residentBytes, limitBytes) ? GARBAGE_PART.least : GARBAGE_PART.usual);
}

function usedBytes(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}

/**
 * V8 usually compacts only pages that are mostly empty, so over time the heap takes far more memory than its objects.
 * With this flag, a collection also moves a few MiB out of fuller pages, unless V8 has already begun it.
 */
function collectAndCompact(collect: () => void): void {
  setUnlessGiven(['--optimize-for-size']);
  collect();
  setUnlessGiven(['--no-optimize-for-size']);
}

/**
 * Under load, Node.js 24 doubles the young generation up to 128 MiB, and its pages stay resident after a collection.
 * That maximum is fixed at startup, but the growth factor is not.
 */
function youngGrowthFactor(limitBytes: number): number {
  const bytes = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0;
  return 2 * bytes <= YOUNG_PART * limitBytes ? 2 : 1;
}

/** Collects garbage whenever it exceeds `garbageBytesMax`, for as long as the process runs. */
export function limitGarbage(limitBytes: number): void {
  // Each small buffer that is still in use retains a slab of this size, which no budget counts.
  Buffer.poolSize = SLAB_BYTES;
  setFlagsFromString('--expose-gc');
  // Otherwise dead buffers would still count after a collection.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
  let liveBytes = usedBytes();
  let growthFactor = 2;
  setInterval(() => {
    const factor = youngGrowthFactor(limitBytes);
    if (factor !== growthFactor) setUnlessGiven([`--semi-space-growth-factor=${factor}`]);
    growthFactor = factor;
    const bytes = usedBytes();
    liveBytes = Math.min(liveBytes, bytes);
    // The resident size costs a system call.
    if (bytes - liveBytes < GARBAGE_PART.least * limitBytes) return;
    const residentBytes = process.memoryUsage.rss();
    const allowedBytes = garbageBytesMax(residentBytes, limitBytes);
    if (bytes - liveBytes < allowedBytes) return;
    // This is much cheaper, and often enough.
    collect({ type: 'minor' });
    if (usedBytes() - liveBytes < 0.75 * allowedBytes) return;
    if (isNearLimit(residentBytes, limitBytes)) collectAndCompact(collect);
    else collect();
    liveBytes = usedBytes();
  }, CHECK_MS).unref();
}
