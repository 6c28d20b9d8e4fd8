// Reads flag values. The command line overrides the environment, which overrides the defaults. As in etcd, a
// configuration file replaces both command line and environment.

import { ConfigError } from '../../src/errors.js';
import { boolOf } from '../go-values.js';
import { envName, FLAGS, type Flag, findFlag } from './flags.js';
import { nearest } from './nearest.js';
import { OBSOLETE } from './no-op-flags.js';
import { parseYaml, type Yaml } from './yaml.js';

/** The values that the user set, by flag name. Absent flags have their defaults. */
export type Settings = ReadonlyMap<string, string>;

/** Receives a warning about a setting. The log does not exist yet when settings are read. */
export type Warn = (message: string) => void;

export const noWarnings: Warn = () => {};

/** Larger numbers, such as the largest int64 for "no limit", are reduced to this one, which is exact as a double. */
const INT_MAX = 999_999_999_999_999n;
/** Go's integer syntax: an optional sign, a base prefix, and underscores. */
const INT = /^([+-]?)(\d[\d_]*|0x[\da-f][\da-f_]*|0o[0-7][0-7_]*|0b[01][01_]*)$/i;
/** The flags whose values are paths or commands. */
const FOR_SYSTEM = /-(?:dir|file|log|outputs|target|command)$/;
/** An empty value of these flags is kept, so that it can cause a warning. For other flags, empty means not set. */
const KEPT_IF_EMPTY = new Set(['encryption-key-file', 'encryption-key-command']);

/** What the command line asks for: the help, the version, or starting the server. */
export type Request = { readonly kind: 'help' } | { readonly kind: 'version' } | { readonly kind: 'start' };

export interface CommandLine {
  readonly request: Request;
  readonly settings: Settings;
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

/** Validates a value and stores it in `settings`. `written` is the value as the user typed it. */
function put(
  settings: Map<string, string>,
  flag: Flag,
  value: string,
  where: string,
  warn: Warn,
  written = value,
): void {
  const clean = checked(flag, value, where);
  // A number with a leading zero stays decimal, because releases before 0.1.0 read it so and existing settings must
  // keep their meaning. [compat:program]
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
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] ?? '';
    const match = /^--?([A-Za-z0-9][^=]*)(?:=([\s\S]*))?$/.exec(arg);
    if (match === null) throw new ConfigError(`'${arg}' is not a valid flag. See 'kvd --help'`);
    const name = match[1] ?? '';
    if (name === 'help' || name === 'h') return { request: { kind: 'help' }, settings };
    if (name === 'version') return { request: { kind: 'version' }, settings };
    if (OBSOLETE.has(name)) {
      warn(`--${name} is obsolete and ignored`);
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
  }
  return { request: { kind: 'start' }, settings };
}

/** Reads the ETCD_* variables. Unknown ones cause a warning and are ignored, as in etcd. */
export function parseEnvironment(env: NodeJS.ProcessEnv, warn: Warn): Settings {
  const settings = new Map<string, string>();
  const known = new Map(FLAGS.map((flag) => [envName(flag.name), flag]));
  for (const [name, value] of Object.entries(env)) {
    if (!name.startsWith('ETCD_') || value === undefined) continue;
    const alias = name.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-');
    const flag = known.get(name) ?? findFlag(alias);
    if (flag === undefined) warn(`unrecognized environment variable ${name}`);
    else if (value !== '' || KEPT_IF_EMPTY.has(flag.name)) put(settings, flag, value, name, warn);
  }
  return settings;
}

/** Sections of etcd's configuration file, each with the flag names that its keys stand for. */
const SECTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'client-transport-security': {
    'cert-file': 'cert-file',
    'key-file': 'key-file',
    'client-cert-auth': 'client-cert-auth',
    'trusted-ca-file': 'trusted-ca-file',
    'auto-tls': 'auto-tls',
    'client-cert-file': 'client-cert-file',
    'client-key-file': 'client-key-file',
    'allowed-cn': 'client-cert-allowed-cn',
    'allowed-hostname': 'client-cert-allowed-hostname',
  },
  'peer-transport-security': {
    'cert-file': 'peer-cert-file',
    'key-file': 'peer-key-file',
    'client-cert-auth': 'peer-client-cert-auth',
    'trusted-ca-file': 'peer-trusted-ca-file',
    'auto-tls': 'peer-auto-tls',
    'client-cert-file': 'peer-client-cert-file',
    'client-key-file': 'peer-client-key-file',
    'allowed-cn': 'peer-cert-allowed-cn',
    'allowed-hostname': 'peer-cert-allowed-hostname',
    'skip-client-san-verification': 'peer-skip-client-san-verification',
  },
  'discovery-config': { endpoints: 'discovery-endpoints', token: 'discovery-token' },
  'socket-options': { 'reuse-port': 'socket-reuse-port', 'reuse-address': 'socket-reuse-address' },
};

/** The booleans that YAML 1.1 has beyond true and false. */
const YES = /^(?:y|yes|on)$/i;
const NO = /^(?:n|no|off)$/i;
/**
 * A duration without a unit is read as nanoseconds. A value below this limit is probably a mistake and causes a
 * warning.
 */
const PLAUSIBLE_NS_MIN = 1_000_000;

/**
 * Converts a YAML value to flag text; list items are joined with commas. Nested lists are rejected, because YAML
 * aliases can make them circular.
 */
function scalar(key: string, value: unknown, isItem = false): string {
  if (value === null || value === undefined) return '';
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean') return String(value);
  if (Array.isArray(value) && !isItem) return value.map((item) => scalar(key, item, true)).join(',');
  throw new ConfigError(`configuration file: ${key} must be a string, a number, a boolean or a flat list`);
}

/** The entries of a mapping. */
const entriesOf = ({ values, written }: Yaml): [key: string, value: Yaml][] =>
  Object.entries(values ?? {}).map(([key, value]) => [
    key,
    { values: value, written: (written as Record<string, unknown>)[key] },
  ]);

class FileReader {
  readonly settings = new Map<string, string>();
  readonly #where: string;
  readonly #warn: Warn;

  constructor(where: string, warn: Warn) {
    this.#where = where;
    this.#warn = warn;
  }

  /** Reads one top-level entry. Keys are case-insensitive, as in etcd. */
  read(key: string, value: Yaml): void {
    const name = key.toLowerCase();
    const section = Object.hasOwn(SECTIONS, name) ? SECTIONS[name] : undefined;
    if (section === undefined) {
      const flag = name === 'config-file' ? undefined : findFlag(name);
      if (flag === undefined) this.#ignore(key, [...FLAGS.map((f) => f.name), ...Object.keys(SECTIONS)]);
      else this.#set(key, flag, value);
      return;
    }
    if (typeof value.values !== 'object' || Array.isArray(value.values)) {
      throw new ConfigError(`${this.#where}: ${key} must be a mapping`);
    }
    const flags = new Map(Object.entries(section));
    for (const [inner, each] of entriesOf(value)) {
      const flag = findFlag(flags.get(inner.toLowerCase()) ?? '');
      if (flag === undefined)
        this.#ignore(
          `${key}.${inner}`,
          [...flags.keys()].map((known) => `${name}.${known}`),
        );
      else this.#set(`${key}.${inner}`, flag, each);
    }
  }

  #ignore(key: string, known: readonly string[]): void {
    const hint = nearest(
      key,
      known.filter((name) => name !== key),
    );
    this.#warn(
      `${this.#where}: unknown key "${key}" is ignored${hint === undefined ? '' : `; did you mean "${hint}"?`}`,
    );
  }

  #set(key: string, flag: Flag, { values: value, written }: Yaml): void {
    const where = `${this.#where}: ${key}`;
    let given = scalar(key, value);
    const text = scalar(key, written);
    if (flag.kind === 'bool' && (YES.test(given) || NO.test(given))) given = String(YES.test(given));
    else if (flag.kind === 'duration' && typeof value === 'number') {
      // In etcd's configuration file, a duration without a unit is in nanoseconds.
      given = `${value}ns`;
      if (value > 0 && value < PLAUSIBLE_NS_MIN)
        this.#warn(`${where}: ${text} is read as nanoseconds: add a unit, as in ${text}s`);
    } else if (flag.name === 'zone' || flag.name === 'region') given = text;
    else if (flag.kind === 'string' && given !== text) {
      // Names, tokens and paths identify existing data, so they keep the value that etcd and releases before 0.1.0
      // read; only a warning is given. [compat:data]
      this.#warn(`${where}: ${text} is read as "${given}": put the value that you mean in quotes`);
    }
    if (given !== '' || KEPT_IF_EMPTY.has(flag.name)) put(this.settings, flag, given, where, this.#warn, text);
  }
}

/** Parses a YAML configuration file. Throws a ConfigError that names the invalid key. */
export function parseConfigFile(path: string, text: string, warn = noWarnings): Settings {
  const where = `configuration file ${path}`;
  let yaml: Yaml;
  try {
    yaml = parseYaml(text, (message) => warn(`${where}: ${message}`));
  } catch (error) {
    const [first = ''] = (error as Error).message.split('\n');
    throw new ConfigError(`${where}: ${first}`);
  }
  if (typeof yaml.values !== 'object' || Array.isArray(yaml.values)) {
    throw new ConfigError(`${where}: it must be a mapping of flag names to values`);
  }
  if (yaml.values === null) warn(`${where} has no settings, so every flag has its default`);
  const reader = new FileReader(where, warn);
  for (const [key, value] of entriesOf(yaml)) reader.read(key, value);
  const { settings } = reader;
  // etcd requires this setting on a command line, but not in a file.
  if (settings.has('listen-client-urls') && !settings.has('advertise-client-urls')) {
    const fallback = findFlag('advertise-client-urls')?.default ?? '';
    warn(`${where}: advertise-client-urls is not set, so clients are told to connect to ${fallback}`);
    settings.set('advertise-client-urls', fallback);
  }
  return settings;
}
