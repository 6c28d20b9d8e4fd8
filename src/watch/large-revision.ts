// Collects the events that watchers need from a revision that is too large to be read at once, such as a mass deletion.
// One pass serves all of them. A watcher gets a revision whole or not at all, so those that need too much are refused.

import { toName } from '../bytes.js';
import { byPlace, type MvccEvent } from '../mvcc/state-machine-types.js';
import { mvccEventBytes } from './response.js';
import { type Watcher, WatcherIndex } from './watcher.js';

/** Estimated memory for an event's objects, and for its entry in each watcher's response. */
const EVENT_OBJECT_BYTES = 400;
const DELIVERY_BYTES = 64;

/** The event's bytes count twice, because they are also encoded. */
const bytesOf = (event: MvccEvent): number => EVENT_OBJECT_BYTES + 2 * mvccEventBytes(event);

/** Resolves to each watcher's events, in order. A watcher is missing if its events did not fit in `bytesMax`. */
export async function collectRevision(
  pages: AsyncIterable<readonly MvccEvent[]>,
  watchers: readonly Watcher[],
  bytesMax: number,
): Promise<Map<Watcher, MvccEvent[]>> {
  const index = new WatcherIndex();
  const collected = new Map(watchers.map((watcher) => [watcher, [] as MvccEvent[]]));
  for (const watcher of watchers) index.add(watcher);
  const matched: Watcher[] = [];
  let bytes = 0;
  for await (const events of pages) {
    for (const event of events) {
      matched.length = 0;
      index.match(toName(event.kv.key), matched);
      let takers = 0;
      for (const watcher of matched) {
        if (!watcher.wants(event)) continue;
        collected.get(watcher)?.push(event);
        takers++;
      }
      if (takers > 0) bytes += bytesOf(event) + takers * DELIVERY_BYTES;
    }
    while (bytes > bytesMax) bytes = dropLargest(collected, index);
    if (collected.size === 0) break;
  }
  // Partitions are read one after the other.
  for (const events of collected.values()) events.sort(byPlace);
  return collected;
}

/** Drops the watchers that have at least half the bytes of the largest one. Returns the memory that the others need. */
function dropLargest(collected: Map<Watcher, MvccEvent[]>, index: WatcherIndex): number {
  const sizes = [...collected].map(([watcher, events]) => ({
    watcher,
    events,
    bytes: events.reduce((sum, event) => sum + bytesOf(event), 0),
  }));
  const largest = sizes.reduce((max, { bytes }) => Math.max(max, bytes), 0);
  const kept = new Set<MvccEvent>();
  let total = 0;
  for (const { watcher, events, bytes } of sizes) {
    if (2 * bytes >= largest) {
      collected.delete(watcher);
      index.remove(watcher);
      continue;
    }
    for (const event of events) kept.add(event);
    total += events.length * DELIVERY_BYTES;
  }
  for (const event of kept) total += bytesOf(event);
  return total;
}
