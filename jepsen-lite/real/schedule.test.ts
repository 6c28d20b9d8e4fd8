import { describe, expect, it } from 'vitest';
import { seeds } from '../../test/support/seeds.js';
import { partition } from '../nemesis/partitions.js';
import { SimRandom } from '../runtime/random.js';
import { CALM_FAULTS, REAL_FAULT_KINDS } from './faults.js';
import { schedule } from './schedule.js';

const options = { seed: 7, lengthMs: 240_000, kinds: REAL_FAULT_KINDS, pauseMs: 1_500 };

describe('a schedule', () => {
  it('is determined by its seed', () => {
    expect(schedule(options)).toEqual(schedule(options));
    expect(schedule(options)).not.toEqual(schedule({ ...options, seed: 8 }));
  });

  it('uses every kind before repeating one, is ordered, fits in the run, and has overlaps', () => {
    const faults = schedule(options);
    const first = faults.slice(0, REAL_FAULT_KINDS.length).map((f) => f.kind);
    expect(new Set(first)).toEqual(new Set(REAL_FAULT_KINDS));
    for (const [i, { atMs, forMs }] of faults.entries()) {
      expect(atMs).toBeGreaterThan(faults[i - 1]?.atMs ?? 0);
      expect(atMs + forMs).toBeLessThanOrEqual(options.lengthMs + 1);
    }
    const overlaps = faults.filter((f, i) => i > 0 && f.atMs < faults[i - 1]!.atMs + faults[i - 1]!.forMs);
    expect(overlaps.length).toBeGreaterThan(2);
  });

  it('has only faults that must cause no election in its calm part, and all kinds afterwards', () => {
    const faults = schedule({ ...options, lengthMs: 300_000, calmMs: 60_000 });
    const kindsOf = (isCalm: boolean) => new Set(faults.filter((f) => f.atMs <= 60_000 === isCalm).map((f) => f.kind));
    expect(kindsOf(true)).toEqual(new Set(CALM_FAULTS));
    expect(kindsOf(false)).toEqual(new Set(REAL_FAULT_KINDS));
    expect(Math.max(...faults.map((f) => f.atMs + f.forMs))).toBeLessThanOrEqual(300_001);
  });

  it('is empty without kinds', () => {
    expect(schedule({ ...options, kinds: [] })).toEqual([]);
  });
});

describe.each([3, 5])('partitions of %i nodes', (count) => {
  const nodes = Array.from({ length: count }, (_, i) => `n${i + 1}`);
  const seenBy = (node: string, cut: readonly (readonly [string, string])[]): number =>
    count - cut.filter((pair) => pair.includes(node)).length;

  it('let every node see a majority in a ring, and one see all as a bridge', () => {
    for (const seed of seeds(20, { first: 0 })) {
      const random = new SimRandom(seed);
      const ring = partition('majorityRing', nodes, random);
      for (const node of nodes) expect(seenBy(node, ring)).toBeGreaterThan(count / 2);
      expect(ring.length).toBeGreaterThan(0);
      const bridge = partition('bridge', nodes, random);
      expect(nodes.filter((n) => seenBy(n, bridge) === count)).toHaveLength(1);
    }
  });

  it('cut halves apart completely', () => {
    const cut = partition('halves', nodes, new SimRandom(1));
    const small = Math.floor(count / 2);
    expect(cut).toHaveLength(small * (count - small));
  });
});
