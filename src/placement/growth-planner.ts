// When a cluster that grows splits a partition, and when it joins two: pure, so that a table of cases can say it.
//
// A follower writes all that its leader writes. So on as many members as a partition has voters, two partitions cost more
// than one: a split pays only where another member has less than half of the leader's work, and no part in it.

import { limits } from '../limits.js';
import type { NodeId } from '../raft/types.js';

export interface PartitionLoad {
  readonly number: number;
  /** 0: it owns no keys, and sleeps. */
  readonly slots: number;
  readonly leader: NodeId;
  readonly voters: readonly NodeId[];
  /** Nearly all of its keys stay together, whatever is split. */
  readonly isWhole?: boolean;
  /** Log entries a second. */
  readonly writes: number;
  readonly sizeBytes: number;
}

export interface ClusterLoad {
  /** That run. */
  readonly members: readonly NodeId[];
  readonly replicationFactor: number;
  /** The share of time in which a member's event loop works; who is missing leads nothing, and has time. */
  readonly busy: ReadonlyMap<NodeId, number>;
  readonly partitions: readonly PartitionLoad[];
  /** Of each member, for all that it holds; not above 0: there is none. */
  readonly quotaBytes: number;
}

export interface GrowthStep {
  readonly kind: 'split' | 'merge';
  readonly from: number;
  readonly to: number;
}

/** Undefined: it is well as it is. */
export function nextGrowth(load: ClusterLoad): GrowthStep | undefined {
  return split(load) ?? merge(load);
}

/** Of its quota a member keeps so much free for what is written while keys move. */
const FREE_SHARE = 0.1;

/** What moves is in both partitions until history is compacted: a member that has no room for it would raise an alarm. */
function hasRoom({ partitions, quotaBytes }: ClusterLoad, to: PartitionLoad, bytes: number): boolean {
  const heldBy = (id: NodeId): number =>
    partitions.reduce((sum, { voters, sizeBytes }) => sum + (voters.includes(id) ? sizeBytes : 0), 0);
  return quotaBytes <= 0 || to.voters.every((id) => heldBy(id) + bytes <= (1 - FREE_SHARE) * quotaBytes);
}

const busyOf = ({ busy }: ClusterLoad, id: NodeId): number => busy.get(id) ?? 0;

function split(load: ClusterLoad): GrowthStep | undefined {
  const { partitions, members, replicationFactor } = load;
  // A member that has just joined has no replica yet, but is about to get one of everything.
  if (members.length <= replicationFactor) return undefined;
  const full = partitions
    .filter((p) => p.slots > 1 && p.isWhole !== true && (isBusy(load, p) || p.sizeBytes >= limits.partitionSplitBytes))
    .filter((p) => members.some((id) => !p.voters.includes(id) && busyOf(load, id) <= busyOf(load, p.leader) / 2))
    .sort((a, b) => busyOf(load, b.leader) - busyOf(load, a.leader) || b.writes - a.writes);
  const [from] = full;
  if (from === undefined) return undefined;
  const to = partitions
    .filter((p) => p.slots === 0 && p.voters.every((id) => members.includes(id)))
    .filter((p) => hasRoom(load, p, from.sizeBytes / 2))
    .map((p) => ({ number: p.number, busy: p.voters.reduce((sum, id) => sum + busyOf(load, id), 0) }))
    .sort((a, b) => a.busy - b.busy || a.number - b.number)[0];
  return to && { kind: 'split', from: from.number, to: to.number };
}

/** Of what a busy leader does, this partition is the greater part. */
function isBusy(load: ClusterLoad, { leader, writes }: PartitionLoad): boolean {
  if (busyOf(load, leader) < limits.partitionSplitBusy || writes < limits.partitionSplitWrites) return false;
  return load.partitions.every((other) => other.leader !== leader || other.writes <= writes);
}

/** The two that have least to do, if together that is next to nothing. */
function merge(load: ClusterLoad): GrowthStep | undefined {
  const [least, next] = load.partitions
    .filter((p) => p.slots > 0)
    .sort((a, b) => a.writes - b.writes || b.number - a.number);
  if (least === undefined || next === undefined) return undefined;
  const isLittle =
    least.writes + next.writes <= limits.partitionMergeWrites &&
    least.sizeBytes + next.sizeBytes <= limits.partitionSplitBytes / 8;
  return isLittle && hasRoom(load, next, least.sizeBytes)
    ? { kind: 'merge', from: least.number, to: next.number }
    : undefined;
}
