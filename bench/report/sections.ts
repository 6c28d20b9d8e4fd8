// The generated parts of docs/benchmarks.md, by the names of their markers.

import { largeValues } from '../operations/all-operations.js';
import type { Comparison, Run, Scaling } from './results.js';
import { costTable, operationsTable, operationVerdicts, rowsTable, rowVerdicts, scalingTable } from './tables.js';
import { GROWTH_MAX, SCALING_FACTOR } from './targets.js';

export type Sections = Readonly<Record<string, string>>;

const count = (n: number): string => n.toLocaleString('en-US');
const machine = ({ date, cores, node }: Run): string => `on ${date} with ${cores} cores and Node.js ${node}`;

export function comparisonSections(results: Comparison): Sections {
  const { run, etcd, keys, valueBytes, seconds, warmUp, rows, operations } = results;
  const all = [...rows.flatMap(rowVerdicts), ...operations.flatMap(operationVerdicts)];
  const met = all.filter(({ isMet }) => isMet === true).length;
  const large = largeValues(results);
  return {
    summary: `Measured ${machine(run)}, beside etcd ${etcd}. Hexkeep meets ${met} of its ${all.length} targets.`,
    rows: [
      `Each row is one measurement of ${seconds} s after ${warmUp} s of warm-up, with ${count(keys)} keys. Cells show Hexkeep / etcd.`,
      rowsTable(rows),
    ].join('\n\n'),
    operations: [
      `Each operation runs once on ${count(keys)} keys. Cells show Hexkeep / etcd. The values have ${count(valueBytes)} B from the fill to the\n` +
        `watched deletion, and 256 B after it. The large values are ${count(large.keys)} of ${count(large.valueBytes / 1_000)} kB.`,
      operationsTable(operations),
    ].join('\n\n'),
  };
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
