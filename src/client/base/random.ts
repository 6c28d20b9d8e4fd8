// The randomness of the default environments, from which the library draws its identities.

import { createHash, randomBytes } from 'node:crypto';

const BYTES = 6;

/**
 * Returns a uniformly distributed number in [0, 1). `Math.random` would not do, because a program may seed it. Clones of
 * one memory snapshot share even the state of OpenSSL's generator, so nothing is buffered and the clocks are mixed in.
 */
export function secureRandom(): number {
  const hash = createHash('sha256').update(randomBytes(16)).update(`${process.hrtime.bigint()} ${Date.now()}`);
  return hash.digest().readUIntBE(0, BYTES) / 2 ** (8 * BYTES);
}
