// What a client, a namespace and a region have in common: keys, watches and recipes.

import { check, checkOptions, nonEmptyText, refuseOptions, signal } from './base/arguments.js';
import type { Bytes } from './base/bytes.js';
import { Codec, type Schema, schemaKind, typed } from './collection/codec.js';
import { Collection, type CollectionAccess } from './collection/collection.js';
import type { Connection } from './connection/connection.js';
import { checkNamespace, NamespacedConnection, type NamespaceOptions } from './connection/namespace.js';
import { Kv } from './kv/kv.js';
import { Candidates } from './locks/candidates.js';
import { Elections } from './locks/election.js';
import { Locks, Semaphores } from './locks/lock.js';
import { Counters } from './recipes/counters/counters.js';
import { Outboxes } from './recipes/outbox/outbox.js';
import { Ownership } from './recipes/ownership/ownership.js';
import { Queues } from './recipes/queue/queue.js';
import { Registry } from './recipes/registry/registry.js';
import { Sagas } from './recipes/saga/saga.js';
import { Host } from './recipes/shared/host.js';
import { atomically, atomicallyWithRevision } from './stm/atomically.js';
import type { StmAttempt, StmOptions } from './stm/stm.js';
import { type CacheOptions, cacheOptions, type Followed, NearCache, snapshotThenWatch } from './watch/near-cache.js';
import { Watches } from './watch/watch.js';

/** The operations on keys, either in the whole keyspace or in a namespace. */
export class Keys {
  readonly kv: Kv;
  readonly watch: Watches;
  readonly lock: Locks;
  readonly semaphore: Semaphores;
  readonly election: Elections;
  readonly counter: Counters;
  readonly registry: Registry;
  readonly queue: Queues;
  readonly outbox: Outboxes;
  readonly saga: Sagas;
  readonly ownership: Ownership;
  readonly #connection: Connection;
  readonly #access: CollectionAccess;
  readonly #children = new Set<{ close(): void }>();
  /** Set in a namespace. */
  #parent: Keys | undefined;
  #isClosed = false;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
    this.kv = new Kv(connection);
    this.watch = new Watches(connection);
    const cache: CollectionAccess['cache'] = (prefix, options) => this.cache(prefix, options);
    this.#access = { connection, kv: this.kv, watches: this.watch, cache };
    const candidates = new Candidates(connection, this.watch);
    this.lock = new Locks(candidates);
    this.semaphore = new Semaphores(candidates);
    this.election = new Elections(connection, candidates, this.watch);
    this.counter = new Counters(connection);
    this.registry = new Registry(connection, this.kv, this.watch, cache);
    this.#children.add(this.counter).add(this.registry).add(Host.of(connection));
    this.queue = new Queues(connection, this.watch);
    this.outbox = new Outboxes(connection, this.watch, this.lock);
    this.saga = new Sagas(connection, this.watch);
    this.ownership = new Ownership(connection, this.kv, this.watch);
    this.#children.add(this.ownership);
  }

  /**
   * Returns a view of the keys that start with `prefix`. The prefix is added to keys in requests and removed from keys
   * in responses. Sessions and leases are shared with the client. Throws TypeError unless the prefix ends with a separator
   * such as `/`, `:` or `-`, because `tenants/1` would contain `tenants/10`.
   *
   * The client keeps a namespace in memory until its `close` is called.
   */
  namespace(prefix: Bytes, options: NamespaceOptions = {}): Keys {
    checkNamespace(prefix, options);
    const keys = new Keys(new NamespacedConnection(this.#connection, prefix));
    keys.#parent = this;
    this.#children.add(keys);
    // A closed namespace has left its parent, so nothing would close the new one later.
    if (this.#isClosed) keys.close();
    return keys;
  }

  /**
   * Runs `action`, which reads and writes through the given attempt, and commits its writes atomically. If a key that
   * it read has changed by then, `action` runs again, so it must have no other side effects. Rejects with the error
   * that `action` throws, with ABORTED after too many conflicts or if `action` causes them with writes of its own, with FAILED_PRECONDITION if `options.guard` does not
   * hold, or with the error of a failed request.
   */
  atomically<T>(action: (attempt: StmAttempt) => Promise<T> | T, options?: StmOptions): Promise<T> {
    return atomically(this.#connection, this.kv, action, options);
  }

  /**
   * Like `atomically`, but also returns the revision of the commit, for example for `cache.caughtUp`. If `action` writes
   * nothing, it is the revision of its reads, or 0 without any.
   */
  atomicallyWithRevision<T>(
    action: (attempt: StmAttempt) => Promise<T> | T,
    options?: StmOptions,
  ): Promise<{ result: T; revision: number }> {
    return atomicallyWithRevision(this.#connection, this.kv, action, options);
  }

  /**
   * Returns the JSON values under `prefix` as a typed collection. It sends no request. A prefix that ends with a letter or
   * digit gets a `/`, so that `ride` does not include `rides`. Without a schema, values are not validated against `T`.
   */
  collection<T = unknown, Input = T>(prefix: string, schema?: Schema<T, Input>): Collection<T, Input> {
    check('prefix', prefix, nonEmptyText);
    if (schema !== undefined) check('schema', schema, schemaKind);
    return new Collection(this.#access, new Codec(prefix.replace(/[\p{L}\p{N}]$/u, '$&/'), schema ?? typed<T>()));
  }

  /**
   * Reads all keys that start with `prefix`, and starts a watch at the next revision, so no change is missed or
   * repeated.
   */
  async snapshotThenWatch(prefix: Bytes, options: { readonly signal?: AbortSignal } = {}): Promise<Followed> {
    checkOptions(options, { signal });
    return snapshotThenWatch(this.kv, this.watch, prefix, options.signal);
  }

  /**
   * Loads all keys that start with `prefix` into memory and keeps them up to date. Resolves once they are loaded.
   * `timeoutMs` limits the initial read, and `signal` closes the cache.
   */
  async cache(prefix: Bytes, options: CacheOptions = {}): Promise<NearCache> {
    checkOptions(options, cacheOptions);
    const cache = await NearCache.open(this.#connection, this.kv, this.watch, prefix, options);
    if (!cache.signal.aborted) this.#children.add(cache);
    cache.signal.addEventListener('abort', () => this.#children.delete(cache), { once: true });
    return cache;
  }

  /** Closes all watches, caches and namespaces, and stops all workers and registrations. */
  close(): void {
    this.#isClosed = true;
    for (const child of this.#children) child.close();
    this.watch.close();
    if (this.#parent !== undefined) this.#parent.#children.delete(this);
  }
}

refuseOptions(Keys.prototype, ['collection']);
