// Formats help texts in etcdctl's layout.

import { COMMANDS } from '../../commands.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { GLOBAL_FLAGS } from '../../syntax/flag.js';
import { fromUtf8 } from '../../text.js';
import { columns, flagLines, globalOptions, indent, section } from './help-layout.js';
import { HELP_SECTIONS, standsFor } from './help-sections.js';
import { API_VERSION, VERSION } from './versions.js';

const lastWord = (path: string): string => path.slice(path.lastIndexOf(' ') + 1);

export function commandHelp(spec: CommandSpec, group: GroupSpec | undefined): string {
  const parts = [
    section('NAME', `\t${spec.path} - ${spec.summary}\n`),
    section('USAGE', `\tkvctl ${spec.usage}\n`),
    spec.description === undefined ? '' : section('DESCRIPTION', `${indent(spec.description)}\n`),
    spec.examples === undefined ? '' : section('EXAMPLES', `${indent(spec.examples.join('\n'))}\n`),
    section('OPTIONS', flagLines(group?.isLocal === true ? [...spec.flags, ...group.flags] : spec.flags)),
    group?.isLocal === true ? '' : globalOptions(group?.flags ?? []),
  ];
  return fromUtf8(parts.join(''));
}

export function groupHelp(group: GroupSpec): string {
  const inside = COMMANDS.filter((spec) => spec.path.startsWith(`${group.path} `));
  const rows = inside.map((spec) => [lastWord(spec.path), spec.summary] as const);
  const parts = [
    section('NAME', `\t${group.path} - ${group.summary}\n`),
    section('USAGE', `\tkvctl ${group.path} <subcommand> [flags]\n`),
    section('API VERSION', `\t${API_VERSION}\n\n`),
    section('COMMANDS', commandColumns(rows)),
    section('OPTIONS', flagLines(group.flags)),
    group.isLocal === true ? '' : globalOptions([]),
  ];
  return fromUtf8(parts.join(''));
}

const commandColumns = (rows: readonly (readonly [string, string])[], leastWidth = 0): string =>
  columns(rows, leastWidth).replace(/^(?=.)/gm, '\t');

export function rootHelp(): string {
  const rows = [
    ...COMMANDS.map((spec) => [spec.path, spec.summary] as const),
    ['help', 'Explains a command, as in "kvctl help lease grant"'] as const,
  ];
  const width = Math.max(...rows.map(([path]) => path.length));
  const commands = HELP_SECTIONS.map(({ title, names }) => {
    const inside = names.flatMap((name) => rows.filter(([path]) => standsFor(name, path)));
    return section(title, commandColumns(inside, width));
  });
  const parts = [
    section('NAME', '\tkvctl - Reads and writes keys, and operates Hexkeep and etcd clusters\n'),
    section('USAGE', '\tkvctl <command> [flags]\n'),
    section('VERSION', `\t${VERSION}\n`),
    section('API VERSION', `\t${API_VERSION}\n\n`),
    ...commands,
    section('OPTIONS', flagLines(GLOBAL_FLAGS)),
  ];
  return fromUtf8(parts.join(''));
}
