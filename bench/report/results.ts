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

/** The circumstances of one part of the comparison. The parts can be measured on different days. */
export interface Conditions {
  readonly run: Run;
  /** The version of etcd. */
  readonly etcd: string;
  /** How etcd was built, if that differs from its release. */
  readonly etcdBuild?: string | undefined;
  readonly keys: number;
}

export interface RowResults extends Conditions {
  readonly seconds: number;
  readonly warmUp: number;
  /** The figures are the medians of this many runs. */
  readonly runs: number;
  readonly rows: readonly RowOutcomes[];
}

export interface OperationResults extends Conditions, Size {
  readonly operations: readonly OperationResult[];
}

export interface Comparison {
  /** The rows that the README and the chart show. */
  readonly main: RowResults;
  readonly more: RowResults;
  readonly operations: OperationResults;
}

export const PARTS = ['main', 'more', 'operations'] as const satisfies readonly (keyof Comparison)[];

/** In etcd 3.4, these rows mostly measure the copying of its read buffer; docs/benchmarks.md explains it. */
const SLOW_IN_ETCD_3_4 = ['get64', 'cas64'];

export const isEtcd34 = ({ etcd }: Conditions): boolean => etcd.startsWith('3.4.');

/** The main rows, without those whose ratio would mislead a reader who sees only the README or the chart. */
export const headlineRows = (main: RowResults): readonly RowOutcomes[] =>
  main.rows.filter(({ name }) => !(isEtcd34(main) && SLOW_IN_ETCD_3_4.includes(name)));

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
