// Evaluates scenario outcomes and formats them as a comparison table.

import Table from 'cli-table3';
import type { Outcome } from './run.js';

export interface Comparison {
  readonly scenario: string;
  /** Absent for upgrades, which concern only Hexkeep. */
  readonly etcd?: Outcome;
  readonly hexkeep: Outcome;
}

/**
 * The failure and violations of a run. Hexkeep must have none, so it must pass every step that etcd passes, and a
 * failure of etcd does not excuse the same failure in Hexkeep.
 */
export const problemsOf = ({ failure, violations }: Outcome): string[] =>
  failure === undefined ? [...violations] : [...violations, failure];

function cellOf(outcome: Outcome | undefined): string {
  if (outcome === undefined) return '-';
  const { steps, failure, violations, notes, acknowledged, seconds } = outcome;
  return [
    `${problemsOf(outcome).length === 0 ? 'ok' : 'NOT OK'}: ${steps.length} steps, ${acknowledged} writes, ${seconds} s`,
    ...notes,
    ...violations.slice(0, 1).map((text) => `unsafe: ${text}`),
    ...(failure === undefined ? [] : [`failed: ${failure.split('\n')[0]}`]),
  ].join('\n');
}

export function tableOf(comparisons: readonly Comparison[]): string {
  const table = new Table({
    head: ['scenario', 'etcd', 'Hexkeep'],
    colWidths: [44, 42, 42],
    wordWrap: true,
    style: { head: [], border: [] },
  });
  for (const { scenario, etcd, hexkeep } of comparisons) table.push([scenario, cellOf(etcd), cellOf(hexkeep)]);
  return table.toString();
}
