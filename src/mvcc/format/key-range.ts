// etcd's key ranges: an empty end is the single key, an end of one zero byte is "to the last key".

import { fromName, toName } from '../../bytes.js';
import { firstIndex } from '../../collections.js';

export const isSingle = (end: Uint8Array): boolean => end.length === 0;
export const isToLast = (end: Uint8Array): boolean => end.length === 1 && end[0] === 0;

export function rangeContains(key: Uint8Array, end: Uint8Array, candidate: Uint8Array): boolean {
  if (isSingle(end)) return Buffer.compare(key, candidate) === 0;
  if (Buffer.compare(candidate, key) < 0) return false;
  return isToLast(end) || Buffer.compare(candidate, end) < 0;
}

/** The end of a range as an exclusive bound; undefined if the range is unbounded. */
export const upperBound = (end: Uint8Array): Uint8Array | undefined => (isToLast(end) ? undefined : end);

export const isEmptyRange = (key: Uint8Array, end: Uint8Array): boolean =>
  !isSingle(end) && !isToLast(end) && Buffer.compare(key, end) >= 0;

// ---- as latin1 strings, whose order in JavaScript is the byte order of the keys ----

/** The end of an unbounded range. Sorts after every latin1 string. */
export const NO_END = '\uffff';

export interface KeySpan {
  readonly key: string;
  /** Exclusive end. NO_END for an unbounded range, undefined for a single key. */
  readonly end: string | undefined;
}

/** The key and range_end of a span. */
export function rangeOf({ key, end }: KeySpan): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const rangeEnd = end === undefined ? '' : end === NO_END ? '\0' : end;
  return { key: fromName(key), rangeEnd: fromName(rangeEnd) };
}

/**
 * The span of a watch's key and range_end; undefined when it is empty. An empty key means `\0`, an
 * empty range_end the single key, and `\0` every key from `key` on (etcd).
 */
export function watchSpan(key: Uint8Array, rangeEnd: Uint8Array): KeySpan | undefined {
  const start = key.length === 0 ? '\0' : toName(key);
  if (isSingle(rangeEnd)) return { key: start, end: undefined };
  if (isToLast(rangeEnd)) return { key: start, end: NO_END };
  const end = toName(rangeEnd);
  return end > start ? { key: start, end } : undefined;
}

/** Keys from `start` up to, not including, `end`. */
export interface Interval {
  readonly start: string;
  readonly end: string;
}

export const intervalOf = ({ key, end }: KeySpan): Interval => ({ start: key, end: end ?? `${key}\0` });

export const intervalOfRange = (key: Uint8Array, end: Uint8Array): Interval =>
  intervalOf({ key: toName(key), end: isSingle(end) ? undefined : isToLast(end) ? NO_END : toName(end) });

/** Sorts the intervals and merges those that overlap or are adjacent. */
export function mergeIntervals(intervals: readonly Interval[]): Interval[] {
  const union: { start: string; end: string }[] = [];
  for (const { start, end } of intervals.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = union.at(-1);
    if (last === undefined || start > last.end) union.push({ start, end });
    else if (end > last.end) last.end = end;
  }
  return union;
}

/** Adds an interval to `intervals`, which are sorted and disjoint, and stay so. */
export function addInterval(intervals: Interval[], added: Interval): void {
  const from = firstIndex(0, intervals.length, (at) => (intervals[at] as Interval).end >= added.start);
  const to = firstIndex(from, intervals.length, (at) => (intervals[at] as Interval).start > added.end);
  intervals.splice(from, to - from, ...mergeIntervals([...intervals.slice(from, to), added]));
}

export interface IntervalPart extends Interval {
  readonly isInside: boolean;
}

/** Divides a range at the bounds of `intervals`, which are sorted and disjoint. No part is empty. */
export function divide(range: Interval, intervals: readonly Interval[]): IntervalPart[] {
  const parts: IntervalPart[] = [];
  let { start } = range;
  const addUpTo = (bound: string, isInside: boolean): void => {
    const end = bound < range.end ? bound : range.end;
    if (start >= end) return;
    parts.push({ start, end, isInside });
    start = end;
  };
  for (
    let at = firstIndex(0, intervals.length, (i) => (intervals[i] as Interval).end > start);
    start < range.end;
    at++
  ) {
    const next = intervals[at];
    addUpTo(next?.start ?? range.end, false);
    addUpTo(next?.end ?? range.end, true);
  }
  return parts;
}

/** Whether [start, end) lies in one of `intervals`, which are sorted and disjoint. */
export function isWithin(intervals: readonly Interval[], start: string, end: string): boolean {
  const found = intervals[firstIndex(0, intervals.length, (at) => (intervals[at] as Interval).start > start) - 1];
  return found !== undefined && start < found.end && end <= found.end;
}

export const isKeyWithin = (intervals: readonly Interval[], name: string): boolean =>
  isWithin(intervals, name, `${name}\0`);

/** `intervals` must be sorted and disjoint. */
export function overlapsAny(intervals: readonly Interval[], { start, end }: Interval): boolean {
  const next = intervals[firstIndex(0, intervals.length, (at) => (intervals[at] as Interval).end > start)];
  return next !== undefined && next.start < end;
}
