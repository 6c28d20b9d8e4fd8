// Decodes the changes of a collection.

import type { Sync } from '../base/sync.js';
import { type CacheChange, changesOf } from '../watch/near-cache.js';
import type { Watcher } from '../watch/watcher.js';
import type { Codec, InvalidValueError } from './codec.js';

export type CollectionChange<T> =
  | { readonly type: 'put'; readonly id: string; readonly value: T; readonly error?: undefined }
  | { readonly type: 'delete'; readonly id: string; readonly value?: undefined; readonly error?: undefined }
  | { readonly type: 'invalid'; readonly id: string; readonly value?: undefined; readonly error: InvalidValueError };

/** Never rejects. */
export async function decodeChanges<T>(
  codec: Codec<T>,
  changes: readonly CacheChange[],
): Promise<CollectionChange<T>[]> {
  const all: CollectionChange<T>[] = [];
  for (const { key, kv } of changes) {
    const id = codec.idOf(key);
    if (id === '') continue;
    const decoded = kv && (await codec.decode(id, kv.value));
    if (decoded === undefined) all.push({ type: 'delete', id });
    else all.push(decoded.error === undefined ? { type: 'put', id, ...decoded } : { type: 'invalid', id, ...decoded });
  }
  return all;
}

/** Reports each change of a key that may belong to a nested collection as invalid. */
export const screened = <T>(codec: Codec<T>, changes: readonly CollectionChange<T>[]): CollectionChange<T>[] =>
  changes.map((change) =>
    codec.mayBeNested(change.id) ? { type: 'invalid', id: change.id, error: codec.nestingError(change.id) } : change,
  );

/** A `Watcher` that yields the changes of whole revisions as decoded values. */
export class CollectionWatcher<T> {
  readonly #watcher: Watcher;
  readonly #codec: Codec<T>;
  /** Resolves when the watch sees all later changes, or has ended. */
  readonly ready: Promise<void>;
  readonly sync: Sync;

  /** @internal */
  constructor(watcher: Watcher, codec: Codec<T>) {
    this.#watcher = watcher;
    this.#codec = codec;
    this.ready = watcher.ready;
    this.sync = watcher.sync;
  }

  close(): void {
    this.#watcher.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<{ revision: number; changes: readonly CollectionChange<T>[] }> {
    for await (const { revision, events } of this.#watcher) {
      const changes = screened(this.#codec, await decodeChanges(this.#codec, changesOf(events)));
      if (changes.length > 0) yield { revision, changes };
    }
  }
}
