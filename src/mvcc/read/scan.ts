// Reads key versions from a point-in-time view of a group's state on disk.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { fromName, toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { batches, Feed, keyAfter } from '../format/feed.js';
import { isSingle, upperBound } from '../format/key-range.js';
import {
  type Current,
  currentKey,
  currentRange,
  decodeCurrent,
  historyRange,
  keyOfCurrent,
  sinceOf,
  Tag,
} from '../format/state-records.js';
import { findEntries, findEntry } from '../history/find-entries.js';
import type { HistoryEntry } from '../history/history-types.js';
import { type Search, searchAt, searchOf, versionsOf } from '../history/resolve.js';
import { decodeAnchor } from '../history/segments/anchors.js';
import type { PastNames } from '../state/key-index.js';
import type { StateView } from '../state/state-view.js';

/** Scans the stored current versions of [key, end), which lack large values. An undefined `end` means unbounded. */
export async function* scanStored(
  view: StateView,
  key: Uint8Array,
  end: Uint8Array | undefined,
  countMax?: number,
): AsyncGenerator<Current[]> {
  for await (const entries of batches(view.iterate(currentRange(Tag.current, key, end)), countMax))
    yield entries.map(([k, v]) => decodeCurrent(keyOfCurrent(k), v));
}

/** Scans the current versions in [key, end). The view must have no unfinished deletion. Not for single keys. */
export async function* scanCurrent(view: StateView, key: Uint8Array, end: Uint8Array): AsyncGenerator<KeyValue[]> {
  for await (const stored of scanStored(view, key, upperBound(end)))
    yield* versionsOf(view.history, stored.map(searchOf));
}

export async function* scanEntries(
  view: StateView,
  key: Uint8Array,
  end: Uint8Array | undefined,
): AsyncGenerator<HistoryEntry[]> {
  for await (const records of batches(view.iterate(historyRange(Tag.anchor, key, end))))
    yield records.map(decodeAnchor);
}

const searchIn = (
  view: StateView,
  revision: number,
  unchanged: PastRange['search'],
  key: Uint8Array,
  current?: Current,
  entry?: HistoryEntry,
) =>
  current !== undefined && view.deletions.hides(current, revision)
    ? undefined
    : searchAt(revision, key, current, entry, unchanged);

/**
 * The keys of [key, end) as they were at `revision`, in order and in batches. `revision` must not be below the compaction
 * revision. At least the first `wanted` versions are read in full. Later ones are only for counting, and only their `key`
 * is reliable.
 */
export async function* scanAt(
  view: StateView,
  key: Uint8Array,
  end: Uint8Array,
  revision: number,
  wanted = Number.POSITIVE_INFINITY,
  unchanged: PastRange['search'] = searchOf,
): AsyncGenerator<KeyValue[]> {
  const { history } = view;
  const left = { count: wanted };
  if (isSingle(end)) {
    const record = await view.get(currentKey(Tag.current, key));
    const current = record && decodeCurrent(key, record);
    const entry = isOld(current, revision) ? undefined : await findEntry(view, key, revision);
    const search = searchIn(view, revision, unchanged, key, current, entry);
    return yield* versionsOf(history, search === undefined ? [] : [search], left);
  }
  const currents = new Feed(scanStored(view, key, upperBound(end)));
  const entries = new Feed(scanEntries(view, key, upperBound(end)));
  try {
    for (let isLast = false; !isLast; ) {
      const searches: Search[] = [];
      for (let bytes = 0; bytes < limits.scanBatchBytes && searches.length < limits.rangeBatchKeys; ) {
        if (currents.isEmpty) await currents.more();
        if (entries.isEmpty) await entries.more();
        const [now, past] = [currents.next, entries.next];
        const isCurrentNext = now !== undefined && (past === undefined || past.key.compare(now.kv.key) >= 0);
        const next = isCurrentNext ? now.kv.key : past?.key;
        isLast = next === undefined;
        if (next === undefined) break;
        if (isCurrentNext) currents.skip();
        let best: HistoryEntry | undefined;
        for (let entry = past; entry?.key.equals(next) === true; entry = entries.next) {
          if (entry.revision > revision) best ??= entry;
          entries.skip();
          if (entries.isEmpty) await entries.more();
        }
        const search = searchIn(view, revision, unchanged, next, isCurrentNext ? now : undefined, best);
        if (search !== undefined) searches.push(search);
        bytes += search?.kv?.value.length ?? 0;
      }
      yield* versionsOf(history, searches, left);
    }
  } finally {
    await Promise.all([currents.close(), entries.close()]);
  }
}

const isOld = (current: Current | undefined, revision: number): boolean =>
  current !== undefined && sinceOf(current) <= revision;

export interface PastRange {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  readonly revision: number;
  /** The scan ends after this many versions. */
  readonly wanted: number;
  /** The next names of the range at `revision`, starting at `from`. Undefined if they are no longer known. */
  namesFrom(from: string): PastNames | undefined;
  /** The search for the value of a version that has not changed since the revision. */
  search(stored: Current): Search;
}

/**
 * Like `scanAt`, when the names of the keys at the revision are known. Only keys that have changed since need their
 * history, and the history of keys that did not exist then is skipped.
 */
export async function* scanPast(view: StateView, range: PastRange): AsyncGenerator<KeyValue[]> {
  const { end, revision } = range;
  let left = range.wanted;
  for (let from: string | undefined = toName(range.key); from !== undefined && left > 0; ) {
    const found = range.namesFrom(from);
    if (found === undefined) return yield* scanAt(view, fromName(from), end, revision, left, range.search);
    const names = found.names.slice(0, left);
    for (let at = 0; at < names.length; at += limits.rangeBatchKeys) {
      yield* readNamed(view, names.slice(at, at + limits.rangeBatchKeys), range);
    }
    left -= names.length;
    from = found.next;
  }
}

/** Reads keys that existed at `revision`. `names` is sorted and not empty. */
async function* readNamed(view: StateView, names: readonly string[], range: PastRange): AsyncGenerator<KeyValue[]> {
  const [key, end] = [fromName(names[0] as string), keyAfter(fromName(names.at(-1) as string))];
  let at = 0;
  for await (const stored of scanStored(view, key, end, names.length)) {
    const first = at;
    const currents: (Current | undefined)[] = [];
    for (const current of stored) {
      const name = toName(current.kv.key);
      for (; at < names.length && (names[at] as string) < name; at++) currents.push(undefined);
      if (names[at] !== name) continue;
      currents.push(current);
      at++;
    }
    yield* withOldVersions(view, names.slice(first, at), currents, range);
    if (at === names.length) return;
  }
  yield* withOldVersions(view, names.slice(at), [], range);
}

/** Yields a version for each name, given the current version at the same index. */
async function* withOldVersions(
  view: StateView,
  names: readonly string[],
  currents: readonly (Current | undefined)[],
  { revision, search: unchanged }: PastRange,
): AsyncGenerator<KeyValue[]> {
  const changed = names.filter((_, i) => !isOld(currents[i], revision));
  const entries = await findEntries(view, changed, revision);
  let [next, count] = [0, 0];
  const searches = names.flatMap((name, i) => {
    const current = currents[i];
    const entry = isOld(current, revision) ? undefined : entries[next++];
    return searchIn(view, revision, unchanged, current?.kv.key ?? fromName(name), current, entry) ?? [];
  });
  for await (const kvs of versionsOf(view.history, searches)) {
    count += kvs.length;
    yield kvs;
  }
  invariant(count === names.length, `the key index lists a key that did not exist at revision ${revision}`);
}
