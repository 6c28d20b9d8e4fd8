import type { SimRandom } from './random.js';

/** A copy that is cut short or has one random byte. */
export function mangled(bytes: Uint8Array, random: SimRandom): Buffer {
  const copy = Buffer.from(bytes);
  if (copy.length === 0) return Buffer.of(random.below(256));
  if (random.below(3) === 0) return copy.subarray(0, random.below(copy.length));
  copy[random.below(copy.length)] = random.below(256);
  return copy;
}
