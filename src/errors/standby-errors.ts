// Errors of a standby cluster (docs/design/standby.md).

import { Code, define, RpcError } from './rpc-error.js';

export const standbyErrors = {
  standbyReadOnly: define(
    Code.failedPrecondition,
    'hexkeep: this cluster is a standby, read-only until it is promoted',
  ),
  standbyRejected: (reason: string): RpcError => new RpcError(Code.failedPrecondition, `hexkeep: standby: ${reason}`),
} as const;
