import type { Json, Operation } from '../history/types.js';
import { ANOMALIES_MAX, type Anomaly, type Verdict } from './types.js';

export function groupBy<K, T>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}

/** Collects the anomalies of one verdict. */
export class Findings {
  readonly #found: Anomaly[] = [];

  /** `shownBy` lists the operations that demonstrate the anomaly, in any order; duplicates are ignored. */
  add(name: string, message: string, shownBy: readonly Operation[]): void {
    const operations = [...new Set(shownBy.map(({ index }) => index))].sort((a, b) => a - b);
    this.#found.push({ name, message, operations });
  }

  verdict(checker: string, stats: Readonly<Record<string, number>>): Verdict {
    return {
      checker,
      valid: this.#found.length === 0,
      anomalies: this.#listed(),
      stats: { ...stats, anomalies: this.#found.length },
    };
  }

  /** Lists one anomaly of each kind first, so that many of one kind do not hide the others. */
  #listed(): Anomaly[] {
    const names = new Set<string>();
    const first: Anomaly[] = [];
    const further: Anomaly[] = [];
    for (const anomaly of this.#found) {
      (names.has(anomaly.name) ? further : first).push(anomaly);
      names.add(anomaly.name);
    }
    return [...first, ...further].slice(0, ANOMALIES_MAX);
  }
}

/**
 * Typed access to the fields of an object in a history. Throws on malformed values, because a checker that compared
 * `undefined` would pass everything.
 */
export class Fields {
  readonly #value: Json;
  readonly #where: string;

  constructor(value: Json, where: string) {
    this.#value = value;
    this.#where = where;
  }

  number(name: string): number {
    const found = this.#get(name);
    return typeof found === 'number' ? found : this.#refuse(name, 'a number');
  }

  numberOrNull(name: string): number | null {
    return this.#get(name) === null ? null : this.number(name);
  }

  text(name: string): string {
    const found = this.#get(name);
    return typeof found === 'string' ? found : this.#refuse(name, 'a string');
  }

  textOrNull(name: string): string | null {
    return this.#get(name) === null ? null : this.text(name);
  }

  /** Reads an identifier: a string, or a number converted to a string. */
  name(name: string): string {
    const found = this.#get(name);
    return typeof found === 'number' ? String(found) : this.text(name);
  }

  boolean(name: string): boolean {
    const found = this.#get(name);
    return typeof found === 'boolean' ? found : this.#refuse(name, 'true or false');
  }

  /** Returns false if the field is absent. */
  flag(name: string): boolean {
    return this.#get(name) === undefined ? false : this.boolean(name);
  }

  list(name: string): readonly Json[] {
    const found = this.#get(name);
    return Array.isArray(found) ? found : this.#refuse(name, 'a list');
  }

  #get(name: string): Json | undefined {
    const value = this.#value;
    if (value === null || typeof value !== 'object' || Array.isArray(value))
      throw new Error(`${this.#where} is not an object`);
    return (value as { readonly [key: string]: Json })[name];
  }

  #refuse(name: string, wanted: string): never {
    throw new Error(`${this.#where}: ${name} is not ${wanted}`);
  }
}

export const inputOf = (operation: Operation): Fields =>
  new Fields(operation.input, `input of ${operation.f} at ${operation.index}`);

export const outputOf = (operation: Operation): Fields =>
  new Fields(operation.output, `output of ${operation.f} at ${operation.index}`);

/** Finds, among timestamped items, the greatest one up to a given time. */
export class Latest<T> {
  readonly #times: readonly number[];
  /** The running maximum at each position. */
  readonly #greatest: readonly T[];

  constructor(all: readonly T[], timeOf: (one: T) => number, sizeOf: (one: T) => number) {
    const sorted = [...all].sort((a, b) => timeOf(a) - timeOf(b));
    this.#times = sorted.map(timeOf);
    let greatest: T | undefined;
    this.#greatest = sorted.map((one) => {
      if (greatest === undefined || sizeOf(one) > sizeOf(greatest)) greatest = one;
      return greatest;
    });
  }

  /** The greatest item at or before `time`. */
  upTo(time: number): T | undefined {
    let [low, high] = [0, this.#times.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#times[middle] as number) <= time) low = middle + 1;
      else high = middle;
    }
    return this.#greatest[low - 1];
  }
}
