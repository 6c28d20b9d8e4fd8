// The parts of a node and of a group that fakes without disks, peers and Raft share. None of them ever reports anything.

import type { NodeServices } from '../../src/kv/node-services.js';
import type { DiskPolicy, DiskStatus } from '../../src/multiraft/disk-policy.js';
import type { GroupHandle } from '../../src/multiraft/group-handle.js';
import { DiskState } from '../../src/raft/raft-types.js';

const disks: DiskStatus & Pick<DiskPolicy, 'stateOf'> = {
  stall: undefined,
  isFull: false,
  isExhausted: false,
  alarms: [],
  isLeftBehind: false,
  typicalSyncMs: 0,
  waitingMs: () => 0,
  onLeftBehind: () => {},
  stateOf: () => DiskState.sound,
};

export const IDLE_NODE = {
  disks,
  pauses: { checkArrival: (): void => {} },
  links: { partitionsWithoutSequencer: (): number[] => [], cuts: (): number => 0 },
  crossPartitionWrites: (): number => 0,
  defragment: async (): Promise<void> => {},
} satisfies Partial<NodeServices>;

export const IDLE_GROUP: Pick<GroupHandle, 'raftLog' | 'isLeased'> = {
  raftLog: { entries: () => [], term: () => undefined },
  isLeased: () => false,
};
