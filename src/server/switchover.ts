// What a cluster refuses once a standby has begun to take over from it (docs/design/recovery.md). Its clients must not
// renew a lease or read here, because the standby may already have expired that lease or changed that key.

import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { isSwitchedOver } from '../mvcc/apply/corrupt-alarm.js';
import type { MethodInfo } from './method-info.js';

/** Throws RpcError. The standby's requests, status reports and the removal of the alarm are still served. */
export function checkNotSwitchedOver<Req>({ store }: GroupHandle, method: MethodInfo<Req>, request: Req): void {
  if (!isSwitchedOver(store) || method.isServedInQuarantine || method.isStatus) return;
  if (method.callers === 'users' || method.isWrite(request))
    throw method.isStream ? errors.switchingOver() : errors.switchedOver();
}

/**
 * Throws RpcError instead of the response of a call that has waited across the mark. Leases still expire here, so a
 * waiter would get a lock whose holder lives on at the standby.
 */
export function checkMayEndWait({ store }: GroupHandle, method: MethodInfo<never>): void {
  if (method.callers === 'users' && isSwitchedOver(store)) throw errors.switchingOver();
}

/** `listener` may be called several times for one switchover. */
export function onSwitchover({ store }: GroupHandle, listener: () => void): void {
  const check = (): void => {
    if (isSwitchedOver(store)) listener();
  };
  // The fence that follows the mark changes the user table.
  store.users.onChange(check);
  store.onReset(check);
}
