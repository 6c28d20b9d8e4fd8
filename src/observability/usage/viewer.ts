// The part of the key space that the caller of a usage report may see.

import type { UsageViewer } from '../../../proto/gen/usage.js';
import { toName } from '../../bytes.js';
import { type Interval, NO_END } from '../../mvcc/format/key-range.js';

/** Undefined for root and when authentication is disabled. */
export type Viewer = UsageViewer | undefined;

const EVERYTHING: readonly Interval[] = [{ start: '', end: NO_END }];

/** The keys that the viewer may read, sorted and disjoint. */
export const readableBy = (viewer: Viewer): readonly Interval[] =>
  viewer?.ranges.map(({ start, end }) => ({ start: toName(start), end: end.length === 0 ? NO_END : toName(end) })) ??
  EVERYTHING;

/** The smallest name above all that start with `prefix`; NO_END if there is none. */
export function endOfPrefix(prefix: string): string {
  let last = prefix.length - 1;
  while (last >= 0 && prefix[last] === '\xff') last--;
  return last < 0 ? NO_END : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

/** The keys below `prefix` that the viewer may read, sorted and disjoint. */
export function readableBelow(viewer: Viewer, prefix: Uint8Array): Interval[] {
  const first = toName(prefix);
  const last = endOfPrefix(first);
  return readableBy(viewer)
    .filter(({ start, end }) => start < last && end > first && start < end)
    .map((interval) => ({
      start: interval.start.startsWith(first) ? interval.start : first,
      end: interval.end.startsWith(first) ? interval.end : last,
    }));
}
