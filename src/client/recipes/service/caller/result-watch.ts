// The watches of results, which the calls of a process share: one for each prefix under which they wait.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { whenAborted } from '../../../base/cancellation.js';
import type { ClientEnvironment, ClientTimer } from '../../../base/environment.js';
import type { Watches } from '../../../watch/watch.js';
import type { Watcher } from '../../../watch/watcher.js';
import type { GroupAccess } from '../../ownership/context.js';

/** A watch is closed when it has had no call for one or two such periods. */
const IDLE_MS = 5_000;

type Listener = (result: KeyValue) => void;

interface Followed {
  /** By the key of the result. No set is empty. */
  readonly listeners: Map<string, Set<Listener>>;
  watch: Watcher | undefined;
  startRevision: number;
  /** Whether a call has ended since the last sweep. */
  wasUsed: boolean;
}

export class ResultWatches {
  readonly #watches: Watches;
  readonly #environment: ClientEnvironment;
  readonly #closed: AbortSignal;
  readonly #followed = new Map<string, Followed>();
  /** Set while a prefix is followed. */
  #sweep: ClientTimer | undefined;

  constructor({ connection, watches, closed }: GroupAccess & { readonly closed: AbortSignal }) {
    this.#watches = watches;
    this.#environment = connection.environment;
    this.#closed = closed;
    whenAborted(closed, () => {
      this.#sweep?.cancel();
      for (const { watch } of this.#followed.values()) watch?.close();
    });
  }

  /** Calls `listener` with each result that is stored at `key`, which is under `prefix`. Returns a function that unsubscribes. */
  listen(prefix: string, key: string, listener: Listener): () => void {
    const followed = this.#followed.getOrInsertComputed(prefix, unfollowed);
    const listeners = followed.listeners.getOrInsertComputed(key, () => new Set()).add(listener);
    this.#sweepLater();
    return () => {
      followed.wasUsed = true;
      listeners.delete(listener);
      if (listeners.size === 0) followed.listeners.delete(key);
    };
  }

  /** Ensures that the watch of a prefix with a listener covers the results after `revision`. If it fails, the next call starts another. */
  followFrom(prefix: string, revision: number): void {
    const followed = this.#followed.get(prefix);
    if (followed === undefined || this.#closed.aborted) return;
    const { watch, startRevision } = followed;
    if (watch !== undefined && watch.sync.state !== 'closed' && startRevision <= revision + 1) return;
    watch?.close();
    followed.startRevision = revision + 1;
    followed.watch = this.#watches.prefix(prefix, { startRevision: revision + 1, ignoreDeletes: true });
    followed.watch.wantsProgress = () => false;
    deliver(followed.watch, followed).catch(() => {});
  }

  #sweepLater(): void {
    if (this.#closed.aborted) return;
    this.#sweep ??= this.#environment.after(IDLE_MS, () => {
      this.#sweep = undefined;
      for (const [prefix, followed] of this.#followed) {
        const isIdle = followed.listeners.size === 0 && !followed.wasUsed;
        followed.wasUsed = false;
        if (isIdle && this.#followed.delete(prefix)) followed.watch?.close();
      }
      if (this.#followed.size > 0) this.#sweepLater();
    });
  }
}

const unfollowed = (): Followed => ({ listeners: new Map(), watch: undefined, startRevision: 0, wasUsed: false });

async function deliver(watch: Watcher, followed: Followed): Promise<void> {
  for await (const { events } of watch) for (const { kv } of events) if (kv) notify(followed, kv);
}

/** Not part of `deliver`, which would retain the last listener and its call while it waits. */
function notify({ listeners }: Followed, result: KeyValue): void {
  for (const listener of listeners.get(Buffer.from(result.key).toString()) ?? []) listener(result);
}
