// Errors of a standby cluster (docs/design/standby.md).

import { Code, define, RpcError } from './rpc-error.js';

export const standbyErrors = {
  standbyReadOnly: define(
    Code.failedPrecondition,
    'hexkeep: this cluster is a standby, read-only until it is promoted',
  ),
  /** The request had no effect. */
  standbyRestored: define(
    Code.failedPrecondition,
    'hexkeep: this cluster is a restored standby, and serves only serializable reads until it rejoins or is promoted',
  ),
  standbyLoading: define(
    Code.unavailable,
    'hexkeep: this cluster is a standby and has not loaded its source yet',
    true,
  ),
  /** The request had no effect. */
  standbyWithoutLogin: define(
    Code.failedPrecondition,
    'hexkeep: this standby has --auth-root-password-file, but its source has no login; enable authentication at the source, or restart this member without the flag',
  ),
  /** Unavailable, so that the holder keeps trying: its lease survives the promotion. */
  standbyKeepAlive: define(Code.unavailable, 'hexkeep: this cluster is a standby and does not renew leases', true),
  /** The request had no effect. */
  switchedOver: define(
    Code.failedPrecondition,
    'hexkeep: this cluster has been switched over to its standby; use that cluster',
  ),
  /** Unavailable, so that watches and keep-alives try again, and reach the standby. */
  switchingOver: define(Code.unavailable, 'hexkeep: the call has ended for a switchover to the standby cluster'),
  /** The request had no effect. */
  outsidePair: define(
    Code.failedPrecondition,
    'hexkeep: this cluster has been emptied or detached, so it refuses the clients of its former pair; promote the standby, or restore the cluster',
  ),
  standbyHasData: define(
    Code.failedPrecondition,
    'hexkeep: this cluster has data of its own; a standby must be a new, empty cluster',
  ),
  standbyDiverged: (reason: string): RpcError =>
    new RpcError(
      Code.dataLoss,
      `hexkeep: standby: ${reason}, so copying cannot continue. This cluster may hold data that the source has lost. To keep the source's data, run "kvctl standby rejoin --source=URLS" here. To keep this cluster's, run "kvctl standby promote --force" here`,
    ),
  standbyBehind: (reason: string): RpcError =>
    new RpcError(
      Code.dataLoss,
      `hexkeep: standby: ${reason}, so copying cannot continue. To load the source again, run "kvctl standby rejoin" at the standby`,
    ),
  standbyRejected: (reason: string): RpcError => new RpcError(Code.failedPrecondition, `hexkeep: standby: ${reason}`),
} as const;
