// Writes the version blocks of release 0.1.0, which later releases only read (src/migrations/records/version-blocks.ts).

import { changeKey, decodeChangeRecord } from '../../../src/migrations/records/version-blocks.js';
import type { StatePair } from '../../../src/mvcc/format/feed.js';
import { only, parseHistoryKey, Tag } from '../../../src/mvcc/format/state-records.js';
import type { StoredChange } from '../../../src/mvcc/history/history-types.js';
import type { GroupState } from '../../../src/storage/storage-types.js';

const BLOCK_BYTES = 16 * 1024;

const bytesOf = (records: readonly StatePair[]): number => records.reduce((sum, [, record]) => sum + record.length, 0);

function encodeBlock(records: readonly StatePair[], last: number): Buffer {
  const head = Buffer.alloc(16);
  head.writeDoubleLE(last, 0);
  head.writeDoubleLE(bytesOf(records), 8);
  const parts = records.flatMap(([key, record]) => {
    const length = Buffer.alloc(4);
    length.writeUInt32LE(record.length);
    return [length, key, record];
  });
  return Buffer.concat([head, ...parts]);
}

/**
 * Rewrites the single records of the revisions [first, last] as release 0.1.0 stores them if one flush covers those
 * revisions. They must not be compacted, flushes must be packed in order, and no store may have the state open.
 */
export async function packIntoBlocks(state: GroupState, first: number, last: number): Promise<void> {
  const batch = state.batch();
  const records = await state.iterate({ gte: changeKey(first, 0), lt: changeKey(last + 1, 0) }).nextMany(1e9);
  const changes = records.map(decodeChangeRecord);
  // A version goes into a block if a later revision of the flush has replaced it.
  const packed = records.filter((_, at) => {
    const { type, kv, moved, revision } = changes[at] as StoredChange;
    const next = changes.find((other, i) => i > at && Buffer.compare(other.kv.key, kv.key) === 0);
    return type === 'put' && moved !== true && next !== undefined && next.revision > revision;
  });
  for (let block: StatePair[] = [], at = 0; at < packed.length; at++) {
    block.push(packed[at] as StatePair);
    batch.del((packed[at] as StatePair)[0]);
    if (bytesOf(block) < BLOCK_BYTES && at < packed.length - 1) continue;
    const { revision, sub } = decodeChangeRecord(block[0] as StatePair);
    batch.put(changeKey(revision, sub, Tag.versionBlock), encodeBlock(block, last));
    block = [];
  }
  // Such a version is listed in the history record of the version that it replaced.
  let listing: { key: Buffer; record: StatePair } | undefined;
  for (const record of await state.iterate(only(Tag.history)).nextMany(1e9)) {
    const entry = { ...parseHistoryKey(record[0]), tombstone: record[1][0] === 1 };
    const position = changeKey(entry.revision, entry.sub);
    if (listing?.key.equals(entry.key) === true && packed.some(([key]) => position.equals(key))) {
      listing.record = [listing.record[0], Buffer.concat([listing.record[1], position.subarray(1)])];
      batch.put(...listing.record);
      batch.del(record[0]);
    } else listing = entry.tombstone ? undefined : { key: entry.key, record };
  }
  await state.write(batch);
}
