// Copies of the state of cells, which watches keep up to date while they are in use.

import { clientErrors } from '../../../../errors.js';
import { whenAborted } from '../../../base/cancellation.js';
import type { ClientTimer } from '../../../base/environment.js';
import { NearCache } from '../../../watch/near-cache.js';
import type { GroupAccess } from '../../ownership/context.js';
import { Memory } from './memory.js';
import type { CellKeys } from '../stored/results.js';

/** A copy is closed when it has not been used for one or two such periods. No query may wait for longer than one. */
const UNUSED_MS = 120_000;

export class Copy {
  readonly cache: NearCache;
  /** Invariant: it has the keys of `cache`. It is replaced instead of changed while it has readers. */
  #current: { readonly memory: Memory; readers: number };

  constructor(keys: CellKeys, cache: NearCache) {
    this.cache = cache;
    this.#current = { memory: new Memory(keys, cache.values(), cache.revision), readers: 0 };
    cache.onChange((changes) => {
      if (this.#current.readers > 0) this.#current = { memory: this.memory.clone(), readers: 0 };
      this.memory.apply(changes, cache.revision);
    });
  }

  get memory(): Memory {
    return this.#current.memory;
  }

  /** `action` gets the current state, which does not change until it has ended, and a revision at which that was the state. */
  async read<T>(action: (memory: Memory, revision: number) => T | Promise<T>): Promise<T> {
    const current = this.#current;
    current.readers++;
    try {
      return await action(current.memory, this.cache.revision);
    } finally {
      current.readers--;
    }
  }
}

interface Entry {
  readonly copy: Promise<Copy>;
  readonly closing: AbortController;
}

export class Copies {
  readonly #access: GroupAccess;
  readonly #closed: AbortSignal;
  readonly #entries = new Map<string, Entry>();
  /** The cells whose copies were asked for since the last sweep. */
  readonly #used = new Set<string>();
  /** The memory of the cells that this process owns, which need no second watch. */
  readonly #lent = new Map<string, Memory>();
  /** Set while there are entries. */
  #sweep: ClientTimer | undefined;

  constructor(access: GroupAccess, closed: AbortSignal) {
    this.#access = access;
    this.#closed = closed;
    whenAborted(closed, () => {
      this.#sweep?.cancel();
      for (const { closing } of this.#entries.values()) closing.abort();
    });
  }

  /** Lets `recent` return an owner's memory, until the returned function is called. */
  lend(memory: Memory): () => void {
    const { cell } = memory.keys;
    this.#lent.set(cell, memory);
    return () => {
      if (this.#lent.get(cell) === memory) this.#lent.delete(cell);
    };
  }

  has(cell: string): boolean {
    return this.#entries.has(cell);
  }

  /** Resolves to a state that the cell has had. It keeps changing. */
  async recent(keys: CellKeys): Promise<Memory> {
    return this.#lent.get(keys.cell) ?? (await this.open(keys)).memory;
  }

  /** All who ask for a cell share its copy, and the request that loads it. */
  open(keys: CellKeys): Promise<Copy> {
    if (this.#closed.aborted) throw clientErrors.closed();
    const entry = this.#entries.getOrInsertComputed(keys.cell, () => this.#load(keys));
    this.#used.add(keys.cell);
    this.#sweepLater();
    return entry.copy;
  }

  #load(keys: CellKeys): Entry {
    const { connection, kv, watches } = this.#access;
    const closing = new AbortController();
    const forget = (): void => {
      if (this.#entries.get(keys.cell)?.closing === closing) this.#entries.delete(keys.cell);
    };
    const copy = NearCache.open(connection, kv, watches, keys.state, { signal: closing.signal }).then((cache) => {
      whenAborted(cache.signal, forget);
      return new Copy(keys, cache);
    });
    copy.catch(forget);
    return { copy, closing };
  }

  #sweepLater(): void {
    this.#sweep ??= this.#access.connection.environment.after(UNUSED_MS, () => {
      this.#sweep = undefined;
      for (const [cell, entry] of this.#entries) if (!this.#used.has(cell)) this.#close(cell, entry);
      this.#used.clear();
      if (this.#entries.size > 0) this.#sweepLater();
    });
  }

  #close(cell: string, { closing }: Entry): void {
    this.#entries.delete(cell);
    closing.abort();
  }
}
