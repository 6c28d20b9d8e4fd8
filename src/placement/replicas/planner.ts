// Plans the next change of the placement table. The target is where replicas should be, the table is what has been
// decided so far, and the groups' configurations are where replicas are now. Pure, so a new driver continues where the
// last one stopped.

import type { PartitionReplicasInit, PlacementInit } from '../../../proto/gen/placement.js';
import { getOrAdd } from '../../collections.js';
import { limits } from '../../limits.js';
import { mayHold } from '../../mvcc/tables/region-checks.js';
import type { PlacementView } from '../../mvcc/tables/registry.js';
import { isJoint, sortedIds } from '../../raft/conf-change.js';
import type { ConfState, NodeId } from '../../raft/raft-types.js';
import { Ring } from './ring.js';

/** A member that may hold replicas. */
export interface PlaceState extends Place {
  /** Down for longer than the grace period. Its replicas move to other members if there are any. */
  readonly down: boolean;
}

export interface PartitionState {
  readonly number: number;
  readonly conf: ConfState;
}

export interface PlannerView {
  readonly table: Pick<PlacementView, 'replicationFactor' | 'voters' | 'pinned'> &
    Partial<Pick<PlacementView, 'regions'>>;
  readonly places: readonly PlaceState[];
  /** Members that can be relied on to vote: all that are not down, including those being removed. */
  readonly present: ReadonlySet<NodeId>;
  readonly partitions: readonly PartitionState[];
  /** Partitions that own keys; the others carry no load. Undefined: all are weighted equally. */
  readonly owners?: readonly number[] | undefined;
  /** Used if the table has no replication factor yet. */
  readonly replicationFactor: number;
  readonly avoid?: (partition: number, member: NodeId) => boolean;
  readonly fills?: TargetOptions['fills'];
}

/** Whether a group's configuration matches its voters in the placement table. */
export function isSettled(conf: ConfState, voters: readonly NodeId[]): boolean {
  return !isJoint(conf) && conf.voters.length === voters.length && voters.every((id) => conf.voters.includes(id));
}

/** The members that may be chosen. Down members are included only as needed to reach the replication factor. */
export function eligible(places: readonly PlaceState[], replicationFactor: number): readonly PlaceState[] {
  const up = places.filter((p) => !p.down);
  const shortfall = Math.min(replicationFactor, places.length) - up.length;
  return shortfall > 0 ? [...up, ...places.filter((p) => p.down).slice(0, shortfall)] : up;
}

/** The target voters of all partitions. One that placement rules restrict is planned among the members of its regions (L1). */
export function targetsOf(view: PlannerView, replicationFactor: number): Map<number, NodeId[]> {
  const { table, partitions } = view;
  const free = partitions.filter(({ number }) => table.regions?.has(number) !== true);
  const targets = targetsAmong({ ...view, partitions: free }, replicationFactor);
  for (const partition of partitions) {
    const { number, conf } = partition;
    const restriction = table.regions?.get(number);
    if (restriction === undefined) continue;
    const places = view.places.filter(({ region }) => mayHold(restriction, region));
    const target = targetsAmong({ ...view, places, partitions: [partition] }, replicationFactor).get(number) ?? [];
    const leaders = eligible(places, replicationFactor).filter(({ region }) => region === restriction.leaderRegion);
    // Without a member in the regions, the replicas stay where they are.
    targets.set(
      number,
      target.length === 0 ? [...(table.voters.get(number) ?? conf.voters)] : withOneOf(leaders, target),
    );
  }
  return targets;
}

/** Makes one of `leaders` a voter. Spreading over regions does not, if there are fewer voters than regions. */
function withOneOf(leaders: readonly Place[], voters: NodeId[]): NodeId[] {
  const [first] = leaders;
  if (first === undefined || leaders.some(({ id }) => voters.includes(id))) return voters;
  return [first.id, ...voters.slice(1)].sort((a, b) => (a < b ? -1 : 1));
}

function targetsAmong(view: PlannerView, replicationFactor: number): Map<number, NodeId[]> {
  const { places, partitions, table, avoid, owners, fills } = view;
  const all: TargetOptions = {
    places: eligible(places, replicationFactor),
    partitions: partitions.map((p) => p.number),
    replicationFactor,
    pinned: table.pinned,
    fills,
    current: new Map(partitions.map(({ number, conf }) => [number, table.voters.get(number) ?? conf.voters])),
    ...(avoid === undefined ? {} : { avoid }),
  };
  const owning = all.partitions.filter((number) => owners?.includes(number) !== false);
  const first = targetOf({ ...all, partitions: owning });
  if (owning.length === partitions.length) return first;
  // Then place the empty partitions so that they even out the remaining imbalance.
  const current = new Map([...all.current, ...first]);
  return targetOf({ ...all, current, pinned: new Set([...table.pinned, ...owning]) });
}

/** The next change of the placement table, or undefined if there is nothing to do now. */
export function nextPlacement(view: PlannerView): PlacementInit | undefined {
  const { table, partitions, places } = view;
  if (places.length === 0) return undefined;
  if (table.replicationFactor === 0) return { replicationFactor: view.replicationFactor, partitions: [] };
  const targets = targetsOf(view, table.replicationFactor);
  const undecided = partitions.filter(({ number }) => !table.voters.has(number));
  if (undecided.length > 0) {
    return { partitions: undecided.map(({ number }) => ({ partition: number, voters: targets.get(number) ?? [] })) };
  }
  const revisions = partitions.flatMap((p) => revised(p, view));
  if (revisions.length > 0) return { partitions: revisions };
  const moving = partitions.filter(({ number, conf }) => !isSettled(conf, table.voters.get(number) ?? []));
  const may = new Set(places.filter((p) => !p.down).map((p) => p.id));
  const due = partitions
    .filter((p) => !moving.includes(p))
    .map(({ number }) => ({ number, from: table.voters.get(number) ?? [], to: targets.get(number) ?? [] }))
    .filter(({ from, to }) => !sameSet(from, to))
    // Under-replicated partitions first.
    .sort((a, b) => missing(b.from, may) - missing(a.from, may) || a.number - b.number)
    .slice(0, Math.max(0, limits.replicaMovesMax - moving.length));
  if (due.length === 0) return undefined;
  return { partitions: due.map(({ number, from, to }) => ({ partition: number, voters: oneStep(from, to, may) })) };
}

/**
 * Revises a partition's planned voters if the plan can no longer be carried out. An incoming member that has since been
 * removed is dropped. If too few of the planned voters are up for a quorum, the current voters that are up stay. The
 * next round plans from there.
 */
function revised({ number, conf }: PartitionState, view: PlannerView): PartitionReplicasInit[] {
  const { table, places, present, avoid } = view;
  const voters = table.voters.get(number) ?? [];
  if (isJoint(conf) || isSettled(conf, voters)) return [];
  // L1: the partition's regions have changed since the plan was made, and its leader refuses the incoming member.
  const isOutside = ({ id, region }: Place): boolean =>
    voters.includes(id) && !conf.voters.includes(id) && !mayHold(table.regions?.get(number), region);
  if (places.some(isOutside)) return [{ partition: number, voters: [...conf.voters] }];
  // The vote of a dead member protects nothing, so its removal does not wait for a replacement that is unavailable too
  // (M2).
  const remaining = conf.voters.filter((id) => present.has(id) || places.some((p) => p.id === id));
  const awaitsAbsent = voters.some((id) => !conf.voters.includes(id) && avoid?.(number, id) === true);
  if (awaitsAbsent && remaining.length < conf.voters.length && remaining.length > conf.voters.length / 2)
    return [{ partition: number, voters: remaining }];
  const hasQuorum = voters.filter((id) => present.has(id)).length > voters.length / 2;
  const left = hasQuorum
    ? voters.filter((id) => places.some((p) => p.id === id) || conf.voters.includes(id))
    : conf.voters.filter((id) => present.has(id));
  const next = left.length > 0 ? left : [...conf.voters];
  return sameSet(next, voters) ? [] : [{ partition: number, voters: next }];
}

const sameSet = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((id) => b.includes(id));
const missing = (ids: readonly NodeId[], may: ReadonlySet<NodeId>): number => ids.filter((id) => !may.has(id)).length;

/** One step from `from` towards `to`: adds, removes or replaces a single replica. */
export function oneStep(from: readonly NodeId[], to: readonly NodeId[], may: ReadonlySet<NodeId>): NodeId[] {
  const added = to.find((id) => !from.includes(id));
  const surplus = from.filter((id) => !to.includes(id));
  const removed = surplus.find((id) => !may.has(id)) ?? surplus[0];
  const next = from.filter((id) => id !== removed);
  return added === undefined ? next : [...next, added].sort((a, b) => (a < b ? -1 : 1));
}

export interface Place {
  readonly id: NodeId;
  /** Empty if unset. Members without a zone count as one zone. */
  readonly zone: string;
  /** Members without a region count as one region. Zones of different regions differ, whatever their names. */
  readonly region?: string | undefined;
}

export interface TargetOptions {
  /** The members that may hold replicas. */
  readonly places: readonly Place[];
  readonly partitions: readonly number[];
  readonly replicationFactor: number;
  /** The current voters, by partition. */
  readonly current: ReadonlyMap<number, readonly NodeId[]>;
  /** Partitions that are not moved merely to balance the load. */
  readonly pinned?: ReadonlySet<number>;
  /** Placements to avoid for now: a recent move there failed, or the member is disconnected. */
  readonly avoid?: (partition: number, member: NodeId) => boolean;
  /** The size of each partition in `current`, in per cent of a member's quota. */
  readonly fills?: ReadonlyMap<number, number> | undefined;
}

/**
 * Computes the target voters of all partitions. The goals, by priority:
 * 1. Every partition has as many voters as the replication factor, or all members if there are fewer.
 * 2. A partition's voter counts per region, and then per zone, differ by at most one, as far as they have members.
 * 3. Replica counts per member differ by at most one, as far as the zones and the members' space allow.
 * 4. As few replicas move as possible.
 * 5. Partitions share the same small sets of members (copysets, Cidon et al. 2013). Each member then exchanges frames
 * with few peers, and fewer combinations of failures cost some partition its quorum.
 * The consistent-hash ring breaks the remaining ties.
 */
export function targetOf(options: TargetOptions): Map<number, NodeId[]> {
  return new Assignment(options).run();
}

/** The most replicas that one member would hold in a new cluster with `count` partitions. */
export function replicasPerMember(places: readonly Place[], replicationFactor: number, count: number): number {
  const partitions = Array.from({ length: count }, (_, i) => i + 1);
  const voters = [...targetOf({ places, partitions, replicationFactor, current: new Map() }).values()].flat();
  return Math.max(...places.map(({ id }) => voters.filter((voter) => voter === id).length));
}

class Assignment {
  readonly #options: TargetOptions;
  readonly #factor: number;
  readonly #places: ReadonlyMap<NodeId, Place>;
  readonly #orders = new Map<number, NodeId[]>();
  readonly #held = new Map<number, Set<NodeId>>();
  readonly #loads = new Map<NodeId, number>();
  readonly #shared = new SharedPartitions();

  constructor(options: TargetOptions) {
    const { places, partitions, current, replicationFactor } = options;
    this.#options = options;
    this.#factor = Math.min(replicationFactor, places.length);
    this.#places = new Map(places.map((place) => [place.id, place]));
    for (const { id } of places) this.#loads.set(id, 0);
    const ring = new Ring(places.map(({ id }) => id));
    for (const partition of partitions) {
      this.#orders.set(partition, ring.order(partition));
      this.#held.set(partition, new Set());
      for (const id of current.get(partition) ?? []) if (this.#places.has(id)) this.#assign(partition, id);
    }
  }

  run(): Map<number, NodeId[]> {
    for (const partition of this.#held.keys()) this.#fill(partition);
    for (const partition of this.#held.keys()) this.#shrink(partition);
    for (const partition of this.#held.keys()) this.#spread(partition);
    while (this.#balance());
    return new Map([...this.#held].map(([partition, ids]) => [partition, sortedIds(ids)]));
  }

  #assign(partition: number, id: NodeId): void {
    this.#shared.add(id, this.#holders(partition), 1);
    this.#held.get(partition)?.add(id);
    this.#loads.set(id, this.#load(id) + 1);
  }

  #unassign(partition: number, id: NodeId): void {
    this.#held.get(partition)?.delete(id);
    this.#shared.add(id, this.#holders(partition), -1);
    this.#loads.set(id, this.#load(id) - 1);
  }

  #load(id: NodeId): number {
    return this.#loads.get(id) ?? 0;
  }

  /** How full the member is, in per cent of its quota, if it also holds `added`. */
  #fillOf(id: NodeId, added?: number): number {
    let sum = 0;
    for (const [partition, fill] of this.#options.fills ?? []) {
      const holds = this.#held.get(partition)?.has(id) ?? this.#options.current.get(partition)?.includes(id);
      if (holds === true || partition === added) sum += fill;
    }
    return sum;
  }

  #holders(partition: number): ReadonlySet<NodeId> {
    return this.#held.get(partition) ?? new Set();
  }

  /**
   * Number of the partition's replicas in the zone of `id`, plus REGION for each in its region, not counting `id` and
   * `except`.
   */
  #inZoneOf(partition: number, id: NodeId, except?: NodeId): number {
    let count = 0;
    for (const other of this.#holders(partition)) {
      const [own, its] = [this.#places.get(id), this.#places.get(other)];
      if (other === except || other === id || own?.region !== its?.region) continue;
      count += REGION + Number(own?.zone === its?.zone);
    }
    return count;
  }

  #avoids(partition: number, id: NodeId): boolean {
    return this.#options.avoid?.(partition, id) === true;
  }

  #candidates(partition: number): NodeId[] {
    const free = (this.#orders.get(partition) ?? []).filter((id) => !this.#holders(partition).has(id));
    const may = free.filter((id) => !this.#avoids(partition, id));
    // Fall back to an avoided member if there is no other.
    return may.length > 0 ? may : free;
  }

  #fill(partition: number): void {
    while (this.#holders(partition).size < this.#factor) {
      const rank = (id: NodeId): number =>
        this.#inZoneOf(partition, id) * ZONE +
        Math.max(0, this.#fillOf(id, partition) - 100) * OVERFULL +
        this.#load(id) * REPLICA -
        this.#affinity(partition, id);
      const best = lowest(this.#candidates(partition), rank);
      if (best === undefined) return;
      this.#assign(partition, best);
    }
  }

  #shrink(partition: number): void {
    while (this.#holders(partition).size > this.#factor) {
      const order = this.#orders.get(partition) ?? [];
      // Drop avoided members first: the reachable ones may be needed for a quorum.
      const rank = (id: NodeId): number =>
        (this.#avoids(partition, id) ? -AVOIDED : 0) -
        this.#inZoneOf(partition, id) * ZONE -
        this.#load(id) * REPLICA +
        this.#affinity(partition, id);
      // On a tie, drop the member that comes last in ring order.
      const worst = lowest(
        [...order].reverse().filter((id) => this.#holders(partition).has(id)),
        rank,
      );
      if (worst === undefined) return;
      this.#unassign(partition, worst);
    }
  }

  /** Moves replicas out of the fullest zones until no zone with a free member has two fewer than another zone. */
  #spread(partition: number): void {
    for (;;) {
      const rank = (id: NodeId): number => -this.#inZoneOf(partition, id) * ZONE - this.#load(id);
      const from = lowest([...this.#holders(partition)], rank);
      if (from === undefined) return;
      const beside = (id: NodeId): number => this.#inZoneOf(partition, id, from);
      const free = this.#candidates(partition).filter((id) => beside(id) < beside(from));
      const to = lowest(
        free,
        (id) => beside(id) * ZONE + this.#load(id) * REPLICA - this.#affinity(partition, id, from),
      );
      if (to === undefined) return;
      this.#unassign(partition, from);
      this.#assign(partition, to);
    }
  }

  /**
   * Moves one replica to a member that has at least two fewer, if the zones allow it. Returns whether a replica moved.
   */
  #balance(): boolean {
    const byLoad = [...this.#loads.keys()].sort((a, b) => this.#load(a) - this.#load(b) || (a < b ? -1 : 1));
    for (const to of byLoad) {
      for (const from of [...byLoad].reverse()) {
        if (this.#load(from) - this.#load(to) < 2) break;
        const partition = this.#movable(from, to);
        if (partition === undefined) continue;
        this.#unassign(partition, from);
        this.#assign(partition, to);
        return true;
      }
    }
    return false;
  }

  /** How many partitions member `id` shares with the members that replicate this partition, not counting `except`. */
  #affinity(partition: number, id: NodeId, except?: NodeId): number {
    return this.#shared.count(id, this.#holders(partition), except);
  }

  /**
   * Picks the partition to move from `from` to `to`: the best fit for copysets, then the one whose ring order prefers
   * `to` most.
   */
  #movable(from: NodeId, to: NodeId): number | undefined {
    const may = [...this.#held.keys()].filter(
      (partition) =>
        this.#holders(partition).has(from) &&
        !this.#holders(partition).has(to) &&
        this.#options.pinned?.has(partition) !== true &&
        !this.#avoids(partition, to) &&
        this.#fillOf(to, partition) <= Math.max(FILL_PERCENT_FREE, this.#fillOf(from)) &&
        this.#inZoneOf(partition, to, from) <= this.#inZoneOf(partition, from),
    );
    return lowest(may, (partition) => {
      const affinityLoss = this.#affinity(partition, from) - this.#affinity(partition, to, from);
      return affinityLoss * REPLICA + (this.#orders.get(partition)?.indexOf(to) ?? 0);
    });
  }
}

/** Beyond this, balancing makes no member fuller than the one that gives the replica up. */
const FILL_PERCENT_FREE = 50;

/** Weights in a rank. Each outweighs all criteria of lower priority. */
const REPLICA = 1e6;
const OVERFULL = 1e8;
const ZONE = 1e12;
/** In units of ZONE. */
const REGION = 16;
const AVOIDED = 1e15;

/** Counts, for each pair of members, the partitions that both hold. */
class SharedPartitions {
  readonly #counts = new Map<NodeId, Map<NodeId, number>>();

  #of(id: NodeId): Map<NodeId, number> {
    return getOrAdd(this.#counts, id, () => new Map());
  }

  /** Records that `id` shares one partition more, or one fewer, with each of `others`. */
  add(id: NodeId, others: Iterable<NodeId>, change: 1 | -1): void {
    for (const other of others) {
      this.#of(id).set(other, (this.#of(id).get(other) ?? 0) + change);
      this.#of(other).set(id, (this.#of(other).get(id) ?? 0) + change);
    }
  }

  count(id: NodeId, others: Iterable<NodeId>, except?: NodeId): number {
    const counts = this.#of(id);
    let count = 0;
    for (const other of others) if (other !== id && other !== except) count += counts.get(other) ?? 0;
    return count;
  }
}

/** The first item with the lowest rank. */
function lowest<T>(items: readonly T[], rank: (item: T) => number): T | undefined {
  let best: T | undefined;
  let bestRank = Number.POSITIVE_INFINITY;
  for (const item of items) {
    const itemRank = rank(item);
    if (itemRank >= bestRank) continue;
    best = item;
    bestRank = itemRank;
  }
  return best;
}
