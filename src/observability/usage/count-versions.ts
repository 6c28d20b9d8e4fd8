// Reads the versions of some keys from a frozen view, and counts them in a prefix tree.

import { KeyValue } from '../../../proto/gen/kv.js';
import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { batches, Feed } from '../../mvcc/format/feed.js';
import { decodeHistory, type HistoryEntry } from '../../mvcc/format/key-history.js';
import { type Interval, isKeyWithin, NO_END } from '../../mvcc/format/key-range.js';
import { readChange } from '../../mvcc/format/scan.js';
import {
  type Current,
  changeBytes,
  currentRange,
  decodeChange,
  decodeCurrent,
  historyRange,
  keyOfCurrent,
} from '../../mvcc/format/state-records.js';
import { scanChanges } from '../../mvcc/format/version-blocks.js';
import type { StateSnapshot } from '../../storage/storage-types.js';
import type { PrefixTree } from './prefix-tree.js';

/** What a stored version takes in addition to its key and value. */
export const VERSION_OVERHEAD_BYTES = changeBytes({ type: 'put', kv: KeyValue.empty() });

export interface Counting {
  readonly view: StateSnapshot;
  /** At least the view's revision. */
  readonly revision: number;
  /** The size of all versions in the view, and of the current ones. Both may be approximate. */
  readonly sizeBytes: number;
  readonly currentBytes: number;
  /** The keys to count, sorted and disjoint. Invariant: no other key reaches the tree. */
  readonly intervals: readonly Interval[];
  readonly tree: PrefixTree;
  /** Awaited between steps, with the fraction that is done. It may reject to cancel the count. */
  pace(fraction: number): Promise<void>;
}

const boundsOf = ({ start, end }: Interval): [Uint8Array, Uint8Array | undefined] => [
  fromName(start),
  end === NO_END ? undefined : fromName(end),
];

async function* currentVersions({ view, intervals }: Counting): AsyncGenerator<Current[]> {
  for (const interval of intervals)
    for await (const entries of batches(view.iterate(currentRange(...boundsOf(interval)))))
      yield entries.map(([record, value]) => decodeCurrent(keyOfCurrent(record), value));
}

async function* oldVersions({ view, intervals }: Counting): AsyncGenerator<HistoryEntry[]> {
  for (const interval of intervals)
    for await (const entries of batches(view.iterate(historyRange(...boundsOf(interval)))))
      yield entries.flatMap(decodeHistory);
}

/**
 * Versions are stored in revision order, and only an index lists them by key. Looking up one costs as much as scanning
 * many, so the index is used only if the keys have few old versions compared with the size of the store.
 */
export async function countVersions(counting: Counting): Promise<void> {
  let lookupsLeft = limits.usageLookupsMin + counting.sizeBytes / limits.usageLookupBytes;
  for await (const { length } of oldVersions(counting)) {
    lookupsLeft -= length;
    if (lookupsLeft < 0) break;
    await counting.pace(0);
  }
  return lookupsLeft < 0 ? countByRevision(counting) : countByKey(counting);
}

/** Reads only the versions of the wanted keys. */
async function countByKey(counting: Counting): Promise<void> {
  const { view, tree, currentBytes, pace } = counting;
  const old = new Feed(oldVersions(counting));
  let bytesRead = 0;
  const isOldNext = (key: Uint8Array | undefined): boolean =>
    old.next !== undefined && (key === undefined || old.next.key.compare(key) <= 0);
  const addOldUpTo = async (key: Uint8Array | undefined): Promise<void> => {
    while (isOldNext(key)) {
      const { key: oldKey, revision, sub } = old.next as HistoryEntry;
      tree.addInKeyOrder(oldKey, changeBytes(await readChange(view, revision, sub)));
      old.skip();
      await old.more();
      await pace(bytesRead / currentBytes);
    }
  };
  try {
    await old.more();
    for await (const versions of currentVersions(counting)) {
      for (const { kv, came } of versions) {
        if (isOldNext(kv.key)) await addOldUpTo(kv.key);
        const bytes = changeBytes({ type: 'put', kv, moved: came !== undefined });
        tree.addInKeyOrder(kv.key, bytes, kv.key.length + kv.value.length);
        bytesRead += bytes;
      }
      await pace(bytesRead / currentBytes);
    }
    await addOldUpTo(undefined);
  } finally {
    await old.close();
  }
}

/** Reads the versions of all keys, and then the wanted keys. */
async function countByRevision(counting: Counting): Promise<void> {
  const { view, revision, intervals, tree, pace } = counting;
  const isUnfiltered = intervals[0]?.start === '' && intervals[0].end === NO_END;
  const bytesToRead = counting.sizeBytes + counting.currentBytes;
  let bytesRead = 0;
  for await (const entries of scanChanges(view, 0, revision)) {
    for (const [, record] of entries) {
      const { key } = decodeChange(0, record).kv;
      if (isUnfiltered || isKeyWithin(intervals, toName(key))) tree.addVersion(key, record.length);
      bytesRead += record.length;
    }
    await pace(bytesRead / bytesToRead);
  }
  for await (const versions of currentVersions(counting)) {
    for (const { kv } of versions) {
      tree.addKey(kv.key, kv.key.length + kv.value.length, VERSION_OVERHEAD_BYTES);
      bytesRead += kv.key.length + kv.value.length;
    }
    await pace(bytesRead / bytesToRead);
  }
}
