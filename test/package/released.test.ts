// Checks that the package keeps every export, flag and command of the released commit. test/release/package.suite.ts checks the types.

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { COMMANDS, GROUPS } from '../../cli/kvctl/commands.js';
import { type Flag, GLOBAL_FLAGS } from '../../cli/kvctl/flag.js';
import { findFlag } from '../../cli/kvd/flags.js';
import { OBSOLETE } from '../../cli/kvd/no-op-flags.js';
import { ROOT } from '../support/harness/paths.js';
import { namesIn, RELEASED } from './released.js';

const missing = (released: string, current: readonly string[]): string[] =>
  namesIn(released).filter((name) => !current.includes(name));

const spellingsOf = (flags: readonly Flag[]): string[] =>
  flags.flatMap(({ title, letter }) => (letter === undefined ? [`--${title}`] : [`--${title}`, `-${letter}`]));

describe('the built package', () => {
  it.each(Object.entries(RELEASED.exports))('keeps the released exports of %s', (entry, { values }) => {
    for (const load of ['import', 'require']) {
      const script = `Promise.resolve(${load}('${entry}')).then((module) => console.log(Object.keys(module).join(' ')))`;
      const printed = execFileSync(process.execPath, ['-e', script], { cwd: ROOT, encoding: 'utf8' });
      expect([load, missing(values, namesIn(printed.trim()))]).toEqual([load, []]);
    }
  });

  it('keeps the released programs and .proto files', () => {
    const { bin } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    expect(missing(RELEASED.programs, Object.keys(bin))).toEqual([]);
    expect(missing(RELEASED.protos, readdirSync(join(ROOT, 'proto')))).toEqual([]);
  });
});

it('kvd accepts every released flag', () => {
  const isKnown = (name: string): boolean => findFlag(name) !== undefined;
  expect(namesIn(RELEASED.kvdFlags).filter((name) => !isKnown(name))).toEqual([]);
  expect(namesIn(RELEASED.kvdObsoleteFlags).filter((name) => !isKnown(name) && !OBSOLETE.has(name))).toEqual([]);
});

describe('kvctl', () => {
  it('keeps the released global flags', () => {
    expect(missing(RELEASED.kvctlGlobalFlags, spellingsOf(GLOBAL_FLAGS))).toEqual([]);
  });

  it.each(Object.entries(RELEASED.kvctlCommands))('keeps the command "%s" and its released flags', (path, flags) => {
    const command = COMMANDS.find((each) => each.path === path);
    const group = GROUPS.find((each) => path.startsWith(`${each.path} `));
    expect(command).toBeDefined();
    expect(missing(flags, spellingsOf([...(command?.flags ?? []), ...(group?.flags ?? [])]))).toEqual([]);
  });
});
