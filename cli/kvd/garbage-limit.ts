// Keeps uncollected garbage within what a member's load needs, and within its memory limit. V8 lets 64 MiB of dead buffers
// and more accumulate whatever the limit, and its heap limit cannot be changed once the process runs.

import { setFlagsFromString } from 'node:v8';
import { SLAB_BYTES } from '../../proto/buffers.js';
import { EventLoop } from '../../src/runtime/event-loop.js';
import type { Workload } from '../../src/runtime/ports.js';
import { LoadAllowance, SAMPLE_MS } from './load-allowance.js';
import { FULL_BYTES } from './memory-limit.js';
import { V8Heap } from './v8-heap.js';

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

/** Returns a function that collects garbage if it exceeds `garbageBytesMax`. */
function limitCheck(heap: V8Heap, limitBytes: number): () => void {
  let liveBytes = heap.usedBytes();
  return () => {
    const bytes = heap.usedBytes();
    liveBytes = Math.min(liveBytes, bytes);
    // The resident size costs a system call.
    if (bytes - liveBytes < GARBAGE_PART.least * limitBytes) return;
    const residentBytes = process.memoryUsage.rss();
    const allowedBytes = garbageBytesMax(residentBytes, limitBytes);
    if (bytes - liveBytes < allowedBytes) return;
    // This is much cheaper, and often enough.
    heap.collectYoung();
    if (heap.usedBytes() - liveBytes < 0.75 * allowedBytes) return;
    heap.collect(isNearLimit(residentBytes, limitBytes));
    liveBytes = heap.usedBytes();
  };
}

/** Lasts as long as the process runs. */
export function limitGarbage(limitBytes: number, workload: Pick<Workload, 'busy'> = new EventLoop()): void {
  const heap = new V8Heap();
  const allowance = new LoadAllowance(heap);
  const isSmall = limitBytes < FULL_BYTES;
  const youngBytesMax = isSmall ? YOUNG_PART * limitBytes : Number.POSITIVE_INFINITY;
  const limitYoung = (): void =>
    heap.letYoungGrow(2 * heap.youngBytes() <= Math.min(youngBytesMax, allowance.youngBytes));
  setInterval(() => {
    allowance.sample(workload.busy);
    limitYoung();
  }, SAMPLE_MS).unref();
  if (!isSmall) return;
  // Each small buffer that is still in use retains a slab of this size, which no budget counts.
  Buffer.poolSize = SLAB_BYTES;
  // Otherwise dead buffers would still count after a collection.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  const checkLimit = limitCheck(heap, limitBytes);
  setInterval(() => {
    limitYoung();
    checkLimit();
  }, CHECK_MS).unref();
}
