// Combines repeated measurements of one operation.

import type { Cost } from '../measure/cost.js';
import { type Failure, isFailure } from './run-scenario.js';

/** The mean times and the highest peaks of one or more runs, or the first failure among them. */
export function meanCost(outcomes: readonly (Cost | Failure)[]): Cost | Failure {
  const failure = outcomes.find(isFailure);
  if (failure !== undefined) return failure;
  const costs = outcomes as readonly Cost[];
  const mean = (of: (cost: Cost) => number): number => costs.reduce((sum, cost) => sum + of(cost), 0) / costs.length;
  const blocks = costs.flatMap(({ blockMs }) => blockMs ?? []);
  return {
    cpuSeconds: mean(({ cpuSeconds }) => cpuSeconds),
    wallSeconds: mean(({ wallSeconds }) => wallSeconds),
    peakBytes: Math.max(...costs.map(({ peakBytes }) => peakBytes)),
    blockMs: blocks.length === 0 ? undefined : Math.max(...blocks),
  };
}
