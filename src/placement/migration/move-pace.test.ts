// Runs the pace of a key move against a model of what pages cost.

import { describe, expect, it } from 'vitest';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { limits } from '../../limits.js';
import { MovePace } from './move-pace.js';

interface Model {
  /** The latency of a write. A page without keys takes three times as long. */
  readonly writeMs: number;
  readonly keyMs: number;
  readonly bytesPerMs: number;
  readonly keyBytes: number;
  /** The keys that a page finds before its scan ends. */
  readonly foundMax?: number;
  readonly isBehind?: boolean;
}

interface Page {
  readonly keys: number;
  /** Without noise. */
  readonly ms: number;
}

const LAN: Model = { writeMs: 2, keyMs: 0.03, bytesPerMs: 100_000, keyBytes: 200 };
const SEEDS = Array.from({ length: 50 }, (_, seed) => seed + 1);

/** Durations vary by a fifth, and one in twenty is five times as long. */
function run(pace: MovePace, model: Model, count: number, seed = 1): Page[] {
  const { writeMs, keyMs, bytesPerMs, keyBytes, foundMax = Number.POSITIVE_INFINITY } = model;
  const { isBehind = false } = model;
  const random = seeded(seed);
  const noisy = (ms: number): number => ms * (0.8 + random.below(41) / 100) * (random.below(20) === 0 ? 5 : 1);
  return Array.from({ length: count }, () => {
    const { keysMax, bytesMax, onApplied } = pace.next;
    expect(keysMax).toBeLessThanOrEqual(limits.movePageKeys);
    expect(bytesMax).toBeLessThanOrEqual(limits.movePageBytes);
    const keys = Math.max(1, Math.min(keysMax, foundMax, Math.floor(bytesMax / keyBytes)));
    const ms = 3 * writeMs + keys * (keyMs + keyBytes / bytesPerMs);
    const lockedMs = noisy(ms);
    onApplied({ keys, bytes: keys * keyBytes, prepareMs: noisy(writeMs), lockedMs, isAlone: false, isBehind });
    return { keys, ms };
  });
}

const median = (pages: readonly Page[], field: keyof Page): number =>
  pages.map((page) => page[field]).sort((a, b) => a - b)[pages.length >> 1] as number;
const longestMs = (pages: readonly Page[]): number => Math.max(...pages.map(({ ms }) => ms));

describe('the size of pages', () => {
  it('settles where the keys take about as long as a few writes, on any hardware and for any values', () => {
    for (const seed of SEEDS) {
      const random = seeded(seed);
      const writeMs = 1 + random.below(10);
      const model = { ...LAN, writeMs, keyMs: (2 + random.below(4)) / 100, keyBytes: 10 * 2 ** random.below(10) };
      const pages = run(new MovePace(), model, 200, seed).slice(30);
      const isFull = median(pages, 'keys') * model.keyBytes > limits.movePageBytes / 2;
      if (!isFull) expect(median(pages, 'ms'), `seed ${seed}`).toBeGreaterThan(5 * writeMs);
      expect(longestMs(pages), `seed ${seed}`).toBeLessThan(12 * writeMs);
    }
  });

  it('is the largest when only latency makes pages slow', () => {
    const pages = run(new MovePace(), { ...LAN, writeMs: 50, keyMs: 0.01 }, 100).slice(50);
    expect(median(pages, 'keys')).toBe(limits.movePageKeys);
  });

  it('bounds the time on a slow link, even if writes are slow too', () => {
    for (const seed of SEEDS) {
      const pages = run(new MovePace(), { ...LAN, writeMs: 100, bytesPerMs: 125 }, 200, seed).slice(30);
      // The smallest page takes 350 ms, or up to a fifth more with noise.
      expect(median(pages, 'ms'), `seed ${seed}`).toBeLessThan(2.5 * 350);
    }
  });

  it('shrinks within a few pages when keys become expensive', () => {
    const pace = new MovePace();
    run(pace, LAN, 100);
    expect(longestMs(run(pace, { ...LAN, keyMs: 0.2 }, 20).slice(6))).toBeLessThan(20);
  });

  it('does not grow from pages that are not full', () => {
    const pace = new MovePace();
    run(pace, { ...LAN, foundMax: 5 }, 100);
    expect(pace.next.keysMax).toBe(limits.movePageKeysMin);
  });

  it('does not collapse when load makes everything slower', () => {
    const pace = new MovePace();
    const before = median(run(pace, LAN, 100), 'keys');
    expect(median(run(pace, { ...LAN, writeMs: 10, keyMs: 0.06 }, 100), 'keys')).toBeGreaterThan(before / 2);
  });

  it('recovers when a disk becomes so slow that even small pages take seconds', () => {
    const pace = new MovePace();
    run(pace, LAN, 100);
    expect(median(run(pace, { ...LAN, writeMs: 500 }, 100), 'keys')).toBeGreaterThan(limits.movePageKeys / 2);
  });

  it('grows while the move is behind, and returns afterwards', () => {
    const pace = new MovePace();
    expect(median(run(pace, { ...LAN, isBehind: true }, 30), 'keys')).toBe(limits.movePageKeys);
    expect(median(run(pace, LAN, 30), 'ms')).toBeLessThan(16);
  });
});

describe('the pause between pages', () => {
  const pauseAfter = (lockedMs: number, pageMs: number, isAlone = false): number => {
    const pace = new MovePace();
    pace.next.onApplied({ keys: 1, bytes: 1, prepareMs: 1, lockedMs, isAlone, isBehind: false });
    return pace.pauseMs(pageMs);
  };

  it('is proportional to the time under the lock, and shorter if nobody writes', () => {
    expect([pauseAfter(10, 10), pauseAfter(10, 10, true)]).toEqual([10 * limits.movePauseFactor, 10]);
  });

  it('includes the time in which a page locks nothing', () => {
    expect([pauseAfter(10, 14), pauseAfter(10, 500)]).toEqual([10 * limits.movePauseFactor - 4, 1]);
  });

  it('is capped after a page that an outage has delayed', () => {
    expect(pauseAfter(5_000, 5_000)).toBe(limits.movePauseMsMax);
  });
});
