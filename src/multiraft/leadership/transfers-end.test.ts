// Transfers end under any fixed combination of faults. The nodes run the real ranking, driver and balancer on given facts;
// test/sim/multiraft/transfers-end.long.test.ts adds the monitors and Raft.

import { expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { BEATS_PER_ELECTION, Nodes } from '../../../test/support/fakes/leading-nodes.js';
import { ALL_SEEDS, seeds } from '../../../test/support/seeds.js';
import type { NodeId } from '../../raft/raft-types.js';

/** Creates groups and faults, and returns the nodes whose Raft cores must not lead. */
function arrange(nodes: Nodes, random: SimRandom): NodeId[] {
  const some = (share: number, of: readonly NodeId[] = nodes.ids): NodeId[] => of.filter(() => random.float() < share);
  nodes.isSinglePartition = random.below(4) === 0;
  const regions: NodeId[][] = [];
  for (let count = nodes.isSinglePartition ? 2 : 2 + random.below(6); count > 0; count--) {
    const voters = some(0.7);
    const group = voters.length < 3 ? nodes.add(1n, nodes.ids) : nodes.add(voters[0] as NodeId, voters);
    group.isQuiet = random.below(3) === 0;
    for (const node of some(0.1)) group.behind.add(node);
    for (const node of some(0.1)) group.probed.add(node);
    regions.push(random.below(3) === 0 ? some(0.4) : [...nodes.ids]);
  }
  nodes.isOutsideLeaderRegion = (group, node) => regions[nodes.isSinglePartition ? 0 : group]?.includes(node) !== true;
  for (const a of nodes.ids) {
    const cutFrom = some(0.15, nodes.ids.slice(Number(a)));
    for (const end of cutFrom.flatMap((b) => [a, b])) nodes.cuts.set(end, (nodes.cuts.get(end) ?? 0) + 1);
  }
  // A node's load is its own, plus that of the active groups that it leads.
  const own = nodes.ids.map(() => 0.2 * random.float());
  const costs = nodes.groups.map(({ isQuiet }) => (isQuiet ? 0 : 0.3 * random.float() ** 2));
  const busy = (node: NodeId): number =>
    costs.reduce((sum, cost, id) => sum + (nodes.groups[id]?.leader === node ? cost : 0), own[Number(node) - 1] ?? 0);
  if (random.below(3) > 0) nodes.busy = (node) => Math.min(1, busy(node));
  const unfit = some(0.15);
  for (const node of [...unfit, ...some(0.1)]) nodes.leaving.add(node);
  for (const node of some(0.1)) nodes.down.add(node);
  for (const node of some(0.1)) nodes.failing.add(node);
  return unfit;
}

it('leaders come to rest', async () => {
  let transfers = 0;
  for (const seed of seeds(30, { first: 0 })) {
    const random = new SimRandom(seed);
    const nodes = new Nodes(3 + random.below(4), seed);
    const unfit = arrange(nodes, random);
    const terms = (): number => nodes.groups.reduce((sum, { term }) => sum + term - 1, 0);
    const run = async (elections: number): Promise<void> => {
      for (let i = 0; i < elections; i++) {
        await nodes.beats(BEATS_PER_ELECTION);
        for (const group of nodes.groups) {
          // The monitors let a core give up leadership only if a better quorum exists.
          const isSound = (node: NodeId): boolean => !unfit.includes(node);
          if (isSound(group.leader) || 2 * group.voters.filter(isSound).length <= group.voters.length) continue;
          const handOver = nodes.driver(group.leader).handOver(nodes.seenBy(group.leader, group), 'unfit', isSound);
          await handOver.catch(() => {});
        }
      }
    };
    await run(80);
    const settled = terms();
    // This outlasts the time for which a group does not return to its previous leader (S6).
    await run(340);
    expect(terms(), `seed ${seed}: ${nodes.moves.slice(-12).join(', ')}`).toBe(settled);
    transfers += settled;
  }
  if (ALL_SEEDS) expect(transfers).toBeGreaterThanOrEqual(30);
});
