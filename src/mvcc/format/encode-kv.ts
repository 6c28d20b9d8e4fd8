// A specialized protobuf encoder for KeyValue, for speed: a large range has hundreds of thousands of them.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { limits } from '../../limits.js';

/** Writes a number in [0, 2^53) as a varint. Returns the offset after it. */
export function writeVarint(out: Buffer, start: number, value: number): number {
  let at = start;
  let rest = value;
  while (rest > 0x7fffffff) {
    out[at++] = (rest & 0x7f) | 0x80;
    rest = Math.floor(rest / 128);
  }
  while (rest > 0x7f) {
    out[at++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  out[at++] = rest;
  return at;
}

export function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest > 0x7f; rest = Math.floor(rest / 128)) bytes++;
  return bytes;
}

/** Encoded size of a numeric field, including its tag. A zero is omitted. */
export const numberBytes = (value: number): number => (value === 0 ? 0 : 1 + varintBytes(value));
const bytesBytes = ({ length }: Uint8Array): number => (length === 0 ? 0 : 1 + varintBytes(length) + length);

/** Encoded size of the lease field: a tag, and the ID's two's complement at seven bits per byte. */
export function leaseBytes(lease: bigint): number {
  if (lease === 0n) return 0;
  let bytes = 2;
  for (let rest = BigInt.asUintN(64, lease) >> 7n; rest > 0n; rest >>= 7n) bytes++;
  return bytes;
}

/** Writes a numeric field unless it is zero. Returns the offset after it. */
export function writeNumber(out: Buffer, at: number, tag: number, value: number): number {
  if (value === 0) return at;
  out[at] = tag;
  return writeVarint(out, at + 1, value);
}

function writeBytes(out: Buffer, at: number, tag: number, value: Uint8Array): number {
  if (value.length === 0) return at;
  out[at] = tag;
  const start = writeVarint(out, at + 1, value.length);
  out.set(value, start);
  return start + value.length;
}

function writeLease(out: Buffer, start: number, lease: bigint): number {
  if (lease === 0n) return start;
  let at = start;
  out[at++] = 0x30;
  let rest = BigInt.asUintN(64, lease);
  for (; rest > 0x7fn; rest >>= 7n) out[at++] = Number(rest & 0x7fn) | 0x80;
  out[at++] = Number(rest);
  return at;
}

/** Encoded size of a KeyValue, without its tag and length prefix. */
export const kvBytes = (kv: KeyValue): number =>
  bytesBytes(kv.key) +
  numberBytes(kv.createRevision) +
  numberBytes(kv.modRevision) +
  numberBytes(kv.version) +
  bytesBytes(kv.value) +
  leaseBytes(kv.lease);

/** Size of an embedded message of `bytes`, with its tag and length prefix. */
export const fieldBytes = (bytes: number): number => 1 + varintBytes(bytes) + bytes;

/** Writes `kv` as a field with `tag`. `bytes` must be `kvBytes(kv)`. Returns the offset after the field. */
export function writeKv(out: Buffer, start: number, tag: number, kv: KeyValue, bytes: number): number {
  out[start] = tag;
  let at = writeVarint(out, start + 1, bytes);
  at = writeBytes(out, at, 0x0a, kv.key);
  at = writeNumber(out, at, 0x10, kv.createRevision);
  at = writeNumber(out, at, 0x18, kv.modRevision);
  at = writeNumber(out, at, 0x20, kv.version);
  at = writeBytes(out, at, 0x2a, kv.value);
  return writeLease(out, at, kv.lease);
}

/** The tags of `RangeResponse.kvs` and `DeleteRangeResponse.prev_kvs`. */
export const KvsTag = { range: 0x12, deletion: 0x1a } as const;

/** Key-values as the repeated field of a response. Each piece holds whole fields. */
export interface EncodedKvs {
  readonly pieces: readonly Uint8Array[];
  readonly bytes: number;
}

/** Appends records to a list of buffers, which are outside the JavaScript heap and are never copied to grow. */
export class PieceWriter implements EncodedKvs {
  /** The buffer with the newest record. */
  last: Buffer = Buffer.alloc(0);
  bytes = 0;
  allocatedBytes = 0;
  readonly #full: Buffer[] = [];
  #end = 0;
  #nextBytes = limits.encodedPieceBytesMin;

  /** Returns the offset in `last` at which the caller must write `bytes`. */
  append(bytes: number): number {
    if (this.#end + bytes > this.last.length) {
      if (this.#end > 0) this.#full.push(this.last.subarray(0, this.#end));
      this.last = Buffer.allocUnsafeSlow(Math.max(bytes, this.#nextBytes));
      this.allocatedBytes += this.last.length;
      this.#nextBytes = Math.min(limits.encodedPieceBytesMax, 2 * this.#nextBytes);
      this.#end = 0;
    }
    this.#end += bytes;
    this.bytes += bytes;
    return this.#end - bytes;
  }

  /** The number of the piece that `last` is. */
  get lastNumber(): number {
    return this.#full.length;
  }

  piece(number: number): Buffer {
    return this.#full[number] ?? this.last;
  }

  get pieces(): Buffer[] {
    return this.#end === 0 ? [] : [...this.#full, this.last.subarray(0, this.#end)];
  }
}
