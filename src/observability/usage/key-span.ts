// The keys of a request as one interval and one name, in bounded space.

import { limits } from '../../limits.js';
import { type Interval, NO_END } from '../../mvcc/format/key-range.js';
import { endOfPrefix } from './viewer.js';

/** The interval contains every key of the request. Permissions are checked against it. */
export interface Span extends Interval {
  /** The only key, or the prefix that all keys share. */
  readonly name: string;
  readonly isPrefix: boolean;
}

const { latin1Slice } = Buffer.prototype as unknown as { latin1Slice(start: number, end: number): string };

/** One byte more than is kept, which shows whether the key was longer. */
const head = (key: Uint8Array): string => latin1Slice.call(key, 0, Math.min(key.length, limits.trafficKeyBytesMax + 1));

/** `end` is undefined for a single key. */
export function spanOfNames(key: string, end: string | undefined): Span {
  const bytesMax = limits.trafficKeyBytesMax;
  if (end === undefined && key.length <= bytesMax) return { start: key, end: `${key}\0`, name: key, isPrefix: false };
  const start = key.slice(0, bytesMax);
  const wanted = end ?? key;
  const last = wanted.length > bytesMax ? endOfPrefix(wanted.slice(0, bytesMax)) : wanted;
  let shared = 0;
  while (shared < start.length && start[shared] === last[shared]) shared++;
  // The keys of [a/x, a0) all start with a/, although the two bounds share only a.
  if (shared < start.length && endOfPrefix(start.slice(0, shared + 1)) === last) shared++;
  return { start, end: last, name: start.slice(0, shared), isPrefix: true };
}

/** The span of several ranges, whose ends are as in a RangeRequest. Undefined if there are none. */
export function spanOf(
  ranges: Iterable<{ readonly key: Uint8Array; readonly rangeEnd?: Uint8Array }>,
): Span | undefined {
  let start: string | undefined;
  let end = '';
  for (const { key, rangeEnd } of ranges) {
    const first = head(key);
    const given = rangeEnd === undefined ? '' : head(rangeEnd);
    const last = given === '' ? `${first}\0` : given === '\0' ? NO_END : given;
    if (start === undefined || first < start) start = first;
    if (last > end) end = last;
  }
  return start === undefined ? undefined : spanOfNames(start, end === `${start}\0` ? undefined : end);
}

/** Leading letters and the punctuation after them, such as `user:`, or else one byte. */
const STEM = /^(?:[A-Za-z]+[-_:.|#=]?|.)/s;

/**
 * The prefix under which a span is counted, `depth` levels below `prefix`. A key without a separator below `prefix` is
 * counted under its stem, so that a million such keys do not make a million rows.
 */
export function groupOf({ name }: Span, prefix: string, separator: string, depth: number): string {
  let end = prefix.length;
  for (let level = 0; level < depth; level++) {
    const at = name.indexOf(separator, Math.max(end, 1));
    if (at === -1) break;
    end = at + 1;
  }
  if (end > prefix.length) return name.slice(0, end);
  return prefix + (STEM.exec(name.slice(end))?.[0] ?? '');
}
