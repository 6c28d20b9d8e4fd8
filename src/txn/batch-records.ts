// The idempotency records of a batch of transactions. They take effect with its decision (rules G1 and G4 of
// docs/design/rules.md).

import type { DecidedAnswer } from '../../proto/gen/answers.js';
import { TxnResponse } from '../../proto/gen/rpc.js';
import { limits } from '../limits.js';
import { spansOf } from '../mvcc/eval/request-checks.js';
import { rangeContains } from '../mvcc/format/key-range.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { withoutResponse } from '../mvcc/tables/idempotency-records.js';
import type { Routes } from '../placement/routing/router-types.js';
import type { WaitingTxn } from './batch-types.js';
import type { BatchResult } from './evaluation.js';
import { dependsOnMove } from './move-throttle.js';
import { hasValues, withoutPlacedValues } from './placed-values.js';

interface BatchRecords {
  /** For the system group. */
  readonly answers: readonly DecidedAnswer[];
  /** By partition. */
  readonly records: ReadonlyMap<number, readonly DecidedAnswer[]>;
}

const mayHaveValues = (response: Uint8Array): boolean =>
  response.length > limits.longResponseBytes || hasValues(TxnResponse.decode(response));

/**
 * G4: the partition that holds one of the transaction's keys now. A key move copies its records before that key leaves,
 * so every retry finds the record. A partition that is only read at an old revision may take no part in a retry.
 */
function recordHolderOf({ request, groups }: WaitingTxn, routes: Routes): number {
  const span = spansOf(request).find(
    ({ key, rangeEnd, revision }) => revision === 0 && rangeContains(key, rangeEnd, key),
  );
  // Without such a key, the transaction can change nothing.
  return span === undefined ? (groups[0] as number) : routes.forKey(span.key).id;
}

export function idempotencyRecordsOf(outcomes: BatchResult['outcomes'], routes: Routes): BatchRecords {
  const { view } = routes;
  const answers: DecidedAnswer[] = [];
  const records = new Map<number, DecidedAnswer[]>();
  for (const { txn, outcome } of outcomes) {
    if (txn.once === undefined || txn.once.hasCommitted === true || Error.isError(outcome)) continue;
    const { id, fingerprint } = txn.once;
    // I4: if a retry reaches the coordinator at every stage of the pending key move, the move need not copy the record.
    const copied = view.table.moving && !dependsOnMove(view, spansOf(txn.request)) ? view.table.version : 0;
    const { response, revision } = outcome;
    const answer = {
      number: id.number,
      fingerprint,
      kind: CommandKind.txn,
      revision,
      response,
      copied,
      responseDropped: false,
    };
    const record = withoutPlacedValues({ id, answer }, view);
    if (record.answer === answer && mayHaveValues(response)) {
      records.getOrInsertComputed(recordHolderOf(txn, routes), () => []).push({ id, answer: { ...answer, copied: 0 } });
      // The partition drops a larger response if it has no space for it.
      const bytesInPartition = Math.min(response.length, limits.idempotencySmallResponseBytesMax);
      answers.push({ id, answer: { ...withoutResponse(answer), bytesInPartition } });
    } else answers.push(record);
  }
  return { answers, records };
}
