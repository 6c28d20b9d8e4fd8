import { createCipheriv } from 'node:crypto';

/** The length of the pattern that a compressible value repeats. */
const PATTERN_BYTES = 48;

/** A value that its arguments determine, so that a check need not store it. `seed` has at most 32 bits. */
export function seededValue(seed: number, size: number, isCompressible: boolean): Buffer {
  const key = Buffer.alloc(16);
  key.writeUInt32LE(seed);
  // A cipher's key stream is the fastest source of repeatable random bytes.
  const noise = createCipheriv('aes-128-ctr', key, key).update(Buffer.alloc(isCompressible ? PATTERN_BYTES : size));
  return isCompressible ? Buffer.alloc(size, noise) : noise;
}
