// An idempotency record stores its write's response for a minute or two, with previous values and the results of reads.
// If a compaction has removed one of those versions, a defragmentation drops the response. The record stays, so a retry is
// never applied again: it gets `responseNotKept`.

import type { Answer, DecidedAnswer } from '../../../proto/gen/answers.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { DeleteRangeResponse, PutResponse, RangeRequest, ResponseOp, TxnResponse } from '../../../proto/gen/rpc.js';
import { TxnDecision, TxnName } from '../../../proto/gen/txn.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { responseOfDeletion } from '../../mvcc/format/long-responses.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { withoutResponse } from '../../mvcc/tables/idempotency-records.js';
import { NO_TRANSACTION } from '../../mvcc/tables/txn-table.js';
import type { Router } from '../../placement/routing/router-types.js';

/** The records of the local replica of `group` that hold compacted data, each without its response. */
export async function recordsToErase(group: GroupHandle, router: Pick<Router, 'forKey'>): Promise<DecidedAnswer[]> {
  const found: DecidedAnswer[] = [];
  for (const { id, answer } of group.store.idempotency.withResponses()) {
    if (await hasCompactedData(answer, group.store.compactRevision, router))
      found.push({ id, answer: withoutResponse(answer) });
  }
  return found;
}

/** Replaces records on all replicas, by a decision without participants, which every release applies in the same way. */
export async function replaceRecords(group: GroupHandle, records: readonly DecidedAnswer[]): Promise<void> {
  const propose = async (kind: CommandKind, payload: Uint8Array): Promise<void> => {
    const { error } = await group.propose(kind, payload);
    if (error !== undefined) throw error;
  };
  for (let at = 0; at < records.length; at += limits.defragmentRecordsPerEntry) {
    const answers = records.slice(at, at + limits.defragmentRecordsPerEntry);
    await Promise.all([
      propose(CommandKind.txnDecide, TxnDecision.encode({ name: NO_TRANSACTION, answers })),
      propose(CommandKind.txnForget, TxnName.encode(NO_TRANSACTION)),
    ]);
  }
}

async function hasCompactedData(answer: Answer, compacted: number, router: Pick<Router, 'forKey'>): Promise<boolean> {
  for (const kv of versionsIn(asTransaction(answer))) {
    // The placeholder of a deferred read may have no key.
    if (kv.key.length === 0) continue;
    if (kv.modRevision <= compacted && !(await isRetained(kv, router.forKey(kv.key)))) return true;
  }
  return false;
}

function asTransaction({ kind, response }: Answer): TxnResponse {
  if (kind === CommandKind.deleteRange) return responseOfDeletion(DeleteRangeResponse.decode(response));
  if (kind !== CommandKind.put) return TxnResponse.decode(response);
  return { ...TxnResponse.empty(), responses: [{ ...ResponseOp.empty(), responsePut: PutResponse.decode(response) }] };
}

function* versionsIn({ responses }: TxnResponse): Generator<KeyValue> {
  for (const { responseRange, responseDeleteRange, responsePut, responseTxn } of responses) {
    yield* responseRange?.kvs ?? responseDeleteRange?.prevKvs ?? [];
    if (responsePut?.prevKv !== undefined) yield responsePut.prevKv;
    if (responseTxn !== undefined) yield* versionsIn(responseTxn);
  }
}

/** Whether the local replica shows that the key had this version at the compaction revision. */
async function isRetained({ key, modRevision }: KeyValue, { isHere, store }: GroupHandle): Promise<boolean> {
  if (!isHere) return false;
  const revision = store.compactRevision < store.revision ? store.compactRevision : 0;
  try {
    const { kvs } = await store.range({ ...RangeRequest.empty(), key, revision, keysOnly: true });
    return kvs[0]?.modRevision === modRevision;
  } catch (error) {
    if (errors.compacted.is(error)) return false;
    throw error;
  }
}
