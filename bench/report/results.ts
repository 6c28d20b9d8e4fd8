// The results of a run, as they are saved in JSON.

import { availableParallelism } from 'node:os';
import { describeBuild } from '../clusters/build.js';
import type { Measurement } from '../measure/result-table.js';
import type { OperationResult } from '../operations/measure-operations.js';
import type { Size } from '../operations/operation.js';
import { type Failure, isFailure } from '../operations/run-scenario.js';
import type { BigMember, BigMemberData } from '../parts/big-member.js';
import type { DiskUse } from '../parts/disk-use.js';
import type { DeletionDelays } from '../parts/mass-deletion.js';

export interface Run {
  readonly date: string;
  readonly cores: number;
  readonly node: string;
  /** Identifies the server's code. Results of 0.3.0 and earlier may lack it. */
  readonly build?: string;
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

export interface OperationResults extends Conditions, Size {
  readonly operations: readonly OperationResult[];
}

/** A part with one set of figures for each server. */
export interface ServerResults<T> extends Conditions {
  readonly outcomes: Record<string, T | Failure>;
}

/** The parts that `--parts main` selects. */
export const MAIN_PARTS = ['small', 'large', 'kubernetes', 'failover'] as const;
export const ROW_PARTS = [...MAIN_PARTS, 'production', 'variants', 'more'] as const;
export type RowPart = (typeof ROW_PARTS)[number];

export interface Parts extends Record<RowPart, RowResults> {
  readonly production: ProductionResults;
  readonly operations: OperationResults;
  readonly 'hard-cases': Omit<OperationResults, 'valueBytes'>;
  readonly deletion: ServerResults<DeletionDelays>;
  readonly disk: ServerResults<DiskUse>;
  readonly 'big-member': Pick<ServerResults<BigMember>, 'run' | 'runs' | 'outcomes'> & BigMemberData;
}

/** The parts that have been measured. */
export type Comparison = Partial<Parts>;

/** Such a row measures latency. Its throughput says nothing, and most of its CPU time does not depend on the requests. */
export const hasFixedRate = ({ name }: RowOutcomes): boolean => ['watch', 'go-fan-out', 'gap'].includes(name);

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
