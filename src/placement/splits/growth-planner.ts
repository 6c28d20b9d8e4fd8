// Decides when a cluster with `--partitions auto` splits a partition or merges two. Pure, so it can be tested with a
// table of cases.
//
// A follower writes everything that its leader writes, so two partitions on the same members cost more than one. A
// split for load therefore needs enough members to give each partition its own. Any split needs some member outside the
// partition with at most half of the leader's load.

import { limits } from '../../limits.js';
import type { NodeId } from '../../raft/raft-types.js';

export interface PartitionLoad {
  readonly number: number;
  /** Number of hash slots that the partition owns. 0: it owns no keys and is idle, unless it is regional. */
  readonly slots: number;
  /** It is dedicated to the prefixes of placement rules, and never gets slots. */
  readonly isRegional?: boolean;
  readonly leader: NodeId;
  readonly voters: readonly NodeId[];
  /** Neither a split nor a derived routing rule would divide its load. */
  readonly isWhole?: boolean;
  /** Log entries per second. */
  readonly writes: number;
  readonly sizeBytes: number;
}

export interface ClusterLoad {
  /** The members that are running. */
  readonly members: readonly NodeId[];
  readonly replicationFactor: number;
  /** Event-loop utilization by member. A member without an entry leads no partition and counts as idle. */
  readonly busy: ReadonlyMap<NodeId, number>;
  readonly partitions: readonly PartitionLoad[];
  /** Storage quota per member, across all its replicas. 0 or less: no quota. */
  readonly quotaBytes: number;
}

export interface GrowthStep {
  readonly kind: 'split' | 'merge';
  readonly from: number;
  readonly to: number;
}

/** Returns the next split or merge, or undefined if none is needed. */
export function nextGrowth(load: ClusterLoad): GrowthStep | undefined {
  return split(load) ?? merge(load);
}

/** Fraction of the quota that a member keeps free for writes during a key move. */
const FREE_SHARE = 0.1;

/**
 * Moved keys occupy both partitions until compaction. A member without space for that would raise the NOSPACE alarm.
 */
function hasSpace({ partitions, quotaBytes }: ClusterLoad, to: PartitionLoad, bytes: number): boolean {
  const heldBy = (id: NodeId): number =>
    partitions.reduce((sum, { voters, sizeBytes }) => sum + (voters.includes(id) ? sizeBytes : 0), 0);
  return quotaBytes <= 0 || to.voters.every((id) => heldBy(id) + bytes <= (1 - FREE_SHARE) * quotaBytes);
}

/** Whether each other partition with slots has space for `bytes` of `from`, all of which a new rule may move to it. */
export const canSpread = (load: ClusterLoad, from: PartitionLoad, bytes: number): boolean =>
  load.partitions.every((p) => p === from || p.slots === 0 || hasSpace(load, p, bytes));

/** Whether some member lacks the space for two moves of all of `from`, which is the most that one decision causes. */
export const isNearQuota = (load: ClusterLoad, from: PartitionLoad): boolean =>
  !hasSpace(load, { ...from, voters: load.members }, 2 * from.sizeBytes);

export const isLarge = ({ sizeBytes }: PartitionLoad): boolean => sizeBytes >= limits.partitionSplitBytes;

const busyOf = ({ busy }: ClusterLoad, id: NodeId): number => busy.get(id) ?? 0;

function split(load: ClusterLoad): GrowthStep | undefined {
  const { partitions, members, replicationFactor } = load;
  // With so few members, each holds every partition, or soon will if it has just joined.
  if (members.length <= replicationFactor) return undefined;
  const full = partitions
    .filter((p) => p.slots > 1 && p.isWhole !== true && (splitsForLoad(load, p) || isLarge(p)))
    .filter((p) => members.some((id) => !p.voters.includes(id) && busyOf(load, id) <= busyOf(load, p.leader) / 2))
    .sort((a, b) => busyOf(load, b.leader) - busyOf(load, a.leader) || b.writes - a.writes);
  const [from] = full;
  return from && splitOf(load, from, from.sizeBytes / 2);
}

/** A split of `from` into the empty partition on the least loaded members; undefined if none has space for `bytes`. */
export function splitOf(load: ClusterLoad, from: PartitionLoad, bytes: number): GrowthStep | undefined {
  const { partitions, members } = load;
  const to = partitions
    .filter((p) => p.slots === 0 && p.isRegional !== true && p.voters.every((id) => members.includes(id)))
    .filter((p) => hasSpace(load, p, bytes))
    .map((p) => ({ number: p.number, busy: p.voters.reduce((sum, id) => sum + busyOf(load, id), 0) }))
    .sort((a, b) => a.busy - b.busy || a.number - b.number)[0];
  return to && { kind: 'split', from: from.number, to: to.number };
}

/** Whether the cluster has enough members for one more partition to raise its throughput. */
export function hasMembersToSplit({ partitions, members, replicationFactor }: ClusterLoad): boolean {
  const replicas = (partitions.filter(({ slots }) => slots > 0).length + 1) * replicationFactor;
  return replicas <= limits.partitionSplitReplicasPerMemberMax * members.length;
}

/** Whether a split would pay, the leader is busy, and this partition has the highest write rate among those it leads. */
export function splitsForLoad(load: ClusterLoad, { leader, writes }: PartitionLoad): boolean {
  if (!hasMembersToSplit(load)) return false;
  if (busyOf(load, leader) < limits.partitionSplitBusy || writes < limits.partitionSplitWrites) return false;
  return load.partitions.every((other) => other.leader !== leader || other.writes <= writes);
}

/** Merges the two partitions with the lowest write rates if together they are small and nearly idle. */
function merge(load: ClusterLoad): GrowthStep | undefined {
  const [least, next] = load.partitions
    .filter((p) => p.slots > 0)
    .sort((a, b) => a.writes - b.writes || b.number - a.number);
  if (least === undefined || next === undefined) return undefined;
  const isSmall =
    least.writes + next.writes <= limits.partitionMergeWrites &&
    least.sizeBytes + next.sizeBytes <= limits.partitionSplitBytes / 8;
  return isSmall && hasSpace(load, next, least.sizeBytes)
    ? { kind: 'merge', from: least.number, to: next.number }
    : undefined;
}
