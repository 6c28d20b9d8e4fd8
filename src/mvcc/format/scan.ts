// Reads key versions from a point-in-time view of a group's state on disk.

import { KeyValue } from '../../../proto/gen/kv.js';
import { toName } from '../../bytes.js';
import { CorruptionError, DAMAGE_REMEDY, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { StoreIterator } from '../../runtime/ports.js';
import type { StateSnapshot } from '../../storage/storage-types.js';
import { BATCH_BYTES, batches, Feed, type View } from './feed.js';
import { decodeHistory, type HistoryEntry, historyRecordBefore } from './key-history.js';
import { isSingle, upperBound } from './key-range.js';
import {
  type Change,
  type Current,
  changeKey,
  currentKey,
  currentRange,
  decodeChange,
  decodeCurrent,
  historyRange,
  keyOfCurrent,
  sinceOf,
} from './state-records.js';
import { readFromBlock } from './version-blocks.js';

/** Scans the current versions on disk in [key, end), in order, as of this call. Not for single keys. */
export function scanCurrent(
  view: View,
  key: Uint8Array,
  end: Uint8Array,
  batchKeys?: number,
  wanted?: number,
): AsyncGenerator<KeyValue[]> {
  // Create the iterator here: a generator's body would not run until its first batch is requested.
  return readCurrent(view.iterate(currentRange(key, upperBound(end))), batchKeys, wanted);
}

async function* readCurrent(iterator: StoreIterator, batchKeys?: number, wanted?: number): AsyncGenerator<KeyValue[]> {
  for await (const entries of batches(iterator, batchKeys, wanted)) {
    yield entries.map(([k, v]) => decodeCurrent(keyOfCurrent(k), v).kv);
  }
}

/** Names of the keys on disk of [key, end), in order, as of this call. Their values are not read. */
export function scanNames(view: View, key: Uint8Array, end: Uint8Array): AsyncGenerator<string[]> {
  return readNames(view.iterate({ ...currentRange(key, upperBound(end)), keysOnly: true }));
}

async function* readNames(iterator: StoreIterator): AsyncGenerator<string[]> {
  for await (const entries of batches(iterator)) yield entries.map(([k]) => toName(keyOfCurrent(k)));
}

async function* currentAt(view: StateSnapshot, key: Uint8Array, end: Uint8Array): AsyncGenerator<Current[]> {
  if (isSingle(end)) {
    const record = await view.get(currentKey(key));
    if (record !== undefined) yield [decodeCurrent(key, record)];
    return;
  }
  for await (const entries of batches(view.iterate(currentRange(key, upperBound(end))))) {
    yield entries.map(([k, v]) => decodeCurrent(keyOfCurrent(k), v));
  }
}

/** Reads the change at (revision, sub), from its own record or from a block. */
export async function readChange(view: StateSnapshot, revision: number, sub: number): Promise<Change> {
  const key = changeKey(revision, sub);
  // A change record is never modified, but a compaction may have removed it since the view was taken.
  const record = view.getLatest(key) ?? (await readFromBlock(view, revision, sub)) ?? (await view.get(key));
  if (record === undefined) {
    throw new CorruptionError('member/state', -1, `the change ${revision}.${sub} is missing`, DAMAGE_REMEDY);
  }
  return decodeChange(revision, record);
}

/**
 * The keys of [key, end) as they were at `revision`, in order and in batches. `revision` must not be below the compaction
 * revision. At least the first `wanted` versions are read in full. Later ones are only for counting, and only their `key`
 * is reliable.
 */
export async function* scanAt(
  view: StateSnapshot,
  key: Uint8Array,
  end: Uint8Array,
  revision: number,
  wanted = Number.POSITIVE_INFINITY,
): AsyncGenerator<KeyValue[]> {
  const current = new Feed(currentAt(view, key, end));
  const history = new Feed(scanHistory(view, key, end, revision));
  let left = wanted;
  try {
    for (;;) {
      const out: KeyValue[] = [];
      for (let bytes = 0; bytes < BATCH_BYTES && out.length < limits.rangeBatchKeys; ) {
        if (current.isEmpty) await current.more();
        if (history.isEmpty) await history.more();
        const now = current.next;
        const past = history.next;
        if (now === undefined && past === undefined) break;
        const order = now === undefined ? 1 : past === undefined ? -1 : Buffer.compare(now.kv.key, past.key);
        const then = order < 0 ? undefined : await newestOf(history, revision);
        if (order <= 0) current.skip();
        let kv: KeyValue;
        // The current version is the key's newest, so all of its history entries are older.
        if (order <= 0 && now !== undefined && sinceOf(now) <= revision) kv = now.kv;
        else if (then === undefined || then.tombstone) continue;
        else kv = left > 0 ? (await readChange(view, then.revision, then.sub)).kv : { ...COUNTED, key: then.key };
        left--;
        bytes += kv.value.length;
        out.push(kv);
      }
      if (out.length === 0) return;
      yield out;
    }
  } finally {
    await Promise.all([current.close(), history.close()]);
  }
}

const COUNTED: KeyValue = KeyValue.empty();

/** Consumes all history entries of the next key, and returns the newest one at or below `revision`. */
async function newestOf(history: Feed<HistoryEntry>, revision: number): Promise<HistoryEntry | undefined> {
  const key = history.next?.key;
  let newest: HistoryEntry | undefined;
  for (let entry = history.next; entry !== undefined && key?.equals(entry.key) === true; entry = history.next) {
    if (entry.revision <= revision) newest = entry;
    history.skip();
    if (history.isEmpty) await history.more();
  }
  return newest;
}

/**
 * Scans the history of [key, end). For a single key, reads only the record that covers `revision`, however long the
 * history is.
 */
async function* scanHistory(
  view: StateSnapshot,
  key: Uint8Array,
  end: Uint8Array,
  revision: number,
): AsyncGenerator<HistoryEntry[]> {
  if (isSingle(end)) {
    const past = await historyRecordBefore(view, key, revision + 1, 0);
    if (past !== undefined) yield past;
    return;
  }
  for await (const entries of batches(view.iterate(historyRange(key, upperBound(end))))) {
    yield entries.flatMap(decodeHistory);
  }
}

/** The version of `key` before `revision`, if the key existed then. `index` is where its position is looked up. */
export async function readPrevious(
  view: StateSnapshot,
  key: Uint8Array,
  revision: number,
  index: View = view,
): Promise<KeyValue | undefined> {
  // A history record can list several versions, and some may be newer than `revision`.
  const at = (await historyRecordBefore(index, key, revision, 0))?.findLast((past) => past.revision < revision);
  if (at === undefined || at.tombstone) return undefined;
  const change = await readChange(view, at.revision, at.sub);
  invariant(change.type === 'put', 'a history record lists a delete as a put');
  return change.kv;
}
