// Decides when a cluster with `--partitions auto` moves keys between its partitions (docs/design/partitions.md). Pure, so
// it can be tested against a model.
//
// The planner chooses a number of partitions and makes them equal. Replica placement gives each member equally many, so
// the members become equal too. A follower writes everything that its leader writes, so partitions share members only
// when the data needs it.
//
// A steady cluster comes to rest: each move reduces the differences between the partitions, no move for load creates
// the need for one for space, and a merge leaves room for twice the data.

import { limits } from '../../limits.js';
import { Fill } from '../space/space-rule.js';
import {
  afterMove,
  type ClusterLoad,
  fullestOf,
  type Goal,
  haveSpace,
  movableBytes,
  nominalQuota,
  ownersOf,
  type PartitionLoad,
  sumOf,
} from './cluster-load.js';
import type { Portion } from './slot-cuts.js';

// Fractions of a member's quota.
/** Data is spread over more partitions once it would fill a member this far. */
const SPREAD_SHARE = 0.6;
/** A merge fills no member further than this, unless every member holds all data anyway. */
const MERGE_SHARE = 0.7;

/** Until space is urgent, history counts only up to this fraction of the current keys, because compaction removes it. */
const HISTORY_SHARE_MAX = 0.5;
/** Fewer partitions are preferred if their members store at most this much more than with the best number. */
const EXCESS_SHARE_MAX = 0.12;
/** Moves for space must take this fraction off the fullest member. */
const GAIN_SHARE_MIN = 0.03;
/** Partitions count as equal if they differ by at most this fraction of their mean. */
const UNEVEN_SHARE: Readonly<Record<Goal, number>> = { space: 0.12, load: 0.3 };

/** Moves a portion of the bytes or writes of `from`: to a partition without slots (`split`), or to one with slots. */
export interface Transfer {
  readonly kind: 'split' | 'rebalance';
  readonly goal: Goal;
  readonly from: number;
  readonly to: number;
  readonly portion: Portion;
}

export interface Merge {
  readonly kind: 'merge';
  readonly from: number;
  readonly to: number;
}

export type GrowthStep = Transfer | Merge;

/** Returns the next step, or undefined if none is needed. */
export function nextGrowth(load: ClusterLoad): GrowthStep | undefined {
  if (load.hasSpaceAlarm) return forSpace(load);
  return forSpace(load) ?? forLoad(load) ?? merge(load);
}

// ---- how many partitions ----

const countsUpTo = (first: number, last: number): number[] =>
  Array.from({ length: Math.max(1, last - first + 1) }, (_, i) => first + i);

/** The fraction of all data that the fullest member stores if it is divided into `count` equal partitions. */
const memberShare = (load: ClusterLoad, count: number): number => load.replicasPerMember(count) / count;

/** The most partitions that each have their own members. */
export function separateCount(load: ClusterLoad): number {
  let count = 1;
  while (count < load.partitionsMax && load.replicasPerMember(count + 1) <= limits.partitionSplitReplicasPerMemberMax)
    count++;
  return count;
}

/** The fewest partitions, from `least` on, whose members store at most `excess` more than with the best number. */
function denseCount(load: ClusterLoad, least: number, excess: number): number {
  const counts = countsUpTo(least, load.partitionsMax);
  const best = Math.min(...counts.map((count) => memberShare(load, count)));
  return counts.find((count) => memberShare(load, count) <= (1 + excess) * best) as number;
}

/** The number of partitions for data of this size. */
function countForBytes(load: ClusterLoad, bytes: number): number {
  const suffices = (count: number): boolean => bytes * memberShare(load, count) < SPREAD_SHARE * nominalQuota(load);
  return [1, separateCount(load)].find(suffices) ?? denseCount(load, separateCount(load), EXCESS_SHARE_MAX);
}

// ---- making partitions equal ----

/** A partition's bytes or writes now, the part that can move, and what it should have. */
interface Weighed {
  readonly partition: PartitionLoad | undefined;
  readonly weight: number;
  readonly movable: number;
  readonly target: number;
}

/**
 * Divides the total evenly over `count` partitions, except that each keeps what cannot move. An entry without a
 * partition stands for one that has no slots yet.
 */
function evenShares(load: ClusterLoad, goal: Goal, count: number): { shares: Weighed[]; level: number } {
  const owners = ownersOf(load);
  const parts = countsUpTo(1, Math.max(count, owners.length)).map((_, i) => {
    const partition = owners[i];
    if (partition === undefined) return { partition, weight: 0, movable: 0 };
    const { countedBytes, liveBytes, writes, slots, pausedFor } = partition;
    const [weight, movable] = goal === 'space' ? [countedBytes, liveBytes] : [writes, writes];
    return { partition, weight, movable: slots === 1 || pausedFor?.includes(goal) ? 0 : movable };
  });
  let [total, left] = [sumOf(parts, ({ weight }) => weight), parts.length];
  for (const fixed of parts.map(({ weight, movable }) => weight - movable).sort((a, b) => b - a))
    if (left > 1 && fixed > total / left) [total, left] = [total - fixed, left - 1];
  const level = total / left;
  return { level, shares: parts.map((part) => ({ ...part, target: Math.max(level, part.weight - part.movable) })) };
}

/**
 * The largest move towards `count` equal partitions. `limit` is the most that may move between two partitions, in the
 * unit of the goal.
 */
function largestTransfer(
  load: ClusterLoad,
  goal: Goal,
  count: number,
  limit: (from: PartitionLoad, to: PartitionLoad) => number,
): Transfer | undefined {
  const { shares, level } = evenShares(load, goal, count);
  const tolerance = UNEVEN_SHARE[goal] * level;
  const targets = shares.slice(0, ownersOf(load).length + 1).flatMap((share) => {
    const partitions = share.partition === undefined ? splitTargets(load) : [share.partition];
    return partitions.filter((to) => isRunning(load, to)).map((to) => ({ ...share, to }));
  });
  let [best, most]: [Transfer | undefined, number] = [undefined, tolerance / 4];
  for (const { partition: from, weight, movable, target } of shares) {
    if (from === undefined || weight <= target) continue;
    for (const { to, ...other } of targets) {
      const gap = weight - other.weight;
      const amount = gap > tolerance ? Math.min(weight - target, other.target - other.weight, limit(from, to)) : 0;
      // A partition that is large by its history has little to give, but its future writes move too.
      if (amount <= most && !(best === undefined && amount > 0 && amount > 0.99 * movable)) continue;
      const kind = to.slots === 0 ? 'split' : 'rebalance';
      // A move of the whole gap would only exchange the roles. An uneven split is still better than none.
      const margin = (kind === 'split' ? 0.2 : 0.5) * amount;
      const upper = Math.min(gap - margin, limit(from, to));
      const portion = { least: margin / movable, best: amount / movable, most: Math.max(amount, upper) / movable };
      [best, most] = [{ kind, goal, from: from.number, to: to.number, portion }, amount];
    }
  }
  return best;
}

const isRunning = ({ members }: ClusterLoad, { voters }: PartitionLoad): boolean =>
  voters.every((id) => members.includes(id));

/** The partitions without slots. Those whose members have the fewest partitions with slots come first. */
export function splitTargets(load: ClusterLoad): PartitionLoad[] {
  const shared = ({ voters }: PartitionLoad): number =>
    sumOf(ownersOf(load), (owner) => owner.voters.filter((id) => voters.includes(id)).length);
  return load.partitions
    .filter((p) => p.slots === 0 && p.isRegional !== true && isRunning(load, p))
    .sort((a, b) => shared(a) - shared(b) || a.number - b.number);
}

// ---- space ----

/** Once space is urgent, history counts in full, and a small gain is worth a move. */
const isUrgent = (load: ClusterLoad): boolean =>
  load.quotaBytes > 0 && fullestOf(load) >= (load.hasSpaceAlarm ? SPREAD_SHARE : Fill.urgent) * load.quotaBytes;

/** How far a move may fill a member's quota. During NOSPACE nothing is lost if one exceeds it for a while. */
function fillMax(load: ClusterLoad): number {
  if (load.hasSpaceAlarm) return Number.POSITIVE_INFINITY;
  return isUrgent(load) ? Fill.max : Fill.normal;
}

/** Whether every member that the change from `before` to `after` fills still has space. */
export const fits = (before: ClusterLoad, after: ClusterLoad): boolean => haveSpace(before, after, fillMax(before));

function forSpace(load: ClusterLoad): Transfer | undefined {
  // With so few members, each holds every partition, or soon will if it has just joined.
  if (load.members.length <= load.replicationFactor) return undefined;
  const [owners, fullest, quota] = [ownersOf(load), fullestOf(load), nominalQuota(load)];
  const counted = sumOf(owners, ({ countedBytes }) => countedBytes);
  const isDue = isUrgent(load) || load.continues === 'space';
  const bytes = isDue ? counted : Math.min(counted, (1 + HISTORY_SHARE_MAX) * sumOf(owners, (p) => p.liveBytes));
  if (bytes < SPREAD_SHARE * quota) return undefined;
  let count = Math.max(owners.length, countForBytes(load, bytes));
  if (!isDue && count === owners.length && (fullest * bytes) / counted < SPREAD_SHARE * quota) return undefined;
  const fullestWith = (partitions: number): number => {
    const targets = evenShares(load, 'space', partitions).shares.map(({ target }) => target);
    return sumOf(targets.sort((a, b) => b - a).slice(0, load.replicasPerMember(partitions)), (target) => target);
  };
  if (isUrgent(load) && fullestWith(count) >= Fill.normal * quota) count = denseCount(load, count, GAIN_SHARE_MIN);
  if (fullestWith(count) > (1 - GAIN_SHARE_MIN) * fullest) return undefined;
  const fill = fillMax(load);
  return largestTransfer(load, 'space', count, (from, to) => movableBytes(load, from, to, fill));
}

/** Whether the data would nearly fill one member, but no member has all of it. */
export const isSpread = (quota: Pick<ClusterLoad, 'quotaBytes'>, totalBytes: number, fullestBytes: number): boolean =>
  totalBytes >= SPREAD_SHARE * nominalQuota(quota) && fullestBytes <= (1 - GAIN_SHARE_MIN) * totalBytes;

// ---- load ----

/** Whether the leader is busy, and this partition has the highest write rate among those that it leads. */
export function isBusy(load: ClusterLoad, { leader, writes }: PartitionLoad): boolean {
  if ((load.busy.get(leader) ?? 0) < limits.partitionSplitBusy || writes < limits.partitionSplitWrites) return false;
  return load.partitions.every((other) => other.leader !== leader || other.writes <= writes);
}

/** Whether a move for load may change the sizes from `before` to `after`. A move for space must not undo it. */
export const maySpreadLoad = (before: ClusterLoad, after: ClusterLoad): boolean =>
  fits(before, after) && forSpace({ ...after, continues: undefined })?.kind !== 'rebalance';

function forLoad(load: ClusterLoad): Transfer | undefined {
  if (load.members.length <= load.replicationFactor) return undefined;
  const owners = ownersOf(load);
  const needsRelief = owners.some((p) => isBusy(load, p) && p.slots > 1 && !p.pausedFor?.includes('load'));
  if (!needsRelief && load.continues !== 'load') return undefined;
  // Aiming at the next power of two moves fewer keys than adding one partition at a time.
  const doubled = Math.min(separateCount(load), 2 ** (Math.floor(Math.log2(owners.length)) + 1));
  return largestTransfer(load, 'load', needsRelief ? doubled : owners.length, (from, to) =>
    from.writes >= limits.partitionSplitWrites && (to.slots > 0 || isBusy(load, from)) ? Number.POSITIVE_INFINITY : 0,
  );
}

// ---- merges ----

/** Merges two partitions that the data does not need, if partitions share members or if the two are nearly idle. */
function merge(load: ClusterLoad): Merge | undefined {
  const owners = ownersOf(load);
  // A member that is down may return, and the partitions would pay again.
  if (owners.length < 2 || load.isAnyMemberDown) return undefined;
  const quota = nominalQuota(load);
  const bytes = sumOf(owners, ({ countedBytes }) => countedBytes);
  const needed = countForBytes(load, 2 * bytes);
  const isEverywhere = load.members.length <= load.replicationFactor;
  if (!isEverywhere && (owners.length <= needed || bytes * memberShare(load, needed) > MERGE_SHARE * quota))
    return undefined;
  const sharesMembers = isEverywhere || owners.length > separateCount(load);
  const cost = (from: PartitionLoad, to: PartitionLoad): number =>
    (from.writes + to.writes) / (1 + sumOf(owners, (p) => p.writes)) + (from.liveBytes + to.liveBytes) / (1 + bytes);
  const [first] = owners
    .flatMap((from) => owners.map((to) => ({ from, to })))
    .filter(({ from, to }) => (from.liveBytes - to.liveBytes || to.number - from.number) < 0)
    .filter(({ from, to }) => sharesMembers || from.writes + to.writes <= limits.partitionMergeWrites)
    .sort((a, b) => cost(a.from, a.to) - cost(b.from, b.to))
    .filter(({ from, to }) => haveSpace(load, afterMove(load, from.number, to.number, from.liveBytes), MERGE_SHARE));
  return first && { kind: 'merge', from: first.from.number, to: first.to.number };
}
