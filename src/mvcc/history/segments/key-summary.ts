// Summarises the keys in each span of a segment's blocks by a few prefixes, so that a scan for other keys need not read
// them. A summary is kept in memory only, so segments from before a restart or from a snapshot have none.

import { fromName, sharedBy, toName } from '../../../bytes.js';
import { firstIndex } from '../../../collections.js';
import { limits } from '../../../limits.js';

export interface Span {
  /** The number of the first block after it. */
  readonly end: number;
  /** Sorted. Invariant: the key of each change in the span starts with exactly one of them. */
  readonly prefixes: string[];
}

export class KeySummary {
  readonly #spans: Span[] = [];
  /** The position of the prefix that covered the last key. It often covers the next one too. */
  #recent = 0;

  /** Blocks must come in order. */
  add(block: number, key: Uint8Array): void {
    let span = this.#spans.at(-1);
    if (span === undefined || block >= span.end) {
      span = { end: block + limits.keySummaryBlocks, prefixes: [] };
      this.#spans.push(span);
    }
    const { prefixes } = span;
    const name = toName(
      key.length > limits.keySummaryPrefixBytes ? key.subarray(0, limits.keySummaryPrefixBytes) : key,
    );
    const recent = prefixes[this.#recent];
    if (recent !== undefined && name.startsWith(recent)) return;
    this.#recent = insert(prefixes, name);
    if (prefixes.length > limits.keySummaryPrefixes) insert(prefixes, longestShared(prefixes));
  }

  spanOf(block: number): Span | undefined {
    const spans = this.#spans;
    return spans[firstIndex(0, spans.length, (at) => (spans[at] as Span).end > block)];
  }
}

/** Adds a prefix unless a shorter one covers it, and removes those that it covers. Returns the position of either. */
function insert(prefixes: string[], prefix: string): number {
  const at = firstIndex(0, prefixes.length, (i) => (prefixes[i] as string) > prefix);
  if (at > 0 && prefix.startsWith(prefixes[at - 1] as string)) return at - 1;
  let end = at;
  while (prefixes[end]?.startsWith(prefix)) end++;
  prefixes.splice(at, end - at, prefix);
  return at;
}

/** The longest prefix that two of the sorted strings share. */
function longestShared(sorted: readonly string[]): string {
  let longest = '';
  for (let i = 1; i < sorted.length; i++) {
    const a = sorted[i - 1] as string;
    const b = sorted[i] as string;
    if (a.charCodeAt(longest.length) !== b.charCodeAt(longest.length)) continue;
    const length = sharedBy(a, b);
    if (length > longest.length) longest = a.slice(0, length);
  }
  // A slice would keep its source in memory, and is slower to compare.
  return toName(fromName(longest));
}
