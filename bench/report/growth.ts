// How much the cost of an operation may grow with the number of keys.

import type { OperationResult } from '../operations/measure-operations.js';
import { figuresOf } from './results.js';

export const SCALING_FACTOR = 10;
export const GROWTH_MAX = 13;
/** A smaller cost counts as this much. One garbage collection or heartbeat would otherwise decide the ratio. */
const CPU_SECONDS_MIN = 0.02;

/** The ratio of the CPU times at the two sizes; undefined if a measurement failed. */
export function growthOf({ outcomes }: OperationResult): { ratio: number | undefined; isMet: boolean } {
  const [small, large] = [figuresOf(outcomes, 'small'), figuresOf(outcomes, 'large')];
  if (small === undefined || large === undefined) return { ratio: undefined, isMet: false };
  const ratio = Math.max(CPU_SECONDS_MIN, large.cpuSeconds) / Math.max(CPU_SECONDS_MIN, small.cpuSeconds);
  return { ratio, isMet: ratio <= GROWTH_MAX };
}
