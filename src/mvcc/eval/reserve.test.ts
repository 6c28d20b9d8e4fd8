import { expect, it } from 'vitest';
import { SpaceReserve } from '../../../proto/gen/rpc.js';
import { allowedExcess } from './reserve.js';

it.each([
  [100_000, [0, 5_000, 10_000]],
  [1_000, [0, 256, 512]],
])('the reserve of a quota of %i is a tenth, and at least the minimum', (quota, expected) => {
  const reserves = [SpaceReserve.NO_RESERVE, SpaceReserve.HALF_RESERVE, SpaceReserve.FULL_RESERVE];
  expect(reserves.map((reserve) => allowedExcess(reserve, quota, 512))).toEqual(expected);
});
