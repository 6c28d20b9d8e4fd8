// The model of the library world: every version of every key, as one watch of the whole store has reported it.

import { type Event, EventType, type KeyValue, textOf } from '../../../src/client/index.js';

export interface Change {
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
  readonly lease: bigint;
  readonly revision: number;
}

export const versionOf = ({ key, value, lease, modRevision }: KeyValue): Change => ({
  key: textOf(key),
  value: textOf(value),
  lease,
  revision: modRevision,
});

export function changeOf({ type, kv }: Event): Change {
  const version = versionOf(kv as KeyValue);
  return type === EventType.DELETE ? { ...version, value: undefined } : version;
}

export const byKey = (a: { key: string }, b: { key: string }): number => (a.key < b.key ? -1 : 1);

export class History {
  /** The history is complete up to this revision. */
  revision = 0;
  readonly #all: Change[] = [];
  readonly #byKey = new Map<string, Change[]>();

  add(change: Change): void {
    this.revision = change.revision;
    this.#all.push(change);
    const changes = this.#byKey.get(change.key);
    if (changes === undefined) this.#byKey.set(change.key, [change]);
    else changes.push(change);
  }

  of(key: string): readonly Change[] {
    return this.#byKey.get(key) ?? [];
  }

  /** The changes of the keys under a prefix, from revision `first` to `last`. */
  under(prefix: string, first = 0, last = this.revision): Change[] {
    return this.#all.filter(({ key, revision }) => revision >= first && revision <= last && key.startsWith(prefix));
  }

  /** Undefined if the key does not exist at that revision. */
  at(key: string, revision = this.revision): Change | undefined {
    const change = this.of(key).findLast((one) => one.revision <= revision);
    return change?.value === undefined ? undefined : change;
  }

  list(keys: readonly string[], revision: number): Change[] {
    return keys.flatMap((key) => this.at(key, revision) ?? []);
  }

  /** Whether `holds` is true for some state of `keys` from revision `first` on. */
  everSince(first: number, keys: readonly string[], holds: (revision: number) => boolean): boolean {
    return holds(first) || keys.some((key) => this.of(key).some(({ revision }) => revision > first && holds(revision)));
  }
}
