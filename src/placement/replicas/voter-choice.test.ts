import { expect, it } from 'vitest';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { chooseVoters, Fitness, type VoterCandidate } from './voter-choice.js';

function randomMembers(seed: number): VoterCandidate[] {
  const random = new SimWorld(seed).randomOf('members');
  const [regions, zones] = [1 + random.below(4), 1 + random.below(4)];
  return Array.from({ length: 6 + random.below(10) }, (_, i) => ({
    id: BigInt(i + 1),
    region: `r${random.below(regions)}`,
    zone: `z${random.below(zones)}`,
    isVoter: random.below(2) === 0,
    fitness: i === 0 ? Fitness.leads : Fitness.healthy,
  }));
}

const CLUSTERS = Array.from({ length: 500 }, (_, seed) => randomMembers(seed));

it('keeps the leader, and chooses the same members again once they vote', () => {
  for (const members of CLUSTERS) {
    const chosen = chooseVoters(members, 5, 'r1');
    expect([chosen.size, chosen.has(1n)]).toEqual([5, true]);
    const settled = members.map((member) => ({ ...member, isVoter: chosen.has(member.id) }));
    expect(chooseVoters(settled, 5, 'r1')).toEqual(chosen);
  }
});

it('survives the loss of any region, or zone of a sole region, that a majority of the members survives', () => {
  for (const members of CLUSTERS) {
    const chosen = chooseVoters(members, 5, 'r1');
    const level = new Set(members.map(({ region }) => region)).size > 1 ? 'region' : 'zone';
    for (const place of new Set(members.map((member) => member[level]))) {
      const left = members.filter((member) => member[level] !== place);
      if (left.length > members.length / 2) expect(left.filter(({ id }) => chosen.has(id)).length).toBeGreaterThan(2);
    }
  }
});

it('prefers a fitter member to a better spread', () => {
  for (const members of CLUSTERS) {
    const mixed = members.map((member, i) => (i < 5 ? member : { ...member, fitness: Fitness.downVoter }));
    expect(chooseVoters(mixed, 5, '')).toEqual(new Set([1n, 2n, 3n, 4n, 5n]));
  }
});
