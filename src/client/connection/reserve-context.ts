// Lets the writes of a handler use the reserve of a quota, although its code does not ask for that (docs/design/limits.md).

import { AsyncLocalStorage } from 'node:async_hooks';
import { KVService, LeaseService, SpaceReserve } from '../../../proto/gen/rpc.js';

/** Invariant: it is enabled only while `running` is above 0, because on Node.js 20 it slows every promise. */
const context = new AsyncLocalStorage<{ isRunning: boolean }>();
let running = 0;

/** Until `action` has ended, its writes and those of the tasks that it starts may use half of the reserve. */
export async function usingReserve<T>(action: () => T | Promise<T>): Promise<T> {
  const scope = { isRunning: true };
  running++;
  try {
    return await context.run(scope, action);
  } finally {
    scope.isRunning = false;
    // Some runtimes other than Node.js lack `disable`.
    if (--running === 0) context.disable?.();
  }
}

export const isUsingReserve = (): boolean => running > 0 && context.getStore()?.isRunning === true;

/** Adds the reserve to a transaction or a grant that does not name one. */
export function withReserve<Request>(path: string, request: Request): Request {
  if (path !== KVService.txn.path && path !== LeaseService.leaseGrant.path) return request;
  const { reserve = SpaceReserve.HALF_RESERVE } = request as { readonly reserve?: SpaceReserve };
  return { ...request, reserve };
}
