import { expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { MiB } from '../../src/constants/units.js';
import { seeds } from '../../test/support/seeds.js';
import { LoadAllowance, SAMPLES } from './load-allowance.js';
import type { Heap, HeapSizes } from './v8-heap.js';

/** A heap that is collected only on request. Sizes are in MiB. */
class ModelHeap implements Heap {
  young = 2;
  garbage = 0;
  unused = 0;
  /** Unused space that no compaction removes. */
  pinned = 0;
  live: number;
  collections = 0;
  readonly allowance = new LoadAllowance(this);

  constructor(live: number) {
    this.live = live;
  }

  sizes(): HeapSizes {
    const { young, live, garbage, unused, pinned } = this;
    return { youngBytes: young * MiB, oldBytes: (live + garbage) * MiB, unusedBytes: (unused + pinned) * MiB };
  }

  /** As in V8, a collection compacts only the space that was unused when it began. */
  startShrinking(): void {
    this.collections++;
    this.unused = this.garbage;
    this.garbage = 0;
    this.young = 2;
  }

  /** Returns the number of collections in these seconds. */
  run(seconds: number, busy: number, garbagePerSecond = 0): number {
    this.collections = 0;
    for (let i = 0; i < seconds; i++) {
      this.garbage += garbagePerSecond;
      this.unused = Math.max(0, this.unused - garbagePerSecond);
      if (garbagePerSecond > 0 && 2 * this.young * MiB <= Math.min(128 * MiB, this.allowance.youngBytes))
        this.young *= 2;
      this.allowance.sample(busy);
    }
    return this.collections;
  }
}

function calmHeap(live: number): ModelHeap {
  const heap = new ModelHeap(live);
  heap.run(1_000, 0);
  return heap;
}

it.each([
  [0.05, 8],
  [0.2, 32],
  [0.3, 128],
])('with an event loop that is %d busy, the young generation settles at %d MiB', (busy, youngMiB) => {
  const heap = new ModelHeap(60);
  heap.run(120, busy, 0.01);
  expect(heap.young).toBe(youngMiB);
});

it('leaves the heap to V8 during a start, and from the first second of a burst', () => {
  const heap = new ModelHeap(60);
  heap.run(SAMPLES - 1, 0);
  expect(heap.allowance.youngBytes).toBe(Number.POSITIVE_INFINITY);
  expect(heap.run(100, 0)).toBe(1);
  expect(heap.run(1, 0.5, 50)).toBe(0);
  expect(heap.run(100, 0.3, 50)).toBe(0);
});

it('returns the memory of keys that a burst has deleted, and then leaves an idle member alone', () => {
  const heap = calmHeap(400);
  heap.run(5, 1);
  [heap.live, heap.garbage, heap.pinned] = [40, 360, 30];
  expect(heap.run(1_000, 0)).toBe(2);
  expect([heap.garbage, heap.unused]).toEqual([0, 0]);
});

it('collects when there is too much garbage, or the young generation has grown too far', () => {
  const heap = calmHeap(60);
  expect(heap.run(100, 0.05, 0.5)).toBe(5);
  heap.young = 16;
  expect(heap.run(100, 0.05)).toBe(0);
  heap.young = 32;
  expect(heap.run(100, 0.05)).toBe(1);
});

it('collects a large heap less often, however the load changes', () => {
  const heap = calmHeap(1_000);
  const collections = Array.from({ length: 40 }, () => heap.run(1, 1) + heap.run(24, 0));
  expect(collections.reduce((sum, count) => sum + count)).toBe(8);
});

it('bounds the heap under a light load after any history of loads', () => {
  for (const seed of seeds(40)) {
    const random = new SimRandom(seed);
    const heap = new ModelHeap(20 + random.below(300));
    for (let phase = 0; phase < 8; phase++) heap.run(1 + random.below(40), random.below(100) / 100, random.below(20));
    heap.run(3_000, 0.05, 0.25);
    const allowed = Math.max(6, heap.live / 8);
    for (let second = 0; second < 300; second++) {
      heap.run(1, 0.05, 0.25);
      expect(heap.young, `seed ${seed}`).toBeLessThanOrEqual(16);
      expect(heap.garbage, `seed ${seed}`).toBeLessThanOrEqual(allowed + 1);
      expect(heap.garbage + heap.unused, `seed ${seed}`).toBeLessThanOrEqual(2 * allowed + 1);
    }
  }
});
