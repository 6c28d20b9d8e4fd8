// History records, which list all old versions and tombstones of a key.
//
//    h key', revision, sub     [is a tombstone u8], then the positions of further versions, which are in blocks

import { historyKey, Tag } from '../../mvcc/format/state-records.js';
import type { Position } from '../../mvcc/history/history-types.js';
import { Scratch } from '../../storage/scratch.js';
import type { StateBatch } from '../../storage/storage-types.js';

const [PUT, TOMBSTONE] = [Buffer.of(0), Buffer.of(1)];
const KEYS = new Scratch();

export function putHistoryRecord(batch: StateBatch, key: Uint8Array, at: Position, isTombstone = false): void {
  batch.put(historyKey(Tag.history, key, at.revision, at.sub, KEYS), isTombstone ? TOMBSTONE : PUT);
}
