// Finds the replicas for which no member has space: now, or after the loss or removal of members. Pure.

import type { SpaceNeed, SpaceNeeds } from '../../../proto/gen/diagnostics.js';
import type { NodeId } from '../../raft/raft-types.js';
import { crowdingOf, lowest } from '../replicas/assignment.js';
import { type PlannerView, placesFor, targetsOf } from '../replicas/planner.js';
import { allowanceAmong, Fill, refuseIfShort, type Shortage, SpaceLedger, shortageOf, totalOf } from './space-rule.js';

/** One missing replica. */
export interface Shortfall {
  readonly partition: number;
  readonly bytes: number;
  /** How many replicas of the partition the running members should hold. */
  readonly wanted: number;
  /** What the best member for it lacks, if that also takes its earlier replicas of the list. */
  readonly shortage: Shortage;
}

export function shortfallsOf(view: PlannerView): Shortfall[] {
  const { space, table } = view;
  const total = totalOf(space?.sizes.values() ?? []);
  if ([...(space?.members ?? [])].every(([id, member]) => !shortageOf(id, member, total, Fill.normal))) return [];
  const factor = table.replicationFactor || view.replicationFactor;
  const targets = targetsOf(view, factor);
  const [planned, needed] = [new SpaceLedger(space, targets), new SpaceLedger(space, targets)];
  const found: Shortfall[] = [];
  for (const [partition, voters] of targets) {
    const places = placesFor(view, partition);
    const holders = places.filter(({ id, down }) => !down && voters.includes(id));
    const others = places.filter(({ id, down }) => !down && !voters.includes(id));
    const wanted = Math.min(factor, holders.length + others.length);
    const full = others.filter(
      ({ id }) =>
        !space?.members.get(id)?.isUnknown && planned.shortage(id, [partition], allowanceAmong(places, factor)),
    );
    while (holders.length < wanted) {
      const options = full.flatMap((place) => {
        const member = holders.includes(place) ? undefined : space?.members.get(place.id);
        const shortage = member && shortageOf(place.id, member, needed.storedBy(place.id, [partition]), Fill.normal);
        return shortage === undefined ? [] : { place, shortage };
      });
      options.sort((a, b) => a.shortage.bytes - b.shortage.bytes);
      const best = lowest(options, ({ place }) => crowdingOf(place, holders));
      if (best === undefined) break;
      holders.push(best.place);
      needed.add(best.place.id, partition);
      found.push({ partition, bytes: needed.bytesOf(partition), wanted, shortage: best.shortage });
    }
  }
  return found;
}

/** The replicas that would wait if these members were down for good. */
function shortfallsWithout(view: PlannerView, lost: readonly NodeId[]): Shortfall[] {
  const places = view.places.map((place) => (lost.includes(place.id) ? { ...place, down: true } : place));
  return shortfallsOf({ ...view, places, present: new Set([...view.present].filter((id) => !lost.includes(id))) });
}

/** Throws RpcError if, in the cluster that a request would lead to, a replica that `matters` has no space. */
export function checkPlanFits(view: PlannerView, matters: (shortfall: Shortfall) => boolean): void {
  const last = shortfallsOf(view).filter(matters).at(-1);
  if (last !== undefined) refuseIfShort(`${last.wanted} replicas of partition ${last.partition}`, last.shortage);
}

/** Throws RpcError if the removal of a running member could not complete, because too few replicas would be left. */
export function checkRemovalFits(view: PlannerView, id: NodeId): void {
  const without = { ...view, places: view.places.filter((place) => place.id !== id) };
  const targets = targetsOf(without, view.table.replicationFactor || view.replicationFactor);
  checkPlanFits(without, ({ partition }) => targets.get(partition)?.includes(id) === true);
}

/** For the doctor: what the waiting replicas need or, if there are none, what the loss of a member or a zone would. */
export function spaceNeedsOf(view: PlannerView): SpaceNeeds[] {
  const waiting = shortfallsOf(view);
  if (waiting.length > 0) return [{ memberIds: [], zone: '', needs: waiting.map(needOf) }];
  const running = view.places.filter(({ down }) => !down);
  const zones = new Map<string, NodeId[]>();
  for (const { id, region, zone } of running.filter((place) => place.zone !== ''))
    zones.getOrInsertComputed(region === undefined ? zone : `${region}/${zone}`, (): NodeId[] => []).push(id);
  const losses = [
    ...running.map(({ id }) => ({ zone: '', lost: [id] })),
    ...Array.from(zones, ([zone, lost]) => ({ zone, lost })).filter(({ lost }) => lost.length > 1),
  ];
  return losses
    .map(({ zone, lost }) => ({ zone, memberIds: lost, needs: shortfallsWithout(view, lost).map(needOf) }))
    .filter(({ needs }) => needs.length > 0);
}

function needOf({ partition, bytes, shortage }: Shortfall): SpaceNeed {
  return {
    partition,
    bytes,
    memberId: shortage.member,
    lacksDisk: shortage.of === 'disk',
    lackingBytes: shortage.bytes,
  };
}
