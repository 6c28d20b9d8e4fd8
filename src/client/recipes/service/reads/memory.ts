// The committed state, the waiting calls and the timers of one cell, as of one revision.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { nameOf } from '../../../base/bytes.js';
import type { CacheChange } from '../../../watch/near-cache.js';
import type { CellKeys } from '../stored/results.js';

/** Keys by their `nameOf`, the oldest first. */
export type Table = ReadonlyMap<string, KeyValue>;

const EMPTY: Table = new Map();

export class Memory {
  readonly keys: CellKeys;
  /**
   * Memory has every change up to this revision. Only a read and events raise it, because the progress notifications of some releases
   * of etcd overtake events.
   */
  revision: number;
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
    this.revision = revision;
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

  /** `revision` is that of the cache, which a restore sets back. */
  apply(changes: readonly CacheChange[], revision: number): void {
    const newest = changes.reduce((highest, { kv }) => Math.max(highest, kv?.modRevision ?? 0), this.revision);
    this.revision = Math.min(newest, revision);
    const latest = new Map(changes.map(({ key, kv }) => [nameOf(key), kv]));
    // A read lists keys by name, not by age.
    const byAge = [...latest].sort(([, a], [, b]) => (a?.createRevision ?? 0) - (b?.createRevision ?? 0));
    for (const [name, kv] of byAge) {
      const isState = name.startsWith(this.#state);
      const prefix = isState
        ? name.slice(0, name.indexOf('/', this.#state.length) + 1)
        : [this.#calls, this.#timers].find((one) => name.startsWith(one));
      if (prefix === undefined || name === prefix) continue;
      const table = this.#tables.getOrInsertComputed(prefix, () => new Map<string, KeyValue>());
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
