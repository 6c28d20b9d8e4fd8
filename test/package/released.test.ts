// Checks that the package keeps every export, flag and command of the released commit, unless its removal is an accepted
// break. test/release/package.suite.ts checks the types.

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { COMMANDS, GROUPS } from '../../cli/kvctl/commands.js';
import { type Flag, GLOBAL_FLAGS } from '../../cli/kvctl/syntax/flag.js';
import { findFlag } from '../../cli/kvd/flags.js';
import { OBSOLETE } from '../../cli/kvd/no-op-flags.js';
import { ROOT } from '../support/harness/paths.js';
import { namesIn, RELEASED } from './released.js';

const { unaccepted } = await import(new URL('../../scripts/release/accepted-breaks.mjs', import.meta.url).href);

/** One problem for each released name that is gone, as the list of accepted breaks spells it. */
const removed = (owner: string, released: string, exists: (name: string) => boolean): string[] =>
  namesIn(released).flatMap((name) => (exists(name) ? [] : [`${owner} ${name}: was removed`]));

const among = (current: readonly string[]) => (name: string) => current.includes(name);

const spellingsOf = (flags: readonly Flag[]): string[] =>
  flags.flatMap(({ title, letter }) => (letter === undefined ? [`--${title}`] : [`--${title}`, `-${letter}`]));

/** An export counts only if both `import` and `require` give it. */
function removedExports(entry: string, values: string): string[] {
  return ['import', 'require'].flatMap((load) => {
    const script = `Promise.resolve(${load}('${entry}')).then((module) => console.log(Object.keys(module).join(' ')))`;
    const printed = execFileSync(process.execPath, ['-e', script], { cwd: ROOT, encoding: 'utf8' });
    return removed(entry, values, among(namesIn(printed.trim())));
  });
}

function removedFromPackage(): string[] {
  const { bin } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  return [
    ...Object.entries(RELEASED.exports).flatMap(([entry, { values }]) => removedExports(entry, values)),
    ...removed('program', RELEASED.programs, among(Object.keys(bin))),
    ...removed('file', RELEASED.protos, among(readdirSync(join(ROOT, 'proto')))),
  ];
}

function removedFromKvd(): string[] {
  const isKnown = (name: string): boolean => findFlag(name) !== undefined;
  return [
    ...removed('kvd', RELEASED.kvdFlags, isKnown),
    ...removed('kvd', RELEASED.kvdObsoleteFlags, (name) => isKnown(name) || OBSOLETE.has(name)),
  ];
}

function removedFromCommand(path: string, flags: string): string[] {
  const command = COMMANDS.find((each) => each.path === path);
  if (command === undefined) return [`kvctl ${path}: was removed`];
  const group = GROUPS.find((each) => path.startsWith(`${each.path} `));
  return removed(`kvctl ${path}`, flags, among(spellingsOf([...(command.flags ?? []), ...(group?.flags ?? [])])));
}

function removedFromKvctl(): string[] {
  return [
    ...removed('kvctl', RELEASED.kvctlGlobalFlags, among(spellingsOf(GLOBAL_FLAGS))),
    ...Object.entries(RELEASED.kvctlCommands).flatMap(([path, flags]) => removedFromCommand(path, flags)),
  ];
}

it('the package keeps its released exports, programs, .proto files, flags and commands', () => {
  const problems = [...removedFromPackage(), ...removedFromKvd(), ...removedFromKvctl()];
  expect(unaccepted(ROOT, 'names', problems)).toEqual([]);
});

it('a missing export, command or flag is noticed', () => {
  expect(new Set(removedExports('hexkeep', 'Client Gone'))).toEqual(new Set(['hexkeep Gone: was removed']));
  expect(removedFromCommand('gone', '')).toEqual(['kvctl gone: was removed']);
  expect(removedFromCommand('get', '--prefix --gone')).toEqual(['kvctl get --gone: was removed']);
});
