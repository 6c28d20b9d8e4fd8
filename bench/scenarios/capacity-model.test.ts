import { describe, expect, it } from 'vitest';
import { capacityOf } from './capacity-model.js';

const costs = { serving: 30, leader: 40, follower: 10, sequencer: 2 };

describe('capacity', () => {
  it('is limited by the sequencer node, which also does its share of the other work', () => {
    // (30 + 40 + 2 × 10) / 3 + 2
    expect(capacityOf(costs, 3, 3)).toEqual({ putsPerSecond: 1e6 / 32, sequencerShare: 2 / 32 });
  });

  it("grows with the number of nodes, up to the sequencer's limit", () => {
    const sizes = [1, 3, 9, 1e9].map((nodes) => capacityOf(costs, nodes, 3).putsPerSecond);
    expect([...sizes].sort((a, b) => a - b)).toEqual(sizes);
    expect(sizes.at(-1)).toBeCloseTo(1e6 / 2, -2);
  });
});
