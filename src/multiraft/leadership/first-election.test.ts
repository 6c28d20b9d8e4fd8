import { expect, it } from 'vitest';
import { NO_NODE, type NodeId, type Role } from '../../raft/raft-types.js';
import { FirstElection } from './first-election.js';

/** Returns which of three connected voters campaign. */
function candidates(role: Role, leader: NodeId): NodeId[] {
  const voters = [1n, 2n, 3n];
  const stood: NodeId[] = [];
  for (const self of voters) {
    const raft = { role, leader, campaign: () => void stood.push(self) };
    const parts = { id: 5, preVote: true, raft, store: { confState: { voters } } };
    new FirstElection(parts, { self, peer: () => ({ up: true }), coldSeconds: () => 0 }).stand();
  }
  return stood;
}

it.each<[string, Role, NodeId, NodeId[]]>([
  ['one voter campaigns at the start', 'follower', NO_NODE, [3n]],
  ['it repeats a pre-vote that the others may have missed', 'preCandidate', NO_NODE, [3n]],
  ['it does not interrupt its own election', 'candidate', NO_NODE, []],
  ['no voter campaigns against a known leader', 'follower', 1n, []],
])('the first election of a group: %s', (_, role, leader, expected) => {
  expect(candidates(role, leader)).toEqual(expected);
});

it('counts a voter as cold for as long as its host says so', () => {
  const raft = { role: 'follower' as const, leader: NO_NODE, campaign: () => {} };
  const parts = { id: 0, preVote: true, raft, store: { confState: { voters: [1n, 2n, 3n] } } };
  const coldSeconds = (node: NodeId): number => (node === 1n ? 5 : 0);
  const { candidacy } = new FirstElection(parts, { self: 1n, peer: () => ({ up: true }), coldSeconds });
  expect([candidacy.isCold(1n), candidacy.isCold(2n)]).toEqual([true, false]);
});
