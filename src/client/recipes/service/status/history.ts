// Reads what has happened in one cell from the store's own history. Its cost depends on the changes of the cell's lane in the span,
// not on the size of the service. It uses nothing of Node.js, so the dashboard can bundle it.

import type { Reader } from '../../shared/reader.js';
import type { CellKeys } from '../stored/keys.js';
import { type CellEvent, eventsOf, type KeyChange, withTime } from './events.js';

/** The changes of one revision, or the notice that those up to a revision are compacted. */
export type Replayed =
  { readonly revision: number; readonly changes: readonly KeyChange[] } | { readonly compactedRevision: number };

/** Both revisions belong to it. */
export interface Span {
  readonly first: number;
  readonly last: number;
}

export interface HistoryReader extends Pick<Reader, 'timeOf'> {
  /** Yields the revisions that have changed keys under `prefix`, in their order. It continues after compacted ones. */
  replay(prefix: string, span: Span): AsyncIterable<Replayed>;
}

export interface CellHistory {
  /** The oldest first. */
  readonly events: readonly CellEvent[];
  /** The number of older events that the limit has left out. */
  readonly omitted: number;
  /** Set if events of the span may be missing up to this revision. */
  readonly compactedRevision: number | undefined;
}

/** The store has one time for many revisions, so those between two with the same time need no request. `revisions` rise. */
async function timesOf(reader: HistoryReader, revisions: readonly number[]): Promise<Map<number, number | undefined>> {
  const times = new Map<number, number | undefined>();
  const timeAt = async (index: number): Promise<number | undefined> => {
    const revision = revisions[index] as number;
    if (!times.has(revision)) times.set(revision, await reader.timeOf(revision));
    return times.get(revision);
  };
  const fill = async (low: number, high: number): Promise<void> => {
    const [lowMs, highMs] = [await timeAt(low), await timeAt(high)];
    if (lowMs === highMs) for (const revision of revisions.slice(low, high)) times.set(revision, lowMs);
    else if (high - low > 1) {
      const middle = (low + high) >> 1;
      await fill(low, middle);
      await fill(middle, high);
    }
  };
  if (revisions.length > 0) await fill(0, revisions.length - 1);
  // The newest revisions get the time of their request. A later revision's time is a bound for the earlier ones too.
  let boundMs = Number.POSITIVE_INFINITY;
  for (const revision of revisions.toReversed()) {
    const timeMs = times.get(revision);
    if (timeMs === undefined) continue;
    boundMs = Math.min(boundMs, timeMs);
    times.set(revision, boundMs);
  }
  return times;
}

/** Keeps the newest `limit` events. 0 is no limit. */
export async function readHistory(reader: HistoryReader, keys: CellKeys, span: Span, limit = 0): Promise<CellHistory> {
  const events: CellEvent[] = [];
  let omitted = 0;
  let compactedRevision: number | undefined;
  const trimBeyond = (length: number): void => {
    if (limit > 0 && events.length > length) omitted += events.splice(0, events.length - limit).length;
  };
  for await (const replayed of reader.replay(keys.lane.prefix, span)) {
    if ('compactedRevision' in replayed) compactedRevision = replayed.compactedRevision;
    else for (const event of eventsOf(keys, replayed.revision, replayed.changes)) events.push(event);
    trimBeyond(2 * limit);
  }
  trimBeyond(limit);
  const times = await timesOf(reader, [...new Set(events.map(({ revision }) => revision))]);
  return { events: events.map((event) => withTime(event, times.get(event.revision))), omitted, compactedRevision };
}
