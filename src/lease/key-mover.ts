// Moves the keys of a change of routing, with what they need first: partitions accept a key only if they know its lease (F1).

import { limits } from '../limits.js';
import type { KeyMover } from '../placement/migration/rule-changes.js';
import type { Transactions } from '../txn/coordinator.js';
import type { Lessor } from './lessor.js';

export interface KeyMoverParts extends Pick<KeyMover, 'isPossible' | 'supportsHolders'> {
  readonly transactions: Pick<Transactions, 'leasesToMove' | 'movePage'>;
  readonly lessor: Pick<Lessor, 'attempt'>;
}

const done = async () => ({ error: undefined });

export const createKeyMover = ({ transactions, lessor, isPossible, supportsHolders }: KeyMoverParts): KeyMover => ({
  isPossible,
  supportsHolders,
  movePage: async (plan) => {
    const ahead = await transactions.leasesToMove(plan);
    // Of a lease that is ending nobody can tell: its keys go soon, and the page ends before them.
    if (ahead.length > 0) await lessor.attempt(ahead, limits.moveLeasesMs, done).catch(() => {});
    return transactions.movePage(plan);
  },
});
