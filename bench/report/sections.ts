// The generated parts of docs/benchmarks.md and the README, by the names of their markers, and the detailed tables that
// the report prints.

import { DEFAULT_KEYS } from '../operations/operation.js';
import { count, measuredWith, runsOf } from './conditions.js';
import { headlines, overview } from './overview.js';
import { type Comparison, hasFixedRate, type Parts, type RowOutcomes, type RowResults } from './results.js';
import { boundsList, coresTable, diskTable, ratioTable, rowsTable } from './tables.js';

export type Sections = Readonly<Record<string, string>>;

const rowsSection = (part: RowResults): string =>
  `${runsOf(part)} of ${part.seconds} s after ${part.warmUp} s of warm-up, with ${count(part.keys)} keys.\n\n${rowsTable(part.rows)}`;

const saturated = (part: RowResults | undefined): RowOutcomes[] => part?.rows.filter((row) => !hasFixedRate(row)) ?? [];

const mainSection = (part: RowResults): string =>
  `${rowsSection(part)}\n\nCells show Hexkeep / etcd.\n\n${coresTable(saturated(part))}`;

const productionSection = (part: Parts['production']): string =>
  `The client is ${part.client}, with ${count(part.connections)} connections.\n${rowsSection(part)}`;

function hardCasesSection(part: Parts['hard-cases']): string {
  const scale = part.keys === DEFAULT_KEYS ? '' : `, at ${part.keys / DEFAULT_KEYS} times the stated sizes`;
  return `${runsOf(part)}${scale}. Cells show Hexkeep / etcd.\n\n${ratioTable(part.operations)}`;
}

const diskSection = (part: Parts['disk']): string =>
  `${runsOf(part)} with ${count(part.keys)} keys.\n\n${diskTable(part.outcomes)}`;

const DETAILS: { readonly [P in keyof Parts]: (part: Parts[P]) => string } = {
  small: mainSection,
  failover: ({ rows }) => rowsTable(rows),
  production: productionSection,
  variants: rowsSection,
  'hard-cases': hardCasesSection,
  disk: diskSection,
};

/** All figures of each part, below its own conditions. */
export function details(comparison: Comparison): string {
  const section = <P extends keyof Parts>(name: P, part: Parts[P] | undefined): string[] =>
    part === undefined ? [] : [`## ${name}\n\n${measuredWith(part)}\n\n${DETAILS[name](part)}`];
  return (Object.keys(DETAILS) as (keyof Parts)[]).flatMap((name) => section(name, comparison[name])).join('\n\n');
}

export const comparisonSections = (comparison: Comparison): Sections => ({
  overview: overview(comparison),
  cores: boundsList(saturated(comparison.small)),
});

export const readmeSections = (comparison: Comparison): Sections => ({ performance: headlines(comparison) });

/** Replaces the text between `<!-- begin NAME -->` and `<!-- end NAME -->`. Throws if the page lacks a marker. */
export function withSections(page: string, sections: Sections): string {
  return Object.entries(sections).reduce((text, [name, content]) => {
    const [begin, end] = [`<!-- begin ${name} -->`, `<!-- end ${name} -->`];
    const [from, to] = [text.indexOf(begin), text.indexOf(end)];
    if (from < 0 || to < from) throw new Error(`the page must contain ${begin} and then ${end}`);
    return `${text.slice(0, from)}${begin}\n\n${content}\n\n${text.slice(to)}`;
  }, page);
}
