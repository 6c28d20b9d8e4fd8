import type { History } from '../history/types.js';

export interface Anomaly {
  /** `nonlinearizable`, `G1a`, `lost-write`, … */
  readonly name: string;
  /** One sentence saying what happened and why it is wrong. */
  readonly message: string;
  /** Invocation indexes of a minimal set of operations that demonstrate the anomaly, in order. */
  readonly operations: readonly number[];
}

export interface Verdict {
  readonly checker: string;
  /** `unknown` means that the checker ran out of budget, which does not count as a pass. */
  readonly valid: true | false | 'unknown';
  /** Empty if and only if the history is valid. For `unknown`, the entries state the budget. */
  readonly anomalies: readonly Anomaly[];
  /** Numbers for the report: operations checked, keys, worst lateness in ms, … */
  readonly stats: Readonly<Record<string, number>>;
}

/** Checks the whole history of one workload. Must be pure and deterministic. */
export type Checker = (history: History) => Verdict;

/** How many anomalies a verdict lists at most; further ones are counted in `stats.anomalies`. */
export const ANOMALIES_MAX = 10;
