// Finds the history entry that leads to a key's version at an old revision (see `KeyRecords.isLinked`).

import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { batches, firstOf, keyAfter, type View } from '../format/feed.js';
import { historyKey, historyRange } from '../format/state-records.js';
import type { HistoryEntry, KeyRecords, Position } from './history-types.js';

export const LAST_SUB = 2 ** 32 - 1;

/** Given a key's entries in order, returns the better of the best one so far and the next one. */
export function better(
  { isLinked }: KeyRecords,
  revision: number,
  best: HistoryEntry | undefined,
  next: HistoryEntry,
): HistoryEntry | undefined {
  if (isLinked) return best ?? (next.revision > revision ? next : undefined);
  return next.revision <= revision ? next : best;
}

/** The entries in a key's last record that starts at or before a position. */
export async function lastEntriesUpTo(
  view: View,
  keys: KeyRecords,
  key: Uint8Array,
  { revision, sub }: Position,
): Promise<HistoryEntry[]> {
  const range = { gte: historyKey(keys.entryTag, key, 0, 0), lte: historyKey(keys.entryTag, key, revision, sub) };
  const record = await firstOf(view, { ...range, reverse: true });
  return record === undefined ? [] : keys.decodeEntries(record);
}

/** Takes one seek, however long the key's history is. */
export async function findEntry(
  view: View,
  keys: KeyRecords,
  key: Uint8Array,
  revision: number,
): Promise<HistoryEntry | undefined> {
  if (!keys.isLinked) {
    const entries = await lastEntriesUpTo(view, keys, key, { revision, sub: LAST_SUB });
    return entries.findLast((entry) => entry.revision <= revision);
  }
  const range = historyRange(keys.entryTag, key, keyAfter(key));
  const record = await firstOf(view, { gte: historyKey(keys.entryTag, key, revision + 1, 0), lt: range.lt });
  return record && keys.decodeEntries(record)[0];
}

/**
 * Like `findEntry` for sorted names, with one forward scan. It changes to seeks once they would have been cheaper, as they
 * are among long histories.
 */
export async function findEntries(
  view: View,
  keys: KeyRecords,
  names: readonly string[],
  revision: number,
): Promise<(HistoryEntry | undefined)[]> {
  const found: (HistoryEntry | undefined)[] = names.map(() => undefined);
  let [at, read] = [0, 0];
  // The first batch of the scan costs as much as four seeks.
  if (names.length >= 4) {
    const range = historyRange(keys.entryTag, fromName(names[0] as string), fromName(`${names.at(-1)}\0`));
    for await (const records of batches(view.iterate(range), 4 * limits.seekCostRecords)) {
      for (const entry of records.flatMap(keys.decodeEntries)) {
        const name = toName(entry.key);
        while ((names[at] as string) < name) at++;
        if (names[at] === name) found[at] = better(keys, revision, found[at], entry);
      }
      read += records.length;
      if (read > (at + 2) * limits.seekCostRecords) break;
    }
    if (read <= (at + 2) * limits.seekCostRecords) return found;
  }
  for (; at < names.length; at++) found[at] = await findEntry(view, keys, fromName(names[at] as string), revision);
  return found;
}
