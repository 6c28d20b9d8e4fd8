// Reads changes in revision order, for watchers that are catching up and for HashKV.

import { crc32 } from '../../checksum.js';
import { limits } from '../../limits.js';
import { encodeChange } from '../format/state-records.js';
import type { ChangeFilter, HistoryReader, Position, StoredChange } from '../history/history-types.js';
import { resolve } from '../history/resolve.js';
import type { StateView } from '../state/state-view.js';
import type { MvccEvent, RevisionEvents, RevisionPage } from '../state-machine-types.js';
import { scanAt } from './scan.js';

/** Whether events include their previous versions: all, none, or those of the keys that a function accepts. */
type WithPrevious = boolean | ((key: Uint8Array) => boolean);

/** Whole revisions in order, which are complete up to revision `covered`. */
export interface Stretch {
  readonly batches: readonly RevisionEvents[];
  readonly covered: number;
}

/** Events of one revision. `nextSub` is set if the read has ended inside it. */
type ReadEvents = RevisionEvents & Partial<RevisionPage>;

/** A stretch whose last revision may be incomplete. */
export interface CutStretch extends Stretch {
  readonly batches: readonly ReadEvents[];
}

/** For a caller that needs whole revisions. */
export const omitIfCut = (batch: ReadEvents): RevisionEvents =>
  batch.nextSub === undefined ? batch : { revision: batch.revision, events: [], isOmitted: true };

/** Yields the events of all pages that `read` returns, given the sub-revision at which each starts. */
export async function* pagesOf(read: (sub: number) => Promise<RevisionPage>): AsyncGenerator<readonly MvccEvent[]> {
  let sub = 0;
  do {
    const page = await read(sub);
    yield page.events;
    sub = page.nextSub;
  } while (sub > 0);
}

/** How much an event counts toward `eventsMax`. Large events count as several. */
const weightOf = ({ kv, prev }: MvccEvent): number => {
  const bytes = kv.key.length + kv.value.length + (prev?.value.length ?? 0);
  return 1 + Math.floor(bytes / limits.watchCatchUpEventBytes);
};

/** Total weight of a `readHistory` result. If it reaches `eventsMax`, the result may be truncated. */
export function weightOfAll(all: readonly RevisionEvents[]): number {
  let weight = 0;
  for (const { events, isOmitted } of all) {
    if (isOmitted) return Number.POSITIVE_INFINITY;
    for (const event of events) weight += weightOf(event);
  }
  return weight;
}

/** The revision up to which a `readHistory` result is complete. */
export const coveredBy = (all: readonly RevisionEvents[], to: number, eventsMax: number): number =>
  weightOfAll(all) >= eventsMax ? (all.at(-1)?.revision ?? to) : to;

/**
 * Yields the events of consecutive changes, in batches of bounded size. Moved keys have none. An event includes its
 * previous version if the revision before the event is at least `prevFrom`, and `prevKv` asks for it.
 */
async function* eventsOf(
  history: HistoryReader,
  changes: readonly StoredChange[],
  prevKv: WithPrevious,
  prevFrom: number,
): AsyncGenerator<MvccEvent[]> {
  const searches = changes.flatMap((change) => {
    const revision = change.revision - 1;
    const isWanted = typeof prevKv === 'boolean' ? prevKv : prevKv(change.kv.key);
    const next = isWanted && revision >= prevFrom && change.kv.version !== 1 ? change.previous : undefined;
    return change.moved ? [] : { revision, next, kv: undefined as MvccEvent['prev'], change };
  });
  for await (const ended of resolve(history, searches))
    yield ended.map(({ kv: prev, change: { type, sub, kv } }) => ({ type, sub, kv, prev }));
}

export interface HistoryRequest {
  readonly from: Position;
  /** The last revision to read. */
  readonly to: number;
  /** The read ends after about this many events. Large events count as several. */
  readonly eventsMax: number;
  readonly prevKv: WithPrevious;
  /** The compaction revision, as in `eventsOf`. */
  readonly prevFrom: number;
  /** Whether the read may end inside a revision. */
  readonly cutsLarge: boolean;
  readonly filter?: ChangeFilter | undefined;
}

export async function readHistory(
  history: HistoryReader,
  { from, to, eventsMax, prevKv, prevFrom, cutsLarge, filter }: HistoryRequest,
): Promise<ReadEvents[]> {
  const out: { revision: number; events: MvccEvent[] }[] = [];
  let [total, totalBefore] = [0, 0];
  const countMax = Math.min(limits.rangeBatchKeys, eventsMax + 1);
  for await (const changes of history.scan(from, to, countMax, filter)) {
    for await (const events of eventsOf(history, changes, prevKv, prevFrom)) {
      for (const event of events) {
        const revision = event.kv.modRevision;
        let last = out.at(-1);
        if (last?.revision !== revision) {
          if (total >= eventsMax) return out;
          totalBefore = total;
          last = { revision, events: [] };
          out.push(last);
        }
        last.events.push(event);
        total += weightOf(event);
        if (cutsLarge && total - totalBefore >= limits.historyRevisionEventsMax && last.events.length > 1) {
          // Rare branch: a large revision is left out of a history read
          return [...out.slice(0, -1), { ...last, nextSub: event.sub + 1 }];
        }
      }
    }
  }
  return out;
}

const ALL = Buffer.from([0]);

/**
 * HashKV: equal on all members for one revision, whatever each has physically removed so far. Covers the versions alive at the
 * compaction revision and every change after it.
 */
export async function hashState(view: StateView, compactRevision: number, revision: number): Promise<number> {
  let hash = 0;
  if (compactRevision > 0) {
    for await (const kvs of scanAt(view, ALL, ALL, compactRevision)) {
      for (const kv of kvs) {
        hash = crc32(`${kv.modRevision}:`, hash);
        hash = crc32(encodeChange({ type: 'put', kv }), hash);
      }
    }
  }
  for await (const changes of view.history.scan({ revision: compactRevision + 1, sub: 0 }, revision)) {
    for (const change of changes) {
      hash = crc32(`${change.revision}.${change.sub}:`, hash);
      hash = crc32(encodeChange(change), hash);
    }
  }
  return hash;
}
