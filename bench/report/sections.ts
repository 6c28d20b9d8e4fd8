// The generated parts of docs/benchmarks.md and the README, by the names of their markers.

import { largeValues } from '../operations/all-operations.js';
import {
  type Comparison,
  type Conditions,
  headlineRows,
  isEtcd34,
  type OperationResults,
  type RowResults,
  type Run,
  type Scaling,
} from './results.js';
import {
  costTable,
  headlineTable,
  operationsTable,
  operationVerdicts,
  rowsTable,
  rowVerdicts,
  scalingTable,
} from './tables.js';
import { GROWTH_MAX, SCALING_FACTOR, type Verdict } from './targets.js';

export type Sections = Readonly<Record<string, string>>;

const count = (n: number): string => n.toLocaleString('en-US');
const machine = ({ date, cores, node }: Run): string => `on ${date} with ${cores} cores and Node.js ${node}`;

const measured = ({ run, etcd, etcdBuild }: Conditions): string =>
  `Measured ${machine(run)}, beside etcd ${etcd}${etcdBuild === undefined ? '' : ` (${etcdBuild})`}.`;

const method = ({ runs, seconds, warmUp, keys }: RowResults): string =>
  `Each figure is ${runs === 1 ? 'one run' : `the median of ${runs} alternating runs`} of ${seconds} s after ${warmUp} s of warm-up, with ${count(keys)} keys.`;

const CELLS = 'Cells show Hexkeep / etcd.';

const score = (all: readonly Verdict[]): string =>
  `Hexkeep meets ${all.filter(({ isMet }) => isMet === true).length} of the ${all.length} targets in this table.`;

const rowsSection = (results: RowResults): string =>
  `${measured(results)}\n${method(results)}\n${CELLS} ${score(results.rows.flatMap(rowVerdicts))}\n\n${rowsTable(results.rows)}`;

function operationsSection(results: OperationResults): string {
  const { keys, valueBytes, operations } = results;
  const large = largeValues(results);
  return [
    measured(results),
    `Each operation runs once on ${count(keys)} keys. The values have ${count(valueBytes)} B from the fill to the watched deletion, and 256 B after it.`,
    `The large values are ${count(large.keys)} of ${count(large.valueBytes / 1_000)} kB. ${CELLS} ${score(operations.flatMap(operationVerdicts))}`,
    '',
    operationsTable(operations),
  ].join('\n');
}

/** Has a section for each of the given parts. */
export const comparisonSections = ({ main, more, operations }: Partial<Comparison>): Sections => ({
  ...(main !== undefined && { main: rowsSection(main) }),
  ...(more !== undefined && { more: rowsSection(more) }),
  ...(operations !== undefined && { operations: operationsSection(operations) }),
});

const OLD_ETCD =
  'Current releases of etcd are faster than 3.4, so expect lower ratios beside them. Gets and compare-and-set (CAS) are left out, because\n' +
  '[etcd 3.4 is slow at them after a bulk load](docs/benchmarks.md#etcd-34).';

export function readmeSections({ main }: Comparison): Sections {
  const introduction = `${measured({ ...main, etcdBuild: undefined })}\n${method(main)} ${CELLS}`;
  const paragraphs = [introduction, headlineTable(headlineRows(main)), ...(isEtcd34(main) ? [OLD_ETCD] : [])];
  return { performance: paragraphs.join('\n\n') };
}

export function scalingSections({ run, keys, members, isEncrypted, operations, heap }: Scaling): Sections {
  const cluster = `${members === 1 ? 'one member' : `${members} members`}${isEncrypted ? ' with encryption at rest' : ''}`;
  const sections: Record<string, string> = {};
  if (operations.length > 0)
    sections['scaling'] = [
      `Measured ${machine(run)}, on ${cluster}. Values have 256 B. Cells show ${count(keys)} / ${count(keys * SCALING_FACTOR)} keys.\n` +
        `The target is at most ${GROWTH_MAX} times the CPU time.`,
      scalingTable(operations),
    ].join('\n\n');
  if (heap.operations.length > 0)
    sections['heap'] = [
      `${count(heap.keys)} keys on ${cluster}, with the heap limited to ${heap.heapMiB} MiB:`,
      costTable(heap.operations),
    ].join('\n\n');
  return sections;
}

/** Replaces the text between `<!-- begin NAME -->` and `<!-- end NAME -->`. Throws if the page lacks a marker. */
export function withSections(page: string, sections: Sections): string {
  return Object.entries(sections).reduce((text, [name, content]) => {
    const [begin, end] = [`<!-- begin ${name} -->`, `<!-- end ${name} -->`];
    const [from, to] = [text.indexOf(begin), text.indexOf(end)];
    if (from < 0 || to < from) throw new Error(`the page must contain ${begin} and then ${end}`);
    return `${text.slice(0, from)}${begin}\n\n${content}\n\n${text.slice(to)}`;
  }, page);
}
