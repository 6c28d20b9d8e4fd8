// Prevents a member with a CORRUPT alarm from leading. The member still votes and stores the log, which does not depend
// on its state machine.
//
// This contains the corruption, because only leaders pass state to other members: snapshots, reads for members without
// a replica, and migrated keys. The source of a repair, and a follower that serves reads, check the alarm themselves.

import type { MultiRaft } from '../multiraft/host.js';
import type { Group } from '../multiraft/replica/group.js';
import { hasCorruptAlarm, hasTieAlarm } from '../mvcc/apply/corrupt-alarm.js';

/**
 * Watches the alarms of `system` for the life of the node. Calls `onQuarantined` each time this member gets the alarm.
 */
export function followCorruptAlarm(host: MultiRaft, system: Group, onQuarantined: () => void): void {
  let isQuarantined = false;
  const updateGroup = (group: Group): void => {
    // If all voters have the alarm, one of them must still lead, or the alarm could never be disarmed.
    const hasSoundVoter = (): boolean => group.voters.some((id) => !hasCorruptAlarm(system.store.alarms, id));
    group.abstain(isQuarantined && hasSoundVoter());
  };
  const update = (): void => {
    for (const group of host.groups) group.isTied = hasTieAlarm(system.store.alarms, group.id);
    const was = isQuarantined;
    isQuarantined = hasCorruptAlarm(system.store.alarms, host.self);
    if (!was && !isQuarantined) return;
    for (const group of host.groups) updateGroup(group);
    if (was === isQuarantined) return;
    host.declineLeadership(isQuarantined);
    const { logger } = host.runtime;
    if (!isQuarantined) return logger.info({}, 'the CORRUPT alarm of this member was disarmed; serving clients again');
    logger.error({}, 'this member has a CORRUPT alarm and serves no data until it is repaired from its peers');
    onQuarantined();
  };
  system.onVisible(update);
  // A partition's voters change through its own log, so watch each group as well.
  for (const group of host.groups) group.onVisible(() => isQuarantined && updateGroup(group));
  update();
}
