// Scans the current versions in LevelDB, with the unflushed changes merged in.

import { asBuffer, fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import type { KeyRange, StoreIterator } from '../../runtime/ports.js';
import { batches } from '../format/feed.js';
import { type Interval, NO_END } from '../format/key-range.js';
import { type Current, currentRange, decodeCurrent, keyOfCurrent, Tag } from '../format/state-records.js';
import type { NamedVersion } from './resident-versions.js';

export interface MergeOptions {
  /** The approximate size of a batch. */
  readonly batchKeys?: number | undefined;
  /** The number of versions after which the caller expects to stop. */
  readonly wanted?: number | undefined;
  /** Versions that precede the iterator's range. */
  readonly first?: Current[];
  readonly isHidden?: (stored: Current) => boolean;
  /**
   * The number of visible keys in the iterator's range. The scan then ends at the last one. To find the end of the range
   * by itself, LevelDB would step over all deleted records that follow it.
   */
  readonly count?: number | undefined;
}

/** Unlike in a request, an end of "\0" is an ordinary bound here. */
export const recordsOf = ({ start, end }: Interval): KeyRange =>
  currentRange(Tag.current, fromName(start), end === NO_END ? undefined : fromName(end));

/** Reads the iterators one after another. */
export function chained(parts: readonly StoreIterator[]): StoreIterator {
  let at = 0;
  return {
    async nextMany(count) {
      for (; at < parts.length; at++) {
        const entries = await (parts[at] as StoreIterator).nextMany(count);
        if (entries.length > 0) return entries;
      }
      return [];
    },
    close: async () => void (await Promise.all(parts.map((part) => part.close()))),
  };
}

/** `over` has the unflushed changes in the range of `disk`, sorted. Closes the iterator. */
export async function* merge(
  disk: StoreIterator | undefined,
  over: readonly NamedVersion[],
  { batchKeys = limits.rangeBatchKeys, wanted = 0, first = [], isHidden, count }: MergeOptions,
): AsyncGenerator<Current[]> {
  const isVisible = (stored: Current | null): stored is Current => stored !== null && !isHidden?.(stored);
  let onlyOnDisk = (count ?? Number.POSITIVE_INFINITY) - over.filter(([, one]) => isVisible(one)).length;
  let wantedLeft = wanted - first.length;
  /** The records since the last one that was used. A long run of them is not read one by one. */
  let skipped = 0;
  let at = 0;
  let out: Current[] = [];
  const add = (): void => {
    const [, current] = over[at++] as NamedVersion;
    if (isVisible(current)) out.push(current);
  };
  try {
    while (first.length > 0) yield first.splice(0, batchKeys);
    while (disk !== undefined && onlyOnDisk > 0) {
      const surplus = Math.max(0, skipped - limits.scanSkippedRecordsMax);
      const entries = await disk.nextMany(
        Math.min(batchKeys, onlyOnDisk + surplus, wantedLeft > 0 ? wantedLeft : batchKeys),
      );
      if (entries.length === 0) break;
      wantedLeft -= entries.length;
      for (const [place, record] of entries) {
        const key = keyOfCurrent(place);
        const name = at < over.length ? toName(key) : '';
        while (at < over.length && (over[at] as NamedVersion)[0] < name) add();
        const stored = over[at]?.[0] === name ? null : decodeCurrent(key, record);
        if (stored === null) add();
        skipped++;
        if (!isVisible(stored)) continue;
        out.push(stored);
        onlyOnDisk--;
        skipped = 0;
      }
      yield out;
      out = [];
    }
  } finally {
    await disk?.close();
  }
  while (at < over.length) add();
  while (out.length > 0) yield out.splice(0, batchKeys);
}

/** Like `merge`, for the names alone. */
export async function* mergeNames(disk: StoreIterator, over: readonly NamedVersion[]): AsyncGenerator<string[]> {
  let at = 0;
  let out: string[] = [];
  const add = (): void => {
    const [name, current] = over[at++] as NamedVersion;
    if (current !== null) out.push(name);
  };
  for await (const entries of batches(disk)) {
    for (const [place] of entries) {
      const name = asBuffer(place).toString('latin1', 1);
      while (at < over.length && (over[at] as NamedVersion)[0] < name) add();
      if (over[at]?.[0] === name) add();
      else out.push(name);
    }
    yield out;
    out = [];
  }
  while (at < over.length) add();
  yield out;
}
