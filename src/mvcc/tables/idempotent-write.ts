// Applies a write that has an idempotency key.

import { type Answer, OnceWrite, type WriteId } from '../../../proto/gen/answers.js';
import { PutResponse } from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { CappedRanges } from '../eval/range-collector.js';
import { ResponseReads } from '../eval/response-reads.js';
import { decodeDeletion, decodeTxn, encodeDeletion, encodeTxn } from '../format/long-responses.js';
import { type Command, CommandKind, hasDeferredReads, type Outcome } from '../state-machine-types.js';
import { fingerprintOf, withoutResponse } from './idempotency-records.js';
import type { IdempotencyTable } from './idempotency-table.js';

interface Applying {
  readonly idempotency: IdempotencyTable;
  readonly appliedIndex: number;
  readonly revision: number;
}

/**
 * The limits for an entry without `defersReads`, whose record must have the whole response, as on members of releases
 * before 0.2.0. They are so high that those store no larger response: a user's namespace cannot hold one, and for the
 * shared namespace they refuse to propose the request. [compat:data]
 */
function wholeResponseLimits({ isolated }: WriteId): CappedRanges {
  const proposedMax = 2 * limits.txnReadBytesMax;
  const storedMax = Math.max(limits.idempotencyBytesMax, limits.idempotencyPerUserBytesMin);
  return new CappedRanges(isolated ? storedMax : proposedMax, 2 * proposedMax);
}

/** Executes the write inside a OnceWrite command, or returns the stored response if it was applied before. */
export function once(
  store: Applying,
  command: Command,
  execute: (inner: Command, reads: ResponseReads) => Outcome,
): Outcome {
  const { id, request, defersReads, ...write } = OnceWrite.decode(command.payload);
  invariant(id !== undefined, 'an idempotent write has no ID');
  const table = store.idempotency;
  const kind = write.kind as CommandKind;
  const known = table.find(id, kind, request);
  if (known !== undefined) return { error: undefined, response: responseOf(known), revision: known.revision };
  table.admit(id);
  const reads = new ResponseReads(defersReads || kind === CommandKind.put ? undefined : wholeResponseLimits(id));
  const outcome = execute({ ...command, kind, payload: request }, reads);
  // A rejected write changed nothing, so it gets no record and a retry is executed again.
  if (outcome.error !== undefined) return outcome;
  const isDropped = !defersReads && hasDeferredReads(outcome.response);
  const answer = {
    number: id.number,
    fingerprint: fingerprintOf(kind, request),
    kind,
    // A write that changes nothing still takes its sequencer revision.
    revision: Math.max(command.revision, store.revision),
    response: isDropped ? EMPTY : encodeResponse(outcome.response),
    copied: 0,
    responseDropped: false,
  };
  table.keep(
    id,
    isDropped ? withoutResponse(answer) : answer,
    store.appliedIndex + 1,
    table.exemptionOf(kind, request),
  );
  return outcome;
}

function encodeResponse(response: Outcome['response']): Uint8Array {
  if (response.kind === 'put') return response.put.prevKv === undefined ? EMPTY : PutResponse.encode(response.put);
  if (response.kind === 'deleteRange') return encodeDeletion(response.deleteRange);
  invariant(response.kind === 'txn', 'only puts, deletes and transactions can be idempotent writes');
  return encodeTxn(response.txn);
}

function responseOf({ kind, response }: Answer): Outcome['response'] {
  if (kind === CommandKind.put) return { kind: 'put', put: PutResponse.decode(response) };
  if (kind === CommandKind.deleteRange) return { kind: 'deleteRange', deleteRange: decodeDeletion(response) };
  return { kind: 'txn', txn: decodeTxn(response) };
}
