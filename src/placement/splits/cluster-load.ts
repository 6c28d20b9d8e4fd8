// What the growth planner knows about a cluster, and how much each member stores before and after a key move.

import { limits } from '../../limits.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { PartitionSize } from '../replicas/partition-status.js';
import { bytesLeft, type MemberSpace, moveShortage, type StoredSize } from '../space/space-rule.js';

/** What a key move evens out: the stored bytes, or the writes. */
export type Goal = 'space' | 'load';

export interface PartitionLoad extends PartitionSize {
  readonly number: number;
  /** Number of hash slots that the partition owns. 0: it owns no keys and is idle, unless it is regional. */
  readonly slots: number;
  /** It is dedicated to the prefixes of placement rules, and never gets slots. */
  readonly isRegional?: boolean;
  readonly leader: NodeId;
  /** For a partition without a group, the members that would found it. */
  readonly voters: readonly NodeId[];
  /** The goals for which it recently could not give keys away. */
  readonly pausedFor?: readonly Goal[];
  /** Log entries per second. */
  readonly writes: number;
}

export interface ClusterLoad {
  /** The members that are running. */
  readonly members: readonly NodeId[];
  readonly isAnyMemberDown: boolean;
  readonly replicationFactor: number;
  /** Event-loop utilization by member. A member without an entry leads no partition and counts as idle. */
  readonly busy: ReadonlyMap<NodeId, number>;
  readonly partitions: readonly PartitionLoad[];
  /** How many partitions can own slots. */
  readonly partitionsMax: number;
  /** The most replicas that one running member would hold if there were `count` partitions. */
  replicasPerMember(count: number): number;
  /** The smallest quota among the members that store keys. 0 or less: they have none. */
  readonly quotaBytes: number;
  /** A member without an entry has `quotaBytes`. */
  readonly spaces?: ReadonlyMap<NodeId, MemberSpace> | undefined;
  readonly hasSpaceAlarm: boolean;
  /** The goal of the last key move, until a sample calls for no further one. */
  readonly continues?: Goal | undefined;
}

export const sumOf = <T>(items: readonly T[], value: (item: T) => number): number =>
  items.reduce((sum, item) => sum + value(item), 0);

export const ownersOf = ({ partitions }: ClusterLoad): PartitionLoad[] => partitions.filter(({ slots }) => slots > 0);

/** A cluster without a quota spreads its data like one with the default quota. */
export const nominalQuota = ({ quotaBytes }: Pick<ClusterLoad, 'quotaBytes'>): number =>
  quotaBytes > 0 ? quotaBytes : limits.quotaBytesDefault;

const spaceOf = ({ spaces, quotaBytes }: ClusterLoad, id: NodeId): MemberSpace => spaces?.get(id) ?? { quotaBytes };

const storedBy = ({ partitions }: ClusterLoad, id: NodeId, value: (partition: PartitionLoad) => number): number =>
  sumOf(partitions, (partition) => (partition.voters.includes(id) ? value(partition) : 0));

/** How many more bytes of copies the member exempts from its quota. Negative if it already counts some. */
function exemptBytesLeft(load: ClusterLoad, id: NodeId): number {
  const { quotaBytes } = spaceOf(load, id);
  const exempt = quotaBytes > 0 ? limits.movedCopiesQuotasMax * quotaBytes : Number.POSITIVE_INFINITY;
  return exempt - storedBy(load, id, ({ copiesBytes }) => copiesBytes);
}

/** The bytes that count against the member's quota. */
const heldBy = (load: ClusterLoad, id: NodeId): number =>
  storedBy(load, id, ({ countedBytes }) => countedBytes) + Math.max(0, -exemptBytesLeft(load, id));

/** The bytes that count against the quota of the fullest member, scaled to `load.quotaBytes`. */
export function fullestOf(load: ClusterLoad): number {
  const holders = new Set(load.partitions.flatMap(({ voters }) => voters));
  const scaleOf = (id: NodeId): number => nominalQuota(load) / nominalQuota(spaceOf(load, id));
  return Math.max(0, ...[...holders].map((id) => heldBy(load, id) * scaleOf(id)));
}

/** What the member stores. Copies that it does not exempt from its quota count like keys. */
function sizeAt(load: ClusterLoad, id: NodeId): StoredSize {
  const countedBytes = heldBy(load, id);
  return { countedBytes, copiesBytes: storedBy(load, id, (p) => p.countedBytes + p.copiesBytes) - countedBytes };
}

/** The most bytes that may move between two partitions if no member is to exceed the fraction `fill` of its quota. */
export function movableBytes(load: ClusterLoad, from: PartitionLoad, to: PartitionLoad, fill: number): number {
  const rooms = to.voters.map((id) => {
    const { quota, disk } = bytesLeft(spaceOf(load, id), sizeAt(load, id), fill);
    return from.voters.includes(id) ? disk : Math.min(quota, disk);
  });
  return Math.min(...rooms, ...from.voters.map((id) => exemptBytesLeft(load, id)));
}

/** Whether all members have space for the change from `before` to `after`. */
export const haveSpace = (before: ClusterLoad, after: ClusterLoad, fill: number): boolean =>
  before.members.every((id) => !moveShortage(id, spaceOf(before, id), sizeAt(before, id), sizeAt(after, id), fill));

/** The sizes after keys of `bytes` have moved. The target counts as an owner of slots. */
export function afterMove(load: ClusterLoad, from: number, to: number, bytes: number): ClusterLoad {
  const changed = (p: PartitionLoad, by: number): PartitionLoad => ({
    ...p,
    slots: Math.max(1, p.slots),
    countedBytes: p.countedBytes + by,
    liveBytes: p.liveBytes + by,
    copiesBytes: p.copiesBytes + Math.max(0, -by),
  });
  const partitions = load.partitions.map((p) =>
    p.number === from ? changed(p, -bytes) : p.number === to ? changed(p, bytes) : p,
  );
  return { ...load, partitions };
}
