// The generated parts of docs/benchmarks.md and the README, by the names of their markers.

import { DEFAULT_KEYS } from '../operations/operation.js';
import { GROWTH_MAX, SCALING_FACTOR } from './growth.js';
import {
  type Comparison,
  headlineRows,
  mainResults,
  type Parts,
  type RowResults,
  type Run,
  type Scaling,
} from './results.js';
import {
  bigMemberTable,
  coresTable,
  costTable,
  deletionTable,
  diskTable,
  headlineTable,
  ratioTable,
  rowsTable,
  scalingTable,
} from './tables.js';

export type Sections = Readonly<Record<string, string>>;

const count = (n: number): string => n.toLocaleString('en-US');
export const machine = ({ date, cores, node }: Run): string => `on ${date} with ${cores} cores and Node.js ${node}`;

const distinct = <T>(values: readonly T[]): T[] => [...new Set(values)];

/** When, where and beside which etcd the parts were measured. Parts that differ from others are named. */
function conditionsSection(comparison: Comparison): string {
  const parts = Object.entries(comparison) as [string, Parts[keyof Parts]][];
  const grouped = (describe: (part: Parts[keyof Parts]) => string | undefined): string[] => {
    const texts = distinct(parts.flatMap(([, part]) => describe(part) ?? []));
    const namesOf = (text: string): string[] => parts.flatMap(([name, part]) => (describe(part) === text ? name : []));
    return texts.map((text) => (texts.length === 1 ? `${text}.` : `${text}: ${namesOf(text).join(', ')}.`));
  };
  return [
    ...grouped(({ run }) => `Measured ${machine(run)}`),
    ...grouped((part) =>
      'etcd' in part ? `etcd is ${part.etcd}${part.etcdBuild === undefined ? '' : ` (${part.etcdBuild})`}` : undefined,
    ),
  ].join('\n');
}

const runsOf = ({ runs }: { readonly runs: number }): string => (runs === 1 ? 'One run' : `Medians of ${runs} runs`);

const method = (part: RowResults): string =>
  `${runsOf(part)} of ${part.seconds} s after ${part.warmUp} s of warm-up, with ${count(part.keys)} keys.`;

/** The failover has rounds of its own, so the length and number of runs do not apply to it. */
function rowsSection(parts: readonly RowResults[], failover?: RowResults): string {
  const methods = distinct(parts.filter((part) => part !== failover).map(method));
  return `${methods.join('\n')}\n\n${rowsTable(parts.flatMap(({ rows }) => rows))}`;
}

const productionSection = (part: Parts['production']): string =>
  `The client is ${part.client}, with ${count(part.connections)} connections.\n${rowsSection([part])}`;

const operationsSection = (part: Parts['operations']): string =>
  `${runsOf(part)} with ${count(part.keys)} keys. Values have ${count(part.valueBytes)} B, and 256 B for the deletion.\n\n${costTable(part.operations)}`;

function hardCasesSection(part: Parts['hard-cases']): string {
  const scale = part.keys === DEFAULT_KEYS ? '' : `, at ${part.keys / DEFAULT_KEYS} times the stated sizes`;
  return `${runsOf(part)} with Node.js ${part.run.node}${scale}. Cells show Hexkeep / etcd.\n\n${ratioTable(part.operations)}`;
}

const keysSection = (part: { readonly runs: number; readonly keys: number }, table: string, more = ''): string =>
  `${runsOf(part)} with ${count(part.keys)} keys${more}.\n\n${table}`;

/** Has a section for each table of which `comparison` has a part. */
export function comparisonSections(comparison: Comparison): Sections {
  const { failover, production, variants, more, operations, deletion, disk, 'big-member': big } = comparison;
  const main = mainResults(comparison);
  // The watch row has a fixed rate, so most of its CPU time does not depend on the requests.
  const saturated = headlineRows(comparison).filter(
    ({ name, outcomes }) =>
      name !== 'watch' && Object.values(outcomes).some((m) => 'threadUs' in m && m.threadUs !== undefined),
  );
  return {
    conditions: conditionsSection(comparison),
    ...(main.length > 0 && { main: rowsSection(main, failover) }),
    ...(saturated.length > 0 && { cores: `Cells show Hexkeep / etcd.\n\n${coresTable(saturated)}` }),
    ...(production && { production: productionSection(production) }),
    ...(variants && { variants: rowsSection([variants]) }),
    ...(more && { more: rowsSection([more]) }),
    ...(operations && { operations: operationsSection(operations) }),
    ...(comparison['hard-cases'] && { 'hard-cases': hardCasesSection(comparison['hard-cases']) }),
    ...(deletion && { deletion: keysSection(deletion, deletionTable(deletion.outcomes)) }),
    ...(disk && { disk: keysSection(disk, diskTable(disk.outcomes)) }),
    ...(big && { 'big-member': keysSection(big, bigMemberTable(big.outcomes), ` and ${big.minutes} min of updates`) }),
  };
}

/** The rows of the README, with their titles there. */
const HEADLINES: Readonly<Record<string, string>> = {
  put64: 'puts/s',
  get64: 'linearizable gets/s',
  kubernetes: 'writes/s of a Kubernetes-shaped mix',
  'go-put': "puts/s with TLS, authentication and etcd's Go client",
  'go-first-puts': "the same in a new cluster's first seconds",
  gap: 'time without writes after `kill -9` of the leader',
};

export function readmeSections(comparison: Comparison): Sections {
  const parts = [...mainResults(comparison), ...(comparison.production ? [comparison.production] : [])];
  const all = parts.flatMap(({ rows }) => rows);
  const rows = Object.entries(HEADLINES).flatMap(([name, title]) =>
    all.filter((row) => row.name === name).map((row) => ({ ...row, title })),
  );
  const captions = parts
    .filter((part) => part !== comparison.failover)
    .map((part) => `${runsOf(part)} on ${part.run.cores} cores, beside etcd ${part.etcd}.`);
  return { performance: `${headlineTable(rows)}\n\n${distinct(captions).join('\n')}` };
}

export function scalingSections({ run, keys, members, isEncrypted, operations, heap }: Scaling): Sections {
  const cluster = `${members === 1 ? 'one member' : `${members} members`}${isEncrypted ? ' with encryption at rest' : ''}`;
  const sections: Record<string, string> = {};
  if (operations.length > 0)
    sections['scaling'] = [
      `Measured ${machine(run)}, on ${cluster}. Values have 256 B. Cells show ${count(keys)} / ${count(keys * SCALING_FACTOR)} keys.\n` +
        `The limit is ${GROWTH_MAX} times the CPU time.`,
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
