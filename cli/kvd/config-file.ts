// Reads flag values from a configuration file in etcd's format.

import { nearest } from '../../src/client/base/nearest.js';
import { ConfigError } from '../../src/errors.js';
import { FLAGS, type Flag, findFlag } from './flags.js';
import { type Mention, NO, noWarnings, put, type Settings, type Warn, YES } from './settings.js';
import { parseYaml, type Yaml, type YamlFile } from './yaml.js';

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

/** The search for misplaced settings ends at this depth, because YAML aliases can make a mapping circular. */
const NESTING_MAX = 4;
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
      // Names, tokens and paths identify existing data, so they keep the value that etcd reads from the same file.
      this.#warn(`${where}: ${text} is read as "${given}": put the value that you mean in quotes`);
    }
    if (given !== '') put(this.settings, flag, given, where, this.#warn, text);
  }
}

/** The flag that the reader takes from the key at this path. */
function flagAt(path: readonly string[]): Flag | undefined {
  const [outer = '', inner, ...deeper] = path.map((key) => key.toLowerCase());
  if (inner === undefined) return findFlag(outer);
  const name = Object.entries(SECTIONS[outer] ?? {}).find(([key]) => key === inner)?.[1];
  return name === undefined || deeper.length > 0 ? undefined : findFlag(name);
}

/** A key may be in a misspelled section, in a wrong one, or in an invented one, as in `backup: {target: …}`. */
function guessesAt(path: readonly string[]): string[] {
  const [parents, key = ''] = [path.slice(0, -1), path.at(-1)];
  const port = parents.some((parent) => /peer/i.test(parent)) ? 'peer' : 'client';
  const inSection = parents.length === 0 ? [] : [`${port}-${key}`, `${port}-cert-${key}`];
  const joined = path.map((_, i) => path.slice(i).join('-'));
  return port === 'peer' ? [...inSection, ...joined] : [...joined, ...inSection];
}

const isMapping = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Lists every key that has a plain value or a flat list, at any depth. */
function mentionsIn(where: string, value: unknown, path: readonly string[]): Mention[] {
  if (isMapping(value) && !(Array.isArray(value) && !value.some(isMapping))) {
    if (path.length === NESTING_MAX) return [];
    return Object.entries(value).flatMap(([key, inner]) => mentionsIn(where, inner, [...path, key]));
  }
  const flag = flagAt(path);
  const text = scalar(path.join('.'), typeof value === 'symbol' ? value.description : value);
  const unit = flag?.kind === 'duration' && typeof value === 'number' ? 'ns' : '';
  const name = path.join('.');
  return [{ source: 'file', where: `${where}: ${name}`, name, value: text + unit, flag, guesses: guessesAt(path) }];
}

function mentionsInFile(where: string, { values, dropped, templates }: YamlFile): Mention[] {
  // The keys of a template count at the places that include it. A misspelled section is no template.
  const counts = ([key, value]: [string, unknown]): boolean =>
    !(templates.has(key) && isMapping(value)) || /transport/i.test(key);
  return [values, ...dropped]
    .filter(isMapping)
    .flatMap((document) => Object.entries(document).filter(counts))
    .flatMap(([key, value]) => mentionsIn(where, value, [key]));
}

/** Parses a YAML configuration file. Throws a ConfigError that names the invalid key. */
export const parseConfigFile = (path: string, text: string, warn = noWarnings): Settings =>
  readConfigFile(path, text, warn).settings;

/** Like `parseConfigFile`, and also lists everything that the file mentions. */
export function readConfigFile(path: string, text: string, warn: Warn): { settings: Settings; mentions: Mention[] } {
  const where = `configuration file ${path}`;
  let yaml: YamlFile;
  try {
    yaml = parseYaml(text, (message) => warn(`${where}: ${message}`));
  } catch (error) {
    const [first = ''] = (error as Error).message.split('\n');
    // The parser's colon introduces an excerpt, which is left out because it may have a secret.
    throw new ConfigError(`${where}: ${first.replace(/:$/, '')}`);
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
  return { settings, mentions: mentionsInFile(where, yaml) };
}
