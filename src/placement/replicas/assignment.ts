// Assigns the replicas of partitions to members. Pure.

import { sortedIds } from '../../raft/conf-change.js';
import type { NodeId } from '../../raft/raft-types.js';
import { type Allowance, AS_REQUESTED, Fill, SpaceLedger } from '../space/space-rule.js';
import { Ring } from './ring.js';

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
  /** What the members store. The assignment records its changes there. Default: space is unlimited. */
  readonly ledger?: SpaceLedger;
  readonly allowance?: Allowance;
}

/**
 * Computes the target voters of all partitions. No member gets a replica for which it has no space. The goals, by priority:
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

/** The number of `others` in the zone of `place`, plus REGION for each in its region. */
export function crowdingOf(place: Place, others: readonly Place[]): number {
  let count = 0;
  for (const { zone, region } of others) if (region === place.region) count += REGION + Number(zone === place.zone);
  return count;
}

class Assignment {
  readonly #ledger: SpaceLedger;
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
    this.#ledger = options.ledger ?? new SpaceLedger(undefined, []);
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
    // If space is short, it goes to the partitions with the fewest replicas.
    const byNeed = [...this.#held].sort(([, a], [, b]) => (a.size || this.#factor) - (b.size || this.#factor));
    for (const [partition] of byNeed) this.#fill(partition);
    for (const partition of this.#held.keys()) this.#shrink(partition);
    for (const partition of this.#held.keys()) this.#spread(partition);
    while (this.#balance());
    return new Map([...this.#held].map(([partition, ids]) => [partition, sortedIds(ids)]));
  }

  #assign(partition: number, id: NodeId): void {
    this.#shared.add(id, this.#holders(partition), 1);
    this.#held.get(partition)?.add(id);
    this.#ledger.add(id, partition);
    this.#loads.set(id, this.#load(id) + 1);
  }

  #unassign(partition: number, id: NodeId): void {
    this.#held.get(partition)?.delete(id);
    this.#ledger.remove(id, partition);
    this.#shared.add(id, this.#holders(partition), -1);
    this.#loads.set(id, this.#load(id) - 1);
  }

  #move(partition: number, from: NodeId, to: NodeId): void {
    this.#unassign(partition, from);
    this.#assign(partition, to);
  }

  #load(id: NodeId): number {
    return this.#loads.get(id) ?? 0;
  }

  /** If `id` replaces a replica at `from` that was only planned, `from` will never be a fuller holder. */
  #fits(partition: number, id: NodeId, from?: NodeId): boolean {
    const { current, allowance = AS_REQUESTED } = this.#options;
    const isOnlyPlanned = from !== undefined && current.get(partition)?.includes(from) !== true;
    if (isOnlyPlanned) this.#ledger.remove(from, partition);
    const shortage = this.#ledger.shortage(id, [partition], allowance);
    if (isOnlyPlanned) this.#ledger.add(from, partition);
    return shortage === undefined;
  }

  /** By how much the member, with this partition, is fuller than the cluster would normally make it. */
  #excessPercent(partition: number, id: NodeId): number {
    return Math.max(0, Math.round(100 * (this.#ledger.fillOf(id, [partition]) - Fill.normal)));
  }

  #holders(partition: number): ReadonlySet<NodeId> {
    return this.#held.get(partition) ?? new Set();
  }

  /** The crowding of `id` by the partition's replicas, not counting `id` and `except`. */
  #inZoneOf(partition: number, id: NodeId, except?: NodeId): number {
    const placeOf = (member: NodeId): Place => this.#places.get(member) as Place;
    const others = [...this.#holders(partition)].filter((other) => other !== except && other !== id);
    return crowdingOf(placeOf(id), others.map(placeOf));
  }

  #avoids(partition: number, id: NodeId): boolean {
    return this.#options.avoid?.(partition, id) === true;
  }

  #candidates(partition: number, from?: NodeId): NodeId[] {
    const free = (this.#orders.get(partition) ?? []).filter((id) => !this.#holders(partition).has(id));
    const may = free.filter((id) => !this.#avoids(partition, id));
    // Fall back to an avoided member if there is no other.
    return (may.length > 0 ? may : free).filter((id) => this.#fits(partition, id, from));
  }

  #fill(partition: number): void {
    while (this.#holders(partition).size < this.#factor) {
      const rank = (id: NodeId): number =>
        this.#inZoneOf(partition, id) * ZONE +
        this.#excessPercent(partition, id) * OVERFULL +
        this.#load(id) * REPLICA -
        this.#affinity(partition, id);
      const best = lowest(this.#candidates(partition), rank) ?? this.#makeSpace(partition);
      if (best === undefined) return;
      this.#assign(partition, best);
    }
  }

  /** Frees a member for `partition` by choosing another one for a replica that is only planned there. Returns that member. */
  #makeSpace(partition: number): NodeId | undefined {
    for (const [other, holders] of this.#held) {
      for (const from of [...holders]) {
        if (this.#options.current.get(other)?.includes(from) || this.#holders(partition).has(from)) continue;
        const to = lowest(this.#candidates(other, from), (id) => this.#inZoneOf(other, id, from));
        if (to === undefined) continue;
        this.#move(other, from, to);
        if (this.#candidates(partition).includes(from)) return from;
        this.#move(other, to, from);
      }
    }
    return undefined;
  }

  #shrink(partition: number): void {
    while (this.#holders(partition).size > this.#factor) {
      const order = this.#orders.get(partition) ?? [];
      // Drop avoided members first: the reachable ones may be needed for a quorum.
      const rank = (id: NodeId): number =>
        (this.#avoids(partition, id) ? -AVOIDED : 0) -
        this.#inZoneOf(partition, id) * ZONE -
        this.#excessPercent(partition, id) * OVERFULL -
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
      const free = this.#candidates(partition, from).filter((id) => beside(id) < beside(from));
      const to = lowest(
        free,
        (id) => beside(id) * ZONE + this.#load(id) * REPLICA - this.#affinity(partition, id, from),
      );
      if (to === undefined) return;
      this.#move(partition, from, to);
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
        this.#move(partition, from, to);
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
        this.#inZoneOf(partition, to, from) <= this.#inZoneOf(partition, from) &&
        this.#ledger.fillOf(to, [partition]) <= Math.max(FILL_FREE, this.#ledger.fillOf(from)) &&
        this.#fits(partition, to, from),
    );
    return lowest(may, (partition) => {
      const affinityLoss = this.#affinity(partition, from) - this.#affinity(partition, to, from);
      return affinityLoss * REPLICA + (this.#orders.get(partition)?.indexOf(to) ?? 0);
    });
  }
}

/** Beyond this, balancing makes no member fuller than the one that gives the replica up. */
const FILL_FREE = 0.5;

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
    return this.#counts.getOrInsertComputed(id, () => new Map());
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
export function lowest<T>(items: readonly T[], rank: (item: T) => number): T | undefined {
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
