// Goes through the flags of all commands, so that a new flag cannot be ignored unnoticed.

import { expect, it } from 'vitest';
import { COMMANDS, GROUPS } from '../commands.js';
import { parseFlags } from './cobra.js';
import { findGroup } from './command-spec.js';
import { type Flag, type FlagKind, GLOBAL_FLAGS } from './flag.js';
import { COMBINATIONS, checkFlags, MAY_BE_EMPTY } from './ignored-flags.js';

const OWN_FLAGS = new Map(
  COMMANDS.map((spec) => [spec.path, [...spec.flags, ...(findGroup(GROUPS, spec)?.flags ?? [])]]),
);
const flagsOf = (command: string): Flag[] => [...(OWN_FLAGS.get(command) ?? []), ...GLOBAL_FLAGS];
const check =
  (command: string, ...words: string[]) =>
  () =>
    checkFlags(command, parseFlags(flagsOf(command), words));

const valuesOf = (kind: FlagKind): string[] =>
  kind === 'bool' ? ['true', 'false'] : kind === 'duration' ? ['7s', '8s'] : ['7', '8'];

it.each([...OWN_FLAGS])('%s loses no repeated text and no empty flag', (command, flags) => {
  for (const { title, kind } of flags) {
    const twice = valuesOf(kind).map((value) => `--${title}=${value}`);
    if (kind === 'string') expect(check(command, ...twice), title).toThrow(`--${title} is repeated`);
    if (!MAY_BE_EMPTY.has(title)) expect(check(command, `--${title}=`), title).toThrow(/is empty|invalid argument/);
  }
});

it.each([
  ['add', 'min'],
  ['add', 'max'],
  ['get', 'at'],
  ['agent work', 'standby-endpoints'],
  ['backup restore', 'to-time'],
  ['backup run', 'encryption-key-file'],
  ['service call', 'id'],
  ['snapshot restore', 'data-encryption-key-file'],
  ['snapshot restore', 'root-password-file'],
  ['snapshot save', 'encryption-key-file'],
  ['undo', 'from-backup'],
  ['undo', 'from-snapshot'],
  ['user add', 'new-user-password'],
])('%s refuses an empty --%s', (command, title) => {
  expect(check(command, `--${title}=`)).toThrow(`--${title} is empty and would be ignored`);
});

it.each(COMBINATIONS)('$command refuses $flags $when $others', ({ command = 'get', flags, when, others }) => {
  const word = (title: string): string => {
    const { kind } = flagsOf(command).find((flag) => flag.title === title) ?? expect.unreachable(title);
    return `--${title}=${valuesOf(kind)[0]}`;
  };
  for (const title of flags)
    for (const other of others) {
      const [refused, accepted] = when === 'with' ? [[word(other)], []] : [[], [word(other)]];
      expect(check(command, word(title), ...refused)).toThrow(`--${title} would be ignored ${when} --`);
      if (title !== 'password' || when === 'without') expect(check(command, word(title), ...accepted)).not.toThrow();
    }
});

it.each([
  ['get', '-w table -w json --command-timeout=1s --command-timeout=9s'],
  ['get', '--user= --password= --cacert= --order= --limit=2 --limit=0x2 --prefix --prefix'],
  ['get', '--prefix --limit=10 --prefix=false --limit=0'],
  ['lock', '--ttl=10 --ttl=60'],
  ['get', '--count-only --min-mod-rev=0'],
  ['snapshot save', '--data-dir=a --data-dir=b'],
  ['undo', '--prefix='],
])('%s accepts %s, which loses nothing', (command, line) => {
  expect(check(command, ...line.split(' '))).not.toThrow();
});

it('counts the flags from the environment, and does not refuse them', () => {
  const parse = (...words: string[]) => parseFlags(GLOBAL_FLAGS, words);
  expect(() => checkFlags('get', parse('--password=b'), parse('--password=b', '--user=a'))).not.toThrow();
  expect(() => checkFlags('get', parse(), parse('--password=b'))).not.toThrow();
});
