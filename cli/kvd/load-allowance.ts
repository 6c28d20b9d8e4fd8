// Lets the heap take the memory that the load needs, and gives it back afterwards (docs/design/limits.md). V8 sizes its heap
// for throughput unless the process is almost idle, so a few hundred requests a second would take as much as a full load.

import { MiB } from '../../src/constants/units.js';
import type { Heap, HeapSizes } from './v8-heap.js';

interface Allowance {
  /** It applies below this load. */
  readonly loadBelow: number;
  readonly youngBytes: number;
  /** The garbage outside the young generation, as a fraction of the live objects and buffers. */
  readonly garbagePart: number;
}

/** Spare memory saves collections, which matter only when the event loop is busy. */
const ALLOWANCES: readonly Allowance[] = [
  { loadBelow: 0.15, youngBytes: 8 * MiB, garbagePart: 1 / 8 },
  { loadBelow: 0.25, youngBytes: 32 * MiB, garbagePart: 1 / 2 },
];
const UNLIMITED: Allowance = {
  loadBelow: Number.POSITIVE_INFINITY,
  youngBytes: Number.POSITIVE_INFINITY,
  garbagePart: Number.POSITIVE_INFINITY,
};
const GARBAGE_BYTES_MIN = 6 * MiB;

export const SAMPLE_MS = 1_000;
/** The load is judged over this many samples, and at least as many lie between two collections. */
export const SAMPLES = 10;
/** A larger heap waits one sample for this many bytes, so that these collections take one or two percent of a core. */
const COLLECTED_BYTES_PER_SAMPLE = 8 * MiB;

/** A very busy second counts at once, so that a burst does not wait for the mean. */
const loadOf = (samples: readonly number[]): number =>
  Math.max(samples.reduce((sum, busy) => sum + busy, 0) / SAMPLES, Math.max(...samples) / 2);

export class LoadAllowance {
  readonly #heap: Heap;
  /** Oldest first. A start counts as a busy second, because a new member may have to catch up. */
  readonly #samples: number[] = [1];
  #allowance = UNLIMITED;
  /** The least that the heap has held outside its young generation since the last collection began. */
  #liveBytes = Number.POSITIVE_INFINITY;
  #samplesSinceCollection = 0;
  /** What was alive during a load may be garbage after it, although the heap has not grown. */
  #hasLoadFallen = false;
  /** Whether the last collection was not due to garbage. Another would gain little, as with `--min-semi-space-size`. */
  #wasOnlyOversized = false;

  constructor(heap: Heap) {
    this.#heap = heap;
  }

  /** The size up to which the young generation may grow. */
  get youngBytes(): number {
    return this.#allowance.youngBytes;
  }

  /** Call it every `SAMPLE_MS`, with the fraction of that time in which the event loop has worked. */
  sample(busy: number): void {
    if (this.#samples.push(busy) > SAMPLES) this.#samples.shift();
    const load = loadOf(this.#samples);
    const allowance = ALLOWANCES.find(({ loadBelow }) => load < loadBelow) ?? UNLIMITED;
    if (allowance !== this.#allowance) this.#hasLoadFallen = allowance.loadBelow < this.#allowance.loadBelow;
    this.#allowance = allowance;
    const sizes = this.#heap.sizes();
    this.#liveBytes = Math.min(this.#liveBytes, sizes.oldBytes);
    const samplesMin = Math.max(SAMPLES, this.#liveBytes / COLLECTED_BYTES_PER_SAMPLE);
    if (++this.#samplesSinceCollection >= samplesMin) this.#collectIfDue(sizes);
  }

  #collectIfDue({ youngBytes, oldBytes, unusedBytes }: HeapSizes): void {
    const garbageBytesMax = Math.max(GARBAGE_BYTES_MIN, this.#allowance.garbagePart * this.#liveBytes);
    const hasGarbage = this.#hasLoadFallen || oldBytes - this.#liveBytes > garbageBytesMax;
    // V8 may double the young generation once more before its growth is stopped. A collection compacts only the space
    // that was unused when it began.
    const isOversized = youngBytes > 2 * this.#allowance.youngBytes || unusedBytes > 2 * garbageBytesMax;
    if (!hasGarbage && (!isOversized || this.#wasOnlyOversized)) return;
    this.#heap.startShrinking();
    this.#wasOnlyOversized = !hasGarbage;
    this.#hasLoadFallen = false;
    this.#liveBytes = oldBytes;
    this.#samplesSinceCollection = 0;
  }
}
