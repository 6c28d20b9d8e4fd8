import { describe, expect, it } from 'vitest';
import { isFirstToCampaign, ticksUntilCampaign } from './election-order.js';

const voters = [10n, 20n, 30n];
const candidacy = (group: number, self: bigint, down: readonly bigint[] = [], cold: readonly bigint[] = []) => ({
  group,
  self,
  voters,
  isUp: (id: bigint) => !down.includes(id),
  isCold: (id: bigint) => cold.includes(id),
});

describe('the first voter to campaign', () => {
  it.each([
    [0, 10n],
    [1, 20n],
    [2, 30n],
    [3, 10n],
  ])('for group %i is member %i only', (group, first) => {
    expect(voters.filter((self) => isFirstToCampaign(candidacy(group, self)))).toEqual([first]);
  });

  it('must be a voter that is connected to a quorum', () => {
    expect(isFirstToCampaign(candidacy(0, 10n, [20n, 30n]))).toBe(false);
    expect(isFirstToCampaign(candidacy(0, 10n, [30n]))).toBe(true);
    expect(isFirstToCampaign(candidacy(0, 40n))).toBe(false);
    expect(isFirstToCampaign({ ...candidacy(0, 10n), voters: [] })).toBe(false);
  });
});

describe('when the stream to the leader breaks', () => {
  it.each<[group: number, leader: bigint, ticks: Record<string, number>]>([
    [0, 10n, { 20: 1, 30: 3 }],
    [1, 20n, { 30: 1, 10: 3 }],
    [2, 20n, { 30: 1, 10: 3 }],
    [2, 30n, { 10: 1, 20: 3 }],
  ])('in group %i, led by %i, the other voters campaign in sequence', (group, leader, ticks) => {
    for (const [self, expected] of Object.entries(ticks)) {
      expect(ticksUntilCampaign(candidacy(group, BigInt(self), [leader]))).toBe(expected);
    }
  });

  it('cold voters take the last turns, and no turn stays empty', () => {
    const ticks = (...cold: bigint[]) => [20n, 30n].map((self) => ticksUntilCampaign(candidacy(0, self, [10n], cold)));
    expect(ticks(20n)).toEqual([3, 1]);
    expect(ticks(30n)).toEqual([1, 3]);
    expect(ticks(20n, 30n)).toEqual([1, 3]);
  });

  it('disconnected voters are skipped, and a non-voter has no delay', () => {
    expect(ticksUntilCampaign(candidacy(0, 30n, [10n, 20n]))).toBe(1);
    expect(ticksUntilCampaign(candidacy(0, 40n, [10n]))).toBe(1);
    expect(ticksUntilCampaign({ ...candidacy(0, 10n), voters: [] })).toBe(1);
  });
});
