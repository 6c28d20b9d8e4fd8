// The snapshot file. Its contents are specific to Hexkeep (etcd's is a bbolt file), but the envelope is etcd's: a
// multiple of 512 bytes followed by their SHA-256, so tools that check only the envelope accept it. See
// docs/design/backup.md.
//
//    magic     16 bytes
//    format    u32
//    blocks    length u32 (not 0), CRC-32 of the block u32, CRC-32 of these eight bytes u32, SnapshotBlock
//    end       u32 0
//    padding   zeros up to a multiple of 512
//    sha256    32 bytes over everything before
//
// All numbers are little-endian.

import { createHash } from 'node:crypto';
import { SnapshotBlock } from '../../proto/gen/snapshot.js';
import { crc32 } from '../checksum.js';
import { ConfigError, CorruptionError } from '../errors.js';

export const SNAPSHOT_MAGIC = Buffer.from('HEXKEEP SNAPSHOT', 'latin1');
/** A file gets a higher format number when it contains something that older releases must not ignore. */
export const SnapshotFormat = { plain: 2, withUsers: 3, withMovedKeys: 4 } as const;
export type SnapshotFormat = (typeof SnapshotFormat)[keyof typeof SnapshotFormat];
const PADDED_BYTES = 512;
export const FRAME_BYTES = 12;
export const SHA256_BYTES = 32;
/** Offset of the magic number in an etcd (bbolt) snapshot. */
const BBOLT_MAGIC_AT = 16;
const BBOLT_MAGIC = 0xed0cdaed;

export const paddingAfter = (bytes: number): number => (PADDED_BYTES - (bytes % PADDED_BYTES)) % PADDED_BYTES;

function u32(value: number): Buffer {
  const out = Buffer.allocUnsafe(4);
  out.writeUInt32LE(value);
  return out;
}

/** The length of a block, its CRC-32, and the CRC-32 of these eight bytes. The log objects of a backup use it too. */
export function frameOf(body: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(FRAME_BYTES);
  frame.writeUInt32LE(body.length, 0);
  frame.writeUInt32LE(crc32(body), 4);
  frame.writeUInt32LE(crc32(frame.subarray(0, 8)), 8);
  return frame;
}

async function* framed(blocks: AsyncIterable<SnapshotBlock>, format: SnapshotFormat): AsyncGenerator<Uint8Array> {
  yield Buffer.concat([SNAPSHOT_MAGIC, u32(format)]);
  for await (const block of blocks) {
    const body = SnapshotBlock.encode(block);
    yield Buffer.concat([frameOf(body), body]);
  }
  yield u32(0);
}

/** Yields the complete file as a sequence of chunks. */
export async function* encodeSnapshot(
  blocks: AsyncIterable<SnapshotBlock>,
  format: SnapshotFormat = SnapshotFormat.plain,
): AsyncGenerator<Uint8Array> {
  const sha = createHash('sha256');
  let size = 0;
  for await (const piece of framed(blocks, format)) {
    sha.update(piece);
    size += piece.length;
    yield piece;
  }
  const padding = Buffer.alloc(paddingAfter(size));
  yield Buffer.concat([padding, sha.update(padding).digest()]);
}

const REMEDY = 'Copy the file again from where it was saved, or use another snapshot.';

/** Reads a snapshot file once, sequentially. */
export class SnapshotReader {
  readonly #path: string;
  readonly #pieces: AsyncIterator<Uint8Array>;
  readonly #sha = createHash('sha256');
  #buffered: Uint8Array[] = [];
  #bufferedBytes = 0;
  /** Bytes consumed so far. */
  #at = 0;
  #contentCrc = 0;

  /** `path` is used only in error messages. */
  constructor(path: string, pieces: AsyncIterable<Uint8Array>) {
    this.#path = path;
    this.#pieces = pieces[Symbol.asyncIterator]();
  }

  /**
   * CRC of the blocks read so far, without the header block. It is equal for files with the same leases and changes in
   * the same order.
   */
  get contentCrc(): number {
    return this.#contentCrc;
  }

  /** Bytes before the checksum. */
  get size(): number {
    return this.#at - SHA256_BYTES;
  }

  /**
   * Yields blocks as they are read. The file's checksum is verified only at the end, so the blocks are provisional
   * until the generator finishes. Throws CorruptionError for a corrupt or truncated file, and ConfigError for a file
   * that is not a snapshot in a known format.
   */
  async *blocks(): AsyncGenerator<SnapshotBlock, void, void> {
    try {
      await this.#checkFormat();
      let isFirst = true;
      for (let body = await this.#body(); body !== undefined; body = await this.#body()) {
        const block = this.#decode(body);
        if ((block.head !== undefined) !== isFirst) throw this.#damaged('the header block is missing or repeated');
        if (!isFirst) this.#contentCrc = crc32(body, this.#contentCrc);
        isFirst = false;
        yield block;
      }
      if (isFirst) throw this.#damaged('it is empty');
      await this.#finish();
    } finally {
      await this.#pieces.return?.();
    }
  }

  async #checkFormat(): Promise<void> {
    const head = await this.#peek(BBOLT_MAGIC_AT + 4);
    if (head.length < BBOLT_MAGIC_AT + 4 || !head.subarray(0, SNAPSHOT_MAGIC.length).equals(SNAPSHOT_MAGIC)) {
      const isEtcds = head.length === BBOLT_MAGIC_AT + 4 && head.readUInt32LE(BBOLT_MAGIC_AT) === BBOLT_MAGIC;
      throw new ConfigError(
        isEtcds
          ? `${this.#path} is a snapshot of etcd: load it with "kvctl snapshot restore"`
          : `${this.#path} is not a snapshot`,
      );
    }
    await this.#take(SNAPSHOT_MAGIC.length);
    const format = (await this.#take(4)).readUInt32LE();
    if (format >= SnapshotFormat.plain && format <= SnapshotFormat.withMovedKeys) return;
    const remedy =
      format < SnapshotFormat.plain ? 'take the snapshot again' : 'use the version that saved it, or a newer one';
    throw new ConfigError(
      `${this.#path} has format ${format}, this version reads ${SnapshotFormat.plain} to ${SnapshotFormat.withMovedKeys}: ${remedy}`,
    );
  }

  /** Reads the body of the next block. Returns undefined after the last block. */
  async #body(): Promise<Buffer | undefined> {
    const length = await this.#take(4);
    const bytes = length.readUInt32LE();
    if (bytes === 0) return undefined;
    const rest = await this.#take(FRAME_BYTES - 4);
    // Verify the frame's checksum before trusting the length.
    if (rest.readUInt32LE(4) !== crc32(rest.subarray(0, 4), crc32(length))) throw this.#damaged('it is damaged');
    const body = await this.#take(bytes);
    if (rest.readUInt32LE(0) !== crc32(body)) throw this.#damaged('it is damaged');
    return body;
  }

  #decode(body: Buffer): SnapshotBlock {
    try {
      return SnapshotBlock.decode(body);
    } catch (error) {
      throw this.#damaged(`a block cannot be decoded: ${(error as Error).message}`);
    }
  }

  async #finish(): Promise<void> {
    await this.#take(paddingAfter(this.#at));
    const digest = this.#sha.copy().digest();
    const stored = await this.#take(SHA256_BYTES);
    if (!stored.equals(digest)) throw this.#damaged('the SHA-256 checksum does not match');
    if ((await this.#peek(1)).length > 0) throw this.#damaged('unexpected data follows the end of the snapshot');
  }

  /** Returns up to `bytes` upcoming bytes without consuming them. */
  async #peek(bytes: number): Promise<Buffer> {
    while (this.#bufferedBytes < bytes) {
      const next = await this.#pieces.next();
      if (next.done === true) break;
      this.#buffered.push(next.value);
      this.#bufferedBytes += next.value.length;
    }
    if (this.#buffered.length !== 1) this.#buffered = [Buffer.concat(this.#buffered)];
    const [all = Buffer.alloc(0)] = this.#buffered;
    return Buffer.from(all.buffer, all.byteOffset, Math.min(bytes, all.length));
  }

  async #take(bytes: number): Promise<Buffer> {
    const out = await this.#peek(bytes);
    if (out.length < bytes) throw this.#damaged('the file is truncated');
    const [all = Buffer.alloc(0)] = this.#buffered;
    this.#buffered = [all.subarray(bytes)];
    this.#bufferedBytes -= bytes;
    this.#at += bytes;
    this.#sha.update(out);
    return out;
  }

  #damaged(what: string): CorruptionError {
    return new CorruptionError(this.#path, this.#at, what, REMEDY);
  }
}
