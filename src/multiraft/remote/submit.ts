// Commands from a node that holds no replica of the partition. The leader proposes them and returns their results.

import { OnceWrite } from '../../../proto/gen/answers.js';
import {
  Submit,
  type SubmitInit,
  SubmitMany,
  SubmitOutcome,
  type SubmitOutcomeInit,
  Submitted,
  type SubmittedInit,
  SubmittedMany,
} from '../../../proto/gen/remote.js';
import { SpaceReserve, TxnRequest } from '../../../proto/gen/rpc.js';
import { errors, type RpcError, statusOfError } from '../../errors.js';
import { limits } from '../../limits.js';
import { hasPut, quotaBytesLeft } from '../../mvcc/eval/request-checks.js';
import { allowedExcess, reserveOf } from '../../mvcc/eval/reserve.js';
import { isKnownKind, quotaOf } from '../../mvcc/format/command-table.js';
import {
  decodeDeletion,
  decodeTxn,
  encodeTxn,
  extract,
  field,
  isLongTxn,
  piecesOfDeletion,
  responseOfDeletion,
} from '../../mvcc/format/long-responses.js';
import { type ApplyResult, CommandKind } from '../../mvcc/state-machine-types.js';
import type { DiskStatus } from '../disk-policy.js';
import { type GroupHandle, PeerMethod } from '../group-handle.js';
import type { Pauses } from '../pauses.js';
import { decodePeerError, peerErrorName } from '../transport/peer-names.js';

/**
 * Tags of SubmittedMany.outcomes, SubmitOutcome.applied, Submitted.delete_range and Submitted.txn. In a long message these
 * fields bypass the generated codecs, which would hold the response as objects.
 */
const Tag = { outcome: 0x0a, applied: 0x0a, deletion: 0x3a, txn: 0x42 } as const;

/** Waits until a compaction has freed the quota for a write of `bytes`. Resolves to whether it has. */
export type MakeRoom = (bytes: number) => Promise<boolean>;

/** Registers the leader's handlers. The client side is in replica/propose.ts. */
export function serveSubmitted(
  group: GroupHandle,
  all: () => Iterable<GroupHandle>,
  disks: Pick<DiskStatus, 'alarms'>,
  pauses: Pick<Pauses, 'checkArrival'>,
  makeRoom: MakeRoom = async () => false,
): void {
  const proposeAfterCompaction = async (command: Submit, bytes: number): Promise<ApplyResult> => {
    if (await makeRoom(bytes)) return propose(command, Number.POSITIVE_INFINITY);
    const { appliedIndex: index, appliedTerm: term, revision } = group.store;
    return { index, term, revision, error: errors.noSpace(), response: { kind: 'none' } };
  };
  const propose = (command: Submit, bytesLeft: number): Promise<ApplyResult> => {
    const { kind, payload, waitMs, fence, trace } = command;
    const { store } = group;
    try {
      if (!isKnownKind(kind) || !Number.isSafeInteger(fence)) throw errors.malformedPeerCommand();
      // The sender has no report of this member's space if it has just connected.
      const bytes = payload.length >= bytesLeft ? bytesBeyondReserve(kind, payload, store.quotaBytes) : undefined;
      if (bytes !== undefined && bytes >= bytesLeft) return proposeAfterCompaction(command, bytes);
      // Thrown, because noSpace as a result would make the sender raise the lasting alarm of the quota.
      if (disks.alarms.length > 0 && reserveFor(kind, payload) !== undefined) throw errors.noSpace();
      const write = kind === CommandKind.once ? OnceWrite.decode(payload).id : undefined;
      if (write !== undefined) pauses.checkArrival();
      if (write !== undefined) store.idempotency.checkCapacityFor(write);
    } catch (error) {
      return Promise.reject(error);
    }
    return group.propose(kind as CommandKind, payload, waitMs, 0, { fence, trace });
  };
  group.setLeaderHandler(PeerMethod.submit, async (body) =>
    Buffer.concat(piecesOf(await propose(Submit.decode(body), quotaBytesLeft(all())))),
  );
  group.setLeaderHandler(PeerMethod.submitMany, async (body) => {
    const bytesLeft = quotaBytesLeft(all());
    const settled = await Promise.allSettled(SubmitMany.decode(body).commands.map((one) => propose(one, bytesLeft)));
    if (!settled.some(isLong)) return SubmittedMany.encode({ outcomes: settled.map(shortOutcomeOf) });
    return Buffer.concat(settled.flatMap((one) => field(Tag.outcome, outcomeOf(one))));
  });
}

function isLong(settled: PromiseSettledResult<ApplyResult>): boolean {
  if (settled.status === 'rejected') return false;
  const { response } = settled.value;
  return response.kind === 'txn'
    ? isLongTxn(response.txn)
    : response.kind === 'deleteRange' && isLongTxn(responseOfDeletion(response.deleteRange));
}

function shortOutcomeOf(settled: PromiseSettledResult<ApplyResult>): SubmitOutcomeInit {
  if (settled.status === 'fulfilled') return { applied: toWire(settled.value) };
  const { code, message, retryAfterMs = 0 } = statusOfError(settled.reason);
  return { code, error: peerErrorName(message), retryAfterMs };
}

const outcomeOf = (settled: PromiseSettledResult<ApplyResult>): readonly Uint8Array[] =>
  settled.status === 'fulfilled'
    ? field(Tag.applied, piecesOf(settled.value))
    : [SubmitOutcome.encode(shortOutcomeOf(settled))];

/** Encodes one request for a batch of commands. The response has an outcome for each. */
export function submitted(batch: readonly SubmitInit[]): readonly [method: PeerMethod, body: Uint8Array] {
  // Spreading each command would cost more than encoding it.
  const commands = batch.map(({ kind, payload, waitMs, fence, trace }) => ({
    kind,
    payload,
    waitMs,
    fence,
    trace,
  }));
  const [first] = commands;
  if (first !== undefined && commands.length === 1) return [PeerMethod.submit, Submit.encode(first)];
  return [PeerMethod.submitMany, SubmitMany.encode({ commands })];
}

/** Decodes the outcome of each of `count` commands. */
export function outcomesOf(body: Uint8Array, count: number): readonly (ApplyResult | RpcError)[] {
  if (count === 1) return [resultOf(decodeSubmitted(body))];
  const { outcomes } =
    body.length <= limits.longResponseBytes
      ? SubmittedMany.decode(body)
      : { outcomes: extract(body, Tag.outcome).bodies.map(decodeOutcome) };
  if (outcomes.length !== count) throw errors.outcomesMissing();
  return outcomes.map(({ applied, code, error, retryAfterMs }) =>
    applied === undefined ? decodePeerError(code, error, retryAfterMs) : resultOf(applied),
  );
}

function decodeOutcome(message: Uint8Array): SubmitOutcome {
  const [applied] = extract(message, Tag.applied).bodies;
  return applied === undefined
    ? SubmitOutcome.decode(message)
    : { ...SubmitOutcome.empty(), applied: decodeSubmitted(applied) };
}

/**
 * The reserve that a command may use, or undefined if it cannot grow the store. Deletions must work on a full member,
 * including idempotent ones and those in transactions. The entry of a grant does not name its reserve.
 */
function reserveFor(kind: number, payload: Uint8Array): SpaceReserve | undefined {
  if (quotaOf(kind) === 'exempt') return undefined;
  if (quotaOf(kind) === 'grows') return kind === CommandKind.put ? SpaceReserve.NO_RESERVE : SpaceReserve.FULL_RESERVE;
  if (kind === CommandKind.txn) {
    const request = TxnRequest.decode(payload);
    return hasPut(request) ? reserveOf(request) : undefined;
  }
  const write = OnceWrite.decode(payload);
  return reserveFor(write.kind, write.request);
}

/** How much of the quota itself a command needs, which may be negative. Undefined if it cannot grow the store. */
function bytesBeyondReserve(kind: number, payload: Uint8Array, quotaBytes: number): number | undefined {
  const reserve = reserveFor(kind, payload);
  return reserve === undefined ? undefined : payload.length - allowedExcess(reserve, quotaBytes);
}

/** Encodes a Submitted message. */
function piecesOf(result: ApplyResult): readonly Uint8Array[] {
  const { response } = result;
  const rest = Submitted.encode({ ...toWire(result), txn: undefined, deleteRange: undefined });
  if (response.kind === 'txn') return [rest, ...field(Tag.txn, [encodeTxn(response.txn)])];
  return response.kind === 'deleteRange'
    ? [rest, ...field(Tag.deletion, piecesOfDeletion(response.deleteRange))]
    : [rest];
}

function toWire({ index, term, revision, error, response }: ApplyResult): SubmittedInit {
  const refusal = error === undefined ? undefined : { code: error.code, error: peerErrorName(error.message) };
  return Object.assign({ index, term, revision }, refusal, wireOf(response));
}

function wireOf(response: ApplyResult['response']): Partial<Submitted> {
  switch (response.kind) {
    case 'put':
      return { put: response.put };
    case 'txn':
      return { txn: response.txn };
    case 'deleteRange':
      return { deleteRange: response.deleteRange };
    case 'leaseGrant':
      return { granted: { lease: response.id, ttlSeconds: response.ttlSeconds } };
    case 'leaseRevoke': {
      const { revoking } = response;
      if (revoking === undefined) return { revoked: true };
      return { ending: { lease: revoking.id, incarnation: revoking.grantIndex } };
    }
    case 'compact':
      return { compact: true };
    default:
      return {};
  }
}

function decodeSubmitted(message: Uint8Array): Submitted {
  if (message.length <= limits.longResponseBytes) return Submitted.decode(message);
  const withoutTxn = extract(message, Tag.txn);
  const { rest, bodies } = extract(withoutTxn.rest, Tag.deletion);
  const [[txn], [deletion]] = [withoutTxn.bodies, bodies];
  return { ...Submitted.decode(rest), txn: txn && decodeTxn(txn), deleteRange: deletion && decodeDeletion(deletion) };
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
    return { kind: 'leaseRevoke', revoking: { id: m.ending.lease, grantIndex: m.ending.incarnation } };
  }
  if (m.revoked) return { kind: 'leaseRevoke', revoking: undefined };
  // There is no physical compaction to wait for, since this node stores nothing of the partition.
  if (m.compact) return { kind: 'compact', physical: Promise.resolve() };
  return { kind: 'none' };
}
