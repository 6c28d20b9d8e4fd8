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
  notDelivered: (resource: string, owner: string, timeoutMs: number, cause: unknown): RpcError =>
    new RpcError(
      Code.deadlineExceeded,
      `the request for ${JSON.stringify(resource)} did not succeed within ${timeoutMs} ms; it was last sent to ${JSON.stringify(owner)}`,
      false,
      { cause },
    ),
  ownerReplaced: (resource: string, owner: string): RpcError =>
    new RpcError(Code.aborted, `${JSON.stringify(resource)} got a new owner before ${JSON.stringify(owner)} responded`),
  tooManyRequests: (resource: string, requests: number, toSameOwner: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `the request for ${JSON.stringify(resource)} was not sent, because ${requests} others are in progress, ${toSameOwner} of them for the same owner`,
    ),
  prepareTimedOut: (resource: string, timeoutMs: number): RpcError =>
    new RpcError(Code.deadlineExceeded, `preparing for ${JSON.stringify(resource)} took longer than ${timeoutMs} ms`),
  groupHasService: (): RpcError =>
    new RpcError(Code.failedPrecondition, 'the group belongs to a service: use its serve(), or join another group'),
  outdatedWorker: (worker: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the worker ${JSON.stringify(worker)} has a library that is too old to share its group: upgrade it to 0.6.0 first, or stop it`,
    ),
  notAcquired: (): RpcError => new RpcError(Code.aborted, 'the resource could not be acquired'),
  workerKeyDeleted: (): RpcError => new RpcError(Code.aborted, 'the key of the worker was deleted'),
  handoverTimedOut: (resource: string, timeoutMs: number): RpcError =>
    new RpcError(
      Code.deadlineExceeded,
      `the handler of ${JSON.stringify(resource)} did not return within ${timeoutMs} ms after its signal aborted; the resource is released anyway`,
    ),
} as const;
