// Lets a random test cover tiny segments, and values with and without a copy in LevelDB.

import { limits } from '../../../src/limits.js';

const { segmentBytes, inlineValueBytesMax } = limits;

/** There are seven, so that they combine with whatever else a test derives from the remainders of its seeds. */
const VARIANTS: readonly (readonly [segmentBytes: number, inlineValueBytesMax: number])[] = [
  [1_000, 0],
  [100, 0],
  [100, inlineValueBytesMax],
  [1_000, inlineValueBytesMax],
  [300, 2],
  [segmentBytes, inlineValueBytesMax],
  [segmentBytes, 0],
];

/** Sets the limits of segments for a seed. */
export function drawSegmentLimits(seed: number): void {
  const [segmentBytes, inlineValueBytesMax] = VARIANTS[seed % VARIANTS.length] as (typeof VARIANTS)[number];
  Object.assign(limits, { segmentBytes, inlineValueBytesMax });
}
