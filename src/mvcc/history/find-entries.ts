// Finds a key's first anchor after a revision. The key's version at that revision is found by following `previous` from
// that anchor, or from the current version if there is none.

import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { batches, firstOf, keyAfter, type View } from '../format/feed.js';
import { historyKey, historyRange, Tag } from '../format/state-records.js';
import type { HistoryEntry } from './history-types.js';
import { decodeAnchor } from './segments/anchors.js';

/** Takes one seek, however long the key's history is. */
export async function findEntry(view: View, key: Uint8Array, revision: number): Promise<HistoryEntry | undefined> {
  const range = historyRange(Tag.anchor, key, keyAfter(key));
  const record = await firstOf(view, { gte: historyKey(Tag.anchor, key, revision + 1, 0), lt: range.lt });
  return record && decodeAnchor(record);
}

/** A key's last anchor at or before a revision. */
export async function lastEntryUpTo(view: View, key: Uint8Array, revision: number): Promise<HistoryEntry | undefined> {
  const range = { gte: historyKey(Tag.anchor, key, 0, 0), lte: historyKey(Tag.anchor, key, revision, 0) };
  const record = await firstOf(view, { ...range, reverse: true });
  return record && decodeAnchor(record);
}

/**
 * Like `findEntry` for sorted names, with one forward scan. It changes to seeks once they would have been cheaper, as they
 * are among long histories.
 */
export async function findEntries(
  view: View,
  names: readonly string[],
  revision: number,
): Promise<(HistoryEntry | undefined)[]> {
  const found: (HistoryEntry | undefined)[] = names.map(() => undefined);
  let [at, read] = [0, 0];
  // The first batch of the scan costs as much as four seeks.
  if (names.length >= 4) {
    const range = historyRange(Tag.anchor, fromName(names[0] as string), fromName(`${names.at(-1)}\0`));
    for await (const records of batches(view.iterate(range), 4 * limits.seekCostRecords)) {
      for (const entry of records.map(decodeAnchor)) {
        const name = toName(entry.key);
        while ((names[at] as string) < name) at++;
        if (names[at] === name && entry.revision > revision) found[at] ??= entry;
      }
      read += records.length;
      if (read > (at + 2) * limits.seekCostRecords) break;
    }
    if (read <= (at + 2) * limits.seekCostRecords) return found;
  }
  for (; at < names.length; at++) found[at] = await findEntry(view, fromName(names[at] as string), revision);
  return found;
}
