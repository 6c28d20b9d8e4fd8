// Errors of the protocol between members.

import { Code, define, RpcError } from './rpc-error.js';

export const peerErrors = {
  unknownGroup: (group: number): RpcError => new RpcError(Code.notFound, `peer: no group ${group} here`),
  unknownPeerMethod: (method: number): RpcError => new RpcError(Code.unimplemented, `peer: unknown method ${method}`),
  replicaBeingRemoved: define(Code.aborted, 'peer: this replica is being removed'),
  /** The leader did not append a forwarded proposal. The forwarding member interprets `reason`. */
  proposalRejected: (isLeaderFull: boolean, reason: string): RpcError =>
    new RpcError(isLeaderFull ? Code.resourceExhausted : Code.aborted, reason),
  truncatedPeerBody: define(Code.internal, 'peer call: truncated body'),
  malformedPeerNumbers: define(Code.internal, 'peer call: malformed numbers'),
  malformedPeerNode: define(Code.internal, 'peer call: malformed node'),
  malformedPeerNotice: define(Code.internal, 'peer call: malformed notice'),
  malformedLeaseBody: define(Code.internal, 'lease call: malformed body'),
  outcomesMissing: define(Code.internal, 'peer call: outcomes are missing'),
  snapshotChunkWithoutMetadata: define(Code.invalidArgument, 'peer: snapshot chunk without metadata'),
  snapshotChunkDamaged: define(Code.dataLoss, 'peer: snapshot chunk is damaged'),
  snapshotChunkOutOfOrder: define(Code.aborted, 'peer: snapshot chunk out of order'),
  snapshotNotAccepted: define(Code.aborted, 'peer: snapshot not accepted'),
} as const;
