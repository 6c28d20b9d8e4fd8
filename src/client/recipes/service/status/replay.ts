// Reads past changes over a connection, with a watch that begins in the past.

import { type Event, EventType } from '../../../../../proto/gen/kv.js';
import { serviceErrors } from '../../../../errors/service.js';
import { WatchCompactedError, WatchRestoredError } from '../../../watch/watcher.js';
import type { GroupAccess } from '../../ownership/context.js';
import { readerOf } from '../../shared/connection-reader.js';
import type { KeyChange } from './events.js';
import type { HistoryReader, Replayed, Span } from './history.js';

/** etcd ignores a progress request while a watch catches up, which it continues every 100 ms. */
const PROGRESS_EVERY_MS = 150;
/** In some releases of etcd, a progress notification can overtake events. */
const ETCD_CONFIRMATIONS = 4;

export interface ReplayOptions {
  readonly isEtcd: boolean;
  /** A replay fails when its watch has had no connection for so long. */
  readonly timeoutMs: number;
}

const changeOf = ({ type, kv, prevKv }: Event): KeyChange => ({
  key: kv?.key ?? new Uint8Array(),
  value: type === EventType.DELETE ? undefined : kv?.value,
  previous: prevKv?.value,
});

/** A compaction has removed the value that the event has replaced. */
const lacksPrevious = ({ type, kv, prevKv }: Event): boolean =>
  prevKv === undefined && (type === EventType.DELETE || (kv?.version ?? 0) > 1);

/** Ends at a later event, or when progress notifications have covered the span. */
async function* watchSpan(
  { connection, watches }: GroupAccess,
  prefix: string,
  { first, last }: Span,
  { isEtcd, timeoutMs }: ReplayOptions,
): AsyncGenerator<Replayed> {
  // The events of the compaction's own revision are incomplete. A watch that begins one revision earlier is told of that compaction.
  const watcher = watches.prefix(prefix, { startRevision: Math.max(1, first - 1), prevKv: true });
  const confirmations = isEtcd ? ETCD_CONFIRMATIONS : 1;
  let staleMs = 0;
  const ask = (): void => {
    staleMs = watcher.sync.state === 'current' ? 0 : staleMs + PROGRESS_EVERY_MS;
    if (staleMs > timeoutMs) return watcher.close();
    watcher.requestProgress();
    timer = connection.environment.after(PROGRESS_EVERY_MS, ask);
  };
  let timer = connection.environment.after(PROGRESS_EVERY_MS, ask);
  let confirmed = 0;
  try {
    for await (const batch of watcher) {
      for (const [revision, events] of Map.groupBy(batch.events, ({ kv }) => kv?.modRevision ?? 0))
        if (revision >= first && revision <= last)
          yield events.some(lacksPrevious)
            ? { compactedRevision: revision }
            : { revision, changes: events.map(changeOf) };
      const hasEvents = batch.events.length > 0;
      confirmed = !hasEvents && batch.revision >= last ? confirmed + 1 : 0;
      if (hasEvents ? batch.revision >= last : confirmed === confirmations) return;
    }
    throw serviceErrors.noResponse();
  } finally {
    timer.cancel();
  }
}

/** The store must have reached the last revision of each span. */
export function historyReaderOf(access: GroupAccess, options: ReplayOptions): HistoryReader {
  return {
    timeOf: readerOf(access.connection, { timeoutMs: options.timeoutMs }).timeOf,
    async *replay(prefix, { first, last }) {
      for (let next = first; next <= last;) {
        try {
          return yield* watchSpan(access, prefix, { first: next, last }, options);
        } catch (error) {
          if (!(error instanceof WatchCompactedError) || error instanceof WatchRestoredError) throw error;
          yield { compactedRevision: error.compactRevision };
          next = error.compactRevision + 1;
        }
      }
    },
  };
}
