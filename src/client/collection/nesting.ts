// Tells the keys of a collection from those of a collection under it. The key `users/7/orders/1` may be an order, or the user
// with the ID `7/orders/1`, and the store does not say which. See docs/reference/collections.md.

import { getOrAdd } from '../../collections.js';
import { nameOf } from '../base/bytes.js';
import { warnOnce } from '../base/warnings.js';
import type { Connection } from '../connection/connection.js';
import { rootOf, storedKey } from '../connection/namespace.js';

/** What a program has declared: keys with a separator in their ID belong to other collections, or to this one. */
export type Depth = 'shallow' | 'deep';

/** A program may open a collection for each of its users. */
const OPENED_PREFIXES_MAX = 10_000;

/** The stored prefixes of the collections that each client has opened, the most recent last. */
const openedByClient = new WeakMap<Connection, Set<string>>();

export const NESTING_ADVICE =
  'use collection.shallow() to leave such keys out, or collection.deep() if they are its own';

export class Nesting {
  readonly #connection: Connection;
  readonly #prefix: string;
  readonly #depth: Depth | undefined;
  readonly #opened: Set<string>;
  readonly separator: string;
  #hasWarned = false;

  constructor(connection: Connection, prefix: string, depth: Depth | undefined) {
    this.#connection = connection;
    this.#prefix = prefix;
    this.#depth = depth;
    this.separator = prefix.endsWith(':') ? ':' : '/';
    this.#opened = getOrAdd(openedByClient, rootOf(connection), () => new Set());
    const name = this.#nameOf('');
    this.#opened.delete(name);
    this.#opened.add(name);
    if (this.#opened.size > OPENED_PREFIXES_MAX) this.#opened.delete(this.#opened.values().next().value as string);
  }

  #nameOf(id: string): string {
    return nameOf(storedKey(this.#connection, this.#prefix + id));
  }

  /** Whether the program has declared that this ID is not part of the collection. */
  excludes(id: string): boolean {
    return this.#depth === 'shallow' && id.includes(this.separator);
  }

  /**
   * Without a declaration, returns the prefix of the nested collection to which the ID seems to belong. That takes two of three
   * signs, because a correct program shows each of them alone: with a view of some IDs, with paths, or after a change of its schema.
   * `fits` says whether the value fits the schema, and `has` which IDs exist.
   */
  suspect(id: string, fits: boolean, has?: (id: string) => boolean): string | undefined {
    if (this.#depth !== undefined) return undefined;
    let isBelowValue = false;
    for (let at = id.indexOf(this.separator); at >= 0; at = id.indexOf(this.separator, at + 1)) {
      const inner = id.slice(0, at + 1);
      const isValue = has?.(id.slice(0, at)) === true;
      // As `7/orders` below `7`. In a tree of values, each level is a value.
      const isNameBelowValue = isBelowValue && !isValue;
      const signs = [this.#opened.has(this.#nameOf(inner)), isNameBelowValue, !fits];
      if (signs.filter(Boolean).length >= 2) return this.#prefix + inner;
      isBelowValue ||= isValue;
    }
    return undefined;
  }

  /** Warns if the ID may belong to a nested collection that only another process knows. */
  warnIfUndeclared(id: string): void {
    if (this.#hasWarned || this.#depth !== undefined || !id.includes(this.separator)) return;
    this.#hasWarned = true;
    warnOnce('HEXKEEP_NESTED_KEY', `a collection has keys that may belong to a nested one: ${NESTING_ADVICE}`);
  }
}
