// Blocks store versions that were overwritten before they were flushed. One block holds many changes, each of which
// would otherwise need a change record and a history record.
//
// Each flush covers a window of revisions, and windows do not overlap. The last change of each key in a window has its
// own record, as does a change that was overwritten within its own revision. A compaction that reaches the end of a
// window can therefore drop all of the window's blocks. A compaction that ends inside a window first splits its blocks
// into single records.
//
// [last revision of the window f64][bytes of the changes f64], then for each change [bytes u32][record key][record]

import { asBuffer, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { BATCH_BYTES, batches, type Entry, Feed, firstOf, unpinnedBatches, type View } from './feed.js';
import { historyRecordBefore, putHistoryRecord } from './key-history.js';
import {
  ALL_BLOCKS,
  blockKey,
  CHANGE_KEY_BYTES,
  type Change,
  type Current,
  changeBytes,
  changeKey,
  changeRange,
  decodeChange,
  revisionOfChange,
  subOfChange,
  writeChange,
  writeChangeKey,
} from './state-records.js';

/** A block is full at this size. Reading one version reads its whole block. */
const BLOCK_BYTES = 16 * 1024;
const HEAD_BYTES = 16;
const CHANGE_HEAD_BYTES = 4 + CHANGE_KEY_BYTES;
/** Number of blocks read per batch. */
const BLOCKS = 8;

/**
 * Writes the overwritten versions in `past`, which is in change order, as blocks. `end` is the last revision of the
 * window.
 */
export function putBlocks(batch: StateBatch, past: readonly Current[], end: number): void {
  for (let from = 0; from < past.length; ) {
    const changes: Change[] = [];
    let bytes = 0;
    for (let i = from; i < past.length && bytes < BLOCK_BYTES; i++) {
      const change: Change = { type: 'put', kv: (past[i] as Current).kv };
      changes.push(change);
      bytes += changeBytes(change);
    }
    const out = Buffer.allocUnsafe(HEAD_BYTES + changes.length * CHANGE_HEAD_BYTES + bytes);
    out.writeDoubleLE(end, 0);
    out.writeDoubleLE(bytes, 8);
    let at = HEAD_BYTES;
    changes.forEach((change, i) => {
      const size = changeBytes(change);
      out.writeUInt32LE(size, at);
      writeChangeKey(out, at + 4, change.kv.modRevision, (past[from + i] as Current).sub);
      writeChange(out, at + CHANGE_HEAD_BYTES, change);
      at += CHANGE_HEAD_BYTES + size;
    });
    const { kv, sub } = past[from] as Current;
    batch.put(blockKey(kv.modRevision, sub), out);
    from += changes.length;
  }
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
function lastBlock(view: View, revision: number, sub: number): Promise<Entry | undefined> {
  return firstOf(view, { gte: blockKey(0, 0), lte: blockKey(revision, sub), reverse: true });
}

/** Reads a change's record from the block that contains it; undefined if no block does. */
export async function readFromBlock(view: View, revision: number, sub: number): Promise<Uint8Array | undefined> {
  const block = await lastBlock(view, revision, sub);
  const wanted = changeKey(revision, sub);
  return block && changesIn(block[1]).find(([key]) => wanted.equals(key))?.[1];
}

async function* scanBlocked(view: View, from: number, to: number, fromSub: number): AsyncGenerator<Entry[]> {
  const start = changeKey(from, fromSub);
  const first = (await lastBlock(view, from, 0))?.[0] ?? blockKey(from, 0);
  for await (const blocks of batches(view.iterate({ gte: first, lt: blockKey(to + 1, 0) }), BLOCKS)) {
    for (const [, block] of blocks) {
      const changes = changesIn(block);
      yield changes.filter(([key]) => start.compare(key) <= 0 && revisionOfChange(key) <= to);
    }
  }
}

/**
 * Scans the changes of revisions [from, to] in order, including those in blocks, as individual records. Yields at most
 * `countMax` per batch, and ends a batch once it has `BATCH_BYTES`. Revision `from` starts at `fromSub`.
 */
export async function* scanChanges(
  view: View,
  from: number,
  to: number,
  countMax: number = limits.rangeBatchKeys,
  fromSub = 0,
): AsyncGenerator<Entry[]> {
  const single = new Feed(batches(view.iterate({ ...changeRange(from, to), gte: changeKey(from, fromSub) }), countMax));
  const blocked = new Feed(scanBlocked(view, from, to, fromSub));
  try {
    for (;;) {
      const out: Entry[] = [];
      for (let bytes = 0; out.length < countMax && bytes < BATCH_BYTES; ) {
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

// ---- windows: the range of revisions that one flush covers ----

const SUB_MAX = 2 ** 32 - 1;
const endOf = (block: Uint8Array): number => asBuffer(block).readDoubleLE(0);

/**
 * The last revision of the newest flush window (the revisions of one flush) that has a block starting at or before
 * `revision`; 0 if there is none.
 */
export async function endOfWindow(view: View, revision: number): Promise<number> {
  const block = await lastBlock(view, revision, SUB_MAX);
  return block === undefined ? 0 : endOf(block[1]);
}

/** The blocks written by the flush whose last revision is `end`. */
export async function blocksOf(view: View, end: number): Promise<Entry[]> {
  const range = { gte: blockKey(0, 0), lt: blockKey(end + 1, 0), reverse: true };
  const blocks: Entry[] = [];
  for await (const some of batches(view.iterate(range), BLOCKS)) {
    const own = some.filter(([, block]) => endOf(block) === end);
    blocks.push(...own);
    if (own.length < some.length) break;
  }
  return blocks;
}

/**
 * Returns a function that replaces `blocks`, all the blocks of one flush, with one record per version. Its batch must
 * be written atomically.
 */
export async function separate(view: View, blocks: readonly Entry[]): Promise<(batch: StateBatch) => void> {
  const changes = blocks.flatMap(([, block]) => changesIn(block));
  /** The versions in each history record, indexed by the key and position of the first version. */
  const historyRecords = new Map<string, NonNullable<Awaited<ReturnType<typeof historyRecordBefore>>>>();
  const known = new Set<string>();
  const nameOf = (key: Uint8Array, revision: number, sub: number): string => `${revision}.${sub} ${toName(key)}`;
  for (const [place, record] of changes) {
    const [revision, sub] = [revisionOfChange(place), subOfChange(place)];
    const { key } = decodeChange(revision, record).kv;
    if (known.has(nameOf(key, revision, sub))) continue;
    const past = await historyRecordBefore(view, key, revision, sub + 1);
    if (past === undefined) continue;
    for (const one of past) known.add(nameOf(key, one.revision, one.sub));
    historyRecords.set(nameOf(key, past[0].revision, past[0].sub), past);
  }
  return (batch) => {
    for (const [key] of blocks) batch.del(key);
    for (const [key, record] of changes) batch.put(key, record);
    for (const past of historyRecords.values())
      for (const { key, revision, sub } of past) putHistoryRecord(batch, key, [revision, sub]);
  };
}

export interface BlockHead {
  /** The position of the block's first change. */
  readonly revision: number;
  readonly sub: number;
  /** The last revision of its window. */
  readonly end: number;
  /** Total bytes of its changes. */
  readonly bytes: number;
}

/** Scans the blocks that start at or before `revision`, in order. See `unpinnedBatches`. */
export async function* scanBlockHeads(view: View, revision: number): AsyncGenerator<BlockHead[]> {
  for await (const blocks of unpinnedBatches(view, { gte: blockKey(0, 0), lt: blockKey(revision + 1, 0) })) {
    yield blocks.map(([key, block]) => ({
      revision: revisionOfChange(key),
      sub: subOfChange(key),
      end: endOf(block),
      bytes: asBuffer(block).readDoubleLE(8),
    }));
  }
}

/**
 * Splits all blocks into single records, so that releases without blocks can read the state. Resolves when the result
 * is on stable storage.
 */
export async function splitAllBlocks(state: GroupState): Promise<void> {
  let window: Entry[] = [];
  const write = async (): Promise<void> => {
    const batch = state.batch();
    (await separate(state, window))(batch);
    await state.write(batch);
    window = [];
  };
  for await (const blocks of batches(state.iterate(ALL_BLOCKS), BLOCKS)) {
    for (const block of blocks) {
      const [first] = window;
      if (first !== undefined && endOf(first[1]) !== endOf(block[1])) await write();
      window.push(block);
    }
  }
  if (window.length > 0) await write();
  await state.sync();
}
