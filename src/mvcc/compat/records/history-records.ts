// History records, which list all old versions and tombstones of a key.
//
//    h key', revision, sub     [is a tombstone u8], then the positions of further versions, which are in blocks

import { asBuffer } from '../../../bytes.js';
import { Scratch } from '../../../storage/scratch.js';
import type { StateBatch } from '../../../storage/storage-types.js';
import type { Entry } from '../../format/feed.js';
import { historyKey, POSITION_BYTES, parseHistoryKey, readRevision, Tag } from '../../format/state-records.js';
import type { HistoryEntry, KeyRecords, Position } from '../../history/history-types.js';

const [PUT, TOMBSTONE] = [Buffer.of(0), Buffer.of(1)];
const KEYS = new Scratch();

export const historyRecordOf = ({ key, revision, sub, tombstone }: HistoryEntry): Entry => [
  historyKey(Tag.history, key, revision, sub),
  tombstone ? TOMBSTONE : PUT,
];

export function putHistoryRecord(batch: StateBatch, key: Uint8Array, at: Position, isTombstone = false): void {
  batch.put(historyKey(Tag.history, key, at.revision, at.sub, KEYS), isTombstone ? TOMBSTONE : PUT);
}

export const historyRecords: KeyRecords = {
  currentTag: Tag.wholeCurrent,
  entryTag: Tag.history,
  isLinked: false,
  decodeEntries([place, record]) {
    const { key, revision, sub } = parseHistoryKey(place);
    const all: HistoryEntry[] = [{ key, revision, sub, tombstone: record[0] === 1 }];
    for (let at = 1, bytes = asBuffer(record); at < bytes.length; at += POSITION_BYTES)
      all.push({ key, revision: readRevision(bytes, at), sub: bytes.readUInt32BE(at + 8), tombstone: false });
    return all;
  },
};
