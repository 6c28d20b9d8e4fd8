// The errors of the ownership recipe. Most are the reasons with which the signal of an owned resource aborts.

import { Code, RpcError } from './rpc-error.js';

export const ownershipErrors = {
  unassigned: (): RpcError => new RpcError(Code.canceled, 'the resource was reassigned or removed'),
  left: (): RpcError => new RpcError(Code.canceled, 'the worker left the group'),
  handlerFailed: (cause: unknown): RpcError =>
    new RpcError(Code.aborted, 'the handler of the resource failed', false, { cause }),
  ownerKeyDeleted: (): RpcError => new RpcError(Code.aborted, 'the owner key of the resource was deleted'),
  ownerKeyWithoutLease: (resource: string): RpcError =>
    new RpcError(
      Code.aborted,
      `the owner key of ${JSON.stringify(resource)} was written without a lease; it is deleted and the resource is acquired again`,
    ),
  drainTimedOut: (timeoutMs: number): RpcError =>
    new RpcError(Code.deadlineExceeded, `the worker still has resources after draining for ${timeoutMs} ms`),
  noOwner: (resource: string, timeoutMs: number): RpcError =>
    new RpcError(Code.deadlineExceeded, `${JSON.stringify(resource)} got no owner within ${timeoutMs} ms`),
  workerKeyDeleted: (): RpcError => new RpcError(Code.aborted, 'the key of the worker was deleted'),
  handoverTimedOut: (resource: string, timeoutMs: number): RpcError =>
    new RpcError(
      Code.deadlineExceeded,
      `the handler of ${JSON.stringify(resource)} did not return within ${timeoutMs} ms after its signal aborted; the resource is released anyway`,
    ),
} as const;
