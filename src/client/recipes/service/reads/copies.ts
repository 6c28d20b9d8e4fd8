// Copies of the state of cells, which watches keep up to date while they are in use and fit in a budget.

import { clientErrors } from '../../../../errors.js';
import { nameOf } from '../../../base/bytes.js';
import { whenAborted } from '../../../base/cancellation.js';
import type { ClientTimer } from '../../../base/environment.js';
import { type CacheChange, NearCache } from '../../../watch/near-cache.js';
import type { GroupAccess } from '../../ownership/context.js';
import { changeOf } from '../stored/entry.js';
import type { CellKeys } from '../stored/keys.js';
import { byAge, Memory } from './memory.js';

/** A copy is closed when it has not been used for one or two such periods. */
const UNUSED_MS = 120_000;
/** Beyond this, the least recently used copies are closed. */
export const COPIES_BYTES_MAX = 64 * 2 ** 20;
/** The estimated size of an empty copy with its watch. */
const COPY_BYTES = 8 * 1024;

export class Copy {
  readonly cache: NearCache;
  /** Invariant: it has the keys of `cache`. */
  memory: Memory;

  constructor(keys: CellKeys, cache: NearCache) {
    this.cache = cache;
    this.memory = Memory.of(keys, Array.from(cache.values(), changeOf), cache.revision);
    cache.onChange((changes) => this.#apply(changes));
  }

  /** The cache holds each value too. */
  get heapBytes(): number {
    return COPY_BYTES + 3 * this.memory.heapBytes;
  }

  #apply(changes: readonly CacheChange[]): void {
    const latest = new Map(changes.map(({ key, kv }) => [nameOf(key), kv]));
    const all = Array.from(latest, ([name, kv]) => (kv ? changeOf(kv) : { name, entry: undefined, revision: 0 }));
    // A reload lists keys by name, not by age.
    for (const change of all.sort(byAge)) this.memory = this.memory.with(change);
  }
}

interface Kept {
  readonly copy: Promise<Copy>;
  readonly closing: AbortController;
  /** It is not closed while it has users. */
  users: number;
  wasUsed: boolean;
  /** Its share of `Copies.#bytes`. */
  bytes: number;
}

export class Copies {
  readonly #access: GroupAccess;
  readonly #closed: AbortSignal;
  /** By their cells. The least recently used one comes first. */
  readonly #kept = new Map<string, Kept>();
  #bytes = 0;
  /** Set while there are copies. */
  #sweep: ClientTimer | undefined;

  constructor(access: GroupAccess, closed: AbortSignal) {
    this.#access = access;
    this.#closed = closed;
    whenAborted(closed, () => {
      this.#sweep?.cancel();
      for (const { closing } of this.#kept.values()) closing.abort();
    });
  }

  has(cell: string): boolean {
    return this.#kept.has(cell);
  }

  /** Resolves to a state that the cell has had. It may keep changing. */
  recent(keys: CellKeys): Promise<Memory> {
    return this.use(keys, async (copy) => (await copy).memory);
  }

  /** The copy stays open until `action` has ended. All who ask for a cell share its copy, and the request that loads it. */
  async use<T>(keys: CellKeys, action: (copy: Promise<Copy>) => Promise<T>): Promise<T> {
    if (this.#closed.aborted) throw clientErrors.closed();
    const kept = this.#kept.get(keys.cell) ?? this.#load(keys);
    this.#kept.delete(keys.cell);
    this.#kept.set(keys.cell, kept);
    kept.users++;
    this.#sweepLater();
    try {
      return await action(kept.copy);
    } finally {
      kept.users--;
      kept.wasUsed = true;
      this.#trim();
    }
  }

  #load(keys: CellKeys): Kept {
    const { connection, kv, watches } = this.#access;
    const closing = new AbortController();
    const close = (): void => this.#close(keys.cell, kept);
    const copy = NearCache.open(connection, kv, watches, keys.state, { signal: closing.signal }).then((cache) => {
      const opened = new Copy(keys, cache);
      whenAborted(cache.signal, close);
      cache.onChange(() => this.#resize(kept, opened.heapBytes));
      this.#resize(kept, opened.heapBytes);
      return opened;
    });
    const kept: Kept = { copy, closing, users: 0, wasUsed: false, bytes: 0 };
    copy.catch(close);
    return kept;
  }

  #resize(kept: Kept, bytes: number): void {
    if (kept.closing.signal.aborted) return;
    this.#bytes += bytes - kept.bytes;
    kept.bytes = bytes;
    this.#trim();
  }

  /** The last copy stays whatever its size, or each query of it would load it again. */
  #trim(): void {
    for (const [cell, kept] of this.#kept) {
      if (this.#bytes <= COPIES_BYTES_MAX || this.#kept.size === 1) return;
      if (kept.users === 0) this.#close(cell, kept);
    }
  }

  #sweepLater(): void {
    this.#sweep ??= this.#access.connection.environment.after(UNUSED_MS, () => {
      this.#sweep = undefined;
      for (const [cell, kept] of this.#kept) {
        if (kept.users === 0 && !kept.wasUsed) this.#close(cell, kept);
        kept.wasUsed = false;
      }
      if (this.#kept.size > 0) this.#sweepLater();
    });
  }

  #close(cell: string, kept: Kept): void {
    if (this.#kept.get(cell) === kept) this.#kept.delete(cell);
    this.#bytes -= kept.bytes;
    kept.bytes = 0;
    kept.closing.abort();
  }
}
