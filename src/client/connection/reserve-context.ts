// Lets the writes of a handler use the reserve of a quota, although its code does not ask for that (docs/design/limits.md).

import { KVService, LeaseService, SpaceReserve } from '../../../proto/gen/rpc.js';
import { CallScope } from '../base/call-scope.js';

const reserving = new CallScope<true>();

/** Until `action` has ended, its writes and those of the tasks that it starts may use half of the reserve. */
export const usingReserve = <T>(action: () => T | Promise<T>): Promise<T> => reserving.run(true, action);

export const isUsingReserve = (): boolean => reserving.value === true;

/** Adds the reserve to a transaction or a grant that does not name one. */
export function withDefaultReserve<Request>(path: string, request: Request): Request {
  if (path !== KVService.txn.path && path !== LeaseService.leaseGrant.path) return request;
  const { reserve = SpaceReserve.HALF_RESERVE } = request as { readonly reserve?: SpaceReserve };
  return { ...request, reserve };
}
