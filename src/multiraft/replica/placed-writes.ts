// Keeps the values of placed keys out of the logs of other partitions (rule L4 of docs/design/rules.md). A member with an
// older routing table sends a write to the key's former partition, which would reject it only after logging it.

import { OnceWrite } from '../../../proto/gen/answers.js';
import { PutRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { spansOf } from '../../mvcc/eval/request-checks.js';
import { decodeCommand, encodeCommand, isBulk } from '../../mvcc/format/command.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import type { RoutingRecordView } from '../../mvcc/tables/routing-record.js';

/**
 * Returns the command that a leader appends for `command`. If that names a key which is placed in another partition,
 * it is replaced by a transaction that only compares the key. Every replica rejects that as misrouted (H1), like the
 * original, so the sender routes its write again.
 */
export function screenWrite(command: Uint8Array, routing: Pick<RoutingRecordView, 'table' | 'mustNotLog'>): Uint8Array {
  if (routing.table.placed.length === 0 || !isBulk(command)) return command;
  const { kind, origin, request, payload, fence } = decodeCommand(command);
  const key = keysOf(kind, payload).find((one) => routing.mustNotLog(one));
  if (key === undefined) return command;
  return encodeCommand(CommandKind.txn, origin, request, TxnRequest.encode({ compare: [{ key }] }), fence);
}

/** The keys for which a request may carry a value, to put or to compare. */
function keysOf(kind: number, payload: Uint8Array): Uint8Array[] {
  if (kind === CommandKind.put) return [PutRequest.decode(payload).key];
  if (kind === CommandKind.txn) return spansOf(TxnRequest.decode(payload)).map(({ key }) => key);
  if (kind !== CommandKind.once) return [];
  const write = OnceWrite.decode(payload);
  return keysOf(write.kind, write.request);
}
