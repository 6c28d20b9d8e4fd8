import { describe, expect, it } from 'vitest';
import { BEATS_PER_ELECTION, HEALTHY_BEATS, Nodes } from '../../../test/support/fakes/leading-nodes.js';
import type { NodeId } from '../../raft/raft-types.js';

/** Node 1 leads one group. `cuts` has the number of cut links of each node. */
function start(...cuts: number[]) {
  const nodes = new Nodes(cuts.length);
  const group = nodes.add(1n, nodes.ids);
  for (const [i, id] of nodes.ids.entries()) nodes.cuts.set(id, cuts[i] ?? 0);
  const movesAfter = async (elections: number): Promise<string[]> => {
    await nodes.beats(elections * BEATS_PER_ELECTION);
    return nodes.moves.splice(0);
  };
  return { nodes, group, movesAfter };
}

describe('a leader with a broken link', () => {
  it('S10: chooses the voter with the fewest cut links, and none that has as many as the leader', async () => {
    expect(await start(2, 1, 0).movesAfter(10)).toEqual(['0: 1 -> 3']);
    expect(await start(1, 1, 1, 1).movesAfter(10)).toEqual([]);
  });

  it('skips voters that decline leadership or do not replicate, and waits for a joint configuration to end', async () => {
    const { nodes, group, movesAfter } = start(1, 0, 0, 0, 1);
    nodes.leaving.add(2n);
    group.probed.add(3n);
    group.isJoint = true;
    expect(await movesAfter(10)).toEqual([]);
    group.isJoint = false;
    expect(await movesAfter(1)).toEqual(['0: 1 -> 4']);
  });

  it('pauses in a new term and after a failed transfer, tries the voters in turn, and then backs off', async () => {
    const { nodes, movesAfter } = start(1, 0, 0, 1);
    nodes.broken = true;
    expect(await movesAfter(1)).toEqual([]);
    for (const to of [2, 3, 2, 3, 2, 3]) expect(await movesAfter(3)).toEqual([`0: 1 -> ${to}`]);
    expect(await movesAfter(25)).toEqual([]);
    expect(await movesAfter(40)).toEqual(['0: 1 -> 2', '0: 1 -> 3']);
  });
});

it('a leader that is being removed picks another voter after a failed transfer, if there is one', async () => {
  const { nodes, group } = start(0, 0, 0, 0);
  nodes.broken = true;
  for (const among of [[2n, 3n], [2n, 3n], [2n]]) {
    const handOver = nodes.driver(1n).handOver(nodes.seenBy(1n, group), 'removal', (id) => among.includes(id));
    await expect(handOver).rejects.toThrow('no');
  }
  expect(nodes.moves).toEqual(['0: 1 -> 2', '0: 1 -> 3', '0: 1 -> 2']);
});

describe('leadership transfer before a stop', () => {
  /** The groups and their targets. The groups then return to `self`. */
  async function plan(nodes: Nodes, self: NodeId): Promise<[group: number, to: NodeId][]> {
    const led = nodes.groups.filter(({ leader }) => leader === self);
    await nodes.driver(self).handOverAll();
    for (const group of led) group.leader = self;
    return nodes.moves.splice(0).map((move) => [Number.parseInt(move, 10), BigInt(move.split(' ').at(-1) ?? '')]);
  }

  it('evens out the leader counts of the other nodes', async () => {
    const nodes = new Nodes(3);
    nodes.lead(10, 2, 6);
    await nodes.beats(1);
    const given = await plan(nodes, 1n);
    expect(given.length).toBe(10);
    expect(given.filter(([, to]) => to === 2n).length).toBe(7);
  });

  it('S6: keeps groups with the same voters on one node when load-based balancing is enabled', async () => {
    const nodes = new Nodes(4);
    nodes.busy = () => 0.9;
    const [some, others] = [[1n, 2n, 3n] as const, [1n, 3n, 4n] as const];
    for (let i = 0; i < 4; i++) for (const voters of [some, others]) nodes.add(1n, voters);
    await nodes.beats(1);
    const given = new Map(await plan(nodes, 1n));
    const ofVoters = (voters: readonly NodeId[]) => {
      const groups = nodes.groups.filter((group) => group.id !== 0 && group.voters === voters);
      return [...new Set(groups.map(({ id }) => given.get(id)))];
    };
    expect([ofVoters(some).length, ofVoters(others).length]).toEqual([1, 1]);
    expect(ofVoters(some)).not.toEqual(ofVoters(others));
  });

  it('transfers each group to an up-to-date voter, however many groups that voter leads', async () => {
    const nodes = new Nodes(3);
    nodes.lead(4, 0, 30);
    for (const group of nodes.groups) group.behind.add(2n);
    await nodes.beats(1);
    expect((await plan(nodes, 1n)).map(([, to]) => to)).toEqual([3n, 3n, 3n, 3n]);
  });

  it('S4: prefers a node that has not just started for the system group', async () => {
    const nodes = new Nodes(3);
    nodes.lead(1, 0, 1);
    await nodes.beats(HEALTHY_BEATS);
    expect(await plan(nodes, 1n)).toEqual([[0, 2n]]);
    nodes.liveness(1n, 2n).connected();
    await nodes.beats(1);
    expect(await plan(nodes, 1n)).toEqual([[0, 3n]]);
    nodes.liveness(1n, 3n).connected();
    await nodes.beats(1);
    expect(await plan(nodes, 1n)).toEqual([[0, 2n]]);
  });

  it('S5: transfers the only partition in use and the system group to the same node', async () => {
    const nodes = new Nodes(3);
    nodes.isSinglePartition = true;
    nodes.lead(2, 0, 0);
    await nodes.beats(HEALTHY_BEATS);
    expect(new Set((await plan(nodes, 1n)).map(([, to]) => to)).size).toBe(1);
  });

  it('keeps the partitions together, but apart from the system group, if members report their load', async () => {
    const nodes = new Nodes(3);
    nodes.busy = () => 0;
    nodes.lead(4, 0, 0);
    await nodes.beats(1);
    expect((await plan(nodes, 1n)).map(([, to]) => to)).toEqual([2n, 3n, 3n, 3n]);
  });

  it('skips nodes that cannot lead', async () => {
    const nodes = new Nodes(3);
    nodes.lead(4, 0, 0);
    await nodes.beats(1);
    nodes.leaving.add(2n);
    await nodes.beats(1);
    nodes.down.add(3n);
    expect(await plan(nodes, 1n)).toEqual([]);
  });
});
