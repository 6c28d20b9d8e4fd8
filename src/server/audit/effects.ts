// Extracts from a response what a successful request changed.

import { SessionGrantResponse } from '../../../proto/gen/hexkeep.js';
import { LeaseGrantResponse, type TxnRequest, type TxnResponse } from '../../../proto/gen/rpc.js';
import { type Codec, EMPTY } from '../../../proto/wire.js';
import { FailedAfterWrite } from '../../kv/serve-write-reads.js';
import { decodeDeletion, decodeTxn } from '../../mvcc/format/long-responses.js';
import { LongMessage } from '../../rpc/handlers.js';
import { isBytes } from '../../value-kinds.js';
import type { Deletion, Effects, Span } from './record.js';

/** Decodes a handler's response, which may be an object, encoded bytes, or encoded bytes in several pieces. */
export function decoded<Res>(codec: Pick<Codec<Res, never>, 'decode'>, response: unknown): Res {
  if (response instanceof LongMessage) return codec.decode(Buffer.concat(response.pieces));
  return isBytes(response) ? codec.decode(response) : (response as Res);
}

const deletionOf = ({ key, rangeEnd }: Span, count: number): Deletion[] =>
  count > 0 ? [{ key, rangeEnd, count }] : [];

/** Follows the branches that were executed. A response has one entry for each operation of its branch, in the same order. */
function addExecuted(request: TxnRequest, response: TxnResponse, puts: Span[], deleted: Deletion[]): void {
  const ops = response.succeeded ? request.success : request.failure;
  for (const [i, { requestPut, requestDeleteRange, requestTxn, requestAdd }] of ops.entries()) {
    const { responseDeleteRange, responseTxn } = response.responses[i] ?? {};
    const put = requestPut ?? requestAdd;
    if (put !== undefined) puts.push({ key: put.key, rangeEnd: EMPTY });
    else if (requestDeleteRange && responseDeleteRange)
      deleted.push(...deletionOf(requestDeleteRange, responseDeleteRange.deleted));
    else if (requestTxn && responseTxn) addExecuted(requestTxn, responseTxn, puts, deleted);
  }
}

// For these two, `response` may also be a FailedAfterWrite.

export function effectsOfDeletion(request: Span, response: unknown): Effects {
  if (response instanceof FailedAfterWrite) {
    const { header, responses } = response.response;
    return {
      revision: header?.revision,
      deleted: deletionOf(request, responses[0]?.responseDeleteRange?.deleted ?? 0),
    };
  }
  const { header, deleted } = decoded({ decode: decodeDeletion }, response);
  return { revision: header?.revision, deleted: deletionOf(request, deleted) };
}

/** Do not call it for read-only transactions, whose responses may be huge. */
export function effectsOfTxn(request: TxnRequest, response: unknown): Effects {
  const txn = response instanceof FailedAfterWrite ? response.response : decoded({ decode: decodeTxn }, response);
  const [puts, deleted]: [Span[], Deletion[]] = [[], []];
  addExecuted(request, txn, puts, deleted);
  return { revision: txn.header?.revision, succeeded: txn.succeeded, puts, deleted };
}

export const effectsOfGrant = (_: unknown, response: unknown): Effects => ({
  target: { ID: decoded(LeaseGrantResponse, response).ID },
});
export const effectsOfSession = (_: unknown, response: unknown): Effects => ({
  target: { lease: decoded(SessionGrantResponse, response).lease },
});
