// Compact summaries of runs, for aggregating thousands of seeds.

import type { RunResult } from '../report/types.js';

export interface FoundAnomaly {
  readonly seed: number;
  readonly workload: string;
  readonly checker: string;
  readonly name: string;
  readonly message: string;
}

export interface SeedSummary {
  readonly seed: number;
  readonly valid: boolean;
  readonly anomalies: readonly FoundAnomaly[];
  readonly simulatedMs: number;
  readonly realMs: number;
  /** CPU time of the run, which is independent of machine load. Absent if it was not measured. */
  readonly cpuMs?: number;
  /** Operations by workload and outcome. */
  readonly operations: Readonly<Record<string, Readonly<Record<'ok' | 'fail' | 'info', number>>>>;
  /** Number of injected faults, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  /** The features of a whole-cluster run. */
  readonly features?: readonly string[];
}

export function summarize(result: RunResult): SeedSummary {
  const operations: Record<string, Record<'ok' | 'fail' | 'info', number>> = {};
  const anomalies: FoundAnomaly[] = result.failures.map((message) => ({
    seed: result.seed,
    workload: '',
    checker: 'cluster',
    name: 'failure',
    message,
  }));
  for (const { name, history, verdicts } of result.workloads) {
    const counts = { ok: 0, fail: 0, info: 0 };
    for (const { type } of history) if (type !== 'invoke') counts[type]++;
    operations[name] = counts;
    for (const { valid, checker, anomalies: found } of verdicts) {
      if (valid === true) continue;
      const unknown = [{ name: 'unknown', message: 'the checker ran out of its budget' }];
      for (const a of found.length > 0 ? found : unknown) {
        anomalies.push({ seed: result.seed, workload: name, checker, name: a.name, message: a.message });
      }
    }
  }
  const faults: Record<string, number> = {};
  for (const { kind } of result.faults) faults[kind] = (faults[kind] ?? 0) + 1;
  const { seed, valid, runMs, realMs } = result;
  return { seed, valid, anomalies, simulatedMs: runMs, realMs, operations, faults };
}

type Counts = Readonly<Record<'ok' | 'fail' | 'info', number>>;

/** Builds the summary of a run that simulates a single component. `name` is the name given to its anomalies. */
export function summaryOf(
  world: string,
  name: string,
  seed: number,
  beginMs: number,
  run: Pick<SeedSummary, 'simulatedMs' | 'faults'> & { readonly problems: readonly string[]; readonly counts?: Counts },
): SeedSummary {
  const { problems, counts, simulatedMs, faults } = run;
  return {
    seed,
    valid: problems.length === 0,
    anomalies: problems.map((message) => ({ seed, workload: world, checker: world, name, message })),
    simulatedMs,
    realMs: performance.now() - beginMs,
    operations: counts === undefined ? {} : { [world]: counts },
    faults,
  };
}

export interface Totals {
  seeds: number;
  failed: number;
  simulatedMs: number;
  /** Sum over all workers. */
  cpuMs: number;
  readonly operations: Record<string, Record<'ok' | 'fail' | 'info', number>>;
  readonly faults: Record<string, number>;
  /** Number of runs with each feature. */
  readonly features: Record<string, number>;
  readonly anomalies: FoundAnomaly[];
}

export const newTotals = (): Totals => ({
  seeds: 0,
  failed: 0,
  simulatedMs: 0,
  cpuMs: 0,
  operations: {},
  faults: {},
  features: {},
  anomalies: [],
});

/** Maximum number of anomalies listed in the totals. */
const LISTED_MAX = 1_000;

export function addTo(totals: Totals, one: SeedSummary): void {
  totals.seeds++;
  if (!one.valid) totals.failed++;
  totals.simulatedMs += one.simulatedMs;
  totals.cpuMs += one.cpuMs ?? one.realMs;
  for (const [kind, count] of Object.entries(one.faults)) totals.faults[kind] = (totals.faults[kind] ?? 0) + count;
  for (const feature of one.features ?? []) totals.features[feature] = (totals.features[feature] ?? 0) + 1;
  for (const [workload, counts] of Object.entries(one.operations)) {
    totals.operations[workload] ??= { ok: 0, fail: 0, info: 0 };
    const sum = totals.operations[workload];
    for (const type of ['ok', 'fail', 'info'] as const) sum[type] += counts[type];
  }
  totals.anomalies.push(...one.anomalies.slice(0, LISTED_MAX - totals.anomalies.length));
}

export const operationsOf = (totals: Pick<SeedSummary, 'operations'>): number =>
  Object.values(totals.operations).reduce((sum, { ok, fail, info }) => sum + ok + fail + info, 0);
