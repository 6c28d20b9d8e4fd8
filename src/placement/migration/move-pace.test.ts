// Runs the pace of a key move against a model of what pages cost.

import { describe, expect, it } from 'vitest';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { seeds } from '../../../test/support/seeds.js';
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
const SEEDS = seeds(50);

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
      const basePageMs = 3 * writeMs + 100 * model.keyMs + limits.movePageBaseBytes / model.bytesPerMs;
      expect(longestMs(pages), `seed ${seed}`).toBeLessThan(Math.max(12 * writeMs, 1.5 * basePageMs));
    }
  });

  it('is the largest when only latency makes pages slow', () => {
    const pages = run(new MovePace(), { ...LAN, writeMs: 50, keyMs: 0.01 }, 100).slice(50);
    expect(median(pages, 'keys')).toBe(limits.movePageKeys);
  });

  it('bounds the time on a slow link, even if writes are slow too', () => {
    for (const seed of SEEDS) {
      const pages = run(new MovePace(), { ...LAN, writeMs: 100, bytesPerMs: 125 }, 200, seed).slice(30);
      // Four writes take 400 ms, or up to a fifth more with noise.
      expect(median(pages, 'ms'), `seed ${seed}`).toBeLessThan(2.5 * 400);
    }
  });

  it('shrinks within a few pages when keys become expensive', () => {
    const pace = new MovePace();
    run(pace, LAN, 100);
    expect(longestMs(run(pace, { ...LAN, keyMs: 0.1 }, 20).slice(6))).toBeLessThan(20);
  });

  it('does not grow from pages that are not full', () => {
    const pace = new MovePace();
    run(pace, { ...LAN, foundMax: 5 }, 100);
    expect(pace.next.keysMax).toBe(limits.movePageKeysMin);
  });

  it('holds no more small keys after one large key', () => {
    const pace = new MovePace();
    run(pace, LAN, 100);
    const { keysMax } = pace.next;
    run(pace, { ...LAN, keyBytes: 1_000_000, bytesPerMs: 1_000_000 }, 1);
    expect(pace.next.keysMax).toBeLessThanOrEqual(keysMax);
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

describe('the rate of a move', () => {
  /** Release 0.2.0 moved at most 100 keys or 256 KiB with a page, and then paused for 80 ms unless the page was fast. */
  const fixedPace: Pick<MovePace, 'next' | 'pauseMs'> = {
    next: { keysMax: 100, bytesMax: 256 * 1024, onApplied: () => {} },
    pauseMs: (pageMs) => Math.min(6 * pageMs, 80),
  };

  /** Each of a page's five rounds waits for a busy machine, for an exponentially distributed time. */
  function keysPerMs(pace: typeof fixedPace, { writeMs, keyMs, bytesPerMs, keyBytes }: Model, seed: number): number {
    const random = seeded(seed);
    const roundMs = (): number => -writeMs * Math.log((1 + random.below(1_000)) / 1_000);
    let [moved, ms] = [0, 0];
    for (let page = 0; page < 200; page++) {
      const { keysMax, bytesMax, onApplied } = pace.next;
      const keys = Math.max(1, Math.min(keysMax, Math.floor(bytesMax / keyBytes)));
      const prepareMs = roundMs();
      const roundsMs = prepareMs + roundMs() + roundMs() + roundMs() + roundMs();
      const lockedMs = roundsMs + keys * (keyMs + keyBytes / bytesPerMs);
      onApplied({ keys, bytes: keys * keyBytes, prepareMs, lockedMs, isAlone: false, isBehind: false });
      moved += keys;
      ms += lockedMs + pace.pauseMs(lockedMs);
    }
    return moved / ms;
  }

  it('is never much lower than with pages of a fixed size, for any values, load and bandwidth', () => {
    const slower: string[] = [];
    for (const writeMs of [1, 5, 30, 200])
      for (const keyMs of [0.03, 0.3])
        for (const bytesPerMs of [1_000, 10_000, 100_000])
          for (const keyBytes of [20, 300, 4_000, 30_000, 100_000, 1_500_000]) {
            const model = { writeMs, keyMs, bytesPerMs, keyBytes };
            const ratio = keysPerMs(new MovePace(), model, 1) / keysPerMs(fixedPace, model, 1);
            if (ratio < 0.75) slower.push(`${JSON.stringify(model)}: ${ratio.toFixed(2)}`);
          }
    expect(slower).toEqual([]);
  });
});

describe('the pause between pages', () => {
  const pauseAfter = (lockedMs: number, pageMs: number, isAlone = false, keys = 1): number => {
    const pace = new MovePace();
    pace.next.onApplied({ keys, bytes: 1, prepareMs: 1, lockedMs, isAlone, isBehind: false });
    return pace.pauseMs(pageMs);
  };

  it('is proportional to the time under the lock, and shorter if nobody writes', () => {
    expect([pauseAfter(10, 10), pauseAfter(10, 10, true)]).toEqual([10 * limits.movePauseFactor, 10]);
  });

  it('includes the time in which a page locks nothing', () => {
    expect([pauseAfter(10, 14), pauseAfter(10, 500)]).toEqual([10 * limits.movePauseFactor - 4, 1]);
  });

  it('is capped after a slow page, in proportion to its size', () => {
    const { movePageBaseKeys: baseKeys, movePauseBaseMs: baseMs, movePauseMsMax: mostMs } = limits;
    const pauses = [1, 3 * baseKeys, 20 * baseKeys].map((keys) => pauseAfter(5_000, 5_000, false, keys));
    expect(pauses).toEqual([baseMs, 3 * baseMs, mostMs]);
  });
});
