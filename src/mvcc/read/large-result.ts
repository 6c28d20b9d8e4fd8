import { limits } from '../../limits.js';
import type { ProcessMemory } from '../../runtime/ports.js';

/** Memory for a result that cannot be split: the events of one revision. */
export const largeResultBytesMax = (memory: ProcessMemory | undefined): number =>
  memory === undefined ? limits.memoryBudgetBytesDefaultMax : Math.min(memory.heapBytes, memory.totalBytes) / 4;
