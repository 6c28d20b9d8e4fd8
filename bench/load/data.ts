// The keys and values of the workloads.

import { randomBytes } from 'node:crypto';

export const VALUE_BYTES = 256;

/** Larger than any block that a server compresses, so that no block contains the same bytes twice. */
const NOISE_BYTES = 16 * 1024 * 1024 - 3;
let noise: Buffer | undefined;
let noiseAt = 0;

/** Returns incompressible bytes: the next part of a pool of random bytes. The caller must not change them. */
export function randomValue(bytes: number = VALUE_BYTES): Buffer {
  noise ??= randomBytes(NOISE_BYTES);
  if (noiseAt + bytes > noise.length) noiseAt = Math.floor(Math.random() * 1_000);
  noiseAt += bytes;
  return noise.subarray(noiseAt - bytes, noiseAt);
}

export const randomBelow = (count: number): number => Math.floor(Math.random() * count);

/** Maps consecutive numbers to distinct, scattered 32-bit numbers. The factor is odd, so the mapping is one-to-one. */
export const scatter = (n: number): number => Math.imul(n, 0x9e3779b1) >>> 0;

const HEX = Buffer.from('0123456789abcdef');
const DIGITS = 8;

/** Numbered keys of equal length, which sort by their numbers. */
export class Keys {
  readonly #template: Buffer;
  readonly #digitsAt: number;
  /** The range that contains all the keys. */
  readonly range: { readonly key: Buffer; readonly rangeEnd: Buffer };

  constructor(prefix: string, suffix = '') {
    this.#template = Buffer.from(`${prefix}${'0'.repeat(DIGITS)}${suffix}`);
    this.#digitsAt = prefix.length;
    const rangeEnd = Buffer.from(prefix);
    rangeEnd[prefix.length - 1] = prefix.charCodeAt(prefix.length - 1) + 1;
    this.range = { key: Buffer.from(prefix), rangeEnd };
  }

  at(n: number): Buffer {
    const key = Buffer.allocUnsafe(this.#template.length);
    key.set(this.#template);
    this.renumber(key, 0, n);
    return key;
  }

  /** Turns the key at `offset` in `target` into key `n`. */
  renumber(target: Uint8Array, offset: number, n: number): void {
    const at = offset + this.#digitsAt;
    for (let i = 0; i < DIGITS; i++) target[at + i] = HEX[(n >>> (4 * (DIGITS - 1 - i))) & 15] as number;
  }

  numberOf(key: Uint8Array): number {
    return Number.parseInt(String.fromCharCode(...key.subarray(this.#digitsAt, this.#digitsAt + DIGITS)), 16);
  }
}

/** The keys of most rows. The number comes before the first slash, so the keys spread over the partitions. */
export const BENCH_KEYS = new Keys('bench-', '/key');
