import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { EventType } from '../../proto/gen/kv.js';
import { SnapshotBlock } from '../../proto/gen/snapshot.js';
import { encodeSnapshot, SNAPSHOT_MAGIC, SnapshotReader } from './snapshot-file.js';

const head = {
  revision: 9,
  compactRevision: -1,
  clusterId: 5n,
  memberId: 2n ** 63n,
  partitions: 3,
  serverVersion: 'v',
};
const event = (key: string, modRevision: number) => ({
  type: EventType.PUT,
  kv: { key: Buffer.from(key), value: Buffer.from('x'), createRevision: modRevision, modRevision, version: 1 },
});
const BLOCKS = [
  { head },
  {
    leases: [
      { ID: 7n, ttl: 60 },
      { ID: -1n, ttl: 9_000_000_000, ending: true },
    ],
  },
  { events: [event('a', 2), event('b', 2)] },
  { events: [event('a', 2 ** 40), { type: EventType.DELETE, kv: { key: Buffer.from('b'), modRevision: 2 ** 40 } }] },
].map((block) => SnapshotBlock.decode(SnapshotBlock.encode(block)));

async function* each<T>(items: readonly T[]): AsyncGenerator<T> {
  yield* items;
}

async function fileOf(blocks: readonly SnapshotBlock[]): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of encodeSnapshot(each(blocks))) pieces.push(piece);
  return Buffer.concat(pieces);
}

/** A reader that receives the file in chunks of `size` bytes. */
function reader(file: Uint8Array, size = file.length): SnapshotReader {
  const pieces: Uint8Array[] = [];
  for (let at = 0; at < file.length; at += size) pieces.push(file.subarray(at, at + size));
  return new SnapshotReader('s.db', each(pieces));
}

async function read(file: SnapshotReader): Promise<SnapshotBlock[]> {
  const blocks: SnapshotBlock[] = [];
  for await (const block of file.blocks()) blocks.push(block);
  return blocks;
}

/** Appends the correct checksum. */
const sealed = (body: Buffer): Buffer => Buffer.concat([body, createHash('sha256').update(body).digest()]);

/** The expected bytes of a file with the head and the first block of changes, without the end marker. */
const GOLDEN =
  '4845584b45455020534e415053484f540200000021000000a045f2f908222f890a1f080910ffffffffffffffffff012005288080808080808080800130033a01762000000042fb0339736af0601a0e120c0a01611002180220012a01781a0e120c0a01621002180220012a0178';

describe('a snapshot file', () => {
  it.each([1, 3, 511, 100_000])('round-trips its blocks when read in chunks of %d bytes', async (size) => {
    const file = await fileOf(BLOCKS);
    expect(file.length % 512).toBe(32);
    const found = reader(file, size);
    expect(await read(found)).toEqual(BLOCKS);
    expect(found.size).toBe(file.length - 32);
  });

  it('keeps its exact encoding, so that files of earlier releases stay readable', async () => {
    const file = await fileOf([BLOCKS[0], BLOCKS[2]] as SnapshotBlock[]);
    expect(file.subarray(0, GOLDEN.length / 2).toString('hex')).toBe(GOLDEN);
    expect(file.subarray(GOLDEN.length / 2, 512).every((byte) => byte === 0)).toBe(true);
  });

  it('has a content checksum that does not depend on the source member or on block boundaries', async () => {
    const [, leases, first, second] = BLOCKS as [SnapshotBlock, SnapshotBlock, SnapshotBlock, SnapshotBlock];
    const other = SnapshotBlock.decode(SnapshotBlock.encode({ head: { ...head, memberId: 1n } }));
    const joined = { ...first, events: [...first.events, ...second.events] };
    const files = [await fileOf(BLOCKS), await fileOf([other, leases, joined])].map((file) => reader(file));
    for (const file of files) await read(file);
    expect(files[0]?.contentCrc).toBe(files[1]?.contentCrc);
  });

  it('is rejected if any byte has a flipped bit, if it is truncated anywhere, or if data follows its end', async () => {
    const file = await fileOf(BLOCKS);
    for (let at = 0; at < file.length; at++) {
      const flipped = Buffer.from(file);
      flipped[at] = (flipped[at] as number) ^ (1 << (at % 8));
      await expect(read(reader(flipped)), `byte ${at}`).rejects.toThrow(/^s\.db /);
      await expect(read(reader(file.subarray(0, at))), `${at} bytes`).rejects.toThrow(/^s\.db /);
    }
    await expect(read(reader(Buffer.concat([file, file])))).rejects.toThrow(
      'unexpected data follows the end of the snapshot',
    );
  });

  it('does not allocate memory for a corrupt length', async () => {
    const file = await fileOf(BLOCKS);
    file.writeUInt32LE(0xfffffff0, 20);
    await expect(read(reader(file))).rejects.toThrow('s.db at offset 32: it is damaged. Copy the file again');
  });

  it.each<[string, () => Buffer | Promise<Buffer>, string]>([
    ['nothing', () => Buffer.alloc(0), 's.db is not a snapshot'],
    ['something else', () => Buffer.alloc(9_999), 's.db is not a snapshot'],
    [
      "etcd's",
      () => {
        const page = Buffer.alloc(8_192);
        page.writeUInt32LE(0xed0cdaed, 16);
        return page;
      },
      'a snapshot of etcd: load it',
    ],
    [
      'an earlier format',
      () => sealed(Buffer.concat([SNAPSHOT_MAGIC, Buffer.from([1, 0, 0, 0]), Buffer.alloc(492)])),
      'has format 1, this version reads 2 to 4: take the snapshot again',
    ],
    [
      'a later format',
      () => sealed(Buffer.concat([SNAPSHOT_MAGIC, Buffer.from([77, 0, 0, 0]), Buffer.alloc(492)])),
      'has format 77, this version reads 2 to 4: use the version that saved it',
    ],
    ['no head', () => fileOf(BLOCKS.slice(1)), 'the header block is missing or repeated'],
    ['two heads', () => fileOf([...BLOCKS, ...BLOCKS]), 'the header block is missing or repeated'],
    ['no block', () => fileOf([]), 'it is empty'],
  ])('is refused: %s', async (_, file, why) => {
    await expect(read(reader(await file()))).rejects.toThrow(why);
  });
});
