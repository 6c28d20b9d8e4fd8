// The model's data: every version of every key. It is never compacted.

import { type Event, EventType, type KeyValue } from '../../../proto/gen/kv.js';
import { toName } from '../../../src/bytes.js';

export interface Bounds {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** The names from `start` up to, but not including, `end`. A name is a key's bytes as a latin1 string. */
export type Span = readonly [start: string, end: string];

export const EVERYTHING: Bounds = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

export function spanOf({ key, rangeEnd }: Bounds): Span {
  const [start, end] = [toName(key), toName(rangeEnd)];
  return [start, end === '' ? `${start}\0` : end === '\0' ? '\u0100' : end];
}

export const contains = (span: Span, name: string): boolean => span[0] <= name && name < span[1];

export interface Change {
  readonly name: string;
  readonly type: EventType;
  readonly kv: KeyValue;
  readonly prevKv: KeyValue | undefined;
}

export interface Revision {
  readonly revision: number;
  readonly changes: Change[];
}

/** The length of the prefix of `list` whose items satisfy `isBefore`. */
export function countWhile<T>(list: readonly T[], isBefore: (item: T) => boolean): number {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(list[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class History {
  /** The revisions that changed a key, in order. */
  readonly revisions: Revision[] = [];
  /** The number of changes. */
  size = 0;
  /** Every key that has ever existed, in order. */
  readonly #names: string[] = [];
  readonly #changes = new Map<string, Change[]>();
  /** The revisions whose events are unknown, in order. `revisions` omits them. */
  readonly #gaps: { readonly first: number; readonly last: number }[] = [];

  get revision(): number {
    return Math.max(this.revisions.at(-1)?.revision ?? 1, this.#gaps.at(-1)?.last ?? 1);
  }

  /** Throws if the event is older than the last one. */
  add(event: Event): void {
    const kv = event.kv as KeyValue;
    const revision = kv.modRevision;
    if (revision < this.revision) throw new Error(`an event of revision ${revision} follows ${this.revision}`);
    if (revision > this.revision) this.revisions.push({ revision, changes: [] });
    this.revisions.at(-1)?.changes.push(this.#record(event.type, kv));
  }

  /**
   * Continues with `kvs`, the state at revision `last`. The events from `first` to `last` are unknown: they precede the
   * workload, or somebody else has compacted them.
   */
  skip(first: number, last: number, kvs: readonly KeyValue[]): void {
    const present = new Set(kvs.map(({ key }) => toName(key)));
    for (const old of this.range(spanOf(EVERYTHING), this.revision)) {
      if (!present.has(toName(old.key))) this.#record(EventType.DELETE, { ...old, modRevision: last });
    }
    for (const kv of kvs) if (kv.modRevision >= first) this.#record(EventType.PUT, kv);
    this.#gaps.push({ first, last });
  }

  /** Whether any revision from `first` to `last` has been skipped. */
  hasGap(first: number, last = first): boolean {
    return this.#gaps.some((gap) => gap.first <= last && first <= gap.last);
  }

  #record(type: EventType, kv: KeyValue): Change {
    const name = toName(kv.key);
    if (!this.#changes.has(name)) {
      this.#changes.set(name, []);
      this.#names.splice(
        countWhile(this.#names, (other) => other < name),
        0,
        name,
      );
    }
    // As in etcd, the previous version is that of the revision before, and a creation has none.
    const isCreation = type === EventType.PUT && kv.version === 1;
    const change = { name, type, kv, prevKv: isCreation ? undefined : this.get(name, kv.modRevision - 1) };
    this.#changes.get(name)?.push(change);
    this.size++;
    return change;
  }

  get(name: string, revision: number): KeyValue | undefined {
    const changes = this.#changes.get(name) ?? [];
    const count = countWhile(changes, ({ kv }) => kv.modRevision <= revision);
    const change = count === 0 ? undefined : changes[count - 1];
    return change?.type === EventType.PUT ? change.kv : undefined;
  }

  range(span: Span, revision: number): KeyValue[] {
    const found: KeyValue[] = [];
    for (let at = countWhile(this.#names, (name) => name < span[0]); at < this.#names.length; at++) {
      const name = this.#names[at] as string;
      if (name >= span[1]) break;
      const kv = this.get(name, revision);
      if (kv !== undefined) found.push(kv);
    }
    return found;
  }

  keysOfLease(id: bigint, revision: number): Uint8Array[] {
    return this.range(spanOf(EVERYTHING), revision)
      .filter(({ lease }) => lease === id)
      .map(({ key }) => key);
  }

  /** The revisions from `first` to `last`, both included. */
  between(first: number, last: number): Revision[] {
    const countBelow = (bound: number): number => countWhile(this.revisions, ({ revision }) => revision < bound);
    return this.revisions.slice(countBelow(first), countBelow(last + 1));
  }
}
