// Follows one key, from its current value on.

import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import { persistently } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import type { Kv } from '../kv/kv.js';
import { op } from '../kv/txn.js';
import type { Watches } from '../watch/watch.js';
import { WatchCompactedError, WatchRestoredError } from '../watch/watcher.js';

interface Access {
  readonly connection: Connection;
  readonly kv: Kv;
  readonly watches: Watches;
}

/**
 * Yields the key as it is, and then after each change. It is undefined while it does not exist. After a compaction or a restore it
 * continues with the current value. It ends when `signal` aborts or the client is closed, and outlasts outages.
 */
export async function* followKey(
  { connection, kv, watches }: Access,
  key: string,
  signal: AbortSignal = new AbortController().signal,
): AsyncGenerator<KeyValue | undefined> {
  const read = () => kv.txn().do(op.get(key)).commit({ signal });
  /** That of the last value that was yielded, or 0 if it was missing. */
  let yielded: number | undefined;
  /** Like any other call, it throws if the client was closed before. */
  const wasOpen = !connection.closed;
  while (!signal.aborted) {
    try {
      const { binding } = watches;
      const { responses, header } = await persistently(connection.environment, signal, read);
      // The response may be from before a restore.
      if (binding?.isOver === true) continue;
      const current = responses[0]?.responseRange?.kvs[0];
      const watch = watches.key(key, { startRevision: (header?.revision ?? 0) + 1, signal });
      watch.wantsProgress = () => false;
      try {
        if (yielded !== (current?.modRevision ?? 0)) yield current;
        yielded = current?.modRevision ?? 0;
        for await (const { events } of watch)
          for (const { type, kv: changed } of events) {
            if (signal.aborted) return;
            const next = type === EventType.DELETE ? undefined : changed;
            yielded = next?.modRevision ?? 0;
            yield next;
          }
        return;
      } finally {
        watch.close();
      }
    } catch (error) {
      if (signal.aborted || (wasOpen && connection.closed)) return;
      if (!(error instanceof WatchCompactedError)) throw error;
      // A revision may now stand for another value.
      if (error instanceof WatchRestoredError) yielded = undefined;
    }
  }
}
