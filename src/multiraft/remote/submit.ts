// Commands from a node that holds no replica of the partition. The leader proposes them and returns their results.

import { OnceWrite } from '../../../proto/gen/answers.js';
import {
  Submit,
  type SubmitInit,
  SubmitMany,
  type SubmitOutcomeInit,
  Submitted,
  type SubmittedInit,
  SubmittedMany,
} from '../../../proto/gen/remote.js';
import { DeleteRangeResponse, TxnRequest, TxnResponse } from '../../../proto/gen/rpc.js';
import { decodePeerError, errors, peerErrorName, type RpcError, statusOfError } from '../../errors.js';
import { hasPut, quotaBytesLeft } from '../../mvcc/eval/request-checks.js';
import { quotaOf } from '../../mvcc/format/command-table.js';
import { encodeDeletion, encodeTxn, isLongTxn, type LongDeletion } from '../../mvcc/format/long-responses.js';
import { type ApplyResult, CommandKind } from '../../mvcc/state-machine-types.js';
import { type GroupHandle, PeerMethod } from '../group-handle.js';
import { withWholeResponse } from './whole-response.js';

/** Registers the leader's handlers. The client side is in replica/propose.ts. */
export function serveSubmitted(group: GroupHandle, all: () => Iterable<GroupHandle>): void {
  const propose = (command: Submit, bytesLeft: number): Promise<ApplyResult> => {
    const { kind, payload, waitMs, fence, trace } = command;
    const { store } = group;
    try {
      // Check the quota here, because the node that serves the client does not know how full the partition's members
      // are.
      if (payload.length >= bytesLeft && grows(kind, payload)) {
        const { appliedIndex: index, appliedTerm: term, revision } = store;
        return Promise.resolve({ index, term, revision, error: errors.noSpace(), response: { kind: 'none' } });
      }
      const write = kind === CommandKind.once ? OnceWrite.decode(payload).id : undefined;
      if (write !== undefined) store.answers.checkCapacityFor(write);
    } catch (error) {
      return Promise.reject(error);
    }
    const run = (): Promise<ApplyResult> => group.propose(kind as CommandKind, payload, waitMs, 0, { fence, trace });
    return command.servesDeferredReads ? run() : withWholeResponse(store, command, run);
  };
  group.setLeaderHandler(PeerMethod.submit, async (body) =>
    Submitted.encode(toWire(await propose(Submit.decode(body), quotaBytesLeft(all())))),
  );
  group.setLeaderHandler(PeerMethod.submitMany, async (body) => {
    const bytesLeft = quotaBytesLeft(all());
    const settled = await Promise.allSettled(SubmitMany.decode(body).commands.map((one) => propose(one, bytesLeft)));
    return SubmittedMany.encode({ outcomes: settled.map(outcomeOf) });
  });
}

function outcomeOf(settled: PromiseSettledResult<ApplyResult>): SubmitOutcomeInit {
  if (settled.status === 'fulfilled') return { applied: toWire(settled.value) };
  const { code, message, retryAfterMs = 0 } = statusOfError(settled.reason);
  return { code, error: peerErrorName(message), retryAfterMs };
}

/** Encodes one request for a batch of commands. The response has an outcome for each. */
export function submitted(batch: readonly SubmitInit[]): readonly [method: PeerMethod, body: Uint8Array] {
  const commands = batch.map((command) => ({ ...command, servesDeferredReads: true }));
  const [first, ...others] = commands;
  if (first !== undefined && others.length === 0) return [PeerMethod.submit, Submit.encode(first)];
  return [PeerMethod.submitMany, SubmitMany.encode({ commands })];
}

/** Decodes the outcome of each of `count` commands. */
export function outcomesOf(body: Uint8Array, count: number): readonly (ApplyResult | RpcError)[] {
  if (count === 1) return [resultOf(Submitted.decode(body))];
  const { outcomes } = SubmittedMany.decode(body);
  if (outcomes.length !== count) throw errors.outcomesMissing();
  return outcomes.map(({ applied, code, error, retryAfterMs }) =>
    applied === undefined ? decodePeerError(code, error, retryAfterMs) : resultOf(applied),
  );
}

/**
 * Whether a command can grow the store. Deletions must work on a full member, including idempotent ones and those in
 * transactions.
 */
function grows(kind: number, payload: Uint8Array): boolean {
  if (quotaOf(kind) !== 'payload') return quotaOf(kind) === 'grows';
  if (kind === CommandKind.txn) return hasPut(TxnRequest.decode(payload));
  const write = OnceWrite.decode(payload);
  return grows(write.kind, write.request);
}

function toWire({ index, term, revision, error, response }: ApplyResult): SubmittedInit {
  const refusal = error === undefined ? {} : { code: error.code, error: peerErrorName(error.message) };
  return { index, term, revision, ...refusal, ...wireOf(response) };
}

function wireOf(response: ApplyResult['response']): Partial<Submitted> {
  switch (response.kind) {
    case 'put':
      return { put: response.put };
    case 'deleteRange': {
      const deletion: LongDeletion = response.deleteRange;
      return { deleteRange: deletion.encoded ? DeleteRangeResponse.decode(encodeDeletion(deletion)) : deletion };
    }
    case 'txn':
      return { txn: isLongTxn(response.txn) ? TxnResponse.decode(encodeTxn(response.txn)) : response.txn };
    case 'leaseGrant':
      return { granted: { lease: response.id, ttlSeconds: response.ttlSeconds } };
    case 'leaseRevoke': {
      const { revoking } = response;
      if (revoking === undefined) return { revoked: true };
      return { ending: { lease: revoking.id, incarnation: revoking.incarnation } };
    }
    case 'compact':
      return { compact: true };
    default:
      return {};
  }
}

function resultOf(m: Submitted): ApplyResult {
  const { index, term, revision } = m;
  const error = m.code === 0 ? undefined : decodePeerError(m.code, m.error);
  return { index, term, revision, error, response: responseOf(m) };
}

function responseOf(m: Submitted): ApplyResult['response'] {
  if (m.put !== undefined) return { kind: 'put', put: m.put };
  if (m.deleteRange !== undefined) return { kind: 'deleteRange', deleteRange: m.deleteRange };
  if (m.txn !== undefined) return { kind: 'txn', txn: m.txn };
  if (m.granted !== undefined) return { kind: 'leaseGrant', id: m.granted.lease, ttlSeconds: m.granted.ttlSeconds };
  if (m.ending !== undefined) {
    return { kind: 'leaseRevoke', revoking: { id: m.ending.lease, incarnation: m.ending.incarnation } };
  }
  if (m.revoked) return { kind: 'leaseRevoke', revoking: undefined };
  // There is no physical compaction to wait for, since this node stores nothing of the partition.
  if (m.compact) return { kind: 'compact', physical: Promise.resolve() };
  return { kind: 'none' };
}
