// The library's random identities, and the randomness of the default environments from which it draws them.

import { createHash, randomBytes } from 'node:crypto';
import type { ClientEnvironment } from './environment.js';

const BYTES = 6;

/**
 * Returns a uniformly distributed number in [0, 1). `Math.random` would not do, because a program may seed it. Clones of
 * one memory snapshot share even the state of OpenSSL's generator, so nothing is buffered and the clocks are mixed in.
 */
export function secureRandom(): number {
  const hash = createHash('sha256').update(randomBytes(16)).update(`${process.hrtime.bigint()} ${Date.now()}`);
  return hash.digest().readUIntBE(0, BYTES) / 2 ** (8 * BYTES);
}

/**
 * Returns digits and lower-case letters: `draws` random numbers below `range`, in base 36. With the default range, each
 * is one character. A larger one needs fewer draws, which are slow, and gives a text of varying length.
 */
export function randomId(environment: Pick<ClientEnvironment, 'random'>, draws: number, range = 36): string {
  return Array.from({ length: draws }, () => Math.floor(environment.random() * range).toString(36)).join('');
}

/** The IDs of one event-loop tick, by environment. */
const ticks = new WeakMap<object, { readonly origin: string; next: number }>();

/** Returns an ID that no other call in any process returns. Those of one tick share their draws, and nothing outlasts the tick. */
export function uniqueId(environment: Pick<ClientEnvironment, 'random' | 'defer'>): string {
  const tick = ticks.getOrInsertComputed(environment, () => {
    environment.defer(() => ticks.delete(environment));
    return { origin: randomId(environment, 2, 2 ** 48), next: 0 };
  });
  return `${tick.origin}-${(tick.next++).toString(36)}`;
}
