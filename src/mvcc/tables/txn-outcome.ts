// Turns a decision into the commit entry of one partition (rules E10 and E11 of docs/design/rules.md).

import {
  type TxnChange,
  TxnContents,
  type TxnDecision,
  TxnOutcome,
  type TxnSelection,
  TxnState,
} from '../../../proto/gen/txn.js';
import { invariant } from '../../errors.js';
import type { IdempotencyTable } from './idempotency-table.js';
import { nameIn, type TxnTable } from './txn-table.js';

interface Tables {
  readonly txns: Pick<TxnTable, 'staged' | 'isPrepared'>;
  readonly idempotency: Pick<IdempotencyTable, 'withoutUserConflicts'>;
}

/** The commit message for one participant. */
export function outcomeFor(decision: TxnDecision, group: number): TxnOutcome {
  const { name, revision, leases, hasLeaseRevisions, route, copied, parts } = decision;
  const { changes = [], selection } = parts.find((part) => part.group === group) ?? {};
  return { name, state: TxnState.COMMITTED, revision, changes, leases, hasLeaseRevisions, route, copied, selection };
}

function selected({ candidates: numbers }: TxnSelection, candidates: readonly TxnChange[]): TxnChange[] {
  const changes: TxnChange[] = [];
  for (let [at, next] = [0, 0]; at < numbers.length; at += 3) {
    next += numbers[at] as number;
    const change = candidates[next++];
    invariant(change !== undefined, 'a decision selects a change that was not staged');
    change.sub = numbers[at + 1] as number;
    change.earlier = numbers[at + 2] as number;
    changes.push(change);
  }
  return changes;
}

/**
 * Returns the payload of a partition's commit entry. It repeats the changes, so that followers and offline tools need no
 * earlier entry. Undefined if the replica lacks the staged changes, which is possible only if it has lost entries (E10).
 */
export function commitEntryOf(
  { selection, ...outcome }: TxnOutcome,
  { txns, idempotency }: Tables,
): Uint8Array | undefined {
  let { changes, copied } = outcome;
  if (selection !== undefined) {
    const { staged } = txns;
    if (!txns.isPrepared(nameIn(outcome)) || staged?.isFinal !== selection.isFinal) return undefined;
    const contents = TxnContents.decode(staged.contents);
    changes = selection.isFinal ? contents.changes : selected(selection, contents.changes);
    copied = contents.records;
  }
  // I4: the partition is locked, so no other user can claim one of these idempotency keys before the entry is applied.
  return TxnOutcome.encode({ ...outcome, changes, copied: idempotency.withoutUserConflicts(copied) });
}
