// Chooses the system group's voters among the members (rule M20 of docs/design/rules.md).

import type { NodeId } from '../../raft/raft-types.js';

/** How suitable a member is as a voter. A lower value wins, whatever the regions and zones. */
export const Fitness = {
  /** The leader, or the target of its leadership transfer. */
  leads: 0,
  healthy: 1,
  /** A learner that was down a moment ago. It replaces no healthy voter, so a member that flaps causes few changes. */
  returned: 2,
  /** It acknowledges entries, but is being removed, has a full disk or has a CORRUPT alarm. */
  impaired: 3,
  downVoter: 4,
  /** A learner that cannot be promoted now. */
  behind: 5,
} as const;

export interface VoterCandidate {
  readonly id: NodeId;
  readonly region: string;
  readonly zone: string;
  readonly isVoter: boolean;
  readonly fitness: number;
}

const zoneOf = ({ region, zone }: VoterCandidate): string => `${region}\n${zone}`;

/** Counts members by region and by zone. */
class Spread {
  readonly #counts = new Map<string, number>();

  add(member: VoterCandidate): void {
    for (const place of [member.region, zoneOf(member)]) this.#counts.set(place, this.in(place) + 1);
  }

  in(place: string): number {
    return this.#counts.get(place) ?? 0;
  }
}

function isLess(a: readonly number[], b: readonly number[]): boolean {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at >= 0 && (a[at] as number) < (b[at] as number);
}

/**
 * Returns up to `count` of the fittest candidates, spread evenly over regions and then over zones. An odd vote goes to
 * the place with more members, so of two regions the one with the majority of members also has the quorum.
 *
 * Invariant: once the chosen members vote, they are chosen again.
 */
export function chooseVoters(candidates: readonly VoterCandidate[], count: number, pinnedRegion: string): Set<NodeId> {
  const [members, votes] = [new Spread(), new Spread()];
  for (const candidate of candidates) members.add(candidate);
  const costOf = (candidate: VoterCandidate): number[] => [
    candidate.fitness,
    votes.in(candidate.region),
    -members.in(candidate.region),
    Number(candidate.region !== pinnedRegion),
    votes.in(zoneOf(candidate)),
    -members.in(zoneOf(candidate)),
    Number(!candidate.isVoter),
  ];
  const chosen = new Set<NodeId>();
  while (chosen.size < Math.min(count, candidates.length)) {
    const { candidate } = candidates
      .filter(({ id }) => !chosen.has(id))
      .map((candidate) => ({ candidate, cost: costOf(candidate) }))
      .reduce((best, next) => (isLess(next.cost, best.cost) ? next : best));
    chosen.add(candidate.id);
    votes.add(candidate);
  }
  return chosen;
}
