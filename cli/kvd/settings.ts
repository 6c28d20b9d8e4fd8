// Reads flag values. The command line overrides the environment, which overrides the defaults. As in etcd, a
// configuration file replaces both command line and environment.

import { nearest } from '../../src/client/base/nearest.js';
import { ConfigError } from '../../src/errors.js';
import { boolOf } from '../go-values.js';
import { FLAGS, type Flag, findFlag } from './flags.js';
import { OBSOLETE } from './no-op-flags.js';

/** The values that the user set, by flag name. Absent flags have their defaults. */
export type Settings = ReadonlyMap<string, string>;

/** Receives a warning about a setting. The log does not exist yet when settings are read. */
export type Warn = (message: string) => void;

export const noWarnings: Warn = () => {};

/** Larger numbers, such as the largest int64 for "no limit", are reduced to this one, which is exact as a double. */
const INT_MAX = 999_999_999_999_999n;
/** Go's integer syntax: an optional sign, a base prefix, and underscores. */
const INT = /^([+-]?)(\d[\d_]*|0x[\da-f][\da-f_]*|0o[0-7][0-7_]*|0b[01][01_]*)$/i;
const ARGUMENT = /^--?([A-Za-z0-9][^=]*)(?:=([\s\S]*))?$/;
/** The flags whose values are paths or commands. */
const FOR_SYSTEM = /-(?:dir|file|log|outputs|target|command)$/;
/** The booleans that YAML 1.1 has beyond true and false. */
export const YES = /^(?:y|yes|on)$/i;
export const NO = /^(?:n|no|off)$/i;
/** kvd reads only ETCD_, but an operator may expect the program's own name or mistype it. */
const VARIABLE_PREFIX = /^(?:etcd|ectd|etdc|hexkeep|kvd)_/i;

/** One place where the operator has written a setting, whether it is used or not. */
export interface Mention {
  readonly source: 'flag' | 'variable' | 'file';
  /** The place, as messages name it. */
  readonly where: string;
  readonly value: string;
  /** Undefined if kvd does not know the name. */
  readonly flag: Flag | undefined;
  /** The path of a key, or the name of a variable without its prefix. */
  readonly name?: string;
  /** The flag names that an unknown name would stand for, the likeliest first. */
  readonly guesses?: readonly string[];
  /** The flag that has become this flag's value, as in `--name $UNSET --client-cert-auth`. */
  readonly swallowed?: Flag | undefined;
}

/** What the command line asks for: the help, the version, or starting the server. */
export type Request = { readonly kind: 'help' } | { readonly kind: 'version' } | { readonly kind: 'start' };

export interface CommandLine {
  readonly request: Request;
  readonly settings: Settings;
  readonly mentions: readonly Mention[];
  readonly hasArguments: boolean;
}

function unknownFlag(name: string): ConfigError {
  const hint = nearest(
    name,
    FLAGS.map((flag) => flag.name),
  );
  return new ConfigError(
    `unknown flag --${name}; ${hint === undefined ? "see 'kvd --help'" : `did you mean --${hint}?`}`,
  );
}

function wholeNumber(value: string, where: string): string {
  const [, sign, digits] = INT.exec(value) ?? [];
  if (digits === undefined) throw new ConfigError(`${where}: "${value}" is not a whole number`);
  const magnitude = BigInt(digits.replaceAll('_', ''));
  return `${sign === '-' ? '-' : ''}${magnitude > INT_MAX ? INT_MAX : magnitude}`;
}

/** Validates and normalises a value. `where` names its source in the error message. */
function checked(flag: Flag, value: string, where: string): string {
  if (FOR_SYSTEM.test(flag.name) && value.includes('\0'))
    throw new ConfigError(`${where}: the value contains a NUL character`);
  if (flag.kind === 'int') return wholeNumber(value, where);
  if (flag.kind === 'int or auto' && !/^(auto|\d{1,15})$/i.test(value)) {
    throw new ConfigError(`${where}: "${value}" is neither a whole number nor auto`);
  }
  if (flag.kind !== 'bool') return value;
  const bool = boolOf(value);
  if (bool !== undefined) return String(bool);
  throw new ConfigError(`${where}: "${value}" is not a boolean: write true or false`);
}

/** Returns a value of any source in the form that it would have among the settings. An invalid value stays as it is. */
export function normalized(flag: Flag, value: string): string {
  if (flag.kind === 'int' && INT.test(value)) return wholeNumber(value, flag.name);
  if (flag.kind !== 'bool') return value;
  return String(YES.test(value) || NO.test(value) ? YES.test(value) : (boolOf(value) ?? value));
}

/** Validates a value and stores it in `settings`. `written` is the value as the user typed it. */
export function put(
  settings: Map<string, string>,
  flag: Flag,
  value: string,
  where: string,
  warn: Warn,
  written = value,
): void {
  const clean = checked(flag, value, where);
  // A number with a leading zero is decimal, as users mean it and as docs/reference/etcd.md promises.
  if (flag.kind === 'int' && /^0+[1-7][0-7]+$/.test(written)) {
    warn(`${where}: ${written} is read as ${clean}, while etcd reads it as octal: remove the leading zero`);
  }
  if (clean !== flag.default && clean !== '') {
    if (flag.effect === 'refused') throw new ConfigError(`${where}: ${flag.reason}`);
    if (flag.effect === 'ignored') warn(`${where} is ignored: ${flag.reason}`);
  }
  if (flag.name !== 'debug') settings.set(flag.name, clean);
  else if (clean === 'true') settings.set('log-level', 'debug');
}

/**
 * Parses the syntax of Go's flag package: `--flag=value`, `--flag value`, and `--flag` for booleans, each also with one
 * dash. kvctl's parser cannot be used, because there one dash starts a group of short flags.
 */
export function parseArguments(args: readonly string[], warn = noWarnings): CommandLine {
  const settings = new Map<string, string>();
  const mentions: Mention[] = [];
  const asking = (kind: Request['kind']): CommandLine => ({
    request: { kind },
    settings,
    mentions,
    hasArguments: args.length > 0,
  });
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] ?? '';
    const match = ARGUMENT.exec(arg);
    if (match === null) throw new ConfigError(`'${arg}' is not a valid flag. See 'kvd --help'`);
    const name = match[1] ?? '';
    if (name === 'help' || name === 'h') return asking('help');
    if (name === 'version') return asking('version');
    if (OBSOLETE.has(name)) {
      warn(`--${name} is obsolete and ignored`);
      if (name === 'config')
        mentions.push({
          source: 'flag',
          where: '--config',
          value: match[2] ?? '',
          flag: undefined,
          guesses: ['config-file'],
        });
      continue;
    }
    const flag = findFlag(name);
    if (flag === undefined) throw unknownFlag(name);
    let value = match[2];
    if (value === undefined && flag.kind === 'bool') value = 'true';
    if (value === undefined) {
      i++;
      value = args[i];
      if (value === undefined) throw new ConfigError(`--${flag.name} needs a value`);
    }
    put(settings, flag, value, `--${name}`, warn);
    const swallowed = match[2] === undefined ? findFlag(ARGUMENT.exec(value)?.[1] ?? '') : undefined;
    mentions.push({ source: 'flag', where: `--${name}`, value, flag, swallowed });
  }
  return asking('start');
}

/** Lists the variables that are, or may be meant as, settings. It validates nothing. */
export function mentionsInEnvironment(env: NodeJS.ProcessEnv): Mention[] {
  return Object.entries(env).flatMap(([where, value]): Mention[] => {
    if (!VARIABLE_PREFIX.test(where) || value === undefined) return [];
    const name = where.replace(VARIABLE_PREFIX, '').toLowerCase().replaceAll('_', '-');
    const flag = where.startsWith('ETCD_') ? findFlag(name) : undefined;
    return [{ source: 'variable', where, name, value, flag, guesses: [name] }];
  });
}

/** Reads the ETCD_* variables. As in etcd, an empty one is not set, and an unknown one causes a warning. */
export function parseEnvironment(env: NodeJS.ProcessEnv, warn: Warn): Settings {
  const settings = new Map<string, string>();
  for (const { where, value, flag } of mentionsInEnvironment(env)) {
    if (flag !== undefined && value !== '') put(settings, flag, value, where, warn);
    else if (flag === undefined && where.startsWith('ETCD_')) warn(`unrecognized environment variable ${where}`);
  }
  return settings;
}
