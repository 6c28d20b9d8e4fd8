// Reads the change records of a state, and the blocks in which release 0.1.0 stores versions that were overwritten before
// they were flushed. Blocks are no longer written, and are split into single records before a compaction removes them.
//
//    r revision u64, sub u32     one change
//    b revision u64, sub u32     [last revision of its flush f64][bytes f64], then [bytes u32][record key][record]...

import { asBuffer, toName } from '../../../bytes.js';
import { limits } from '../../../limits.js';
import type { StateBatch } from '../../../storage/storage-types.js';
import { batches, type Entry, Feed, firstOf, unpinnedBatches, type View } from '../../format/feed.js';
import { decodeChange, POSITION_BYTES, readRevision, Tag, writeRevision } from '../../format/state-records.js';
import { lastEntriesUpTo } from '../../history/find-entries.js';
import type { HistoryEntry, Position, StoredChange } from '../../history/history-types.js';
import { historyRecords, putHistoryRecord } from './history-records.js';

const HEAD_BYTES = 16;
const CHANGE_HEAD_BYTES = 4 + 1 + POSITION_BYTES;

export function changeKey(revision: number, sub: number, tag: number = Tag.change): Buffer {
  const out = Buffer.allocUnsafe(1 + POSITION_BYTES);
  out[0] = tag;
  writeRevision(out, 1, revision, sub);
  return out;
}

const blockKey = (revision: number, sub: number): Buffer => changeKey(revision, sub, Tag.versionBlock);
const revisionOf = (key: Uint8Array): number => readRevision(asBuffer(key), 1);

export function decodeChangeRecord([key, record]: Entry): StoredChange {
  const revision = revisionOf(key);
  const { type, kv, moved } = decodeChange(revision, record);
  return { type, kv, moved, revision, sub: asBuffer(key).readUInt32BE(9), previous: undefined };
}

/** The changes in a block, in the form of individual change records. */
function changesIn(block: Uint8Array): Entry[] {
  const bytes = asBuffer(block);
  const changes: Entry[] = [];
  for (let at = HEAD_BYTES; at < bytes.length; ) {
    const from = at + CHANGE_HEAD_BYTES;
    const end = from + bytes.readUInt32LE(at);
    changes.push([bytes.subarray(at + 4, from), bytes.subarray(from, end)]);
    at = end;
  }
  return changes;
}

/** The last block that starts at or before (revision, sub). */
const lastBlock = (view: View, revision: number, sub: number): Promise<Entry | undefined> =>
  firstOf(view, { gte: blockKey(0, 0), lte: blockKey(revision, sub), reverse: true });

/** Reads a change's record from the block that contains it; undefined if no block does. */
export async function readFromBlock(view: View, { revision, sub }: Position): Promise<Uint8Array | undefined> {
  const block = await lastBlock(view, revision, sub);
  const wanted = changeKey(revision, sub);
  return block && changesIn(block[1]).find(([key]) => wanted.equals(key))?.[1];
}

async function* scanBlocked(view: View, from: Position, to: number): AsyncGenerator<Entry[]> {
  const start = changeKey(from.revision, from.sub);
  const first = (await lastBlock(view, from.revision, 0))?.[0] ?? blockKey(from.revision, 0);
  for await (const blocks of batches(
    view.iterate({ gte: first, lt: blockKey(to + 1, 0) }),
    limits.versionBlocksPerRead,
  )) {
    for (const [, block] of blocks)
      yield changesIn(block).filter(([key]) => start.compare(key) <= 0 && revisionOf(key) <= to);
  }
}

/** Scans changes in order, including those in blocks, as individual records. See `HistoryReader.scan`. */
export async function* scanRecords(view: View, from: Position, to: number, countMax: number): AsyncGenerator<Entry[]> {
  const range = { gte: changeKey(from.revision, from.sub), lt: changeKey(to + 1, 0) };
  const single = new Feed(batches(view.iterate(range), countMax));
  const blocked = new Feed(scanBlocked(view, from, to));
  try {
    for (;;) {
      const out: Entry[] = [];
      for (let bytes = 0; out.length < countMax && bytes < limits.scanBatchBytes; ) {
        if (single.isEmpty) await single.more();
        if (blocked.isEmpty) await blocked.more();
        const [one, other] = [single.next, blocked.next];
        const isNext = one !== undefined && (other === undefined || Buffer.compare(one[0], other[0]) < 0);
        const next = isNext ? one : other;
        if (next === undefined) break;
        out.push(next);
        bytes += next[1].length;
        (isNext ? single : blocked).skip();
      }
      if (out.length === 0) return;
      yield out;
    }
  } finally {
    await Promise.all([single.close(), blocked.close()]);
  }
}

type Split = (batch: StateBatch) => void;

/** One history record may list versions in several blocks of a flush, so all blocks of a flush are split together. */
async function split(view: View, blocks: readonly Entry[]): Promise<Split> {
  const changes = blocks.flatMap(([, block]) => changesIn(block));
  const listed = new Map<string, HistoryEntry>();
  const nameOf = (key: Uint8Array, { revision, sub }: Position): string => `${revision}.${sub} ${toName(key)}`;
  for (const change of changes.map(decodeChangeRecord)) {
    const { key } = change.kv;
    if (listed.has(nameOf(key, change))) continue;
    for (const entry of await lastEntriesUpTo(view, historyRecords, key, change)) listed.set(nameOf(key, entry), entry);
  }
  return (batch) => {
    for (const [key] of blocks) batch.del(key);
    for (const [key, record] of changes) batch.put(key, record);
    for (const entry of listed.values()) putHistoryRecord(batch, entry.key, entry);
  };
}

/** Yields one atomic step for each flush that has a block up to revision `to`. Each replaces blocks by single records. */
export async function* splitBlocks(view: View, to = Number.POSITIVE_INFINITY): AsyncGenerator<Split> {
  const endOf = (block: Entry | undefined): number | undefined => block && asBuffer(block[1]).readDoubleLE(0);
  let flush: Entry[] = [];
  for await (const blocks of unpinnedBatches(view, { gte: blockKey(0, 0), lt: Buffer.of(Tag.versionBlock + 1) })) {
    for (const block of blocks) {
      if (endOf(flush[0]) !== endOf(block)) {
        if (flush.length > 0) yield await split(view, flush);
        if (revisionOf(block[0]) > to) return;
        flush = [];
      }
      flush.push(block);
    }
  }
  if (flush.length > 0) yield await split(view, flush);
}
