// History records, which list all old versions and tombstones of a key.
//
//    h key', revision, sub     [is a tombstone u8], then the positions of further versions, which are in blocks

import { asBuffer } from '../../../bytes.js';
import { Scratch } from '../../../storage/scratch.js';
import type { StateBatch } from '../../../storage/storage-types.js';
import { firstOf, type StatePair, type View } from '../../format/feed.js';
import { historyKey, POSITION_BYTES, parseHistoryKey, readRevision, Tag } from '../../format/state-records.js';
import type { HistoryEntry, Position } from '../../history/history-types.js';

const [PUT, TOMBSTONE] = [Buffer.of(0), Buffer.of(1)];
const KEYS = new Scratch();

export function putHistoryRecord(batch: StateBatch, key: Uint8Array, at: Position, isTombstone = false): void {
  batch.put(historyKey(Tag.history, key, at.revision, at.sub, KEYS), isTombstone ? TOMBSTONE : PUT);
}

export function decodeHistoryRecord([place, record]: StatePair): HistoryEntry[] {
  const { key, revision, sub } = parseHistoryKey(place);
  const all: HistoryEntry[] = [{ key, revision, sub, tombstone: record[0] === 1 }];
  for (let at = 1, bytes = asBuffer(record); at < bytes.length; at += POSITION_BYTES)
    all.push({ key, revision: readRevision(bytes, at), sub: bytes.readUInt32BE(at + 8), tombstone: false });
  return all;
}

/** The entries in a key's last record that starts at or before a position. */
export async function lastEntriesUpTo(
  view: View,
  key: Uint8Array,
  { revision, sub }: Position,
): Promise<HistoryEntry[]> {
  const range = { gte: historyKey(Tag.history, key, 0, 0), lte: historyKey(Tag.history, key, revision, sub) };
  const record = await firstOf(view, { ...range, reverse: true });
  return record === undefined ? [] : decodeHistoryRecord(record);
}
