// Moves keys between partitions after a routing change, one page (batch of keys) at a time. Before each page it makes
// the keys' leases known to the destination partitions, because a partition accepts a key only if it knows the key's
// lease (F1).

import { limits } from '../limits.js';
import type { KeyMover } from '../placement/migration/rule-changes.js';
import type { Transactions } from '../txn/coordinator.js';
import type { Lessor } from './lessor.js';

export interface KeyMoverParts {
  readonly transactions: Pick<Transactions, 'leasesToMove' | 'movePage'>;
  readonly lessor: Pick<Lessor, 'attempt'>;
}

const done = async () => ({ error: undefined });

export const createKeyMover = ({ transactions, lessor }: KeyMoverParts): KeyMover => ({
  movePage: async (plan) => {
    const ahead = await transactions.leasesToMove(plan);
    // Attaching fails for a lease that is being revoked. That is ignored: this batch of moved keys then ends before
    // that lease's keys, which will soon be deleted.
    if (ahead.length > 0) await lessor.attempt(ahead, limits.moveLeasesMs, done, true).catch(() => {});
    return transactions.movePage(plan);
  },
});
