// Copies a state with segments to another member: its LevelDB records as they are, and its blocks, which stay compressed,
// as records of their own.
//
//    0xfe, number u32, offset f64, file     [bytes u32][block]...

import { asBuffer } from '../../../bytes.js';
import { limits } from '../../../limits.js';
import type { StateGeneration, StateReplacement, StateSnapshot } from '../../../storage/storage-types.js';
import { batches, type StatePair } from '../../format/feed.js';
import { only, RECORD_LAYOUT_TAGS, rangesWithout, Tag } from '../../format/state-records.js';
import { blockReader } from './dead-blocks.js';
import { Segment } from './segment.js';

const HEAD_BYTES = 13;

export function lengthOf(bytes: Uint8Array): Buffer {
  const out = Buffer.allocUnsafe(4);
  out.writeUInt32LE(bytes.length);
  return out;
}

export async function* exportSegments(
  view: StateSnapshot,
  disk: StateGeneration,
): AsyncGenerator<readonly StatePair[]> {
  for (const range of rangesWithout(RECORD_LAYOUT_TAGS)) yield* batches(view.iterate(range));
  for await (const records of batches(view.iterate(only(Tag.segment)))) {
    for (const segment of records.map((record) => Segment.decode(record, disk))) {
      if (!segment.isDropped) yield* exportBlocks(segment, view, disk);
    }
  }
}

async function* exportBlocks(
  segment: Segment,
  view: StateSnapshot,
  disk: StateGeneration,
): AsyncGenerator<StatePair[]> {
  const read = blockReader(segment, disk, { view });
  const offsets = [0];
  let isResized = false;
  for (let number = 0; number < segment.durable.number; number = offsets.length - 1) {
    const run = segment.run(number, limits.segmentPieceBlocksMax, limits.segmentPieceBytes);
    const blocks = await read(run);
    const key = Buffer.concat([Buffer.alloc(HEAD_BYTES, Tag.blocks), Buffer.from(run.file)]);
    key.writeUInt32LE(number, 1);
    key.writeDoubleLE(offsets[number] as number, 5);
    yield [[key, Buffer.concat(blocks.flatMap((block) => [lengthOf(block), block]))]];
    for (const { length } of blocks) offsets.push((offsets.at(-1) as number) + length);
    isResized ||= blocks.some(({ length }, i) => length !== run.lengths[i]);
  }
  // The placeholder of a dead block has another length. These records replace those that were sent before.
  if (isResized) yield segment.relocate(offsets);
}

/** Stores exported records of either layout. */
export async function importRecords(replacement: StateReplacement, records: readonly StatePair[]): Promise<void> {
  await replacement.put(records.filter(([key]) => key[0] !== Tag.blocks));
  for (const [place, record] of records) {
    if (place[0] !== Tag.blocks) continue;
    const [key, bytes, blocks] = [asBuffer(place), asBuffer(record), [] as Buffer[]];
    for (let at = 0; at < bytes.length; at += 4 + bytes.readUInt32LE(at))
      blocks.push(bytes.subarray(at + 4, at + 4 + bytes.readUInt32LE(at)));
    const at = { number: key.readUInt32LE(1), offset: key.readDoubleLE(5) };
    await replacement.append(key.toString('latin1', HEAD_BYTES), at, blocks);
  }
}
