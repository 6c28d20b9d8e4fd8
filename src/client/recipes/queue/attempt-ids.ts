// What one attempt of `atomically` does with the IDs of jobs. A server refuses a transaction that writes a key twice.

import { nameOf } from '../../base/bytes.js';
import type { StmAttempt } from '../../stm/stm.js';
import type { Space } from '../shared/space.js';
import { HELD } from './stored.js';

export interface IdUse {
  /** The attempt adds a job with the ID, unless that is a duplicate. */
  isEnqueued: boolean;
  /** A job that the attempt acknowledges, and whose ID is free at once. The new job may take it over. */
  freedBy?: string;
}

const usesByAttempt = new WeakMap<StmAttempt, Map<string, IdUse>>();

export function useOf(attempt: StmAttempt, space: Space, id: string): IdUse {
  const uses = usesByAttempt.getOrInsertComputed(attempt, () => new Map<string, IdUse>());
  return uses.getOrInsertComputed(nameOf(space.key(HELD, id)), () => ({ isEnqueued: false }));
}
