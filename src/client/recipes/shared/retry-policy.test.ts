import { expect, it } from 'vitest';
import { delayAfter, retryDelaysOf, retryPolicyOf } from './retry-policy.js';

it('doubles the pause up to 64 times the first, and takes from half of it to all of it', () => {
  const delays = retryDelaysOf({});
  const longest = [1, 2, 3, 7, 8, 5_000].map((attempt) => delayAfter(delays, attempt, 1));
  expect(longest).toEqual([1_000, 2_000, 4_000, 64_000, 64_000, 64_000]);
  expect(delayAfter(delays, 3, 0)).toBe(2_000);
});

it('reaches any cap, and keeps to one below the first pause', () => {
  expect(delayAfter(retryDelaysOf({ retryDelayMs: 1, retryDelayMsMax: 1e12 }), 41, 1)).toBe(1e12);
  expect(delayAfter(retryDelaysOf({ retryDelayMsMax: 10 }), 1, 1)).toBe(10);
  expect(delayAfter(retryDelaysOf({ retryDelayMs: 0, retryDelayMsMax: 10 }), 5_000, 1)).toBe(0);
});

it('lets the cap of a recipe follow the first pause', () => {
  const policy = retryPolicyOf({ retryDelayMs: 10 }, { attemptsMax: 12, growthMax: 256 });
  expect(policy).toEqual({ attemptsMax: 12, retryDelayMs: 10, retryDelayMsMax: 2_560 });
});
