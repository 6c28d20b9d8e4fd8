// The results of a run, as they are saved in JSON.

import { availableParallelism } from 'node:os';
import type { Measurement } from '../measure/result-table.js';
import type { OperationResult } from '../operations/measure-operations.js';
import type { Size } from '../operations/operation.js';
import { type Failure, isFailure } from '../operations/run-scenario.js';

export interface Run {
  readonly date: string;
  readonly cores: number;
  readonly node: string;
}

export const describeRun = (): Run => ({
  date: new Date().toISOString().slice(0, 10),
  cores: availableParallelism(),
  node: process.versions.node,
});

export interface RowOutcomes {
  readonly name: string;
  readonly title: string;
  /** Outcomes by server name. */
  readonly outcomes: Record<string, Measurement | Failure>;
}

export interface Comparison extends Size {
  readonly run: Run;
  /** The version of etcd. */
  readonly etcd: string;
  readonly seconds: number;
  readonly warmUp: number;
  readonly rows: readonly RowOutcomes[];
  readonly operations: readonly OperationResult[];
}

export interface Scaling {
  readonly run: Run;
  /** The smaller size. */
  readonly keys: number;
  readonly members: number;
  readonly isEncrypted: boolean;
  /** Their outcomes are named `small` and `large`. */
  readonly operations: readonly OperationResult[];
  readonly heap: { readonly keys: number; readonly heapMiB: number; readonly operations: readonly OperationResult[] };
}

/** Returns the figures of one outcome, or undefined if it failed or is missing. */
export function figuresOf<T extends object>(outcomes: Record<string, T | Failure>, name: string): T | undefined {
  const outcome = outcomes[name];
  return outcome === undefined || isFailure(outcome) ? undefined : outcome;
}
