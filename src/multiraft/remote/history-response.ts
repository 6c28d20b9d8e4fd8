// Encodes a partition's events for nodes without a replica, within the size limit of one message.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { HistoryInit, ReadHistory, RevisionEventsInit } from '../../../proto/gen/remote.js';
import { limits } from '../../limits.js';
import { intervalOf, watchSpan } from '../../mvcc/format/key-range.js';
import { coveredBy, type Stretch } from '../../mvcc/read/history.js';
import type { HistoryPin } from '../../mvcc/read/pinned-history.js';
import { WatchedKeys } from '../../mvcc/read/watched-history.js';
import type { RevisionEvents } from '../../mvcc/state-machine-types.js';
import { previousOf } from '../../mvcc/state-machine-types.js';
import type { GroupHandle } from '../group-handle.js';

/** Reads the first `eventsMax` events of [from, to], in whole revisions. Throws compacted. */
export async function stretchOf(
  { store }: GroupHandle,
  { from, to, eventsMax, prevKv }: Pick<ReadHistory, 'from' | 'to' | 'eventsMax' | 'prevKv'>,
  pin: HistoryPin | undefined,
): Promise<Stretch> {
  const batches = await store.history(from, to, eventsMax, prevKv, true, pin);
  return { batches, covered: coveredBy(batches, to, eventsMax) };
}

/** Like `stretchOf`, for the requested ranges and as many revisions as fit in one message, or for one page. */
export async function historyOf(
  group: GroupHandle,
  read: ReadHistory,
  pin: HistoryPin | undefined,
): Promise<HistoryInit> {
  const intervals = read.ranges.flatMap(({ key, rangeEnd, prevKv }) => {
    const span = watchSpan(key, rangeEnd);
    return span === undefined ? [] : { ...intervalOf(span), prevKv };
  });
  const keys = intervals.length === 0 ? WatchedKeys.everything(read.prevKv) : new WatchedKeys(intervals);
  if (read.isPage) {
    const { events, nextSub } = await group.store.revisionPage(read.from, read.fromSub, keys, pin);
    return { revisions: [wireOf({ revision: read.from, events })], nextSub };
  }
  const { batches, covered } = await (intervals.length === 0
    ? stretchOf(group, read, pin)
    : group.store.watchedHistory(read.from, read.to, read.eventsMax, keys, pin));
  return wireHistory(batches, covered);
}

/** Encodes as much of `all` as fits in one message. `all` is complete up to revision `covered`. */
export function wireHistory(all: readonly RevisionEvents[], covered: number): HistoryInit {
  const revisions: RevisionEventsInit[] = [];
  let bytes = 0;
  for (const batch of all) {
    bytes += bytesOf(batch);
    if (bytes > limits.remoteResponseBytesMax && revisions.length > 0)
      return { revisions, covered: batch.revision - 1 };
    revisions.push(wireOf(batch));
  }
  return { revisions, covered };
}

/** Estimates the encoded size of a revision's events. */
export function bytesOf({ events }: RevisionEvents): number {
  return events.reduce(
    (sum, { kv, prev, prevBytes = 0 }) => sum + sizeOf(kv) + (prev === undefined ? 0 : sizeOf(prev) + prevBytes),
    0,
  );
}

function wireOf({ revision, events, isOmitted = false }: RevisionEvents): RevisionEventsInit {
  return {
    revision,
    isOmitted,
    events: events.map((event) => ({ type: event.type === 'put' ? 0 : 1, kv: event.kv, prevKv: previousOf(event) })),
    subs: events.map(({ sub }) => sub),
  };
}

/** Estimates the encoded size of a key-value. */
export const sizeOf = ({ key, value }: KeyValue): number => key.length + value.length + 48;
