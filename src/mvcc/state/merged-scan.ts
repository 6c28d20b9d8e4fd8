// Scans the current versions in LevelDB, with the unflushed changes merged in.

import { asBuffer, fromName } from '../../bytes.js';
import { limits } from '../../limits.js';
import type { KeyRange, StoreIterator } from '../../runtime/ports.js';
import { type Interval, NO_END } from '../format/key-range.js';
import { type Current, currentRange, decodeCurrent, keyOfCurrent, Tag } from '../format/state-records.js';
import type { NamedVersion } from './resident-versions.js';

export interface MergeOptions<T = Current> {
  /** The approximate size of a batch. */
  readonly batchKeys?: number | undefined;
  /** The number of versions after which the caller expects to stop. */
  readonly wanted?: number | undefined;
  /** Versions that precede the iterator's range. */
  readonly first?: T[];
  /** Awaited after them. */
  readonly pause?: (() => Promise<void>) | undefined;
  readonly isHidden?: (stored: T) => boolean;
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

/** A key's name, and null if the key is deleted. */
type Change<T> = readonly [name: string, item: T | null];

const nameAt = (place: Uint8Array): string => asBuffer(place).toString('latin1', 1);
const versionAt = (place: Uint8Array, record: Uint8Array): Current => decodeCurrent(keyOfCurrent(place), record);

/** `over` has the unflushed changes in the range of `disk`, sorted. Closes the iterator. */
async function* mergeAs<T>(
  decode: (place: Uint8Array, record: Uint8Array) => T,
  disk: StoreIterator | undefined,
  over: readonly Change<T>[],
  { batchKeys = limits.rangeBatchKeys, wanted = 0, first = [], pause, isHidden, count }: MergeOptions<T>,
): AsyncGenerator<T[]> {
  const isVisible = (stored: T | null): stored is T => stored !== null && !isHidden?.(stored);
  let onlyOnDisk = (count ?? Number.POSITIVE_INFINITY) - over.filter(([, one]) => isVisible(one)).length;
  let wantedLeft = wanted - first.length;
  /** The records since the last one that was used. A long run of them is not read one by one. */
  let skipped = 0;
  let at = 0;
  let out: T[] = [];
  const add = (): void => {
    const [, current] = over[at++] as Change<T>;
    if (isVisible(current)) out.push(current);
  };
  try {
    while (first.length > 0) yield first.splice(0, batchKeys);
    if (pause !== undefined) await pause();
    while (disk !== undefined && onlyOnDisk > 0) {
      const surplus = Math.max(0, skipped - limits.scanSkippedRecordsMax);
      const entries = await disk.nextMany(
        Math.min(batchKeys, onlyOnDisk + surplus, wantedLeft > 0 ? wantedLeft : batchKeys),
      );
      if (entries.length === 0) break;
      wantedLeft -= entries.length;
      for (const [place, record] of entries) {
        const name = at < over.length ? nameAt(place) : '';
        while (at < over.length && (over[at] as Change<T>)[0] < name) add();
        const stored = over[at]?.[0] === name ? null : decode(place, record);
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

export const merge = (
  disk: StoreIterator | undefined,
  over: readonly NamedVersion[],
  options: MergeOptions,
): AsyncGenerator<Current[]> => mergeAs(versionAt, disk, over, options);

export function mergeNames(disk: StoreIterator, over: readonly NamedVersion[]): AsyncGenerator<string[]> {
  const changes = over.map(([name, current]): Change<string> => [name, current && name]);
  return mergeAs(nameAt, disk, changes, {});
}
