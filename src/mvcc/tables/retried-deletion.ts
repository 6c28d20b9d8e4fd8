// A deletion that spans partitions runs as a transaction with that one operation. After keys have moved, a retry may
// find its idempotency record in the other form (deletion or transaction), and must recognize it as the same write.

import type { Answer } from '../../../proto/gen/answers.js';
import { DeleteRangeRequest, DeleteRangeResponse, TxnRequest } from '../../../proto/gen/rpc.js';
import { decodeDeletion, decodeTxn, encodeDeletion, encodeTxn, responseOfDeletion } from '../format/long-responses.js';
import { CommandKind } from '../state-machine-types.js';

interface OtherForm {
  readonly kind: CommandKind;
  readonly request: Uint8Array;
  /** Converts a record of the other form into the response that the original request expects. */
  translate(answer: Answer): Answer;
}

/** Returns the equivalent request in the other form; undefined if there is none. */
export function otherFormOf(kind: number, request: Uint8Array): OtherForm | undefined {
  if (kind === CommandKind.deleteRange) {
    const requestDeleteRange = DeleteRangeRequest.decode(request);
    return {
      kind: CommandKind.txn,
      request: TxnRequest.encode({ success: [{ requestDeleteRange }] }),
      translate: (answer) => {
        const deleted = decodeTxn(answer.response).responses[0]?.responseDeleteRange ?? DeleteRangeResponse.empty();
        return { ...answer, kind, response: encodeDeletion(deleted) };
      },
    };
  }
  if (kind !== CommandKind.txn) return undefined;
  const { compare, success, failure } = TxnRequest.decode(request);
  const deletion = success[0]?.requestDeleteRange;
  if (deletion === undefined || compare.length + success.length + failure.length > 1) return undefined;
  return {
    kind: CommandKind.deleteRange,
    request: DeleteRangeRequest.encode(deletion),
    translate: (answer) => ({
      ...answer,
      kind,
      response: encodeTxn(responseOfDeletion(decodeDeletion(answer.response))),
    }),
  };
}
