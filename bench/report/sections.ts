// The generated parts of docs/benchmarks.md and the README, by the names of their markers.

import { formatNumber, PREVIOUS } from '../measure/result-table.js';
import type { BigMember } from '../parts/big-member.js';
import type { DiskUse } from '../parts/disk-use.js';
import type { DeletionDelays } from '../parts/mass-deletion.js';
import {
  type Comparison,
  type Conditions,
  headlineRows,
  mainResults,
  type Parts,
  type RowResults,
  type Run,
  type Scaling,
} from './results.js';
import {
  coresTable,
  costTable,
  headlineTable,
  megabytes,
  outcomesTable,
  rowsTable,
  scalingTable,
  targetsTable,
} from './tables.js';
import { GROWTH_MAX, SCALING_FACTOR, verdicts } from './targets.js';

export type Sections = Readonly<Record<string, string>>;

const count = (n: number): string => n.toLocaleString('en-US');
export const machine = ({ date, cores, node }: Run): string => `on ${date} with ${cores} cores and Node.js ${node}`;

function measured({ run, etcd, etcdBuild, previous }: Conditions): string {
  const others = [`etcd ${etcd}${etcdBuild === undefined ? '' : ` (${etcdBuild})`}`];
  if (previous !== undefined) others.push(`the ${PREVIOUS} (${previous})`);
  return `Measured ${machine(run)}, beside ${others.join(' and ')}.`;
}

const method = ({ runs, seconds, warmUp, keys }: RowResults): string =>
  `Each figure is ${runs === 1 ? 'one run' : `the median of ${runs} alternating runs`} of ${seconds} s after ${warmUp} s of warm-up, with ${count(keys)} keys.`;

/** States the conditions of the parts once if they agree, and otherwise names the rows to which each applies. */
function conditionsOf(parts: readonly RowResults[], describe: (part: RowResults) => string): string[] {
  const texts = [...new Set(parts.map(describe))];
  if (texts.length <= 1) return texts;
  return texts.map((text) => {
    const titles = parts
      .filter((part) => describe(part) === text)
      .flatMap(({ rows }) => rows.map(({ title }) => title));
    return `${text.slice(0, -1)}, for: ${titles.join('; ')}.`;
  });
}

/** The failover has rounds of its own, so the length and number of runs do not apply to it. */
const introduction = (parts: readonly RowResults[], failover: RowResults | undefined, describe = measured): string =>
  [
    ...conditionsOf(parts, describe),
    ...conditionsOf(
      parts.filter((part) => part !== failover),
      method,
    ),
  ].join('\n');

const CELLS = 'Cells show Hexkeep / etcd.';

const rowsSection = (parts: readonly RowResults[], failover?: RowResults): string =>
  `${introduction(parts, failover)}\n\n${rowsTable(parts.flatMap(({ rows }) => rows))}`;

const productionShape = ({ connections, client }: Parts['production']): string =>
  `These rows use mutual TLS, authentication and ${count(connections)} connections of etcd's Go client ${client}, each with one caller.`;

const operationsSection = (part: Parts['operations']): string =>
  `${measured(part)}\nEach operation runs once on ${count(part.keys)} keys. The values have ${count(part.valueBytes)} B for the fill and the lists, and 256 B for the deletion.\n\n${costTable(part.operations)}`;

const deletionSection = (part: Parts['deletion']): string =>
  `${measured(part)}\nOne run, which deletes ${count(part.keys)} keys.\n\n${outcomesTable<DeletionDelays>(
    'server',
    part.outcomes,
    [
      ['deletion ms', (d) => formatNumber(d.deleteMs)],
      ['compaction ms', (d) => formatNumber(d.compactMs)],
      ['longest put to another key, ms', (d) => formatNumber(d.otherMs)],
      ['longest put into the deleted range, ms', (d) => formatNumber(d.insideMs)],
    ],
  )}`;

const diskSection = (part: Parts['disk']): string =>
  `${measured(part)}\nOne run with ${count(part.keys)} objects.\n\n${outcomesTable<DiskUse>('server', part.outcomes, [
    ['keys and values MB', (d) => megabytes(d.liveBytes)],
    ['disk after the fill MB', (d) => megabytes(d.filledBytes)],
    ['after the updates MB', (d) => megabytes(d.updatedBytes)],
    ['whole directory MB', (d) => megabytes(d.totalBytes)],
  ])}`;

const bigMemberSection = (part: Parts['big-member']): string =>
  `Measured ${machine(part.run)}. One run with ${count(part.keys)} keys and ${part.minutes} min of updates.\n\n${outcomesTable<BigMember>(
    'server',
    part.outcomes,
    [
      ['live data MB', (m) => megabytes(m.liveBytes)],
      ['updates MB', (m) => megabytes(m.updatedBytes)],
      ['disk at the end MB', (m) => megabytes(m.diskBytes)],
      ['peak disk MB', (m) => megabytes(m.peakDiskBytes)],
      ['peak anonymous memory MB', (m) => megabytes(m.anonymousBytes)],
      ['start s', (m) => formatNumber(m.startSeconds)],
      ['start after kill -9 s', (m) => formatNumber(m.crashStartSeconds)],
    ],
  )}`;

/** Has a section for each table of which `comparison` has a part. */
export function comparisonSections(comparison: Comparison): Sections {
  const { failover, production, variants, more, operations, deletion, disk, 'big-member': bigMember } = comparison;
  const [main, all] = [mainResults(comparison), verdicts(comparison)];
  // The watch row has a fixed rate, so most of its CPU time does not depend on the requests.
  const saturated = headlineRows(comparison).filter(
    ({ name, outcomes }) =>
      name !== 'watch' && Object.values(outcomes).some((m) => 'threadUs' in m && m.threadUs !== undefined),
  );
  const score = `Hexkeep meets ${all.filter(({ isMet }) => isMet === true).length} of these ${all.length} targets.`;
  return {
    ...(main.length > 0 && { main: rowsSection(main, failover) }),
    ...(saturated.length > 0 && { cores: `${CELLS}\n\n${coresTable(saturated)}` }),
    ...(production !== undefined && { production: `${productionShape(production)}\n${rowsSection([production])}` }),
    ...(variants !== undefined && { variants: rowsSection([variants]) }),
    ...(more !== undefined && { more: rowsSection([more]) }),
    ...(operations !== undefined && { operations: operationsSection(operations) }),
    ...(deletion !== undefined && { deletion: deletionSection(deletion) }),
    ...(disk !== undefined && { disk: diskSection(disk) }),
    ...(bigMember !== undefined && { 'big-member': bigMemberSection(bigMember) }),
    ...(all.length > 0 && { targets: `${score}\n\n${targetsTable(all)}` }),
  };
}

export function readmeSections(comparison: Comparison): Sections {
  const briefly = (part: Conditions): string => measured({ ...part, etcdBuild: undefined, previous: undefined });
  const { production, failover } = comparison;
  const tableOf = (shape: string, parts: readonly RowResults[]): string =>
    `${shape}\n${introduction(parts, failover, briefly)} ${CELLS}\n\n${headlineTable(parts.flatMap(({ rows }) => rows))}`;
  const tables = [
    ...(production === undefined ? [] : [tableOf(productionShape(production), [production])]),
    tableOf(
      "These rows use plaintext, and a few connections of the project's own load generator.",
      mainResults(comparison),
    ),
  ];
  return { performance: tables.join('\n\n') };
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
