// Versions that were overwritten before the state was written: many changes in one record, where each would otherwise take
// a record of its own, and another one in the history of its key.
//
// What is written at a time makes a window of revisions, and windows do not overlap. The last change of each key in a window
// has a record of its own, and so has whatever another change of the same revision overwrote. So a compaction that has come to
// the end of a window needs nothing that is in its blocks. Where it ends inside of one, single records are made of that first.
//
// [last revision of the window f64][bytes of the changes f64], and for each change [bytes u32][key of its record][its record]

import { asBuffer, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import type { GroupState, StateBatch } from '../../storage/types.js';
import { batches, type Entry, Feed, firstOf, type View } from './feed.js';
import { pastBefore } from './scan.js';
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
  putPast,
  revisionOfChange,
  subOfChange,
  writeChange,
  writeChangeKey,
} from './state-records.js';

/** A block is full when it has come to this. Whoever wants one version of it reads all of it. */
const BLOCK_BYTES = 16 * 1024;
const HEAD_BYTES = 16;
const CHANGE_HEAD_BYTES = 4 + CHANGE_KEY_BYTES;
/** Blocks that are read at a time. */
const BLOCKS = 8;

/** `past`: in the order of their changes. `end`: the last revision of the window. */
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

/** The changes of a block, as if each had a record of its own. */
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

/** The last block that begins at or before this change, or the last of all that begin in its revision. */
function lastBlock(view: View, revision: number, sub: number): Promise<Entry | undefined> {
  return firstOf(view, { gte: blockKey(0, 0), lte: blockKey(revision, sub), reverse: true });
}

/** The record of a change that has none of its own. */
export async function readBlocked(view: View, revision: number, sub: number): Promise<Uint8Array | undefined> {
  const block = await lastBlock(view, revision, sub);
  const wanted = changeKey(revision, sub);
  return block && changesIn(block[1]).find(([key]) => wanted.equals(key))?.[1];
}

async function* scanBlocked(view: View, from: number, to: number): AsyncGenerator<Entry[]> {
  const first = (await lastBlock(view, from, 0))?.[0] ?? blockKey(from, 0);
  for await (const blocks of batches(view.iterate({ gte: first, lt: blockKey(to + 1, 0) }), BLOCKS)) {
    for (const [, block] of blocks) {
      const changes = changesIn(block);
      yield changes.filter(([key]) => revisionOfChange(key) >= from && revisionOfChange(key) <= to);
    }
  }
}

/** The changes of [from, to] in order, as if each had a record of its own. At most `countMax` at a time. */
export async function* scanChanges(
  view: View,
  from: number,
  to: number,
  countMax: number = limits.rangeBatchKeys,
): AsyncGenerator<Entry[]> {
  const single = new Feed(batches(view.iterate(changeRange(from, to)), countMax));
  const blocked = new Feed(scanBlocked(view, from, to));
  try {
    for (;;) {
      const out: Entry[] = [];
      while (out.length < countMax) {
        if (single.isEmpty) await single.more();
        if (blocked.isEmpty) await blocked.more();
        const [one, other] = [single.next, blocked.next];
        const isNext = one !== undefined && (other === undefined || Buffer.compare(one[0], other[0]) < 0);
        const next = isNext ? one : other;
        if (next === undefined) break;
        out.push(next);
        (isNext ? single : blocked).skip();
      }
      if (out.length === 0) return;
      yield out;
    }
  } finally {
    await Promise.all([single.close(), blocked.close()]);
  }
}

// ---- windows ----

const SUB_MAX = 2 ** 32 - 1;
const endOf = (block: Uint8Array): number => asBuffer(block).readDoubleLE(0);

/** The last revision of the newest window that has a block from `revision` or before; 0: there is none. */
export async function endOfWindow(view: View, revision: number): Promise<number> {
  const block = await lastBlock(view, revision, SUB_MAX);
  return block === undefined ? 0 : endOf(block[1]);
}

/** The blocks of the window that ends there. */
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

/** Makes single records of all that a window has in blocks, which are given. The batch must be written whole. */
export async function separate(view: View, blocks: readonly Entry[]): Promise<(batch: StateBatch) => void> {
  const changes = blocks.flatMap(([, block]) => changesIn(block));
  /** Versions that one record of history tells, by key and place of the first. */
  const pasts = new Map<string, NonNullable<Awaited<ReturnType<typeof pastBefore>>>>();
  const known = new Set<string>();
  const nameOf = (key: Uint8Array, revision: number, sub: number): string => `${revision}.${sub} ${toName(key)}`;
  for (const [place, record] of changes) {
    const [revision, sub] = [revisionOfChange(place), subOfChange(place)];
    const { key } = decodeChange(revision, record).kv;
    if (known.has(nameOf(key, revision, sub))) continue;
    const past = await pastBefore(view, key, revision, sub + 1);
    if (past === undefined) continue;
    for (const one of past) known.add(nameOf(key, one.revision, one.sub));
    pasts.set(nameOf(key, past[0].revision, past[0].sub), past);
  }
  return (batch) => {
    for (const [key] of blocks) batch.del(key);
    for (const [key, record] of changes) batch.put(key, record);
    for (const past of pasts.values()) for (const { key, revision, sub } of past) putPast(batch, key, [revision, sub]);
  };
}

/** All blocks up to this revision: their keys, and the bytes of their changes. */
export async function blocksUpTo(
  view: View,
  revision: number,
): Promise<{ readonly keys: Uint8Array[]; readonly bytes: number }> {
  const keys: Uint8Array[] = [];
  let bytes = 0;
  const range = { gte: blockKey(0, 0), lt: blockKey(revision + 1, 0) };
  for await (const blocks of batches(view.iterate(range), BLOCKS)) {
    for (const [key, block] of blocks) {
      keys.push(key);
      bytes += asBuffer(block).readDoubleLE(8);
    }
  }
  return { keys, bytes };
}

/** Leaves no blocks in a state: releases that know none can go on from it. Resolves when that is on stable storage. */
export async function separateAll(state: GroupState): Promise<void> {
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
