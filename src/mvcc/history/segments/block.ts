// A block of a segment: consecutive changes, compressed together.
//
// Each change is [bytes u32][revision f64][sub u32][previous change: revision f64, sub u32, bytes u32][change], where a
// previous revision of 0 means none. A stored block is either Snappy's output, which never starts with a zero byte, or a
// zero byte and the changes.

import { compressSync, uncompressSync } from 'snappy';
import { limits } from '../../../limits.js';
import { type Change, changeBytes, decodeChange, nameOfChange, writeChange } from '../../format/state-records.js';
import type { ChangeFilter, ChangeRef, Position, StoredChange } from '../history-types.js';

/** A block is stored uncompressed unless that makes it this much larger. */
const COMPRESSED_SHARE_MAX = 7 / 8;
export const REF_BYTES = 16;
const HEAD_BYTES = 16 + REF_BYTES;
const NO_BYTES = Buffer.alloc(0);

export function writeRef(out: Buffer, at: number, ref: ChangeRef | undefined): void {
  out.writeDoubleLE(ref?.revision ?? 0, at);
  out.writeUInt32LE(ref?.sub ?? 0, at + 8);
  out.writeUInt32LE(ref?.bytes ?? 0, at + 12);
}

export function readRef(bytes: Buffer, at: number): ChangeRef | undefined {
  const revision = bytes.readDoubleLE(at);
  if (revision === 0) return undefined;
  return { revision, sub: bytes.readUInt32LE(at + 8), bytes: bytes.readUInt32LE(at + 12) };
}

/** Collects the changes of one block after another. */
export class BlockWriter {
  #buffer = NO_BYTES;
  #end = 1;

  get isEmpty(): boolean {
    return this.#end === 1;
  }

  get isFull(): boolean {
    return this.#end >= limits.segmentBlockBytes;
  }

  /** Whether a change of this size should start a new block, so that reading its neighbours does not read it too. */
  isTooLarge(bytes: number): boolean {
    return bytes > limits.segmentBlockBytes && !this.isEmpty;
  }

  add(change: Change & Position, previous: ChangeRef | undefined, bytes: number): void {
    const at = this.#end;
    this.#end += HEAD_BYTES + bytes;
    if (this.#end > this.#buffer.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(this.#end, 2 * limits.segmentBlockBytes + HEAD_BYTES));
      this.#buffer.copy(larger, 0, 0, at);
      this.#buffer = larger;
    }
    const out = this.#buffer;
    out.writeUInt32LE(HEAD_BYTES + bytes, at);
    out.writeDoubleLE(change.revision, at + 4);
    out.writeUInt32LE(change.sub, at + 12);
    writeRef(out, at + 16, previous);
    writeChange(out, at + HEAD_BYTES, change);
  }

  /** A copy of the unfinished block, in its stored form. */
  copy(): Buffer {
    this.#buffer[0] = 0;
    const out = Buffer.allocUnsafeSlow(this.#end);
    this.#buffer.copy(out, 0, 0, this.#end);
    return out;
  }

  /** Returns the block in its stored form, and starts the next one. */
  finish(): Buffer {
    const compressed = compressSync(this.#buffer.subarray(1, this.#end));
    const stored = compressed.length <= COMPRESSED_SHARE_MAX * this.#end ? compressed : this.copy();
    this.#end = 1;
    if (this.#buffer.length > 4 * limits.segmentBlockBytes) this.#buffer = NO_BYTES;
    return stored;
  }
}

/** The changes that it returns share its memory. */
export class Block {
  readonly #bytes: Buffer;

  constructor(stored: Buffer) {
    this.#bytes = stored[0] === 0 ? stored.subarray(1) : (uncompressSync(stored, { asBuffer: true }) as Buffer);
  }

  get bytes(): number {
    return this.#bytes.length;
  }

  find({ revision, sub }: Position): StoredChange | undefined {
    const bytes = this.#bytes;
    for (let at = 0; at < bytes.length; at += bytes.readUInt32LE(at)) {
      const found = bytes.readDoubleLE(at + 4);
      if (found > revision) break;
      if (found === revision && bytes.readUInt32LE(at + 12) === sub) return this.#decode(at);
    }
    return undefined;
  }

  all(filter?: ChangeFilter): StoredChange[] {
    const bytes = this.#bytes;
    const changes: StoredChange[] = [];
    for (let at = 0, size = 0; at < bytes.length; at += size) {
      size = bytes.readUInt32LE(at);
      if (filter?.accepts(this.#positionAt(at), nameOfChange(bytes, at + HEAD_BYTES), size) !== false)
        changes.push(this.#decode(at));
    }
    return changes;
  }

  /** Visits the changes that have replaced or deleted the version that their key had at `revision`. */
  linksAcross(revision: number, visit: (name: string, previous: ChangeRef) => void): void {
    const bytes = this.#bytes;
    for (let at = 0; at < bytes.length; at += bytes.readUInt32LE(at)) {
      const previous = readRef(bytes, at + 16);
      if (previous !== undefined && previous.revision <= revision && revision < bytes.readDoubleLE(at + 4))
        visit(nameOfChange(bytes, at + HEAD_BYTES), previous);
    }
  }

  #positionAt(at: number): Position {
    return { revision: this.#bytes.readDoubleLE(at + 4), sub: this.#bytes.readUInt32LE(at + 12) };
  }

  #decode(at: number): StoredChange {
    const bytes = this.#bytes;
    const revision = bytes.readDoubleLE(at + 4);
    const { type, kv, moved } = decodeChange(revision, bytes, at + HEAD_BYTES, at + bytes.readUInt32LE(at));
    return { type, kv, moved, revision, sub: bytes.readUInt32LE(at + 12), previous: readRef(bytes, at + 16) };
  }
}

export const refOf = (change: Change & Position): ChangeRef => ({
  revision: change.revision,
  sub: change.sub,
  bytes: changeBytes(change),
});
