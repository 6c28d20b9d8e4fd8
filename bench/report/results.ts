// The results of a run, as they are saved in JSON.

import { availableParallelism } from 'node:os';
import { describeBuild } from '../clusters/build.js';
import type { Measurement } from '../measure/result-table.js';
import type { OperationResult } from '../operations/measure-operations.js';
import { type Failure, isFailure } from '../operations/run-scenario.js';
import type { DiskUse } from '../parts/disk-use.js';

export interface Run {
  readonly date: string;
  readonly cores: number;
  readonly node: string;
  /** Identifies the server's code. */
  readonly build: string;
}

export const describeRun = (): Run => ({
  date: new Date().toISOString().slice(0, 10),
  cores: availableParallelism(),
  node: process.versions.node,
  build: describeBuild(),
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
  /** The figures are the medians of this many runs. */
  readonly runs: number;
}

export interface RowResults extends Conditions {
  readonly seconds: number;
  readonly warmUp: number;
  readonly rows: readonly RowOutcomes[];
}

export interface ProductionResults extends RowResults {
  /** The version of etcd's Go client. */
  readonly client: string;
  readonly connections: number;
}

export interface OperationResults extends Conditions {
  readonly operations: readonly OperationResult[];
}

/** A part with one set of figures for each server. */
export interface ServerResults<T> extends Conditions {
  readonly outcomes: Record<string, T | Failure>;
}

export type RowPart = 'small' | 'failover' | 'production' | 'variants';

export interface Parts extends Record<RowPart, RowResults> {
  readonly production: ProductionResults;
  readonly 'hard-cases': OperationResults;
  readonly disk: ServerResults<DiskUse>;
}

/** The parts that have been measured. */
export type Comparison = Partial<Parts>;

/** Such a row measures latency. Its throughput says nothing, and most of its CPU time does not depend on the requests. */
export const hasFixedRate = ({ name }: RowOutcomes): boolean => ['watch', 'go-fan-out', 'gap'].includes(name);

/** Returns the figures of one outcome, or undefined if it failed or is missing. */
export function figuresOf<T extends object>(outcomes: Record<string, T | Failure>, name: string): T | undefined {
  const outcome = outcomes[name];
  return outcome === undefined || isFailure(outcome) ? undefined : outcome;
}
