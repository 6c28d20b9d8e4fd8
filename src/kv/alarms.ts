// The alarms that are in effect at a member.

import type { AlarmMember } from '../../proto/gen/rpc.js';
import type { NodeServices } from './node-services.js';

/** The alarms in the system group's log, and those that full disks cause while they last. */
export function activeAlarms({ router, disks }: Pick<NodeServices, 'router' | 'disks'>): readonly AlarmMember[] {
  const logged = router.system.store.alarms;
  const isNew = ({ memberID, alarm }: AlarmMember): boolean =>
    !logged.some((other) => other.memberID === memberID && other.alarm === alarm);
  return [...logged, ...disks.alarms.filter(isNew)];
}
