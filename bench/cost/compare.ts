// Decides which counts have risen between two builds, and which functions are responsible.

import { type Costs, type Count, METRICS, type Metric, ROLES, type Role } from './counts.js';

/** Three times the difference between two runs of one build. */
export const RISE_MAX = 0.03;

/**
 * A smaller rise over a whole workload is never a regression. It is noise that does not grow with the work: buffers, for
 * example, come from pools, and a workload may or may not need another one. This matters only for small counts.
 */
export const NOISE: Readonly<Record<Metric, number>> = {
  blocks: 5_000,
  heap: 128 * 1024,
  buffers: 128 * 1024,
  io: 8 * 1024,
};

const FUNCTIONS_MAX = 8;
/** A function is named only if it accounts for this fraction of the rise. */
const SHARE_MIN = 0.05;

/** A count per operation in both builds. */
export interface Pair {
  readonly before: number;
  readonly after: number;
}

export interface FunctionChange extends Pair {
  readonly name: string;
}

export interface Change extends Pair {
  readonly workload: string;
  readonly unit: string;
  readonly role: Role;
  readonly metric: Metric;
  readonly isRegression: boolean;
  /** The functions whose counts rose most, in descending order; empty unless this is a regression. */
  readonly dearer: readonly FunctionChange[];
}

const riseOf = ({ before, after }: Pair): number => after - before;

export function dearerFunctions(base: Count, changed: Count, operations: number): FunctionChange[] {
  const riseMin = (SHARE_MIN * (changed.total - base.total)) / operations;
  return [...changed.byFunction]
    .map(([name, count]) => ({
      name,
      before: (base.byFunction.get(name) ?? 0) / operations,
      after: count / operations,
    }))
    .filter((change) => riseOf(change) >= riseMin)
    .sort((a, b) => riseOf(b) - riseOf(a))
    .slice(0, FUNCTIONS_MAX);
}

function compareCount(metric: Metric, base: Count, changed: Count, operations: number) {
  const isRegression = changed.total - base.total > Math.max(RISE_MAX * base.total, NOISE[metric]);
  return {
    before: base.total / operations,
    after: changed.total / operations,
    isRegression,
    dearer: isRegression ? dearerFunctions(base, changed, operations) : [],
  };
}

/** Returns a change for each workload, role and metric. Throws unless both builds did the same work. */
export function compare(base: Costs, changed: Costs): Change[] {
  return [...new Set([...base.keys(), ...changed.keys()])].flatMap((workload) => {
    const [before, after] = [base.get(workload), changed.get(workload)];
    if (before === undefined || before.operations !== after?.operations)
      throw new Error(`the builds did not run the same operations in the workload "${workload}"`);
    const { unit, operations } = before;
    return ROLES.flatMap((role) =>
      METRICS.map((metric) => ({
        workload,
        unit,
        role,
        metric,
        ...compareCount(metric, before[role][metric], after[role][metric], operations),
      })),
    );
  });
}
