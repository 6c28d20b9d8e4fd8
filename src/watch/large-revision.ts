// Collects the events that watchers need from a revision that is too large to be read at once, such as a mass deletion.
//
// A watcher gets a revision whole or not at all. Watchers that get the same events share one list of them. One pass over the
// revision, a turn, collects as many lists as fit in memory; the other watchers wait for a later turn. A list is charged
// only for the events and previous versions that its watchers get, so whether it fits alone depends on no other watcher.

import type { Event } from '../../proto/gen/kv.js';
import { toName } from '../bytes.js';
import { limits } from '../limits.js';
import { WatchedKeys } from '../mvcc/read/watched-history.js';
import { byPlace, type MvccEvent, own } from '../mvcc/state-machine-types.js';
import type { Timers } from '../runtime/ports.js';
import { nextTick } from '../runtime/sleep.js';
import type { FeedSource } from './feed-source.js';
import { encodedSlices, eventBytes, mvccEventBytes, type SharedEvents, toWireEvent } from './response.js';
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

/** An event with its form for a response. The lists that get the same form share it. */
interface Entry extends MvccEvent {
  readonly wire: Event;
}

function entryOf({ type, sub, kv, prev }: MvccEvent, prevKv: boolean): Entry {
  // The key and the value may be parts of a message that also holds the previous version.
  if (prev !== undefined && !prevKv)
    return entryOf({ type, sub, kv: { ...kv, key: own(kv.key), value: own(kv.value) }, prev: undefined }, false);
  return { type, sub, kv, prev, wire: toWireEvent({ type, sub, kv, prev }, prevKv) };
}

interface List {
  readonly place: number;
  /** The first watcher with this selection, and their number. */
  readonly watcher: Watcher;
  watchers: number;
  readonly entries: Entry[];
  /** The memory of its entries that are in no list with a lower `place`. */
  eventBytes: number;
}

function sharedOf({ watchers, entries }: List): SharedEvents {
  // Partitions are read one after the other.
  const wire = entries.sort(byPlace).map((entry) => entry.wire);
  if (watchers > 1) encodedSlices.set(wire, []);
  return { events: entries, wire, bytes: wire.reduce((sum, event) => sum + eventBytes(event), 0) };
}

/** The first of `watchers` always has an entry in the result; the others get one in their order, within `bytesMax`. */
export async function collectTurn(
  revision: number,
  source: FeedSource,
  watchers: readonly Watcher[],
  bytesMax: number,
  timers: Pick<Timers, 'defer'>,
): Promise<Turn> {
  const bySelection = new Map<string, List>();
  for (const watcher of watchers) {
    const create = (): List => ({ place: bySelection.size, watcher, watchers: 0, entries: [], eventBytes: 0 });
    bySelection.getOrInsertComputed(watcher.selection, create).watchers++;
  }
  const collected = await collect(revision, source, [...bySelection.values()], bytesMax);
  const lists = new Map<string, SharedEvents | null>();
  if (collected.length === 0) lists.set((watchers[0] as Watcher).selection, null);
  let sorted = 0;
  for (const list of collected) {
    lists.set(list.watcher.selection, sharedOf(list));
    sorted += list.entries.length;
    if (sorted <= limits.watchSliceEvents) continue;
    sorted = 0;
    await nextTick(timers);
  }
  return { revision, lists, isFull: lists.size < bySelection.size };
}

/** Fills `lists`, and drops the last of them whenever they exceed `bytesMax`. Resolves to the remaining ones. */
async function collect(revision: number, source: FeedSource, lists: List[], bytesMax: number): Promise<List[]> {
  const index = new WatcherIndex();
  const byWatcher = new Map(lists.map((list) => [list.watcher, list]));
  for (const { watcher } of lists) index.add(watcher);
  const matched: Watcher[] = [];
  let bytes = 0;
  const addToMatched = (event: MvccEvent, prevKv: boolean): void => {
    let entry: Entry | undefined;
    let first: List | undefined;
    for (const watcher of matched) {
      if (!watcher.wants(event) || (event.prev !== undefined && watcher.prevKv) !== prevKv) continue;
      const list = byWatcher.get(watcher) as List;
      entry ??= entryOf(event, prevKv);
      list.entries.push(entry);
      bytes += ENTRY_BYTES;
      if (first === undefined || list.place < first.place) first = list;
    }
    if (first === undefined || entry === undefined) return;
    first.eventBytes += bytesOf(entry);
    bytes += bytesOf(entry);
  };
  let keys: WatchedKeys | undefined;
  const keysOfLists = (): WatchedKeys => (keys ??= new WatchedKeys(lists.map(({ watcher }) => watcher.interval)));
  for await (const events of source.pages(revision, keysOfLists)) {
    for (const event of events) {
      matched.length = 0;
      index.match(toName(event.kv.key), matched);
      addToMatched(event, false);
      addToMatched(event, true);
    }
    while (bytes > bytesMax) {
      const dropped = lists.pop() as List;
      index.remove(dropped.watcher);
      bytes -= dropped.eventBytes + dropped.entries.length * ENTRY_BYTES;
      dropped.entries.length = 0;
      keys = undefined;
    }
    if (lists.length === 0) break;
  }
  return lists;
}
