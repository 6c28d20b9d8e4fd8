// Says under which conditions figures were measured.

import type { Conditions, Run } from './results.js';

export const distinct = <T>(values: readonly T[]): T[] => [...new Set(values)];
export const count = (n: number): string => n.toLocaleString('en-US');

export const machine = ({ date, cores, node, build }: Run): string =>
  `on ${date} with Hexkeep ${build}, Node.js ${node} and ${cores} cores`;

export function measuredWith({ run, etcd, etcdBuild }: Pick<Conditions, 'run'> & Partial<Conditions>): string {
  const build = etcdBuild === undefined ? '' : ` (${etcdBuild})`;
  return `Measured ${machine(run)}${etcd === undefined ? '' : `, beside etcd ${etcd}${build}`}.`;
}

export const runsOf = ({ runs }: Pick<Conditions, 'runs'>): string =>
  runs === 1 ? 'One run' : `Medians of ${runs} runs`;

/** States one condition of a figure in a sentence, or returns undefined if it does not apply. */
export type Aspect<T> = (figure: T) => string | undefined;

export interface Caption<T> {
  readonly text: string;
  /** The footnote marks to append to a figure; empty if it needs none. */
  marksOf(figure: T): string;
}

const superscript = (n: number): string => String(n).replace(/\d/g, (digit) => '⁰¹²³⁴⁵⁶⁷⁸⁹'.charAt(Number(digit)));

/** Invariant: a sentence without a mark holds for all figures to which its aspect applies. The others become footnotes. */
export function captionOf<T>(figures: readonly T[], aspects: readonly Aspect<T>[]): Caption<T> {
  const sentences = aspects.map((aspect) => distinct(figures.flatMap((figure) => aspect(figure) ?? [])));
  const common = sentences.filter(({ length }) => length === 1).flat();
  const notes = sentences.filter(({ length }) => length > 1).flat();
  const paragraphs = [common, notes.map((note, i) => `- ${superscript(i + 1)} ${note}`)];
  return {
    text: paragraphs.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n'),
    marksOf: (figure) =>
      notes
        .map((note, i) => (aspects.some((aspect) => aspect(figure) === note) ? ` ${superscript(i + 1)}` : ''))
        .join(''),
  };
}
