// Errors of the protocol between members.

import { Code, define, type ErrorKind, RpcError } from './rpc-error.js';

/** A message from another member cannot be decoded. `flaw` completes the sentence. */
const malformed = (flaw: string): ErrorKind =>
  define(
    Code.internal,
    `peer: a message between members ${flaw}; compare their releases with "kvctl upgrade status", and report a bug if this persists`,
  );

export const peerErrors = {
  unknownGroup: (group: number): RpcError =>
    new RpcError(Code.notFound, `peer: the member has no Raft group ${group}; it may not have created it yet`),
  unknownPeerMethod: (method: number): RpcError =>
    new RpcError(Code.unimplemented, `peer: unknown method ${method}; the member may run an earlier release`),
  replicaBeingRemoved: define(Code.aborted, 'peer: the member is removing its replica of the partition'),
  /** The leader did not append a forwarded proposal. The forwarding member interprets `reason`. */
  proposalRejected: (isLeaderFull: boolean, reason: string): RpcError =>
    new RpcError(isLeaderFull ? Code.resourceExhausted : Code.aborted, reason),
  truncatedPeerBody: malformed('is truncated'),
  malformedPeerNumbers: malformed('has a list of numbers of the wrong length'),
  malformedPeerNode: malformed('has a member ID of the wrong length'),
  malformedPeerNotice: malformed('has a malformed list of closed revisions'),
  implausiblePeerRevision: malformed('has a revision that cannot have been assigned'),
  malformedPeerCommand: malformed('has a malformed command'),
  malformedLeaseBody: malformed('has malformed lease data'),
  outcomesMissing: malformed('lacks the results of some forwarded writes'),
  snapshotChunkWithoutMetadata: define(
    Code.invalidArgument,
    'peer: a snapshot chunk has no metadata; the leader sends the snapshot again',
  ),
  snapshotChunkDamaged: define(
    Code.dataLoss,
    'peer: a snapshot chunk is damaged (checksum does not match); the leader sends the snapshot again',
  ),
  snapshotChunkOutOfOrder: define(
    Code.aborted,
    'peer: a snapshot chunk is out of order; the leader sends the snapshot again',
  ),
  snapshotWithoutSpace: define(
    Code.aborted,
    'peer: the snapshot does not fit on the disk of the member; free space there, or delete keys and compact',
  ),
  repairUnproven: define(
    Code.aborted,
    'peer: the cluster has a login, and the source of a repair cannot confirm who asks for it; let it reach this member at its peer URL, or give the members peer certificates',
  ),
  snapshotNotAccepted: define(
    Code.aborted,
    'peer: the member did not install the snapshot; the leader sends another if it is still needed',
  ),
} as const;
