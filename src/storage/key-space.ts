// The stored form of a state record: its key has the prefix [group u32][generation u32], and its value starts with a
// CRC-32.

import { asBuffer } from '../bytes.js';
import { crc32 } from '../checksum.js';
import { CorruptionError, DAMAGE_REMEDY } from '../errors.js';
import type { StoreBatch } from '../runtime/ports.js';
import { Scratch } from './scratch.js';

export const PREFIX_BYTES = 8;
const CHECKSUM_BYTES = 4;

export function prefixOf(group: number, generation: number): Buffer {
  const out = Buffer.allocUnsafe(PREFIX_BYTES);
  out.writeUInt32BE(group, 0);
  out.writeUInt32BE(generation, 4);
  return out;
}

/** Up to this length, a loop computes a checksum faster than a call into zlib does. */
const SHORT_BYTES = 64;

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let sum = byte;
  for (let bit = 0; bit < 8; bit++) sum = sum & 1 ? 0xedb88320 ^ (sum >>> 1) : sum >>> 1;
  return sum;
});

/** Equal to zlib's `crc32(bytes, initial)`. */
function checksum(bytes: Uint8Array, initial: number): number {
  if (bytes.length > SHORT_BYTES) return crc32(bytes, initial);
  let sum = ~initial;
  for (let at = 0; at < bytes.length; at++) {
    sum = (CRC_TABLE[(sum ^ (bytes[at] as number)) & 0xff] as number) ^ (sum >>> 8);
  }
  return ~sum >>> 0;
}

const KEYS = new Scratch();
const VALUES = new Scratch();

/**
 * The key space of one generation of one group. A record's checksum covers its value and its full key, including group
 * and generation. All groups use the same key names, so this is needed to detect a misplaced record.
 */
export class KeySpace {
  readonly prefix: Buffer;
  readonly #sum: number;

  /** `sum` is the checksum's initial value. Early releases used 0. */
  constructor(group: number, generation: number, sum?: number) {
    this.prefix = prefixOf(group, generation);
    this.#sum = sum ?? crc32(this.prefix);
  }

  key(name: Uint8Array): Buffer {
    return this.#writeKey(Buffer.allocUnsafe(PREFIX_BYTES + name.length), name);
  }

  /** Like `key`, in reused memory that is valid until the next `temporaryKey`, `put` or `del` of any `KeySpace`. */
  temporaryKey(name: Uint8Array): Buffer {
    return this.#writeKey(KEYS.take(PREFIX_BYTES + name.length), name);
  }

  #writeKey(out: Buffer, name: Uint8Array): Buffer {
    for (let at = 0; at < PREFIX_BYTES; at++) out[at] = this.prefix[at] as number;
    out.set(name, PREFIX_BYTES);
    return out;
  }

  put(batch: StoreBatch, name: Uint8Array, value: Uint8Array): void {
    const stored = VALUES.take(CHECKSUM_BYTES + value.length);
    stored.writeUInt32LE(checksum(value, checksum(name, this.#sum)), 0);
    stored.set(value, CHECKSUM_BYTES);
    batch.put(this.temporaryKey(name), stored);
  }

  del(batch: StoreBatch, name: Uint8Array): void {
    batch.del(this.temporaryKey(name));
  }

  /** Returns the value of a stored record, or undefined if its checksum is not valid for this name. */
  verified(name: Uint8Array, stored: Uint8Array): Buffer | undefined {
    if (stored.length < CHECKSUM_BYTES) return undefined;
    const bytes = asBuffer(stored);
    const value = bytes.subarray(CHECKSUM_BYTES);
    return bytes.readUInt32LE(0) === checksum(value, checksum(name, this.#sum)) ? value : undefined;
  }

  /** Returns the value of a stored record. Throws CorruptionError if its checksum is not valid for this name. */
  unseal(path: string, name: Uint8Array, stored: Uint8Array): Buffer {
    const value = this.verified(name, stored);
    if (value !== undefined) return value;
    const shown = JSON.stringify(Buffer.from(name).toString('latin1'));
    throw new CorruptionError(path, -1, `the record ${shown} is damaged (checksum does not match)`, DAMAGE_REMEDY);
  }
}
