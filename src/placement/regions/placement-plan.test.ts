import { expect, it } from 'vitest';
import { FactorSource, type PartitionRegions } from '../../../proto/gen/placement.js';
import type { Member } from '../../../proto/gen/rpc.js';
import { type PlanInput, planPlacement } from './placement-plan.js';

const REGIONS = ['eu', 'eu', 'eu', 'us', 'us', 'ap'];
const EU: PartitionRegions = { partition: 2, regions: ['eu'], leaderRegion: '' };

/** Partition 2 holds `a/` and `b/` in eu. The member in ap is a learner. */
const INPUT: PlanInput = {
  placed: ['a/', 'b/'].map((prefix) => ({ prefix: Buffer.from(prefix), partition: 2 })),
  members: {
    members: new Map(REGIONS.map((region, i) => [BigInt(i), { ID: BigInt(i), isLearner: region === 'ap' } as Member])),
    leaving: new Set(),
    regions: new Map(REGIONS.map((region, i) => [BigInt(i), region])),
  },
  placement: { regions: new Map([[2, EU]]), replicationFactor: 5, factorSource: FactorSource.UNRECORDED },
  free: [3, 4],
};

const plan = (prefixes: string[], regions: string[], leaderRegion = '', input = INPUT) =>
  planPlacement({ prefixes: prefixes.map((prefix) => Buffer.from(prefix)), regions, leaderRegion }, input);

it('shares a partition between equal rules, and takes a free one for another rule', () => {
  expect(plan(['c/'], ['eu', 'eu'])).toMatchObject({ restriction: EU, isNew: false, placed: { length: 3 } });
  expect(plan(['a/'], ['eu'])).toEqual({ restriction: EU, isNew: false, placed: INPUT.placed });
  expect(plan(['c/'], ['us', 'eu'], 'us').restriction).toEqual({
    partition: 3,
    regions: ['eu', 'us'],
    leaderRegion: 'us',
  });
});

it('changes a rule in its own partition', () => {
  expect(plan(['b/', 'a/'], ['eu', 'us'])).toMatchObject({ restriction: { partition: 2 }, isNew: true });
});

it.each<[string[], string[], string, string]>([
  [[], ['eu'], '', 'needs a prefix and a region'],
  [['c'], ['eu'], '', 'must end with a "/"'],
  [['c/'], ['e u'], '', '"e u" is not a region name'],
  [['c/'], ['eu'], 'us', "the leader region must be one of the rule's regions: eu"],
  [['a/x/'], ['eu'], '', '"a/x/" overlaps "a/"'],
  [['c/x/', 'c/'], ['eu'], '', '"c/" overlaps "c/x/"'],
  [['a/'], ['eu', 'us'], '', 'partition 2 also holds "b/"'],
  [['c/'], ['eu', 'ap'], '', 'no voting member is in region "ap": the regions are eu, us'],
  [['c/'], ['us'], '', 'needs 3 voting members in us, but there are 2'],
])('refuses %j in %j with leader region %j', (prefixes, regions, leaderRegion, reason) => {
  expect(() => plan(prefixes, regions, leaderRegion)).toThrow(reason);
});

it("needs as many members as an operator's replication factor", () => {
  const placement = { ...INPUT.placement, replicationFactor: 2, factorSource: FactorSource.OPERATOR };
  expect(plan(['c/'], ['us'], '', { ...INPUT, placement }).restriction.regions).toEqual(['us']);
});

it('refuses a new rule if no partition is free', () => {
  expect(() => plan(['c/'], ['eu', 'us'], '', { ...INPUT, free: [1] })).toThrow('no partition is free');
});
