// Parses command lines as etcdctl does (cobra and pflag): flags may appear anywhere, booleans may have `=value`, short
// flags can be combined in one word, and `--` ends the flags.

import { Flag } from './flag.js';
import { parseBool, type SyntaxProblem } from './go-format.js';

/** An invalid command line. The command's help is printed with the message. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

export interface ParsedFlags {
  /** The given flags in command-line order, each with its unparsed value. */
  readonly given: ReadonlyMap<Flag, string>;
  /** Each flag as often as it was written. */
  readonly occurrences: readonly (readonly [flag: Flag, value: string])[];
  readonly help: boolean;
  readonly positionals: readonly string[];
  /** Number of positional arguments before `--`; undefined if there is no `--`. */
  readonly beforeDash: number | undefined;
}

export const HELP = new Flag('help', 'bool', 'false', 'help', 'h');

class Parser {
  readonly #flags: readonly Flag[];
  readonly #rest: string[];
  readonly #given = new Map<Flag, string>();
  readonly #occurrences: [Flag, string][] = [];
  readonly #positionals: string[] = [];
  #beforeDash: number | undefined;

  constructor(flags: readonly Flag[], args: readonly string[]) {
    this.#flags = [...flags, HELP];
    this.#rest = [...args];
  }

  parse(): ParsedFlags {
    for (let word = this.#rest.shift(); word !== undefined; word = this.#rest.shift()) {
      if (word === '--') {
        this.#beforeDash = this.#positionals.length;
        this.#positionals.push(...this.#rest.splice(0));
      } else if (word.startsWith('--')) this.#long(word);
      else if (word.startsWith('-') && word.length > 1) this.#short(word);
      else this.#positionals.push(word);
    }
    const given = new Map([...this.#given].filter(([flag]) => flag !== HELP));
    const help = this.#given.get(HELP);
    return {
      given,
      occurrences: this.#occurrences,
      help: help !== undefined && parseBool(help),
      positionals: this.#positionals,
      beforeDash: this.#beforeDash,
    };
  }

  #long(word: string): void {
    const [, name = '', value] = /^--([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === '' || name.startsWith('-')) throw new UsageError(`bad flag syntax: ${word}`);
    const flag = this.#flags.find((each) => each.title === name);
    if (flag === undefined) throw new UsageError(`unknown flag: --${name}`);
    if (value !== undefined) this.#set(flag, value);
    else if (flag.kind === 'bool') this.#set(flag, 'true');
    else {
      const next = this.#rest.shift();
      if (next === undefined) throw new UsageError(`flag needs an argument: --${name}`);
      this.#set(flag, next);
    }
  }

  #short(word: string): void {
    for (let letters = word.slice(1); letters !== '';) {
      const letter = letters[0] as string;
      const rest = letters.slice(1);
      const flag = this.#flags.find((each) => each.letter === letter);
      if (flag === undefined) throw new UsageError(`unknown shorthand flag: '${letter}' in -${letters}`);
      if (rest.startsWith('=') && rest.length > 1) {
        this.#set(flag, rest.slice(1));
        return;
      }
      if (flag.kind === 'bool') {
        this.#set(flag, 'true');
        letters = rest;
        continue;
      }
      const value = rest === '' ? this.#rest.shift() : rest;
      if (value === undefined) throw new UsageError(`flag needs an argument: '${letter}' in -${letters}`);
      this.#set(flag, value);
      return;
    }
  }

  #set(flag: Flag, value: string): void {
    try {
      flag.parse(value);
    } catch (error) {
      const names = flag.letter === undefined ? `--${flag.title}` : `-${flag.letter}, --${flag.title}`;
      throw new UsageError(`invalid argument "${value}" for "${names}" flag: ${(error as SyntaxProblem).message}`);
    }
    if (flag !== HELP) this.#occurrences.push([flag, value]);
    const before = this.#given.get(flag);
    // A repeated list flag appends to the list. For other flags the last value wins.
    this.#given.set(flag, flag.kind === 'list' ? [before ?? '', value].filter((part) => part !== '').join(',') : value);
  }
}

/** Throws UsageError. */
export function parseFlags(flags: readonly Flag[], args: readonly string[]): ParsedFlags {
  return new Parser(flags, args).parse();
}

/** Returns the value of each flag, given or default, under its property name. */
export function optionsOf(flags: readonly Flag[], given: ReadonlyMap<Flag, string>): Record<string, unknown> {
  return Object.fromEntries(flags.map((flag) => [flag.property, flag.parse(given.get(flag) ?? flag.fallback)]));
}

/** Whether `word` is a flag that takes the next word as its value. An unknown flag is assumed to, as in cobra. */
export function takesNext(flags: readonly Flag[], word: string): boolean {
  if (word.includes('=')) return false;
  const known = [...flags, HELP];
  if (word.startsWith('--')) return known.find((flag) => flag.title === word.slice(2))?.kind !== 'bool';
  return /^-.$/s.test(word) && known.find((flag) => flag.letter === word[1])?.kind !== 'bool';
}
