// Takes a replica off a member that is nearly full because of where replicas were put. Pure.

import type { PlacementInit } from '../../../proto/gen/placement.js';
import { sortedIds } from '../../raft/conf-change.js';
import type { NodeId } from '../../raft/raft-types.js';
import { crowdingOf, lowest } from '../replicas/assignment.js';
import { isSettled, ledgerInFlight, type PlaceState, type PlannerView, placesFor } from '../replicas/planner.js';
import { allowanceAmong, Fill, SpaceLedger } from './space-rule.js';

/** The member that takes a replica must end up emptier by this fraction of its quota than the giver was. */
const GAIN_MIN = 0.03;

interface Candidate {
  readonly partition: number;
  readonly from: PlaceState;
  /** The partition's other voters. */
  readonly rest: readonly NodeId[];
  /** The members that could take the replica without crowding a zone. */
  readonly takers: readonly PlaceState[];
}

/**
 * Moves one replica to a member with space. Failing that, it undoes a repair that the data has outgrown: the partition
 * then waits for the member that is down, as if the repair had not fitted in the first place.
 */
export function nextRelief(view: PlannerView): PlacementInit | undefined {
  const candidates = candidatesOf(view);
  if (candidates.length === 0) return undefined;
  const ledger = ledgerInFlight(view);
  const allowance = { fill: Fill.normal, fillLikeHolder: Fill.urgent };
  for (const { partition, rest, takers } of candidates) {
    const fillOf = ({ id }: PlaceState): number => ledger.fillOf(id, [partition]);
    const able = takers.filter(
      ({ id, down }) => !down && !view.avoid?.(partition, id) && !ledger.shortage(id, [partition], allowance),
    );
    const to = lowest(able, fillOf);
    if (to !== undefined && fillOf(to) <= Fill.urgent - GAIN_MIN)
      return { partitions: [{ partition, voters: sortedIds([...rest, to.id]) }] };
  }
  const dropped = candidates.find((candidate) => mayDrop(view, candidate));
  return dropped && { partitions: [{ partition: dropped.partition, voters: [...dropped.rest] }] };
}

/** The replicas of nearly full members, the fullest first. */
function candidatesOf(view: PlannerView): Candidate[] {
  const { table, places, partitions } = view;
  const ledger = new SpaceLedger(view.space, table.voters);
  const full = places.filter(({ id, down }) => !down && ledger.fillOf(id) > Fill.urgent);
  full.sort((a, b) => ledger.fillOf(b.id) - ledger.fillOf(a.id));
  return full.flatMap((from) =>
    partitions.flatMap(({ number: partition, conf }) => {
      const voters = table.voters.get(partition) ?? [];
      const isNotable = ledger.bytesOf(partition) >= Fill.negligible * ledger.storedBy(from.id).countedBytes;
      if (!voters.includes(from.id) || !isNotable || !isSettled(conf, voters) || table.pinned.has(partition)) return [];
      const rest = voters.filter((id) => id !== from.id);
      const others = places.filter(({ id }) => rest.includes(id));
      const keepsRegion = from.region !== undefined && from.region === table.regions?.get(partition)?.leaderRegion;
      const takers = placesFor(view, partition)
        .filter((to) => !voters.includes(to.id) && (!keepsRegion || to.region === from.region))
        .filter((to) => crowdingOf(to, others) <= crowdingOf(from, others));
      return { partition, from, rest, takers };
    }),
  );
}

/** Whether the replica stands in for a member that is down, and the partition has a quorum of its replicas without it. */
function mayDrop(view: PlannerView, { partition, from, rest, takers }: Candidate): boolean {
  const { replicationFactor, voters } = view.table;
  const running = rest.filter((id) => view.present.has(id) && !view.avoid?.(partition, id));
  if (running.length <= replicationFactor / 2) return false;
  const ledger = new SpaceLedger(view.space, voters);
  // The next plan would put it back.
  if (!ledger.shortage(from.id, [partition], allowanceAmong(placesFor(view, partition), replicationFactor)))
    return false;
  const isAbsent = ({ down, isUnstarted }: PlaceState): boolean => down && !isUnstarted;
  // The replicas that are missing already would be on those members too.
  for (const [number, ids] of voters) {
    const absent = placesFor(view, number).filter((place) => isAbsent(place) && !ids.includes(place.id));
    absent.sort((a, b) => ledger.fillOf(a.id) - ledger.fillOf(b.id));
    for (const { id } of absent.slice(0, Math.max(0, replicationFactor - ids.length))) ledger.add(id, number);
  }
  return takers.some((to) => isAbsent(to) && ledger.fillOf(to.id, [partition]) <= ledger.fillOf(from.id) - GAIN_MIN);
}
