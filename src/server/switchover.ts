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

export function onSwitchover(system: GroupHandle, listener: () => void): void {
  let was = isSwitchedOver(system.store);
  const compare = (): void => {
    if (was === isSwitchedOver(system.store)) return;
    was = !was;
    if (was) listener();
  };
  // The fence that follows the mark changes the user table.
  system.store.users.onChange(compare);
  system.store.onReset(compare);
}
