// History records, which list all old versions and tombstones of a key.
//
//    h key', revision, sub     [is a tombstone u8], then the positions of further versions, which are in blocks

import { Scratch } from '../../../storage/scratch.js';
import type { StateBatch } from '../../../storage/storage-types.js';
import { historyKey, Tag } from '../../format/state-records.js';
import type { Position } from '../../history/history-types.js';

const [PUT, TOMBSTONE] = [Buffer.of(0), Buffer.of(1)];
const KEYS = new Scratch();

export function putHistoryRecord(batch: StateBatch, key: Uint8Array, at: Position, isTombstone = false): void {
  batch.put(historyKey(Tag.history, key, at.revision, at.sub, KEYS), isTombstone ? TOMBSTONE : PUT);
}
