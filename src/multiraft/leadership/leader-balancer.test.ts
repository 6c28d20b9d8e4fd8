import { describe, expect, it } from 'vitest';
import { BEATS_PER_ELECTION, HEALTHY_BEATS, Nodes, type TestGroup } from '../../../test/support/fakes/leading-nodes.js';
import { ALL_SEEDS, seeds } from '../../../test/support/seeds.js';
import type { NodeId } from '../../raft/raft-types.js';

const spread = (counts: readonly number[]): number => Math.max(...counts) - Math.min(...counts);

describe('balancing by leader count', () => {
  it.each([
    ['three nodes', [8, 55, 1]],
    ['a node that comes back', [33, 32, 0]],
    ['five nodes', [20, 0, 0, 3, 41]],
    ['three groups', [3, 0, 0]],
  ])('evens out the counts: %s', async (_, counts) => {
    for (const seed of seeds(8)) {
      const nodes = new Nodes(counts.length, seed);
      nodes.lead(...counts);
      await nodes.beats(1_000);
      expect(spread(nodes.counts)).toBeLessThanOrEqual(1);
      const { length } = nodes.moves;
      const total = counts.reduce((sum, count) => sum + count, 0);
      const surplus = counts.reduce((sum, count) => sum + Math.max(0, count - Math.floor(total / counts.length)), 0);
      // Nodes that decide at the same moment may overshoot by one transfer each.
      expect(length).toBeLessThanOrEqual(surplus + counts.length);
      await nodes.beats(1_000);
      expect(nodes.moves.length, 'transfers after the counts are even').toBe(length);
    }
  });

  it.each([
    ['one group', [1, 0, 0]],
    ['a difference of one', [3, 2, 2]],
  ])('transfers nothing for %s', async (_, counts) => {
    const nodes = new Nodes(3);
    nodes.lead(...counts);
    await nodes.beats(500);
    expect(nodes.moves).toEqual([]);
  });

  it('waits several election timeouts before the first transfer, and pauses between transfers', async () => {
    const nodes = new Nodes(3);
    nodes.lead(9, 0, 0);
    await nodes.beats(3 * BEATS_PER_ELECTION);
    expect(nodes.moves).toEqual([]);
    await nodes.beats(2 * BEATS_PER_ELECTION);
    expect(nodes.moves.length).toBeGreaterThan(0);
    const before = nodes.moves.length;
    await nodes.beats(BEATS_PER_ELECTION);
    expect(nodes.moves.length - before).toBeLessThanOrEqual(2);
  });

  it('transfers quiescent groups first, and the system group last', async () => {
    const nodes = new Nodes(3);
    nodes.lead(5, 0, 0);
    (nodes.groups[4] as TestGroup).isQuiet = false;
    await nodes.beats(300);
    expect(nodes.moves.map((move) => move[0])).toEqual(['3', '2', '1']);
  });

  it('keeps the system group even if it is the only quiescent group', async () => {
    const nodes = new Nodes(3);
    nodes.lead(5, 0, 0);
    for (const group of nodes.groups) group.isQuiet = group.id === 0;
    await nodes.beats(300);
    expect(nodes.moves.map((move) => move[0])).toEqual(['4', '3', '2']);
  });

  it.each([
    ['is about to stop', (nodes: Nodes) => void nodes.leaving.add(3n)],
    ['is not connected', (nodes: Nodes) => void nodes.down.add(3n)],
    ['lags behind', (nodes: Nodes) => nodes.groups.forEach((group) => void group.behind.add(3n))],
  ])('transfers nothing to a node that %s', async (_, spoil) => {
    const nodes = new Nodes(3);
    nodes.lead(9, 0, 0);
    spoil(nodes);
    await nodes.beats(500);
    expect(nodes.counts[2]).toBe(0);
    expect(nodes.counts[1]).toBe(4);
  });

  it('transfers a group only to its voters', async () => {
    const nodes = new Nodes(4);
    for (let i = 0; i < 8; i++) nodes.add(1n, [1n, 2n, 3n]);
    await nodes.beats(500);
    expect(nodes.counts).toEqual([3, 3, 2, 0]);
  });

  it('S2: transfers nothing to a node whose connection has just failed', async () => {
    const nodes = new Nodes(3);
    nodes.lead(6, 0, 0);
    for (const { probed } of nodes.groups) probed.add(2n);
    await nodes.beats(500);
    expect(nodes.counts).toEqual([3, 0, 3]);
  });

  it('S4: transfers the system group only to a node connected long enough to change membership', async () => {
    const nodes = new Nodes(2);
    nodes.add(1n, nodes.ids);
    nodes.add(1n, [1n]);
    await nodes.beats(HEALTHY_BEATS - 1);
    expect(nodes.moves).toEqual([]);
    nodes.liveness(1n, 2n).connected();
    await nodes.beats(HEALTHY_BEATS - 1);
    expect(nodes.moves).toEqual([]);
    await nodes.beats(2 * BEATS_PER_ELECTION);
    expect(nodes.moves).toEqual(['0: 1 -> 2']);
  });

  it('does not transfer a group during a membership change', async () => {
    const nodes = new Nodes(3);
    nodes.lead(4, 0, 0);
    for (const group of nodes.groups) group.isJoint = true;
    await nodes.beats(200);
    expect(nodes.moves).toEqual([]);
  });

  it('starts no transfer while another is in progress', async () => {
    const nodes = new Nodes(3);
    nodes.lead(4, 0, 0);
    (nodes.groups[0] as TestGroup).transferee = 2n;
    await nodes.beats(200);
    expect(nodes.moves).toEqual([]);
  });

  it('S5: with one partition in use, moves the system group to the leader of that partition, and nothing else', async () => {
    const nodes = new Nodes(3);
    nodes.isSinglePartition = true;
    nodes.lead(1, 1, 0);
    await nodes.beats(HEALTHY_BEATS - 1);
    expect(nodes.moves).toEqual([]);
    await nodes.beats(200);
    expect(nodes.counts).toEqual([0, 2, 0]);
    expect(nodes.moves.length).toBe(1);
  });

  it('retries after a failed transfer, following a pause', async () => {
    const nodes = new Nodes(3);
    nodes.lead(4, 0, 0);
    nodes.broken = true;
    await nodes.beats(200);
    // S12: each of the two targets is tried twice.
    expect(nodes.moves.length).toBe(4);
    nodes.broken = false;
    await nodes.beats(200);
    expect([...nodes.counts].sort()).toEqual([1, 1, 2]);
  });
});

describe('leaders of groups with the same voters', () => {
  const led = (nodes: Nodes, node: NodeId): number[] =>
    nodes.groups.filter(({ leader }) => leader === node).map(({ id }) => id);

  const awake = (nodes: Nodes, isQuiet = false): void => {
    for (const group of nodes.groups) group.isQuiet = isQuiet;
  };

  /** Asserts that no more transfers happen. */
  async function rest(nodes: Nodes): Promise<void> {
    const { length } = nodes.moves;
    await nodes.beats(200);
    expect(nodes.moves.length, 'transfers after the leaders have settled').toBe(length);
  }

  it.each(seeds(3))('S6: gather on the node that leads most of them while load is low: seed %i', async (seed) => {
    const nodes = new Nodes(6, seed);
    nodes.busy = () => 0.15;
    nodes.add(4n, nodes.ids);
    // The order of the voters must not matter.
    for (const leader of [1n, 2n, 2n, 3n, 1n, 2n]) nodes.add(leader, leader === 3n ? [3n, 1n, 2n] : [1n, 2n, 3n]);
    for (const leader of [6n, 5n, 4n, 4n, 5n]) nodes.add(leader, [4n, 5n, 6n]);
    awake(nodes);
    await nodes.beats(200);
    expect(led(nodes, 2n)).toEqual([1, 2, 3, 4, 5, 6]);
    expect(led(nodes, 4n)).toEqual([7, 8, 9, 10, 11]);
    await rest(nodes);
  });

  it.each([
    ['S8: leave the system group to a node that leads none', 4, [0, 3, 0, 1]],
    ['S8: keep the system group if every node votes in every partition', 3, [0, 4, 0]],
  ])('%s', async (_, count, counts) => {
    const nodes = new Nodes(count);
    nodes.busy = () => 0.1;
    nodes.add(2n, [2n, 3n, nodes.ids.at(-1) as NodeId]);
    for (let n = 0; n < 3; n++) nodes.add(2n, [1n, 2n, 3n]);
    awake(nodes);
    await nodes.beats(HEALTHY_BEATS + 100);
    expect(nodes.counts.toSorted()).toEqual(counts.toSorted());
    expect(led(nodes, 2n)).toEqual(count === 3 ? [0, 1, 2, 3] : [1, 2, 3]);
    await rest(nodes);
  });

  it.each([
    ['one node could not handle the load of two', (nodes: Nodes) => Object.assign(nodes, { busy: () => 0.2 })],
    ['nothing is written', (nodes: Nodes) => awake(nodes, true)],
    ['the node that leads most groups is unreachable', (nodes: Nodes) => void nodes.down.add(1n)],
    ['the node that leads most groups is about to stop', (nodes: Nodes) => void nodes.leaving.add(1n)],
  ])('S6: stay where they are when %s', async (_, given) => {
    const nodes = new Nodes(3);
    nodes.busy = () => 0;
    nodes.lead(4, 2, 1);
    awake(nodes);
    given(nodes);
    await nodes.beats(200);
    expect(nodes.moves).toEqual([]);
  });

  it('S6: gather even while a node that never reported its load is down', async () => {
    const nodes = new Nodes(3);
    nodes.busy = () => 0.1;
    nodes.lead(3, 3, 0);
    nodes.down.add(3n);
    awake(nodes);
    await nodes.beats(200);
    expect(nodes.counts).toEqual([1, 5, 0]);
  });

  it('S7: leave a busy node, except for the system group, even if that was led longest', async () => {
    const nodes = new Nodes(3);
    nodes.lead(1, 0, 0);
    await nodes.beats(20);
    nodes.lead(2, 0, 0);
    awake(nodes);
    nodes.busy = (node) => (led(nodes, node).length > 1 ? 0.9 : 0.1);
    await nodes.beats(200);
    expect(led(nodes, 1n)).toEqual([0]);
  });

  it('S6: stay together when a node returns and is slow to report its load', async () => {
    const nodes = new Nodes(3);
    nodes.busy = () => 0.1;
    nodes.lead(6, 0, 0);
    awake(nodes);
    await nodes.beats(100);
    nodes.down.add(3n);
    const late = nodes.liveness(1n, 3n);
    late.connected();
    for (let beat = 0; beat < BEATS_PER_ELECTION; beat++) {
      late.tick();
      await nodes.beats(1);
    }
    expect(nodes.moves).toEqual([]);
  });

  it.each(seeds(3))('S7: leave a much busier node one at a time: seed %i', async (seed) => {
    const nodes = new Nodes(3, seed);
    nodes.lead(9, 0, 0);
    awake(nodes);
    // Reads are served by the leaders.
    nodes.busy = (node) => 0.05 + 0.09 * led(nodes, node).length;
    await nodes.beats(300);
    expect(Math.max(...nodes.counts), String(nodes.counts)).toBeLessThanOrEqual(5);
    expect(nodes.moves.length).toBeLessThanOrEqual(6);
    await rest(nodes);
  });

  it('S6: are spread out if their groups are on different nodes', async () => {
    const nodes = new Nodes(5);
    nodes.busy = () => 0;
    nodes.add(1n, [1n, 2n, 3n]);
    for (const voters of [
      [1n, 2n, 4n],
      [1n, 3n, 5n],
      [1n, 4n, 5n],
    ])
      nodes.add(1n, voters);
    awake(nodes);
    await nodes.beats(200);
    expect(Math.max(...nodes.counts), String(nodes.counts)).toBeLessThanOrEqual(2);
    await rest(nodes);
  });

  it('S7: stay on a busy node whose followers are idle only briefly', async () => {
    const nodes = new Nodes(3);
    nodes.lead(6, 0, 0);
    awake(nodes);
    let beats = 0;
    nodes.busy = (node) => (node === 1n ? 0.9 : beats % 40 < 12 ? 0.2 : 0.7);
    for (; beats < 500; beats++) await nodes.beats(1);
    expect(nodes.moves).toEqual([]);
  });

  it.each([
    ['9, 0 and 0', [9, 0, 0]],
    ['3 each', [3, 3, 3]],
  ])('S7: spread out under alternating high and zero load: from %s', async (_, counts) => {
    const nodes = new Nodes(3);
    nodes.lead(...counts);
    awake(nodes);
    let beats = 0;
    nodes.busy = (node) => (beats % 30 < 20 ? Math.min(1, 0.05 + 0.15 * led(nodes, node).length) : 0.05);
    for (; beats < 1_000; beats++) await nodes.beats(1);
    expect(Math.max(...nodes.counts), String(nodes.counts)).toBeLessThanOrEqual(5);
  });

  it('S7: leave a node that becomes busy after a long period of low load', async () => {
    const nodes = new Nodes(3);
    nodes.lead(6, 0, 0);
    awake(nodes);
    nodes.busy = () => 0.05;
    await nodes.beats(200);
    nodes.busy = (node) => (node === 1n ? 0.9 : 0.05);
    await nodes.beats(50);
    expect(nodes.moves).not.toEqual([]);
  });

  it('S9: keep the system group until a routing change is over', async () => {
    const nodes = new Nodes(4);
    Object.assign(nodes, { busy: () => 0.1, isChangingRouting: true });
    nodes.add(2n, [2n, 3n, 4n]);
    for (let n = 0; n < 3; n++) nodes.add(2n, [1n, 2n, 3n]);
    awake(nodes);
    await nodes.beats(HEALTHY_BEATS + 100);
    expect(led(nodes, 2n)).toContain(0);
    nodes.isChangingRouting = false;
    await nodes.beats(100);
    expect(led(nodes, 4n)).toEqual([0]);
  });

  it('S8: keep the system group if its other voters are all followers of the partitions', async () => {
    const nodes = new Nodes(4);
    nodes.busy = () => 0.1;
    for (let n = 0; n < 4; n++) nodes.add(1n, [1n, 2n, 3n]);
    awake(nodes);
    await nodes.beats(HEALTHY_BEATS + 100);
    expect(nodes.moves).toEqual([]);
  });

  it('S8: keep the system group even if the relevant partitions are quiescent or newly elected', async () => {
    const nodes = new Nodes(4);
    nodes.busy = () => 0.1;
    nodes.add(1n, [1n, 2n, 4n]);
    for (const third of [3n, 4n, 3n, 4n]) nodes.add(1n, [1n, third === 3n ? 2n : 3n, third]);
    awake(nodes);
    await nodes.beats(HEALTHY_BEATS + 50);
    const [, , elected, , quiet] = nodes.groups as TestGroup[];
    Object.assign(elected as TestGroup, { term: 2 });
    Object.assign(quiet as TestGroup, { isQuiet: true });
    await nodes.beats(100);
    expect(nodes.moves).toEqual([]);
  });

  it('S8: keep the system group if its other voters lead or follow partitions', async () => {
    const nodes = new Nodes(6);
    nodes.busy = () => 0.1;
    nodes.add(1n, [1n, 2n, 4n]);
    for (let n = 0; n < 2; n++) {
      nodes.add(1n, [1n, 2n, 3n]);
      nodes.add(4n, [4n, 5n, 6n]);
    }
    awake(nodes);
    await nodes.beats(HEALTHY_BEATS + 100);
    expect(nodes.moves).toEqual([]);
  });

  it.each(seeds(3))('S7: settle when one group causes all the load: seed %i', async (seed) => {
    const nodes = new Nodes(3, seed);
    nodes.lead(3, 3, 3);
    awake(nodes);
    const hot = nodes.groups.at(-1);
    nodes.busy = (node) => (hot?.leader === node ? 0.7 : 0.15);
    // Some other seeds, such as 900000001, need twice as many transfers and up to 1,000 beats.
    await nodes.beats(ALL_SEEDS ? 500 : 1_500);
    await rest(nodes);
  });

  it.each(seeds(3))('S6: do not return from a node that leads more groups but has less load: seed %i', async (seed) => {
    const nodes = new Nodes(4, seed);
    const hot = [nodes.add(1n, [2n, 3n, 4n]), nodes.add(1n, [1n, 2n, 3n]), nodes.add(1n, [1n, 2n, 4n])].slice(1);
    for (let n = 0; n < 18; n++) nodes.add([2n, 3n, 4n][n % 3] as NodeId, [2n, 3n, 4n]);
    for (const group of hot) group.isQuiet = false;
    nodes.busy = (node) => 0.05 + 0.2 * hot.filter(({ leader }) => leader === node).length;
    await nodes.beats(500);
    await rest(nodes);
  });

  it.each(seeds(3))('S6: do not move back and forth under fluctuating load: seed %i', async (seed) => {
    const nodes = new Nodes(3, seed);
    nodes.isSlow = seed % 3 === 1;
    nodes.lead(6, 0, 0);
    awake(nodes);
    let beats = 0;
    nodes.busy = (node) => (led(nodes, node).length / 6) * (beats % 200 < 100 ? 0.9 : 0.2);
    for (; beats < 2_000; beats++) await nodes.beats(1);
    expect(nodes.moves.length, String(nodes.moves)).toBeLessThanOrEqual(12);
  });

  it('S7: stay on a busy node with only one awake group, whose load would just move with it', async () => {
    const nodes = new Nodes(3);
    nodes.lead(3, 0, 0);
    (nodes.groups[1] as TestGroup).isQuiet = false;
    nodes.busy = (node) => (nodes.groups[1]?.leader === node ? 0.9 : 0.1);
    await nodes.beats(200);
    expect(nodes.moves).toEqual([]);
  });
});
