// The parts of a help text in etcdctl's layout: sections, columns and lists of flags.

import { HELP } from '../../syntax/cobra.js';
import { Flag, GLOBAL_FLAGS } from '../../syntax/flag.js';

const TAB = 8;

/** Aligns two columns with tabs. The first is as wide as its longest entry, or as `leastWidth`. */
export function columns(rows: readonly (readonly [string, string])[], leastWidth = 0): string {
  const width = Math.ceil((Math.max(leastWidth, ...rows.map(([left]) => left.length)) + 1) / TAB) * TAB;
  return rows
    .map(([left, right]) => `${left}${'\t'.repeat(Math.ceil((width - left.length) / TAB))}${right}\n`)
    .join('');
}

export const indent = (text: string): string => text.replace(/^/gm, '\t');

function flagLine(flag: Flag): readonly [string, string] {
  const short = flag.letter === undefined ? '    ' : `-${flag.letter}, `;
  const value = flag.kind === 'bool' ? `[=${flag.shown}]` : `=${flag.shown}`;
  return [`  ${short}--${flag.title}${value}`, flag.description];
}

export function flagLines(flags: readonly Flag[]): string {
  const help = new Flag(HELP.title, 'bool', 'false', 'print this text', HELP.letter);
  return columns([...flags, help].sort(byTitle).map(flagLine));
}

export const section = (title: string, body: string): string => `${title}:\n${body}\n`;
const byTitle = (a: Flag, b: Flag): number => (a.title < b.title ? -1 : 1);
/** A group's flags are listed among the global options of its commands. */
export const globalOptions = (inherited: readonly Flag[]): string =>
  section('GLOBAL OPTIONS', columns([...GLOBAL_FLAGS, ...inherited].sort(byTitle).map(flagLine)));
