// What the growth planner knows about a cluster, and how much each member stores before and after a key move.

import { limits } from '../../limits.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { PartitionSize } from '../replicas/partition-status.js';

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
  /** Storage quota per member, across all its replicas. 0 or less: no quota. */
  readonly quotaBytes: number;
  /** Whether all members exempt the copies of moved keys from their quota. */
  readonly exemptsCopies: boolean;
  readonly hasSpaceAlarm: boolean;
  /** The goal of the last key move, until a sample calls for no further one. */
  readonly continues?: Goal | undefined;
}

export type StoredPartition = PartitionSize & Pick<PartitionLoad, 'voters'>;

/** The part of the load that determines how full the members are. */
export interface StoredData extends Pick<ClusterLoad, 'quotaBytes' | 'exemptsCopies'> {
  readonly partitions: readonly StoredPartition[];
}

/** NOSPACE is disarmed if all members are below this fraction of the quota, and urgent moves fill no member further. */
export const DISARM_SHARE = 0.97;

export const sumOf = <T>(items: readonly T[], value: (item: T) => number): number =>
  items.reduce((sum, item) => sum + value(item), 0);

export const ownersOf = ({ partitions }: ClusterLoad): PartitionLoad[] => partitions.filter(({ slots }) => slots > 0);

/** A cluster without a quota spreads its data like one with the default quota. */
export const nominalQuota = ({ quotaBytes }: Pick<ClusterLoad, 'quotaBytes'>): number =>
  quotaBytes > 0 ? quotaBytes : limits.quotaBytesDefault;

const storedBy = ({ partitions }: StoredData, id: NodeId, value: (partition: StoredPartition) => number): number =>
  sumOf(partitions, (partition) => (partition.voters.includes(id) ? value(partition) : 0));

/** How many more bytes of copies the member exempts from its quota. Negative if it already counts some. */
export function exemptBytesLeft(load: StoredData, id: NodeId): number {
  const exempt = load.quotaBytes > 0 ? limits.movedCopiesQuotasMax * load.quotaBytes : Number.POSITIVE_INFINITY;
  return (load.exemptsCopies ? exempt : 0) - storedBy(load, id, ({ copiesBytes }) => copiesBytes);
}

/** The bytes that count against the member's quota. */
export const heldBy = (load: StoredData, id: NodeId): number =>
  storedBy(load, id, ({ countedBytes }) => countedBytes) + Math.max(0, -exemptBytesLeft(load, id));

/** The bytes that count against the quota of the fullest member. */
export function fullestOf(load: StoredData): number {
  const holders = new Set(load.partitions.flatMap(({ voters }) => voters));
  return Math.max(0, ...[...holders].map((id) => heldBy(load, id)));
}

export const fitsQuota = (load: StoredData): boolean =>
  load.quotaBytes <= 0 || fullestOf(load) <= DISARM_SHARE * load.quotaBytes;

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
