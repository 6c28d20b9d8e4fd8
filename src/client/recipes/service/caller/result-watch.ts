// One watch of a cell's results, which all calls of a process to that cell share.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { Watches } from '../../../watch/watch.js';
import type { Watcher } from '../../../watch/watcher.js';

export class Results {
  readonly #watches: Watches;
  readonly #prefix: string;
  readonly #listeners = new Map<string, Set<(result: KeyValue) => void>>();
  #watch: Watcher | undefined;
  #startRevision = 0;

  constructor(watches: Watches, prefix: string) {
    this.#watches = watches;
    this.#prefix = prefix;
  }

  /** Calls `listener` with each result that is stored at `key`. Returns a function that unsubscribes. */
  listen(key: string, listener: (result: KeyValue) => void): () => void {
    const listeners = this.#listeners.getOrInsertComputed(key, () => new Set()).add(listener);
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0) this.#listeners.delete(key);
    };
  }

  /** Ensures that the watch covers the results after `revision`. If it fails, the next call starts another. */
  followFrom(revision: number): void {
    if (this.#watch !== undefined && this.#watch.sync.state !== 'closed' && this.#startRevision <= revision + 1) return;
    this.close();
    this.#startRevision = revision + 1;
    this.#watch = this.#watches.prefix(this.#prefix, { startRevision: this.#startRevision, ignoreDeletes: true });
    this.#watch.wantsProgress = () => false;
    this.#deliver(this.#watch).catch(() => {});
  }

  async #deliver(watch: Watcher): Promise<void> {
    for await (const { events } of watch) for (const { kv } of events) if (kv) this.#notify(kv);
  }

  /** Not part of `#deliver`, which would retain the last listener and its call while it waits. */
  #notify(result: KeyValue): void {
    for (const listener of this.#listeners.get(Buffer.from(result.key).toString()) ?? []) listener(result);
  }

  close(): void {
    this.#watch?.close();
  }
}
