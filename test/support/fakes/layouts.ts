// Lets a test cover both layouts of a group's history: segments, and the records that a member writes until an upgrade
// is finished.

import { limits } from '../../../src/limits.js';
import type { Layout } from '../../../src/mvcc/history/open-history.js';
import type { MvccOptions } from '../../../src/mvcc/read/state-reader.js';

export const LAYOUTS: readonly Layout[] = ['segments', 'records'];

/** The option that makes an empty state use this layout. */
export const using = (layout: Layout): Pick<MvccOptions, 'mayUseSegments'> => ({
  mayUseSegments: () => layout === 'segments',
});

const { segmentBytes, inlineValueBytesMax } = limits;

/** There are seven, so that they combine with whatever else a test derives from the remainders of its seeds. */
const VARIANTS: readonly (readonly [layout: Layout, segmentBytes: number, inlineValueBytesMax: number])[] = [
  ['segments', 1_000, 0],
  ['segments', 100, 0],
  ['records', segmentBytes, inlineValueBytesMax],
  ['records', segmentBytes, inlineValueBytesMax],
  ['segments', 300, 2],
  ['segments', segmentBytes, inlineValueBytesMax],
  ['segments', segmentBytes, 0],
];

/** Returns the layout for a seed, and sets the limits of segments, which are tiny for most seeds. */
export function layoutOfSeed(seed: number): Layout {
  const [layout, segmentBytes, inlineValueBytesMax] = VARIANTS[seed % VARIANTS.length] as (typeof VARIANTS)[number];
  Object.assign(limits, { segmentBytes, inlineValueBytesMax });
  return layout;
}
