// Block files as sequences of checksummed frames, on any implementation of raw files:
//   [length u32][CRC-32 u32][content]
//
// The checksum is seeded with the file's name and the block's number, so a block is valid only in its own place.

import { crc32 } from '../../checksum.js';
import { CorruptionError, DAMAGE_REMEDY, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { BlockPlace, BlockRun, StoreFiles } from '../../runtime/ports.js';
import type { StoreWrites } from '../leveldb/write-order.js';

/** The folder of a store's block files, within the store's folder. */
export const BLOCKS_FOLDER = 'segments';
export const isBlockFile = (name: string): boolean => /^[\d-]+$/.test(name);
/** An empty file that records damage within the first bytes of a block file: `<file>.<bytes>.damaged`. */
export const BLOCK_MARKER = /^([\d-]+)\.(\d+)\.damaged$/;

const HEAD_BYTES = 8;
/** Bytes that one step of a walk over a file reads, unless a single block is larger. */
const WALK_BYTES = 512 * 1024;
const SKIPPED = Buffer.alloc(0);
const NOT_INTACT = 'a block is damaged, misplaced or missing';

export interface Span {
  readonly file: string;
  readonly at: number;
  readonly bytes: number;
  /** Nobody waits for these bytes. They are read from the file that has the name now, and never on the event loop. */
  readonly isBackground?: boolean;
}

/** A read returns fewer bytes than requested at the end of a file, and undefined if the file is missing. */
export interface RawFiles {
  readonly path: string;
  /** Writes at the end of the file, durably. Offset 0 creates or replaces the file. */
  append(file: string, at: number, data: Buffer): Promise<void>;
  readSync(span: Span): Buffer | undefined;
  /** Passes each span's bytes to `decode` as they arrive, in any order. */
  read<T>(spans: readonly Span[], decode: (data: Buffer | undefined, index: number) => T): Promise<T[]>;
  /** Makes later reads use the file that has this name now. */
  reopen?(file: string): void;
  list(): Promise<string[]>;
  remove(files: readonly string[]): Promise<void>;
}

const positionOf = ({ number, offset }: BlockPlace): number => offset + number * HEAD_BYTES;

const checksumOf = (nameSum: number, number: number, content: Buffer): number =>
  crc32(content, (nameSum + number) >>> 0);

function spanOf(run: BlockRun): Span {
  let bytes = 0;
  for (const length of run.lengths) bytes += HEAD_BYTES + length;
  return { file: run.file, at: positionOf(run), bytes };
}

/** The content of the frame at `at`, or undefined if the frame is incomplete or damaged. */
function contentAt(data: Buffer, at: number, nameSum: number, number: number): Buffer | undefined {
  if (at + HEAD_BYTES > data.length) return undefined;
  const end = at + HEAD_BYTES + data.readUInt32LE(at);
  if (end > data.length) return undefined;
  const content = data.subarray(at + HEAD_BYTES, end);
  return checksumOf(nameSum, number, content) === data.readUInt32LE(at + 4) ? content : undefined;
}

/** Whether the lengths from `at` on look like those of three frames, or of the last ones. */
function mayBeFrame(data: Buffer, at: number): boolean {
  for (let frames = 0, next = at; frames < 3 && next + HEAD_BYTES <= data.length; frames++) {
    const length = data.readUInt32LE(next);
    next += HEAD_BYTES + length;
    if (length === 0 || next > data.length) return false;
  }
  return true;
}

/** Finds the intact frames of a file. After damage, neither the place nor the number of the next one is known. */
function salvageFrames(data: Buffer, nameSum: number): (Buffer | undefined)[] {
  const blocks: (Buffer | undefined)[] = [];
  for (let at = 0, end = 0; at + HEAD_BYTES < data.length; at = Math.max(at + 1, end)) {
    if (at > end && at !== end + HEAD_BYTES + data.readUInt32LE(end) && !mayBeFrame(data, at)) continue;
    const last = blocks.length + Math.min((at - end) / HEAD_BYTES, limits.salvageSkippedBlocksMax);
    for (let number = blocks.length; number <= last; number++) {
      const content = contentAt(data, at, nameSum, number);
      if (content === undefined) continue;
      blocks[number] = content;
      end = at + HEAD_BYTES + content.length;
      break;
    }
  }
  return blocks;
}

export class FramedFiles implements StoreFiles {
  readonly #raw: RawFiles;
  readonly #writes: StoreWrites;
  /** How far each file must be intact. A file leaves this map before it is removed or replaced. */
  readonly #extents = new Map<string, { bytes: number; isDamageHarmless?: (() => Promise<boolean>) | undefined }>();

  /** `writes` belongs to the store, which rejects all writes after a failed one of either kind. */
  constructor(raw: RawFiles, writes: StoreWrites) {
    this.#raw = raw;
    this.#writes = writes;
  }

  /** The bytes of each file that must be intact. */
  get extents(): ReadonlyMap<string, { readonly bytes: number }> {
    return this.#extents;
  }

  async append(file: string, at: BlockPlace, blocks: readonly Uint8Array[]): Promise<void> {
    const position = positionOf(at);
    invariant(isBlockFile(file), `invalid name of a block file: ${file}`);
    invariant(position === 0 || position === this.#extents.get(file)?.bytes, `append within block file ${file}`);
    const data = Buffer.allocUnsafe(blocks.reduce((sum, { length }) => sum + HEAD_BYTES + length, 0));
    const nameSum = crc32(file);
    let end = 0;
    for (const [i, block] of blocks.entries()) {
      const start = end + HEAD_BYTES;
      end = start + block.length;
      data.set(block, start);
      data.writeUInt32LE(block.length, start - HEAD_BYTES);
      data.writeUInt32LE(checksumOf(nameSum, at.number + i, data.subarray(start, end)), start - 4);
    }
    if (position === 0) this.#extents.set(file, { bytes: 0 });
    const extent = this.#extents.get(file) as { bytes: number };
    await this.#writes.independent(() => this.#raw.append(file, position, data));
    extent.bytes = position + data.length;
  }

  readSync(run: BlockRun): Buffer[] {
    return this.#blocksIn(this.#raw.readSync(spanOf(run)), run);
  }

  read(runs: readonly BlockRun[], skipsDamage = false): Promise<Buffer[][]> {
    return this.#raw.read(runs.map(spanOf), (data, i) => this.#blocksIn(data, runs[i] as BlockRun, skipsDamage));
  }

  #blocksIn(data: Buffer | undefined, run: BlockRun, skipsDamage = false): Buffer[] {
    if (data === undefined && skipsDamage) return run.lengths.map(() => SKIPPED);
    if (data === undefined) throw this.#damaged(run.file, -1, 'the file is missing');
    const nameSum = crc32(run.file);
    let end = 0;
    return run.lengths.map((length, i) => {
      const at = end;
      end += HEAD_BYTES + length;
      const content = contentAt(data, at, nameSum, run.number + i);
      if (content?.length === length) return content;
      if (skipsDamage) return SKIPPED;
      const what = end > data.length ? 'truncated' : 'damaged or misplaced';
      throw this.#damaged(run.file, positionOf(run) + at, `block ${run.number + i} is ${what}`);
    });
  }

  #damaged(file: string, offset: number, what: string): CorruptionError {
    return new CorruptionError(`${this.#raw.path}/${file}`, offset, what, DAMAGE_REMEDY);
  }

  async intactBlocks(file: string): Promise<Buffer[]> {
    const blocks: Buffer[] = [];
    const bytes = this.#extents.get(file)?.bytes ?? 0;
    const end = await this.#walk(file, Number.POSITIVE_INFINITY, (block) => blocks.push(block));
    if (end < bytes) throw this.#damaged(file, end, NOT_INTACT);
    return blocks;
  }

  async salvageBlocks(file: string): Promise<(Buffer | undefined)[]> {
    const parts: Buffer[] = [];
    for (let at = 0; ;) {
      const [part] = await this.#raw.read([{ file, at, bytes: WALK_BYTES, isBackground: true }], (data) => data);
      if (!part?.length) return salvageFrames(Buffer.concat(parts), crc32(file));
      parts.push(part);
      at += part.length;
    }
  }

  /** Rejects with CorruptionError unless the file's extent is intact, its damage is harmless, or it is removed or replaced meanwhile. */
  async verify(file: string): Promise<void> {
    const extent = this.#extents.get(file);
    if (extent === undefined) return;
    const { bytes } = extent;
    const end = await this.#walk(file, bytes, () => {});
    if (end >= bytes) return;
    // An open descriptor would still read a file that has been deleted or replaced.
    this.#raw.reopen?.(file);
    if (await extent.isDamageHarmless?.()) return;
    if (this.#extents.get(file) === extent) throw this.#damaged(file, end, NOT_INTACT);
  }

  /** Whether the file is missing, or ends before its extent. */
  async isShort(file: string): Promise<boolean> {
    const at = (this.#extents.get(file)?.bytes ?? 0) - 1;
    if (at < 0) return false;
    const [length] = await this.#raw.read([{ file, at, bytes: 1, isBackground: true }], (data) => data?.length);
    return length !== 1;
  }

  /** Visits the intact frames at the start of the file, up to `bytesMax`. Resolves to the offset after the last one. */
  async #walk(file: string, bytesMax: number, visit: (block: Buffer) => void): Promise<number> {
    const nameSum = crc32(file);
    let [at, number] = [0, 0];
    for (let stepBytes = WALK_BYTES; at < bytesMax;) {
      const bytes = Math.min(stepBytes, bytesMax - at);
      const [data = Buffer.alloc(0)] = await this.#raw.read(
        [{ file, at, bytes, isBackground: true }],
        (found) => found,
      );
      let used = 0;
      for (let block = contentAt(data, 0, nameSum, number); block; block = contentAt(data, used, nameSum, ++number)) {
        visit(block);
        used += HEAD_BYTES + block.length;
      }
      // The step doubles instead of trusting a length field, which may be damaged.
      if (used === 0 && (data.length < stepBytes || HEAD_BYTES + data.readUInt32LE(0) <= stepBytes)) break;
      stepBytes = used === 0 ? 2 * stepBytes : WALK_BYTES;
      at += used;
    }
    return at;
  }

  list(): Promise<string[]> {
    return this.#raw.list();
  }

  remove(files: readonly string[]): Promise<void> {
    for (const file of files) this.#extents.delete(file);
    return this.#raw.remove(files.filter(isBlockFile));
  }

  declare(file: string, end: BlockPlace, isDamageHarmless?: () => Promise<boolean>): void {
    this.#extents.set(file, { bytes: positionOf(end), isDamageHarmless });
  }

  hasOldKey(): boolean {
    return false;
  }
}
