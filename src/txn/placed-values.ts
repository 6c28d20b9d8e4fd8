// Keeps the values of placed keys out of other groups' logs (rule L3 of docs/design/rules.md).

import type { DecidedAnswer } from '../../proto/gen/answers.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import { DeleteRangeResponse, PutResponse, TxnResponse } from '../../proto/gen/rpc.js';
import type { TxnChange } from '../../proto/gen/txn.js';
import { errors } from '../errors.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { withoutResponse } from '../mvcc/tables/idempotency-records.js';
import type { Routes } from '../placement/routing/router-types.js';

type View = Pick<Routes['view'], 'confinedTo' | 'table'>;

/** Throws RpcError if `changes` put a placed key. `partitions` is the number of partitions that the transaction touches. */
export function checkPlacedWrites(
  changes: ReadonlyMap<number, readonly TxnChange[]>,
  view: View,
  partitions: number,
): void {
  if (view.table.placed.length === 0) return;
  if (![...changes.values()].flat().some(({ key, deleted }) => !deleted && view.confinedTo(key) !== undefined)) return;
  // With one partition, the sender used an older routing table, and must send the transaction to that partition.
  throw partitions === 1 ? errors.misrouted() : errors.placedKeyAcrossPartitions();
}

/** Drops the response of an idempotency record if it may reveal a placed value. A retry is still not applied twice. */
export function withoutPlacedValues(record: DecidedAnswer, view: View): DecidedAnswer {
  const { id, answer } = record;
  if (view.table.placed.length === 0 || answer === undefined || answer.responseDropped) return record;
  const isPlaced = ({ key, value }: KeyValue): boolean => value.length > 0 && view.confinedTo(key) !== undefined;
  const reveals = keyValuesOf(answer.kind, answer.response).some(isPlaced) || mayHavePlacedSum(answer, view);
  return reveals ? { id, answer: withoutResponse(answer) } : record;
}

/**
 * The response of an add names no key. It can be a placed key's only in a record that leaves a rule's partition, which
 * happens while a rule is being removed.
 */
function mayHavePlacedSum({ kind, response }: { kind: number; response: Uint8Array }, { table }: View): boolean {
  const { pending, placed, nextPlaced } = table;
  const isRemoving = pending && nextPlaced.length > 0 && nextPlaced.length < placed.length;
  return isRemoving && kind === CommandKind.txn && hasSum(TxnResponse.decode(response));
}

/** Whether a response contains a stored value, or the result of an add. */
export const hasValues = (response: TxnResponse): boolean =>
  hasSum(response) || keyValuesIn(response).some(({ value }) => value.length > 0);

const hasSum = ({ responses }: TxnResponse): boolean =>
  responses.some(({ responseAdd, responseTxn }) => responseAdd !== undefined || (responseTxn && hasSum(responseTxn)));

function keyValuesOf(kind: number, response: Uint8Array): KeyValue[] {
  if (kind === CommandKind.txn) return keyValuesIn(TxnResponse.decode(response));
  if (kind === CommandKind.deleteRange) return DeleteRangeResponse.decode(response).prevKvs;
  const { prevKv } = PutResponse.decode(response);
  return prevKv === undefined ? [] : [prevKv];
}

const keyValuesIn = ({ responses }: TxnResponse): KeyValue[] =>
  responses.flatMap(({ responseTxn, responseRange, responsePut, responseDeleteRange }) =>
    responseTxn === undefined
      ? (responseRange?.kvs ?? responseDeleteRange?.prevKvs ?? responsePut?.prevKv ?? [])
      : keyValuesIn(responseTxn),
  );
