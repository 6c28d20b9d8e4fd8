// Plans the next change of the placement table. The target is where replicas should be, the table is what has been
// decided so far, and the groups' configurations are where replicas are now. Pure, so a new driver continues where the
// last one stopped.

import type { PartitionReplicasInit, PlacementInit } from '../../../proto/gen/placement.js';
import { limits } from '../../limits.js';
import { mayHold } from '../../mvcc/tables/region-checks.js';
import type { PlacementView } from '../../mvcc/tables/registry.js';
import { isJoint, membersOf, sortedIds } from '../../raft/conf-change.js';
import type { ConfState, NodeId } from '../../raft/raft-types.js';
import { AS_REQUESTED, allowanceAmong, SpaceLedger, type SpaceView } from '../space/space-rule.js';
import { type Place, type TargetOptions, targetOf } from './assignment.js';

/** A member that may hold replicas. */
export interface PlaceState extends Place {
  /** Down for longer than the grace period. Its replicas move to other members if there are any. */
  readonly down: boolean;
  /** It was added, but has never run. */
  readonly isUnstarted?: boolean;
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
  /** Undefined: space is unlimited. */
  readonly space?: SpaceView | undefined;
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

const votersOf = ({ table }: PlannerView, { number, conf }: PartitionState): readonly NodeId[] =>
  table.voters.get(number) ?? conf.voters;

/** The members in the partition's regions (L1). */
export const placesFor = ({ table, places }: PlannerView, partition: number): PlaceState[] =>
  places.filter(({ region }) => mayHold(table.regions?.get(partition), region));

/** For lack of space, a partition gives up running replicas only down to this number. */
export const replicasMin = (wanted: number): number => Math.ceil(wanted / 2);

/** The target voters of all partitions. One that placement rules restrict is planned among the members of its regions (L1). */
export function targetsOf(view: PlannerView, replicationFactor: number): Map<number, NodeId[]> {
  const { table, partitions } = view;
  const ledger = new SpaceLedger(
    view.space,
    partitions.map((p) => [p.number, votersOf(view, p)]),
  );
  const free = partitions.filter(({ number }) => table.regions?.has(number) !== true);
  const targets = targetsAmong({ ...view, partitions: free }, replicationFactor, ledger);
  for (const partition of partitions) {
    const target = targets.get(partition.number) ?? restrictedTarget(view, partition, replicationFactor, ledger);
    targets.set(partition.number, withUnreplaced(view, partition, replicationFactor, target));
  }
  return targets;
}

function restrictedTarget(view: PlannerView, partition: PartitionState, factor: number, ledger: SpaceLedger): NodeId[] {
  const { number } = partition;
  const places = placesFor(view, number);
  const voters = targetsAmong({ ...view, places, partitions: [partition] }, factor, ledger).get(number) ?? [];
  // Spreading over regions gives the leader's region no voter if there are fewer voters than regions.
  const leaders = eligible(places, factor).filter(
    ({ region }) => region === view.table.regions?.get(number)?.leaderRegion,
  );
  const leader = leaders.find(({ id }) => !ledger.shortage(id, [number], allowanceAmong(places, factor)));
  if (leader === undefined || leaders.some(({ id }) => voters.includes(id))) return voters;
  ledger.add(leader.id, number);
  return sortedIds([leader.id, ...voters.slice(1)]);
}

/**
 * Keeps voters for whose replicas no member has space. One that is down stays, because it may return. One that is being
 * removed goes, so that a new member can take its place, unless too few replicas would be left.
 */
function withUnreplaced(view: PlannerView, partition: PartitionState, factor: number, target: NodeId[]): NodeId[] {
  const voters = votersOf(view, partition);
  if (target.length === 0) return [...voters];
  const places = placesFor(view, partition.number);
  const wanted = Math.min(factor, places.length);
  const outgoing = voters.filter((id) => !target.includes(id));
  const running = (ids: readonly NodeId[]): NodeId[] => ids.filter((id) => view.present.has(id));
  const needed = running(outgoing).slice(0, Math.max(0, replicasMin(wanted) - running(target).length));
  const down = outgoing.filter((id) => places.some((place) => place.id === id && place.down));
  return sortedIds([...new Set([...target, ...needed, ...down])].slice(0, wanted));
}

function targetsAmong(view: PlannerView, replicationFactor: number, ledger: SpaceLedger): Map<number, NodeId[]> {
  const { places, partitions, table, avoid, owners } = view;
  const all: TargetOptions = {
    places: eligible(places, replicationFactor),
    partitions: partitions.map((p) => p.number),
    replicationFactor,
    pinned: table.pinned,
    ledger,
    allowance: allowanceAmong(places, replicationFactor),
    current: new Map(partitions.map((p) => [p.number, votersOf(view, p)])),
    ...(avoid === undefined ? {} : { avoid }),
  };
  const owning = all.partitions.filter((number) => owners?.includes(number) !== false);
  const first = targetOf({ ...all, partitions: owning });
  if (owning.length === partitions.length) return first;
  // Then place the empty partitions so that they even out the remaining imbalance.
  const current = new Map([...all.current, ...first]);
  return targetOf({ ...all, current, pinned: new Set([...table.pinned, ...owning]) });
}

/** Counts every replica that takes space or soon will: planned, arriving, leaving, and not yet deleted. */
export function ledgerInFlight({ space, table, partitions }: PlannerView): SpaceLedger {
  const ledger = new SpaceLedger(space, table.voters);
  for (const { number, conf } of partitions) for (const id of membersOf(conf)) ledger.addUnplaced(id, number);
  for (const [id, { replicas = [] }] of space?.members ?? [])
    for (const number of replicas) ledger.addUnplaced(id, number);
  return ledger;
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
    .map(({ number, conf }) => ({ number, conf, from: table.voters.get(number) ?? [], to: targets.get(number) ?? [] }))
    .filter(({ from, to }) => !sameSet(from, to))
    // Under-replicated partitions first.
    .sort((a, b) => missing(b.from, may) - missing(a.from, may) || a.number - b.number);
  const ledger = ledgerInFlight(view);
  const steps: PartitionReplicasInit[] = [];
  for (const { number, conf, from, to } of due) {
    if (moving.length + steps.length >= limits.replicaMovesMax) break;
    const allowance = allowanceAmong(placesFor(view, number), table.replicationFactor);
    // The target may count on space that another replica has yet to leave.
    const hasSpace = (id: NodeId): boolean =>
      !ledger.shortage(id, [number], allowance) &&
      (conf.learners.includes(id) || !ledger.isBlockedByOldCopy(id, number));
    const ready = to.filter((id) => from.includes(id) || hasSpace(id));
    if (ready.length < to.length && ready.every((id) => from.includes(id))) continue;
    const voters = oneStep(from, ready, may);
    for (const id of voters) ledger.add(id, number);
    steps.push({ partition: number, voters });
  }
  return steps.length === 0 ? undefined : { partitions: steps };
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
  // The data has grown since the plan was made, or the incoming member has restarted with a smaller quota.
  const ledger = new SpaceLedger(view.space, [...table.voters, [number, conf.voters]]);
  const isFull = (id: NodeId): boolean => ledger.shortage(id, [number], AS_REQUESTED)?.of === 'quota';
  if (voters.some((id) => !conf.voters.includes(id) && isFull(id)))
    return [{ partition: number, voters: [...conf.voters] }];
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
