// Formats the comparison of two builds as Markdown.

import { table } from '../report/tables.js';
import { type Change, type Pair, RISE_MAX } from './compare.js';
import { METRICS } from './counts.js';

export const amount = (count: number): string =>
  count.toLocaleString('en-US', { maximumFractionDigits: count < 100 ? 1 : 0 });

function percent({ before, after }: Pair): string {
  if (before === 0) return after === 0 ? '+0.0%' : 'new';
  return `${after < before ? '' : '+'}${(100 * (after / before - 1)).toFixed(1)}%`;
}

function countsTable(changes: readonly Change[]): string {
  const rows = new Map<string, string[]>();
  for (const change of changes) {
    const { workload, unit, role, after, isRegression } = change;
    const row = rows.get(`${workload} ${role}`) ?? [workload, unit, role];
    const cell = `${amount(after)} (${percent(change)})`;
    rows.set(`${workload} ${role}`, [...row, isRegression ? `**${cell}**` : cell]);
  }
  return table(['workload', 'per', 'member', ...METRICS.map((metric) => `${metric}:`)], [...rows.values()]);
}

function explanation(change: Change): string {
  const fromTo = ({ before, after }: Pair): string => `${amount(before)} -> ${amount(after)}`;
  const { workload, role, metric, unit, dearer } = change;
  return [
    `${workload}, ${role}: ${metric} per ${unit} ${fromTo(change)} (${percent(change)})`,
    ...dearer.map((one) => `- ${one.name}: ${fromTo(one)}`),
  ].join('\n');
}

/** The counts of the changed build, then each regression with its functions, and last the verdict. */
export function formatComparison(changes: readonly Change[]): string {
  const regressions = changes.filter(({ isRegression }) => isRegression);
  const verdict = `${regressions.length} of ${changes.length} counts rose by more than ${100 * RISE_MAX}%.`;
  return `${[countsTable(changes), ...regressions.map(explanation), verdict].join('\n\n')}\n`;
}
