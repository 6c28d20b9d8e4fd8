// Suggests the intended name for a misspelt one.

import { editDistance } from '../../src/client/base/arguments.js';

/** Returns the candidate with the smallest edit distance to `name`, or undefined if none is close. */
export function nearest(name: string, candidates: Iterable<string>): string | undefined {
  let best: string | undefined;
  let least = Math.max(2, Math.floor(name.length / 3)) + 1;
  for (const candidate of candidates) {
    const d = editDistance(name, candidate);
    if (d < least) {
      best = candidate;
      least = d;
    }
  }
  return best;
}
