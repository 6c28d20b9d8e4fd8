// Tells a malformed command from a fault of the replica that applies it. A command comes from a single member, and a
// replica that stopped at it would do so on every member and after every restart.

import { OnceWrite } from '../../../proto/gen/answers.js';
import { LimitChange } from '../../../proto/gen/limits.js';
import { MemberChange, Placement } from '../../../proto/gen/placement.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import * as rpc from '../../../proto/gen/rpc.js';
import { StandbyDelivery, StandbyRole, StandbyStage } from '../../../proto/gen/standby_log.js';
import { RecordTime } from '../../../proto/gen/time.js';
import { TxnDecision, TxnName, TxnOutcome, TxnStaged } from '../../../proto/gen/txn.js';
import { ClusterVersionChange } from '../../../proto/gen/upgrade.js';
import { UserChange } from '../../../proto/gen/users.js';
import { decodeGrant, decodeLeaseIds, decodeLeaseLives, decodeRegistration } from '../format/command.js';
import { isAdministrative, isBulkKind } from '../format/command-table.js';
import { decodeCheckpoints } from '../format/lease-checkpoints.js';
import { decodePiece, decodeSource, decodeStep, decodeSuccession } from '../format/standby-commands.js';
import { type Command, CommandKind } from '../state-machine-types.js';
import { MemberAction } from '../tables/member-table.js';
import { UserAction } from '../tables/user-table.js';
import { callerIn, decodeCheck } from './authorization.js';

export const REJECTS_MALFORMED = 'rejected a malformed command in the log; check the member that proposed it';

/** Throws or returns undefined if the payload is malformed. */
type Decoder = (payload: Uint8Array, kind: CommandKind) => unknown;

const grant: Decoder = (payload, kind) => decodeGrant({ kind, payload });
const number: Decoder = (payload) => Buffer.from(payload).readDoubleLE(0);
const staged: Decoder = (payload) => TxnStaged.decode(payload).name;
const userChange: Decoder = (payload) =>
  Object.values(UserAction).find((known) => known === UserChange.decode(payload).action);
const memberChange: Decoder = (payload) => {
  const { action, member, located, incarnationId } = MemberChange.decode(payload);
  return located ?? (incarnationId || (member && Object.values(MemberAction).find((known) => known === action)));
};
const once: Decoder = (payload) => {
  const { id, kind, request } = OnceWrite.decode(payload);
  return isBulkKind(kind) && !isMalformed({ kind: kind as CommandKind, payload: request }) ? id : undefined;
};

const DECODERS: Readonly<Record<CommandKind, Decoder>> = {
  [CommandKind.put]: rpc.PutRequest.decode,
  [CommandKind.deleteRange]: rpc.DeleteRangeRequest.decode,
  [CommandKind.txn]: rpc.TxnRequest.decode,
  [CommandKind.once]: once,
  [CommandKind.compact]: rpc.CompactionRequest.decode,
  [CommandKind.alarm]: rpc.AlarmRequest.decode,
  [CommandKind.publishMember]: rpc.Member.decode,
  [CommandKind.changeMember]: memberChange,
  [CommandKind.place]: Placement.decode,
  [CommandKind.route]: RoutingTable.decode,
  [CommandKind.changeUsers]: userChange,
  [CommandKind.changeLimits]: LimitChange.decode,
  [CommandKind.recordTime]: RecordTime.decode,
  [CommandKind.raiseClusterVersion]: ClusterVersionChange.decode,
  [CommandKind.raiseFence]: (payload) => payload,
  [CommandKind.raiseBound]: number,
  [CommandKind.expireIdempotencyRecords]: number,
  [CommandKind.leaseGrant]: grant,
  [CommandKind.leaseGrantExact]: grant,
  [CommandKind.leaseGrantOwned]: grant,
  [CommandKind.leaseRevoke]: rpc.LeaseRevokeRequest.decode,
  [CommandKind.leaseExpire]: decodeLeaseIds,
  [CommandKind.leaseRegister]: decodeRegistration,
  [CommandKind.leaseCheckpoint]: decodeCheckpoints,
  [CommandKind.leaseRevoking]: decodeLeaseLives,
  [CommandKind.leaseForget]: decodeLeaseLives,
  [CommandKind.leaseStub]: decodeLeaseLives,
  [CommandKind.leaseCut]: decodeLeaseLives,
  [CommandKind.leaseExpireLives]: decodeLeaseLives,
  [CommandKind.leaseDrop]: decodeLeaseLives,
  [CommandKind.leaseDeleteKeys]: decodeLeaseLives,
  [CommandKind.leaseRevokeChecked]: decodeCheck,
  [CommandKind.leaseCloseStub]: decodeCheck,
  [CommandKind.leaseRaiseVersion]: decodeCheck,
  [CommandKind.leaseReopenStub]: decodeCheck,
  [CommandKind.txnPrepare]: TxnName.decode,
  [CommandKind.txnAbort]: TxnName.decode,
  [CommandKind.txnForget]: TxnName.decode,
  [CommandKind.txnPrepareStaged]: staged,
  [CommandKind.txnStage]: staged,
  [CommandKind.txnDecide]: (payload) => TxnDecision.decode(payload).name,
  [CommandKind.txnCommit]: (payload) => TxnOutcome.decode(payload).name,
  [CommandKind.standbyBegin]: decodeSource,
  [CommandKind.standbyChanges]: decodePiece,
  [CommandKind.standbyLoaded]: decodeStep,
  [CommandKind.standbyPromote]: decodeStep,
  [CommandKind.standbyRole]: (payload) => [decodeSuccession(StandbyRole.decode(payload).succession)],
  [CommandKind.standbyStage]: (payload) => StandbyStage.decode(payload).name,
  [CommandKind.standbyDeliver]: StandbyDelivery.decode,
};

/** Depends only on the command, so all replicas agree. An unknown kind is not malformed: a later release wrote it. */
export function isMalformed({ kind, payload }: Pick<Command, 'kind' | 'payload'>): boolean {
  try {
    if (isAdministrative(kind)) callerIn(payload);
    return kind in DECODERS && DECODERS[kind](payload, kind) === undefined;
  } catch {
    return true;
  }
}
