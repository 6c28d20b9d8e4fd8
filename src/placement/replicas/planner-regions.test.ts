import { expect, it } from 'vitest';
import { NO_CONF } from '../../raft/conf-change.js';
import type { NodeId } from '../../raft/raft-types.js';
import { nextPlacement, type PlannerView, targetsOf } from './planner.js';

const REGIONS = ['eu', 'eu', 'eu', 'us', 'us', 'ap'];
const regionOf = (id: NodeId): string | undefined => REGIONS[Number(id) - 1];

/** Members 1 to 6, and one partition whose voters are 1, 2 and 3. */
function viewOf(regions: string[] | undefined, planned = [1n, 2n, 3n], down: NodeId[] = []): PlannerView {
  const places = REGIONS.map((region, i) => ({
    id: BigInt(i + 1),
    zone: '',
    region,
    down: down.includes(BigInt(i + 1)),
  }));
  return {
    table: {
      replicationFactor: 3,
      voters: new Map([[1, planned]]),
      pinned: new Set(),
      regions: new Map(regions && [[1, { partition: 1, regions, leaderRegion: '' }]]),
    },
    places,
    present: new Set(places.filter((place) => !place.down).map(({ id }) => id)),
    partitions: [{ number: 1, conf: { ...NO_CONF, voters: [1n, 2n, 3n] } }],
    replicationFactor: 3,
  };
}

it('spreads the voters of a partition without a rule over all regions', () => {
  expect(targetsOf(viewOf(undefined), 3).get(1)?.map(regionOf)).toEqual(['eu', 'us', 'ap']);
});

it('replaces a member that is down only within the regions', () => {
  expect(nextPlacement(viewOf(['eu'], undefined, [3n]))).toBeUndefined();
  expect(targetsOf(viewOf(['ap', 'eu'], undefined, [3n]), 3).get(1)).toEqual([1n, 2n, 6n]);
});

it('gives up a planned move to a member that a changed rule excludes', () => {
  expect(nextPlacement(viewOf(['eu', 'us'], [1n, 2n, 6n]))).toEqual({
    partitions: [{ partition: 1, voters: [1n, 2n, 3n] }],
  });
});
