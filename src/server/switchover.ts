// What a cluster refuses once a standby has begun to take over from it (docs/design/standby.md). Its clients must not
// renew a lease or read here, because the standby may already have expired that lease or changed that key.

import { MAX_STALENESS_MS } from '../../proto/metadata.js';
import { isRestoredStandby } from '../backup/standby/pairs.js';
import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { hasSwitchedOver, isDemoted, mayHaveSwitchedOver } from '../multiraft/switched-over.js';
import { isSwitchedOver } from '../mvcc/apply/corrupt-alarm.js';
import type { Router } from '../placement/routing/router-types.js';
import type { CallContext } from '../rpc/handlers.js';
import { isPromise } from '../value-kinds.js';
import type { MethodInfo } from './method-info.js';

const isAlwaysServed = (method: MethodInfo<never>): boolean => method.isServedWithoutData || method.isStatus;

/** A former primary is operated like any standby, and serves the reads that may be stale anyway. */
const isServedWhenDemoted = <Req>(method: MethodInfo<Req>, request: Req): boolean =>
  method.callers !== 'users' || method.standby === 'evenDemoted' || method.acceptsStaleData(request);

/** The error of a refused request that has had no effect. */
function refusalOf({ store }: GroupHandle, isWrite: boolean): Error {
  if (!isDemoted(store) || !isRestoredStandby(store.standby.failover)) return errors.switchedOver();
  return isWrite ? errors.standbyReadOnly() : errors.standbyRestored();
}

/** The standby's requests, status reports and the removal of the alarm are still served. */
export function switchoverRefusal<Req>(system: GroupHandle, method: MethodInfo<Req>, request: Req): Error | undefined {
  const { store } = system;
  const isRefused = isSwitchedOver(store)
    ? method.callers === 'users' || method.isWrite(request)
    : isDemoted(store) && !isServedWhenDemoted(method, request);
  if (!isRefused || isAlwaysServed(method)) return undefined;
  return method.isStream ? errors.switchingOver() : refusalOf(system, method.isWrite(request));
}

/**
 * Withholds the response of a read, or of a call that waits, if it was checked before this member stopped serving. The
 * read could miss the standby's writes. Under a mark, leases still expire here, so a waiter would get a lock whose holder
 * lives on at the standby.
 */
export function unlessSwitchedOver<Req, Res>(
  router: Pick<Router, 'system' | 'inUse'>,
  method: MethodInfo<Req>,
  handle: (request: Req, context: CallContext) => Res | Promise<Res>,
): typeof handle {
  const checked = (request: Req, { metadata }: CallContext, response: Res): Res | Promise<Res> => {
    if (!mayHaveSwitchedOver(router.system, router.inUse)) return response;
    if (isServedWhenDemoted(method, request) && metadata.get(MAX_STALENESS_MS) === undefined) return response;
    // The write has passed the fence, so the standby has it.
    if (!method.waits && method.isWrite(request)) return response;
    const refusal = (): Error => (method.waits ? errors.switchingOver() : refusalOf(router.system, false));
    return hasSwitchedOver(router.system).then(
      (has) => (has ? Promise.reject(refusal()) : response),
      // A waiter has written its key, so its error must not say that it had no effect.
      (error: unknown) => Promise.reject(method.waits ? errors.timeout() : error),
    );
  };
  return (request, context) => {
    const result = handle(request, context);
    return isPromise(result)
      ? result.then((response) => checked(request, context, response))
      : checked(request, context, result);
  };
}

/** Whether the method needs `unlessSwitchedOver`. */
export const mayBeOutdated = (method: MethodInfo<never>): boolean =>
  method.callers === 'users' && !isAlwaysServed(method) && (method.waits || method.mayOnlyRead);

/** `listener` may be called several times for one switchover. */
export function onSwitchover({ store }: GroupHandle, listener: () => void): void {
  let wasDemoted = isDemoted(store);
  const check = (): void => {
    if (isSwitchedOver(store) || (isDemoted(store) && !wasDemoted)) listener();
    wasDemoted = isDemoted(store);
  };
  // The fence that follows the mark changes the user table.
  store.users.onChange(check);
  store.standby.onChange(check);
  store.onReset(check);
}
