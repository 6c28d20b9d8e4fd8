// Formats the growth of costs as Markdown.

import { table } from '../../report/tables.js';
import { amount } from '../report.js';
import { type Finding, type Point, REPETITIONS, type Series } from './findings.js';

const FUNCTIONS_MAX = 4;

function factorsTable(all: readonly Series[], findings: readonly Finding[]): string {
  const dimensions = [...new Set(all.map(({ dimension }) => dimension))];
  const cell = (request: string, dimension: string): string => {
    const series = all.find((one) => one.request === request && one.dimension === dimension);
    if (series === undefined) return '';
    const blocksAt = (i: number): number => (series.points.at(i) as Point).counts.blocks.total;
    const factor = amount(blocksAt(-1) / blocksAt(0));
    return findings.some((finding) => finding.series === series) ? `**${factor}**` : factor;
  };
  const requests = [...new Set(all.map(({ request }) => request))];
  return table(
    ['request', ...dimensions.map((dimension) => `${dimension}:`)],
    requests.map((request) => [request, ...dimensions.map((dimension) => cell(request, dimension))]),
  );
}

function explanation({ series: { request, dimension, points }, kind, metric, dearer, knownCause }: Finding): string {
  const steps = (of: (point: Point) => number): string => points.map((point) => amount(of(point))).join(' -> ');
  const costs = steps(({ counts }) => counts[metric].total / REPETITIONS);
  const functions = dearer
    .slice(0, FUNCTIONS_MAX)
    .map(({ name, before, after }) => `- ${name}: ${amount(before)} -> ${amount(after)}`);
  return [
    `${kind} of ${request} with ${dimension} ${steps(({ size }) => size)}: ${metric} ${costs}`,
    ...(knownCause === undefined ? functions : [`- Known cause: ${knownCause}`]),
  ].join('\n');
}

/** The factors of all series, then each finding, and last the verdict. */
export function formatGrowth(series: readonly Series[], findings: readonly Finding[]): string {
  const unknown = findings.filter(({ knownCause }) => knownCause === undefined).length;
  return `${[
    'Executed blocks at the largest size, as a multiple of those at the smallest:',
    factorsTable(series, findings),
    ...findings.map(explanation),
    `${findings.length} of ${series.length} costs rose faster than their messages, ${unknown} without a known cause.`,
  ].join('\n\n')}\n`;
}
