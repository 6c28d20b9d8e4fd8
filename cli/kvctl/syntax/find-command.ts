// Finds the command that a command line names, by the rules of etcdctl.

import { COMMANDS, GROUPS, REFUSED } from '../commands.js';
import { refuse } from '../exit.js';
import { takesNext } from './cobra.js';
import type { CommandSpec, GroupSpec } from './command-spec.js';
import { type Flag, GLOBAL_FLAGS } from './flag.js';
import { unknownCommand } from './suggest.js';

export interface Found {
  /** Undefined if the arguments name only a group, `help`, or nothing. */
  readonly spec?: CommandSpec | undefined;
  readonly group?: GroupSpec | undefined;
  /** The arguments name the `help` command. */
  readonly isHelp?: boolean;
  /** The arguments without the words that name the command. */
  readonly rest: readonly string[];
}

export class UnknownCommand extends Error {
  override readonly name = 'UnknownCommand';
}

/**
 * The commands of etcdctl 3.7, by group. Only these may be abbreviated, so a new command of kvctl never makes an
 * abbreviation in a script ambiguous.
 */
const ETCDCTL_NAMES: Readonly<Record<string, string>> = {
  '':
    'alarm auth check compaction completion defrag del downgrade elect endpoint get help lease lock make-mirror member ' +
    'move-leader options put role snapshot txn user version watch',
  alarm: 'disarm list',
  auth: 'disable enable status',
  check: 'datascale perf',
  completion: 'bash fish powershell zsh',
  downgrade: 'cancel enable validate',
  endpoint: 'hashkv health status',
  lease: 'grant keep-alive list revoke timetolive',
  member: 'add list promote remove update',
  role: 'add delete get grant-permission list revoke-permission',
  snapshot: 'save',
  user: 'add delete get grant-role list passwd revoke-role',
};
/** The commands that etcdctl 3.4 has in addition. */
const REMOVED_NAMES: Readonly<Record<string, string>> = { '': 'migrate', snapshot: 'restore status' };

/** Returns the name of etcdctl's only command in `group` that starts with `word`, or else `word`. */
function expand(group: string, word: string): string {
  for (const names of [ETCDCTL_NAMES, REMOVED_NAMES]) {
    const [name, other] = names[group]?.split(' ').filter((each) => each.startsWith(word)) ?? [];
    if (name !== undefined) return other === undefined ? name : word;
  }
  return word;
}

/** Removes the first word before `--` that is neither a flag nor a flag's value. Undefined if there is none. */
function takeName(args: readonly string[], flags: readonly Flag[]): readonly [string, string[]] | undefined {
  for (let i = 0; i < args.length && args[i] !== '--'; i++) {
    const word = args[i] ?? '';
    if (word !== '' && !word.startsWith('-')) return [word, args.toSpliced(i, 1)];
    if (takesNext(flags, word)) i++;
  }
  return undefined;
}

function commandAt(path: string): CommandSpec | undefined {
  if (Object.hasOwn(REFUSED, path)) refuse(`${path}: ${REFUSED[path]}`);
  return COMMANDS.find((each) => each.path === path);
}

/** Throws UnknownCommand if the first word is no command, and ExitError if the command is unsupported. */
export function findCommand(args: readonly string[]): Found {
  const [word, rest] = takeName(args, GLOBAL_FLAGS) ?? [undefined, args];
  if (word === undefined) return { rest };
  const name = expand('', word);
  if (name === 'help') return { isHelp: true, rest };
  const spec = name.includes(' ') ? undefined : commandAt(name);
  if (spec !== undefined) return { spec, rest };
  const group = GROUPS.find((each) => each.path === name);
  if (group === undefined) {
    const paths = [...COMMANDS.map(({ path }) => path), ...Object.keys(REFUSED), 'help'];
    throw new UnknownCommand(unknownCommand(word, [...new Set(paths.map((path) => path.split(' ')[0] ?? ''))].sort()));
  }
  const [second, inner] = takeName(rest, [...group.flags, ...GLOBAL_FLAGS]) ?? [undefined, rest];
  const inGroup = second === undefined ? undefined : commandAt(`${name} ${expand(name, second)}`);
  return inGroup === undefined ? { group, rest } : { spec: inGroup, group, rest: inner };
}
