// Reads the change records of a state, and the blocks in which release 0.1.0 stores versions that were overwritten before
// they were flushed. Blocks are only read.
//
//    r revision u64, sub u32     one change
//    b revision u64, sub u32     [last revision of its flush f64][bytes f64], then [bytes u32][record key][record]...

import { asBuffer } from '../../bytes.js';
import { limits } from '../../limits.js';
import { batches, Feed, type StatePair, type View } from '../../mvcc/format/feed.js';
import {
  decodeChange,
  only,
  POSITION_BYTES,
  readRevision,
  Tag,
  writeRevision,
} from '../../mvcc/format/state-records.js';
import type { StoredChange } from '../../mvcc/history/history-types.js';

const HEAD_BYTES = 16;
const CHANGE_HEAD_BYTES = 4 + 1 + POSITION_BYTES;

export function changeKey(revision: number, sub: number, tag: number = Tag.change): Buffer {
  const out = Buffer.allocUnsafe(1 + POSITION_BYTES);
  out[0] = tag;
  writeRevision(out, 1, revision, sub);
  return out;
}

export function decodeChangeRecord([key, record]: StatePair): StoredChange {
  const revision = readRevision(asBuffer(key), 1);
  const { type, kv, moved } = decodeChange(revision, record);
  return { type, kv, moved, revision, sub: asBuffer(key).readUInt32BE(9), previous: undefined };
}

/** The changes in a block, in the form of individual change records. */
function changesIn(block: Uint8Array): StatePair[] {
  const bytes = asBuffer(block);
  const changes: StatePair[] = [];
  for (let at = HEAD_BYTES; at < bytes.length;) {
    const from = at + CHANGE_HEAD_BYTES;
    const end = from + bytes.readUInt32LE(at);
    changes.push([bytes.subarray(at + 4, from), bytes.subarray(from, end)]);
    at = end;
  }
  return changes;
}

async function* scanBlocked(view: View): AsyncGenerator<StatePair[]> {
  for await (const blocks of batches(view.iterate(only(Tag.versionBlock)), limits.versionBlocksPerRead))
    for (const [, block] of blocks) yield changesIn(block);
}

/** Scans all changes in order, including those in blocks, as individual records. */
export async function* scanRecords(view: View): AsyncGenerator<StatePair[]> {
  const single = new Feed(batches(view.iterate(only(Tag.change))));
  const blocked = new Feed(scanBlocked(view));
  try {
    for (;;) {
      const out: StatePair[] = [];
      for (let bytes = 0; out.length < limits.rangeBatchKeys && bytes < limits.scanBatchBytes;) {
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
