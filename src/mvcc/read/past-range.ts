// Reads a range at an old revision when the names of its keys at that revision are known. Only keys that have changed
// since need their history, and the history of keys that did not exist then is skipped.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { fromName, toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { StateSnapshot } from '../../storage/storage-types.js';
import { BATCH_BYTES, batches, keyAfter } from '../format/feed.js';
import { decodeHistory, type HistoryEntry, historyRecordBefore } from '../format/key-history.js';
import { readChange, scanAt } from '../format/scan.js';
import { currentRange, decodeCurrent, historyRange, keyOfCurrent, sinceOf } from '../format/state-records.js';
import type { PastNames } from '../state/key-index.js';

/** A seek costs about as much as reading this many history records. */
const SEEK_RECORDS = 16;

export interface PastRange {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  readonly revision: number;
  /** The scan ends after this many versions. */
  readonly wanted: number;
  /** The next names of the range at `revision`, starting at `from`. Undefined if they are no longer known. */
  namesFrom(from: string): PastNames | undefined;
}

/** Scans the range in key order. `revision` must not be below the view's compaction revision. */
export async function* scanPast(view: StateSnapshot, range: PastRange): AsyncGenerator<KeyValue[]> {
  const { end, revision } = range;
  let left = range.wanted;
  for (let from: string | undefined = toName(range.key); from !== undefined && left > 0; ) {
    const found = range.namesFrom(from);
    if (found === undefined) return yield* scanAt(view, fromName(from), end, revision, left);
    const names = found.names.slice(0, left);
    for (let at = 0; at < names.length; at += limits.rangeBatchKeys) {
      yield* readNamed(view, names.slice(at, at + limits.rangeBatchKeys), revision);
    }
    left -= names.length;
    from = found.next;
  }
}

const spanOf = (names: readonly string[]): [key: Uint8Array, end: Uint8Array] => [
  fromName(names[0] as string),
  keyAfter(fromName(names.at(-1) as string)),
];

/** Reads keys that existed at `revision`. `names` is sorted and not empty. */
async function* readNamed(view: StateSnapshot, names: readonly string[], revision: number): AsyncGenerator<KeyValue[]> {
  let at = 0;
  for await (const entries of batches(view.iterate(currentRange(...spanOf(names))), names.length)) {
    const first = at;
    const unchanged: (KeyValue | undefined)[] = [];
    for (const [place, record] of entries) {
      const key = keyOfCurrent(place);
      const name = toName(key);
      for (; at < names.length && (names[at] as string) < name; at++) unchanged.push(undefined);
      if (names[at] !== name) continue;
      const current = decodeCurrent(key, record);
      unchanged.push(sinceOf(current) <= revision ? current.kv : undefined);
      at++;
    }
    yield* withOldVersions(view, names.slice(first, at), unchanged, revision);
    if (at === names.length) return;
  }
  yield* withOldVersions(view, names.slice(at), [], revision);
}

/** Yields a version for each name: that at the same index of `unchanged`, or else the one from the history. */
async function* withOldVersions(
  view: StateSnapshot,
  names: readonly string[],
  unchanged: readonly (KeyValue | undefined)[],
  revision: number,
): AsyncGenerator<KeyValue[]> {
  const changed = names.filter((_, i) => unchanged[i] === undefined);
  const swept = await sweepHistory(view, changed, revision);
  let out: KeyValue[] = [];
  let bytes = 0;
  for (let i = 0; i < names.length; i++) {
    let kv = unchanged[i];
    if (kv === undefined) {
      const name = names[i] as string;
      const then = swept.get(name) ?? (await seekHistory(view, name, revision));
      invariant(then?.tombstone === false, `the key index lists a key that did not exist at revision ${revision}`);
      kv = (await readChange(view, then.revision, then.sub)).kv;
    }
    out.push(kv);
    bytes += kv.value.length;
    if (bytes < BATCH_BYTES) continue;
    yield out;
    [out, bytes] = [[], 0];
  }
  if (out.length > 0) yield out;
}

export async function seekHistory(
  view: StateSnapshot,
  name: string,
  revision: number,
): Promise<HistoryEntry | undefined> {
  const versions = await historyRecordBefore(view, fromName(name), revision + 1, 0);
  return versions?.findLast((version) => version.revision <= revision);
}

/**
 * Finds the versions of the first of `names` at `revision` with one forward scan. It stops once a seek for each key
 * would have been cheaper, as it is among long histories.
 */
export async function sweepHistory(
  view: StateSnapshot,
  names: readonly string[],
  revision: number,
): Promise<Map<string, HistoryEntry>> {
  const found = new Map<string, HistoryEntry>();
  if (names.length < 4) return found;
  let [at, read] = [0, 0];
  for await (const entries of batches(view.iterate(historyRange(...spanOf(names))), 4 * SEEK_RECORDS)) {
    for (const entry of entries) {
      const versions = decodeHistory(entry);
      const name = toName(versions[0].key);
      while ((names[at] as string) < name) at++;
      const version = names[at] === name ? versions.findLast((one) => one.revision <= revision) : undefined;
      if (version !== undefined) found.set(name, version);
    }
    read += entries.length;
    if (read > (at + 2) * SEEK_RECORDS) {
      // The rest of this key's history is unread, and may have a newer version.
      found.delete(names[at] as string);
      break;
    }
  }
  return found;
}
