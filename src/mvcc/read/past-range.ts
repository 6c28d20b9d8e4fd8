// Reads keys at an old revision from the present state, by undoing what has changed since. It needs no flush and no view.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { fromName, toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { type Interval, intervalOfRange, isSingle } from '../format/key-range.js';
import { type Current, refOfCurrent, sinceOf } from '../format/state-records.js';
import type { ChangeRef, HistoryReader } from '../history/history-types.js';
import { type Search, searchFrom, versionsOf } from '../history/resolve.js';
import type { KeyChanges } from '../state/key-log.js';
import type { Versions } from '../state/versions.js';

export interface PastRange {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  /** It must not be compacted. */
  readonly revision: number;
  /** Versions after this many are only for counting, and only their `key` is reliable. */
  readonly wanted: number;
  /** If false, versions may lack their values. */
  readonly hasValues: boolean;
}

/** Waits for the next event-loop tick. */
export type Pause = () => Promise<void>;

/** A key that existed at the revision: its newest version, or the last one before it was deleted. */
type Origin = Current | { readonly name: string; readonly deleted: ChangeRef };
type Batches<T> = AsyncIterable<readonly T[]> | Iterable<readonly T[]>;

/**
 * Scans a range in order. Later changes and compactions do not affect the scan, which must be started. Returns undefined if
 * the key log does not reach back to the revision.
 */
export function scanPast(versions: Versions, range: PastRange, pause: Pause): AsyncGenerator<KeyValue[]> | undefined {
  const { key, end, revision, wanted } = range;
  const interval = intervalOfRange(key, end);
  const read = (origins: Batches<Origin>) => readOrigins(versions, versions.history.open(), origins, range);
  const current = isSingle(end) ? versions.current(interval.start) : null;
  if (current !== null && sinceOf(current) <= revision) return read([[current]]);
  const changes = versions.keyLog.since(revision, interval);
  if (changes === undefined) return undefined;
  const newest = isSingle(end) ? [current === null ? [] : [current]] : versions.scanVisible(key, end, { wanted });
  return read(changes.isEmpty ? newest : undo(newest, changes, interval, wanted, pause));
}

/** Leaves out the keys that were created since the revision, and adds those that were deleted. */
async function* undo(
  newest: Batches<Current>,
  since: KeyChanges,
  range: Interval,
  wanted: number,
  pause: Pause,
): AsyncGenerator<Origin[]> {
  let { start } = range;
  let entriesMax = wanted;
  let entriesSincePause = 0;
  async function* upTo(bound: string, currents: readonly Current[]): AsyncGenerator<Origin[]> {
    const names = currents.map(({ kv }) => toName(kv.key));
    for (let at = 0; start < bound; entriesMax = 2 * entriesMax + 1) {
      const { changes, end, entries } = since.oldest(
        { start, end: bound },
        Math.min(entriesMax, limits.keyLogStepEntries),
      );
      const origins: Origin[] = [];
      for (const name of [...[...changes.keys()].sort(), end]) {
        for (; at < names.length && (names[at] as string) < name; at++)
          if (!changes.has(names[at] as string)) origins.push(currents[at] as Current);
        const deleted = changes.get(name);
        if (deleted) origins.push({ name, deleted });
      }
      start = end;
      // Keys that were both created and deleted since cause no disk read and no output, so nothing else would wait.
      entriesSincePause += entries;
      if (entriesSincePause > limits.rangeBatchKeys) {
        entriesSincePause = 0;
        await pause();
      }
      yield origins;
    }
  }
  for await (const currents of newest) {
    const last = currents.at(-1);
    if (last !== undefined) yield* upTo(`${toName(last.kv.key)}\0`, currents);
  }
  yield* upTo(range.end, []);
}

/** Closes `history`. */
async function* readOrigins(
  versions: Versions,
  history: HistoryReader,
  batches: Batches<Origin>,
  { revision, wanted, hasValues }: PastRange,
): AsyncGenerator<KeyValue[]> {
  const searchOf = (origin: Origin): Search => {
    if ('deleted' in origin) return searchFrom(origin.deleted, fromName(origin.name), revision);
    if (sinceOf(origin) > revision) return searchFrom(refOfCurrent(origin), origin.kv.key, revision);
    return hasValues ? versions.search(origin) : { revision, next: undefined, kv: origin.kv, fromMemory: undefined };
  };
  const isComplete = (origin: Origin): origin is Current =>
    !('deleted' in origin) && sinceOf(origin) <= revision && !(hasValues && origin.separateBytes !== undefined);
  let left = wanted;
  try {
    for await (const origins of batches) {
      if (origins.every(isComplete)) {
        left = Math.max(0, left - origins.length);
        if (origins.length > 0) yield origins.map(({ kv }) => kv);
        continue;
      }
      const searches = origins.map(searchOf);
      const counted = searches.splice(left);
      left -= searches.length;
      let found = 0;
      for await (const kvs of versionsOf(history, searches)) {
        found += kvs.length;
        yield kvs;
      }
      invariant(found === searches.length, `the key log lacks a creation after revision ${revision}`);
      if (counted.length > 0) yield counted.map(({ kv }) => kv as KeyValue);
    }
  } finally {
    history.close();
  }
}
