// The decoded values of a cached collection.

import { check, refuseOptions, text } from '../arguments.js';
import { reporterOf } from '../callbacks.js';
import type { Connection } from '../connection/connection.js';
import type { CallOptions } from '../connection/options.js';
import type { Sync } from '../sync.js';
import { ChangeListeners } from '../watch/listeners.js';
import type { CacheChange, CacheOptions, NearCache } from '../watch/near-cache.js';
import { type CollectionChange, decodeChanges } from './changes.js';
import type { Codec, InvalidValueError } from './codec.js';

/**
 * A `NearCache` of decoded values. All readers share these objects, so do not modify them. Invalid values are left out of
 * `size`, `values` and `entries`.
 */
export class CollectionCache<T> implements Disposable {
  readonly #cache: NearCache;
  /** Invariant: no ID is in both maps. */
  readonly #values = new Map<string, T>();
  readonly #invalid = new Map<string, InvalidValueError>();
  readonly #listeners: ChangeListeners<CollectionChange<T>>;
  /** Resolves when all changes of `#cache` so far have been applied, in their order. Validators may be asynchronous. */
  #applied = Promise.resolve();
  readonly sync: Sync;

  private constructor(connection: Connection, cache: NearCache) {
    this.#cache = cache;
    this.#listeners = new ChangeListeners(connection.environment, cache.sync, cache.signal);
    this.sync = cache.sync;
  }

  /** @internal */
  static async open<T>(
    connection: Connection,
    cache: NearCache,
    codec: Codec<T>,
    { onError }: CacheOptions,
  ): Promise<CollectionCache<T>> {
    const opened = new CollectionCache<T>(connection, cache);
    const report = reporterOf(cache.sync.resource, onError);
    const follow = (changes: readonly CacheChange[]): void => {
      opened.#applied = opened.#applied.then(async () => opened.#apply(await decodeChanges(codec, changes), report));
    };
    follow([...cache.values()].map((kv) => ({ key: kv.key, kv })));
    cache.onChange(follow);
    await opened.#applied;
    return opened;
  }

  #apply(changes: readonly CollectionChange<T>[], report: (error: unknown) => void): void {
    for (const { type, id, value, error } of changes) {
      if (type === 'put') this.#values.set(id, value);
      else this.#values.delete(id);
      if (type !== 'invalid') this.#invalid.delete(id);
      else {
        this.#invalid.set(id, error);
        report(error);
      }
    }
    this.#listeners.notify(changes);
  }

  get size(): number {
    return this.#values.size;
  }

  /** Returns the cached value, which may be stale. Throws InvalidValueError if the stored one does not fit. */
  get(id: string): T | undefined {
    check('id', id, text);
    if (this.#invalid.has(id)) throw this.#invalid.get(id);
    return this.#values.get(id);
  }

  values(): IterableIterator<T> {
    return this.#values.values();
  }

  /** Iterates over pairs of an ID and its value. */
  entries(): IterableIterator<[string, T]> {
    return this.#values.entries();
  }

  /** Resolves when the cache reflects all writes up to `revision`. See `NearCache.caughtUp`. */
  async caughtUp(revision: number, options: CallOptions = {}): Promise<void> {
    await this.#cache.caughtUp(revision, options);
    await this.#applied;
  }

  /** Calls `fn` with each batch of changes. Returns a function that unsubscribes. */
  onChange(fn: (changes: readonly CollectionChange<T>[]) => void): () => void {
    return this.#listeners.add(fn);
  }

  /** Resolves to the next batch of changes. See `NearCache.nextChange`. */
  nextChange(options: CallOptions = {}): Promise<readonly CollectionChange<T>[]> {
    return this.#listeners.next(options);
  }

  close(): void {
    this.#cache.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

refuseOptions(CollectionCache.prototype, ['get', 'values', 'entries', 'onChange']);
