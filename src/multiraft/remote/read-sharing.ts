// Decides which followers may serve reads and watches in place of a partition's leader.

import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { limits } from '../../limits.js';
import { hasCorruptAlarm } from '../../mvcc/apply/corrupt-alarm.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import type { GroupHandle } from '../group-handle.js';

export interface ReadSharingOptions {
  readonly group: GroupHandle;
  readonly self: NodeId;
  readonly runtime: Partial<Pick<Runtime, 'workload'>>;
  /** All groups of this node. */
  readonly groups: () => Iterable<GroupHandle>;
}

export interface ReadSharing {
  /** The followers to which this node, as leader, wants to refer requests. */
  followers(): readonly NodeId[];
  /** Whether this node accepts such requests as a follower. */
  mayServe(): boolean;
}

export function readSharing({ group, self, runtime, groups }: ReadSharingOptions): ReadSharing {
  let system: MvccStore | undefined;
  const systemStore = (): MvccStore => {
    system ??= ([...groups()].find(({ id }) => id === SYSTEM_GROUP) ?? group).store;
    return system;
  };
  return {
    // A follower needs one more round trip to the leader, which pays only if that is short and the leader is busy.
    followers() {
      if (!group.leadership.isLeader || 100 * (runtime.workload?.busy ?? 0) < limits.readsBusyPercent) return [];
      const { memberTable, alarms } = systemStore();
      const { regions, leaving } = memberTable;
      return group.store.confState.voters.filter(
        (id) =>
          id !== self && regions.get(id) === regions.get(self) && !leaving.has(id) && !hasCorruptAlarm(alarms, id),
      );
    },
    mayServe: () => !hasCorruptAlarm(systemStore().alarms, self),
  };
}
