import { expect, it } from 'vitest';
import { firstPlacement, type PlannedMember } from './first-placement.js';

const membersWith = (quotas: readonly number[]): PlannedMember[] =>
  quotas.map((quotaBytes, i) => ({ id: BigInt(i + 1), zone: `z${i % 3}`, quotaBytes }));
const sizesOf = (...bytes: number[]): Map<number, number> => new Map(bytes.map((size, i) => [i + 1, size]));

it('puts the large partition on the large members, whatever their order', () => {
  const members = membersWith([100, 300, 100, 300, 100, 300]);
  for (const given of [members, [...members].reverse()]) {
    const { voters } = firstPlacement({ members: given, replicationFactor: 3, sizes: sizesOf(70, 250) });
    expect([voters?.get(1)?.join(), voters?.get(2)?.join()]).toEqual(['1,3,5', '2,4,6']);
  }
});

it('says which partition does not fit, or has no member in its regions', () => {
  const options = { members: membersWith([100, 100, 100, 100, 100]), replicationFactor: 3, sizes: sizesOf(70, 60) };
  expect(firstPlacement(options).problem).toContain('partition 2 (60 B) fits on only 2 of the 3 members');
  const regions = new Map([[2, { partition: 2, regions: ['eu'], leaderRegion: '' }]]);
  expect(firstPlacement({ ...options, regions }).problem).toBe('partition 2 needs a member in region eu');
});
