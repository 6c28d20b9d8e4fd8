// Finds a key's first anchor after a revision. The key's version at that revision is found by following `previous` from
// that anchor, or from the current version if there is none.

import { firstOf, keyAfter, type View } from '../format/feed.js';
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
