// Completes the response of a write that a member of a release before 0.2.0 has submitted, since that member cannot
// serve deferred reads itself. [compat:peer]

import { OnceWrite } from '../../../proto/gen/answers.js';
import { DeleteRangeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { CappedRanges, RangeCollector } from '../../mvcc/eval/range-collector.js';
import { inKeyOrder } from '../../mvcc/eval/range-response.js';
import { responseOfDeletion } from '../../mvcc/format/long-responses.js';
import { DeferredReads, type ReadRange, txnOfDeletion } from '../../mvcc/read/deferred-reads.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { type ApplyResult, CommandKind, hasDeferredReads, type TakeKeys } from '../../mvcc/state-machine-types.js';

function cappedReader(): ReadRange {
  const ranges = new CappedRanges(limits.peerQueueBytesMax, 4 * limits.peerQueueBytesMax);
  const tooLarge = (): Error => errors.responseIncomplete('it is too large to be forwarded');
  return async (request, source, tag) => {
    const collector = new RangeCollector(request, tag);
    const take: TakeKeys = (kvs) => {
      kvs.every((kv) => ranges.add(collector, kv));
      if (ranges.isExceeded) throw tooLarge();
      return undefined;
    };
    const { kvs, count } = await source(inKeyOrder(request), take);
    take(kvs);
    const response = ranges.finish(collector, count);
    if (response === undefined) throw tooLarge();
    return response;
  };
}

/** Runs `propose`, which must propose this command, and serves its deferred reads. */
export async function withWholeResponse(
  store: MvccStore,
  { kind, payload }: { readonly kind: number; readonly payload: Uint8Array },
  propose: () => Promise<ApplyResult>,
): Promise<ApplyResult> {
  const pin = store.pinHistory();
  try {
    const result = await propose();
    const { response, revision } = result;
    if (!hasDeferredReads(response) || (response.kind !== 'txn' && response.kind !== 'deleteRange')) return result;
    const request = kind === CommandKind.once ? OnceWrite.decode(payload).request : payload;
    const reads =
      response.kind === 'txn'
        ? new DeferredReads(TxnRequest.decode(request), response.txn, revision)
        : new DeferredReads(
            txnOfDeletion(DeleteRangeRequest.decode(request)),
            responseOfDeletion(response.deleteRange),
            revision,
          );
    if (!(await pin.read((history) => reads.serve(history, cappedReader())))) throw errors.timeout();
    return result;
  } finally {
    pin.release();
  }
}
