// Extracts from a response what a successful request changed.

import { SessionsService } from '../../../proto/gen/hexkeep.js';
import {
  type DeleteRangeRequest,
  DeleteRangeResponse,
  KVService,
  LeaseService,
  type TxnRequest,
  TxnResponse,
} from '../../../proto/gen/rpc.js';
import { type Codec, EMPTY } from '../../../proto/wire.js';
import { LongMessage } from '../../rpc/handlers.js';
import type { Deletion, Effects, Span } from './record.js';

/** Decodes a handler's response, which may be an object, encoded bytes, or encoded bytes in several pieces. */
export function decoded<Res>(codec: Pick<Codec<Res, never>, 'decode'>, response: unknown): Res {
  if (response instanceof LongMessage) return codec.decode(Buffer.concat(response.pieces));
  return response instanceof Uint8Array ? codec.decode(response) : (response as Res);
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

/**
 * Returns undefined if the response adds nothing to the record. Do not call it for read-only transactions, whose
 * responses may be huge.
 */
export function effectsOf(path: string, request: unknown, response: unknown): Effects | undefined {
  switch (path) {
    case KVService.deleteRange.path: {
      const { header, deleted } = decoded(DeleteRangeResponse, response);
      return { revision: header?.revision, deleted: deletionOf(request as DeleteRangeRequest, deleted) };
    }
    case KVService.txn.path: {
      const txn = decoded(TxnResponse, response);
      const [puts, deleted]: [Span[], Deletion[]] = [[], []];
      addExecuted(request as TxnRequest, txn, puts, deleted);
      return { revision: txn.header?.revision, succeeded: txn.succeeded, puts, deleted };
    }
    case LeaseService.leaseGrant.path:
      return { target: { ID: decoded(LeaseService.leaseGrant.response, response).ID } };
    case SessionsService.grant.path:
      return { target: { lease: decoded(SessionsService.grant.response, response).lease } };
    default:
      return undefined;
  }
}
