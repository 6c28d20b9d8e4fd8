// The instances of a service, as a list that a watch keeps up to date.

import { unpooled } from '../../../../proto/buffers.js';
import type { KeyValue } from '../../../../proto/gen/kv.js';
import { callback, check, refuseOptions } from '../../base/arguments.js';
import { jsonOf, textOf } from '../../base/bytes.js';
import type { Sync } from '../../base/sync.js';
import type { CallOptions } from '../../connection/options.js';
import type { NearCache } from '../../watch/near-cache.js';

export interface Instance<T = unknown> {
  readonly id: string;
  /** What the instance registered. It is not validated against `T`. */
  readonly info: T;
  /** The revision of the instance's last registration or update. */
  readonly revision: number;
}

function instanceOf<T>(prefix: Uint8Array, { key, value, modRevision }: KeyValue): Instance<T>[] {
  try {
    const id = textOf(key.subarray(prefix.length));
    return id === '' || id.includes('/') ? [] : [{ id, info: jsonOf<T>(value), revision: modRevision }];
  } catch {
    return [];
  }
}

/** Sorted by ID. Keys of nested services and values that are not JSON are left out, so one bad key hides no instance. */
export const instancesOf = <T>(prefix: Uint8Array, kvs: Iterable<KeyValue>): Instance<T>[] =>
  [...kvs].flatMap((kv) => instanceOf<T>(prefix, kv)).sort((a, b) => (a.id < b.id ? -1 : 1));

/** A live list of a service's instances. While the store is unreachable, it keeps the last known ones. */
export class InstanceList<T = unknown> implements Disposable {
  readonly #prefix: Uint8Array;
  readonly #cache: NearCache;
  /** Undefined after a change, until the list is needed again. */
  #instances: readonly Instance<T>[] | undefined;

  /** @internal */
  constructor(prefix: Uint8Array, cache: NearCache) {
    this.#prefix = unpooled(prefix);
    this.#cache = cache;
    cache.onChange(() => {
      this.#instances = undefined;
    });
  }

  /** The instances, sorted by ID. Reading them sends no request. */
  get instances(): readonly Instance<T>[] {
    this.#instances ??= instancesOf<T>(this.#prefix, this.#cache.values());
    return this.#instances;
  }

  /** Whether the list is following the store. */
  get sync(): Sync {
    return this.#cache.sync;
  }

  /** The list reflects all changes up to and including this revision. */
  get revision(): number {
    return this.#cache.revision;
  }

  /** Resolves when the list reflects all writes up to `revision`. */
  caughtUp(revision: number, options: CallOptions = {}): Promise<void> {
    return this.#cache.caughtUp(revision, options);
  }

  /** Calls `fn` with the new list after each change. Returns a function that unsubscribes. */
  onChange(fn: (instances: readonly Instance<T>[]) => void): () => void {
    check('fn', fn, callback);
    return this.#cache.onChange(() => fn(this.instances));
  }

  close(): void {
    this.#cache.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

refuseOptions(InstanceList.prototype, ['onChange']);
