// The committed state, the waiting calls and the timers of one cell, as of one revision.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { getOrAdd } from '../../../collections.js';
import { nameOf } from '../../base/bytes.js';
import type { CacheChange } from '../../watch/near-cache.js';
import type { CellKeys } from './protocol.js';

/** Keys by their `nameOf`, the oldest first. */
export type Table = ReadonlyMap<string, KeyValue>;

const EMPTY: Table = new Map();

export class Memory {
  readonly keys: CellKeys;
  revision = 0;
  /** The size of the state, without the calls and timers. */
  values = 0;
  bytes = 0;
  readonly #calls: string;
  readonly #timers: string;
  readonly #state: string;
  /** The calls, the timers and each collection, by the `nameOf` their prefix. */
  readonly #tables = new Map<string, Map<string, KeyValue>>();

  constructor(keys: CellKeys, kvs: Iterable<KeyValue>, revision: number) {
    this.keys = keys;
    this.#calls = nameOf(Buffer.from(keys.calls));
    this.#timers = nameOf(Buffer.from(keys.timers));
    this.#state = nameOf(Buffer.from(keys.state));
    this.apply(
      Array.from(kvs, (kv) => ({ key: kv.key, kv })),
      revision,
    );
  }

  get calls(): Table {
    return this.table(this.#calls);
  }

  get timers(): Table {
    return this.table(this.#timers);
  }

  /** Returns a memory that no later change of this one affects. */
  clone(): Memory {
    return new Memory(
      this.keys,
      [...this.#tables.values()].flatMap((table) => [...table.values()]),
      this.revision,
    );
  }

  table(prefix: string): Table {
    return this.#tables.get(prefix) ?? EMPTY;
  }

  apply(changes: readonly CacheChange[], revision: number): void {
    this.revision = revision;
    const latest = new Map(changes.map(({ key, kv }) => [nameOf(key), kv]));
    // A read lists keys by name, not by age.
    const byAge = [...latest].sort(([, a], [, b]) => (a?.createRevision ?? 0) - (b?.createRevision ?? 0));
    for (const [name, kv] of byAge) {
      const isState = name.startsWith(this.#state);
      const prefix = isState
        ? name.slice(0, name.indexOf('/', this.#state.length) + 1)
        : [this.#calls, this.#timers].find((one) => name.startsWith(one));
      if (prefix === undefined || name === prefix) continue;
      const table = getOrAdd(this.#tables, prefix, () => new Map<string, KeyValue>());
      const old = table.get(name);
      if (old?.createRevision !== kv?.createRevision) table.delete(name);
      if (kv !== undefined) table.set(name, kv);
      if (!isState) continue;
      this.values += Number(kv !== undefined) - Number(old !== undefined);
      this.bytes += sizeOf(kv) - sizeOf(old);
    }
  }
}

const sizeOf = (kv: KeyValue | undefined): number => (kv === undefined ? 0 : kv.key.length + kv.value.length);
