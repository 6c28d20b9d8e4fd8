// The stored values that each attempt has read through a collection, which a put of the same key may be an update of.

import { getOrAdd } from '../../collections.js';
import type { StmAttempt } from '../stm/stm.js';

const readsByAttempt = new WeakMap<StmAttempt, Map<string, Uint8Array>>();

/** The bytes by the `nameOf` their key. Each call of `collection.in` makes a new object, so those cannot keep them. */
export const readsOf = (attempt: StmAttempt): Map<string, Uint8Array> =>
  getOrAdd(readsByAttempt, attempt, () => new Map());
