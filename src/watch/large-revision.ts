// Collects the events that watchers need from a revision that is too large to be read at once, such as a mass deletion.
//
// A watcher gets a revision whole or not at all. Watchers that get the same events share one list of them. One pass over the
// revision, a turn, collects as many lists as fit in memory; the other watchers wait for a later turn.

import { toName } from '../bytes.js';
import { getOrAdd } from '../collections.js';
import { limits } from '../limits.js';
import { byPlace, type MvccEvent } from '../mvcc/state-machine-types.js';
import type { Timers } from '../runtime/ports.js';
import { nextTick } from '../runtime/sleep.js';
import { mvccEventBytes, type SharedEvents, share } from './response.js';
import { type Watcher, WatcherIndex } from './watcher.js';

/** Estimated memory for an event's objects, and for its entry in each list. */
const EVENT_OBJECT_BYTES = 400;
const ENTRY_BYTES = 64;

/** The event's bytes count twice, because they are also encoded. */
const bytesOf = (event: MvccEvent): number => EVENT_OBJECT_BYTES + 2 * mvccEventBytes(event);

export interface Turn {
  readonly revision: number;
  /** By `Watcher.selection`. Null for a list that does not fit in memory even alone. */
  readonly lists: ReadonlyMap<string, SharedEvents | null>;
  /** Whether some watchers were left for a later turn. */
  readonly isFull: boolean;
}

interface List {
  /** The first watcher with this selection, and their number. */
  readonly watcher: Watcher;
  watchers: number;
  readonly events: MvccEvent[];
}

/** The first of `watchers` always has an entry in the result; the others get one in their order, within `bytesMax`. */
export async function collectTurn(
  revision: number,
  pages: AsyncIterable<readonly MvccEvent[]>,
  watchers: readonly Watcher[],
  bytesMax: number,
  timers: Pick<Timers, 'defer'>,
): Promise<Turn> {
  const bySelection = new Map<string, List>();
  for (const watcher of watchers)
    getOrAdd(bySelection, watcher.selection, () => ({ watcher, watchers: 0, events: [] })).watchers++;
  const collected = await collect(pages, [...bySelection.values()], bytesMax);
  const lists = new Map<string, SharedEvents | null>();
  if (collected.length === 0) lists.set((watchers[0] as Watcher).selection, null);
  let sorted = 0;
  for (const { watcher, watchers: count, events } of collected) {
    // Partitions are read one after the other.
    lists.set(watcher.selection, share(events.sort(byPlace), watcher.prevKv, count));
    sorted += events.length;
    if (sorted <= limits.watchSliceEvents) continue;
    sorted = 0;
    await nextTick(timers);
  }
  return { revision, lists, isFull: lists.size < bySelection.size };
}

/** Fills `lists`, and drops the later half of them whenever they exceed `bytesMax`. Resolves to the remaining ones. */
async function collect(pages: AsyncIterable<readonly MvccEvent[]>, lists: List[], bytesMax: number): Promise<List[]> {
  const index = new WatcherIndex();
  const byWatcher = new Map(lists.map(({ watcher, events }) => [watcher, events]));
  for (const { watcher } of lists) index.add(watcher);
  const matched: Watcher[] = [];
  let bytes = 0;
  for await (const events of pages) {
    for (const event of events) {
      matched.length = 0;
      index.match(toName(event.kv.key), matched);
      let takers = 0;
      for (const watcher of matched) {
        if (!watcher.wants(event)) continue;
        byWatcher.get(watcher)?.push(event);
        takers++;
      }
      if (takers > 0) bytes += bytesOf(event) + takers * ENTRY_BYTES;
    }
    while (bytes > bytesMax) {
      for (const dropped of lists.splice(Math.floor(lists.length / 2))) {
        index.remove(dropped.watcher);
        dropped.events.length = 0;
      }
      bytes = bytesOfAll(lists);
    }
    if (lists.length === 0) break;
  }
  return lists;
}

function bytesOfAll(lists: readonly List[]): number {
  const distinct = new Set<MvccEvent>();
  let bytes = 0;
  for (const { events } of lists) {
    for (const event of events) distinct.add(event);
    bytes += events.length * ENTRY_BYTES;
  }
  for (const event of distinct) bytes += bytesOf(event);
  return bytes;
}
