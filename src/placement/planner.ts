// What the placement driver writes into the table next: the target is where replicas should be, the table is what was
// decided so far, and the groups' configurations are where they are. Pure, so that each driver goes on where the last
// one stopped.

import { createHash } from 'node:crypto';
import type { PartitionReplicasInit, PlacementInit } from '../../proto/gen/placement.js';
import { limits } from '../limits.js';
import type { PlacementView } from '../mvcc/registry.js';
import { isJoint } from '../raft/conf-change.js';
import type { ConfState, NodeId } from '../raft/types.js';

/** A member that may hold replicas. */
export interface PlaceState extends Place {
  /** For longer than the grace time: its replicas go elsewhere, if there is an elsewhere. */
  readonly down: boolean;
}

export interface PartitionState {
  readonly number: number;
  readonly conf: ConfState;
}

export interface PlannerView {
  readonly table: Pick<PlacementView, 'replicationFactor' | 'voters' | 'pinned'>;
  readonly places: readonly PlaceState[];
  /** Members that vote where they are to, those that leave included: all but those that are gone. */
  readonly present: ReadonlySet<NodeId>;
  readonly partitions: readonly PartitionState[];
  /** Partitions that own keys: the others are no work. Undefined: all count alike. */
  readonly owners?: readonly number[] | undefined;
  /** For a table that has none yet. */
  readonly replicationFactor: number;
  readonly avoid?: (partition: number, member: NodeId) => boolean;
}

/** Whether a group has become what the table says of it. */
export function isSettled(conf: ConfState, voters: readonly NodeId[]): boolean {
  return !isJoint(conf) && conf.voters.length === voters.length && voters.every((id) => conf.voters.includes(id));
}

/** Those that may be chosen: who is down only where there would be too few without. */
export function eligible(places: readonly PlaceState[], replicationFactor: number): readonly PlaceState[] {
  const up = places.filter((p) => !p.down);
  const few = Math.min(replicationFactor, places.length) - up.length;
  return few > 0 ? [...up, ...places.filter((p) => p.down).slice(0, few)] : up;
}

export function targetsOf(view: PlannerView, replicationFactor: number): Map<number, NodeId[]> {
  const { places, partitions, table, avoid, owners } = view;
  const all: TargetOptions = {
    places: eligible(places, replicationFactor),
    partitions: partitions.map((p) => p.number),
    replicationFactor,
    pinned: table.pinned,
    current: new Map(partitions.map(({ number, conf }) => [number, table.voters.get(number) ?? conf.voters])),
    ...(avoid === undefined ? {} : { avoid }),
  };
  const owning = all.partitions.filter((number) => owners?.includes(number) !== false);
  const first = targetOf({ ...all, partitions: owning });
  if (owning.length === partitions.length) return first;
  // The reserve makes up for what is uneven then.
  const current = new Map([...all.current, ...first]);
  return targetOf({ ...all, current, pinned: new Set([...table.pinned, ...owning]) });
}

/** The next change of the table; undefined: nothing is to be done now. */
export function nextPlacement(view: PlannerView): PlacementInit | undefined {
  const { table, partitions, places } = view;
  if (places.length === 0) return undefined;
  if (table.replicationFactor === 0) return { replicationFactor: view.replicationFactor, partitions: [] };
  const targets = targetsOf(view, table.replicationFactor);
  const undecided = partitions.filter(({ number }) => !table.voters.has(number));
  if (undecided.length > 0) {
    return { partitions: undecided.map(({ number }) => ({ partition: number, voters: targets.get(number) ?? [] })) };
  }
  const again = partitions.flatMap((p) => revised(p, view));
  if (again.length > 0) return { partitions: again };
  const moving = partitions.filter(({ number, conf }) => !isSettled(conf, table.voters.get(number) ?? []));
  const may = new Set(places.filter((p) => !p.down).map((p) => p.id));
  const due = partitions
    .filter((p) => !moving.includes(p))
    .map(({ number }) => ({ number, from: table.voters.get(number) ?? [], to: targets.get(number) ?? [] }))
    .filter(({ from, to }) => !sameSet(from, to))
    // Those that miss a replica first.
    .sort((a, b) => missing(b.from, may) - missing(a.from, may) || a.number - b.number)
    .slice(0, Math.max(0, limits.replicaMovesMax - moving.length));
  if (due.length === 0) return undefined;
  return { partitions: due.map(({ number, from, to }) => ({ partition: number, voters: oneStep(from, to, may) })) };
}

/**
 * A decision that can not come to pass any more is made anew. Who was to come and has left meanwhile is not waited for. Where so
 * many of those that are to vote are gone that they would be no majority, who is there stays. The next look goes on from there.
 */
function revised({ number, conf }: PartitionState, view: PlannerView): PartitionReplicasInit[] {
  const { table, places, present, avoid } = view;
  const voters = table.voters.get(number) ?? [];
  if (isJoint(conf) || isSettled(conf, voters)) return [];
  // M2: the vote of a dead member protects nothing, so its removal does not wait for a replacement that is absent too.
  const remaining = conf.voters.filter((id) => present.has(id) || places.some((p) => p.id === id));
  const awaitsAbsent = voters.some((id) => !conf.voters.includes(id) && avoid?.(number, id) === true);
  if (awaitsAbsent && remaining.length < conf.voters.length && remaining.length > conf.voters.length / 2)
    return [{ partition: number, voters: remaining }];
  const would = voters.filter((id) => present.has(id)).length > voters.length / 2;
  const left = would
    ? voters.filter((id) => places.some((p) => p.id === id) || conf.voters.includes(id))
    : conf.voters.filter((id) => present.has(id));
  const next = left.length > 0 ? left : [...conf.voters];
  return sameSet(next, voters) ? [] : [{ partition: number, voters: next }];
}

const sameSet = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((id) => b.includes(id));
const missing = (ids: readonly NodeId[], may: ReadonlySet<NodeId>): number => ids.filter((id) => !may.has(id)).length;

/** One replica at a time: one comes, or one goes, or one for another. */
export function oneStep(from: readonly NodeId[], to: readonly NodeId[], may: ReadonlySet<NodeId>): NodeId[] {
  const comes = to.find((id) => !from.includes(id));
  const going = from.filter((id) => !to.includes(id));
  const goes = going.find((id) => !may.has(id)) ?? going[0];
  const next = from.filter((id) => id !== goes);
  return comes === undefined ? next : [...next, comes].sort((a, b) => (a < b ? -1 : 1));
}

export interface Place {
  readonly id: NodeId;
  /** Empty: none, which is a zone like any other. */
  readonly zone: string;
}

export interface TargetOptions {
  /** Who may hold replicas. */
  readonly places: readonly Place[];
  readonly partitions: readonly number[];
  readonly replicationFactor: number;
  /** By partition: who holds it now. */
  readonly current: ReadonlyMap<number, readonly NodeId[]>;
  /** What does not move for the sake of balance alone. */
  readonly pinned?: ReadonlySet<number>;
  /** What must not be for now: a replica that could not be brought there, or of a member that does not answer. */
  readonly avoid?: (partition: number, member: NodeId) => boolean;
}

/**
 * Where the replicas of all partitions should be: nothing moves that need not. What counts, in this order:
 * 1. Every partition has as many voters as the replication factor says, or as there are members.
 * 2. Zones differ by one of its voters at most, as far as they have members to offer.
 * 3. Members differ by one replica at most, as far as the zones allow that.
 * 4. As few replicas move as possible.
 * 5. Partitions lie together on the same few members: then each exchanges frames with few others, and fewer combinations of
 *    members that fail together leave some partition without a majority (copysets, Cidon et al. 2013).
 * What can be chosen then, the ring chooses.
 */
export function targetOf(options: TargetOptions): Map<number, NodeId[]> {
  return new Assignment(options).run();
}

class Assignment {
  readonly #options: TargetOptions;
  readonly #factor: number;
  readonly #zones: ReadonlyMap<NodeId, string>;
  readonly #orders = new Map<number, NodeId[]>();
  readonly #held = new Map<number, Set<NodeId>>();
  readonly #loads = new Map<NodeId, number>();
  readonly #shared = new SharedPartitions();

  constructor(options: TargetOptions) {
    const { places, partitions, current, replicationFactor } = options;
    this.#options = options;
    this.#factor = Math.min(replicationFactor, places.length);
    this.#zones = new Map(places.map(({ id, zone }) => [id, zone]));
    for (const { id } of places) this.#loads.set(id, 0);
    const ring = new Ring(places.map(({ id }) => id));
    for (const partition of partitions) {
      this.#orders.set(partition, ring.order(partition));
      this.#held.set(partition, new Set());
      for (const id of current.get(partition) ?? []) if (this.#zones.has(id)) this.#give(partition, id);
    }
  }

  run(): Map<number, NodeId[]> {
    for (const partition of this.#held.keys()) this.#fill(partition);
    for (const partition of this.#held.keys()) this.#shrink(partition);
    for (const partition of this.#held.keys()) this.#spread(partition);
    while (this.#balance());
    const ascending = (ids: Iterable<NodeId>): NodeId[] => [...ids].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
    return new Map([...this.#held].map(([partition, ids]) => [partition, ascending(ids)]));
  }

  #give(partition: number, id: NodeId): void {
    this.#shared.add(id, this.#holders(partition), 1);
    this.#held.get(partition)?.add(id);
    this.#loads.set(id, this.#load(id) + 1);
  }

  #take(partition: number, id: NodeId): void {
    this.#held.get(partition)?.delete(id);
    this.#shared.add(id, this.#holders(partition), -1);
    this.#loads.set(id, this.#load(id) - 1);
  }

  #load(id: NodeId): number {
    return this.#loads.get(id) ?? 0;
  }

  #holders(partition: number): ReadonlySet<NodeId> {
    return this.#held.get(partition) ?? new Set();
  }

  /** Replicas of a partition beside `except` in the zone of `id`. */
  #inZoneOf(partition: number, id: NodeId, except?: NodeId): number {
    let count = 0;
    for (const other of this.#holders(partition)) {
      if (other !== except && other !== id && this.#zones.get(other) === this.#zones.get(id)) count++;
    }
    return count;
  }

  #avoids(partition: number, id: NodeId): boolean {
    return this.#options.avoid?.(partition, id) === true;
  }

  #candidates(partition: number): NodeId[] {
    const free = (this.#orders.get(partition) ?? []).filter((id) => !this.#holders(partition).has(id));
    const may = free.filter((id) => !this.#avoids(partition, id));
    // Rather a place that was to be avoided than none.
    return may.length > 0 ? may : free;
  }

  #fill(partition: number): void {
    while (this.#holders(partition).size < this.#factor) {
      const rank = (id: NodeId): number =>
        this.#inZoneOf(partition, id) * ZONE + this.#load(id) * REPLICA - this.#nearness(partition, id);
      const best = lowest(this.#candidates(partition), rank);
      if (best === undefined) return;
      this.#give(partition, best);
    }
  }

  #shrink(partition: number): void {
    while (this.#holders(partition).size > this.#factor) {
      const order = this.#orders.get(partition) ?? [];
      // Those that answer are needed most: without them the others may be no majority.
      const rank = (id: NodeId): number =>
        (this.#avoids(partition, id) ? -AVOIDED : 0) -
        this.#inZoneOf(partition, id) * ZONE -
        this.#load(id) * REPLICA +
        this.#nearness(partition, id);
      // The least preferred of equals.
      const worst = lowest(
        [...order].reverse().filter((id) => this.#holders(partition).has(id)),
        rank,
      );
      if (worst === undefined) return;
      this.#take(partition, worst);
    }
  }

  /** Moves replicas out of the fullest zones, until no zone with a free member has two fewer than another one. */
  #spread(partition: number): void {
    for (;;) {
      const rank = (id: NodeId): number => -this.#inZoneOf(partition, id) * ZONE - this.#load(id);
      const from = lowest([...this.#holders(partition)], rank);
      if (from === undefined) return;
      const beside = (id: NodeId): number => this.#inZoneOf(partition, id, from);
      const free = this.#candidates(partition).filter((id) => beside(id) < beside(from));
      const to = lowest(
        free,
        (id) => beside(id) * ZONE + this.#load(id) * REPLICA - this.#nearness(partition, id, from),
      );
      if (to === undefined) return;
      this.#take(partition, from);
      this.#give(partition, to);
    }
  }

  /** One move from a member that has two more than another one, if zones allow any. */
  #balance(): boolean {
    const byLoad = [...this.#loads.keys()].sort((a, b) => this.#load(a) - this.#load(b) || (a < b ? -1 : 1));
    for (const to of byLoad) {
      for (const from of [...byLoad].reverse()) {
        if (this.#load(from) - this.#load(to) < 2) break;
        const partition = this.#movable(from, to);
        if (partition === undefined) continue;
        this.#take(partition, from);
        this.#give(partition, to);
        return true;
      }
    }
    return false;
  }

  /** How many partitions `id` shares with those that hold this one beside `except`. */
  #nearness(partition: number, id: NodeId, except?: NodeId): number {
    return this.#shared.count(id, this.#holders(partition), except);
  }

  /** The partition that fits best with what both have, then the one for which the new place is preferred most. */
  #movable(from: NodeId, to: NodeId): number | undefined {
    const may = [...this.#held.keys()].filter(
      (partition) =>
        this.#holders(partition).has(from) &&
        !this.#holders(partition).has(to) &&
        this.#options.pinned?.has(partition) !== true &&
        !this.#avoids(partition, to) &&
        this.#inZoneOf(partition, to, from) <= this.#inZoneOf(partition, from),
    );
    return lowest(may, (partition) => {
      const strangeness = this.#nearness(partition, from) - this.#nearness(partition, to, from);
      return strangeness * REPLICA + (this.#orders.get(partition)?.indexOf(to) ?? 0);
    });
  }
}

/** What one counts for in a rank: more than everything that comes after it. */
const REPLICA = 1e6;
const ZONE = 1e12;
const AVOIDED = 1e15;

/** For two members each: how many partitions both hold. */
class SharedPartitions {
  readonly #counts = new Map<NodeId, Map<NodeId, number>>();

  #of(id: NodeId): Map<NodeId, number> {
    let counts = this.#counts.get(id);
    if (counts === undefined) {
      counts = new Map();
      this.#counts.set(id, counts);
    }
    return counts;
  }

  /** `id` holds one partition more, or fewer, together with `others`. */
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

/** The first of those with the lowest rank. */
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

/** Points of one member: enough that shares differ by a few per cent. */
export const POINTS_PER_MEMBER = 128;

export interface RingPoint {
  /** In [0, 2^32). */
  readonly at: number;
  readonly member: NodeId;
}

const hash = (text: string): number => createHash('sha1').update(text).digest().readUInt32BE(0);

/** The members that were asked for last: a ring is made for every decision about placement, mostly of the same ones. */
const recent = new Map<NodeId, readonly RingPoint[]>();
const RECENT_MAX = 64;

function pointsOf(member: NodeId): readonly RingPoint[] {
  const known = recent.get(member);
  if (known !== undefined) return known;
  const points = Array.from({ length: POINTS_PER_MEMBER }, (_, i) => ({
    at: hash(`${member.toString(16)}/${i}`),
    member,
  }));
  if (recent.size >= RECENT_MAX) recent.clear();
  recent.set(member, points);
  return points;
}

/**
 * A consistent-hash ring of members: each stands at many points of a circle, a partition at one, and the members are
 * preferred in the order in which one meets them from there on (Karger et al. 1997). Who comes or goes changes the
 * order only where it stands.
 */
export class Ring {
  readonly points: readonly RingPoint[];
  readonly #members: number;

  constructor(members: readonly NodeId[]) {
    this.#members = members.length;
    this.points = members.flatMap(pointsOf).sort((a, b) => a.at - b.at || (a.member < b.member ? -1 : 1));
  }

  /** Where a partition stands. */
  static positionOf(partition: number): number {
    return hash(`partition ${partition}`);
  }

  /** Every member, by preference for this partition. */
  order(partition: number): NodeId[] {
    const start = this.#firstAt(Ring.positionOf(partition));
    const found = new Set<NodeId>();
    for (let i = 0; i < this.points.length && found.size < this.#members; i++) {
      found.add((this.points[(start + i) % this.points.length] as RingPoint).member);
    }
    return [...found];
  }

  #firstAt(position: number): number {
    let [low, high] = [0, this.points.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.points[middle] as RingPoint).at < position) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
