// Finds the replicas for which no member has space: now, or after the loss or removal of members. Pure.

import type { NodeId } from '../../raft/raft-types.js';
import { crowdingOf, lowest } from '../replicas/assignment.js';
import { type PlannerView, placesFor, targetsOf } from '../replicas/planner.js';
import { allowanceAmong, Fill, type Shortage, SpaceLedger, shortageOf, totalOf } from './space-rule.js';

/** One missing replica. */
export interface Shortfall {
  readonly partition: number;
  readonly bytes: number;
  /** How many replicas of the partition the running members have space for, and how many they should hold. */
  readonly placed: number;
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
    const [placed, wanted] = [holders.length, Math.min(factor, holders.length + others.length)];
    const full = others.filter(({ id }) => planned.shortage(id, [partition], allowanceAmong(places, factor)));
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
      found.push({ partition, bytes: needed.bytesOf(partition), placed, wanted, shortage: best.shortage });
    }
  }
  return found;
}

/** The replicas that would wait if these members were down for good. */
export function shortfallsWithout(view: PlannerView, lost: readonly NodeId[]): Shortfall[] {
  const places = view.places.map((place) => (lost.includes(place.id) ? { ...place, down: true } : place));
  return shortfallsOf({ ...view, places, present: new Set([...view.present].filter((id) => !lost.includes(id))) });
}
