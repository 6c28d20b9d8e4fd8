// Lets a seed run with fewer lanes. The takeovers of lanes that no cell uses would otherwise take half of its time.

import { LANES } from '../../../../src/client/recipes/ownership/lanes.js';

/** `count` is a power of two. The lanes are those of the whole process, so no other seed may run meanwhile. */
export async function withLanes<T>(count: number, run: () => Promise<T>): Promise<T> {
  const lanes = LANES as string[];
  const removed = lanes.splice(count);
  try {
    return await run();
  } finally {
    lanes.push(...removed);
  }
}
