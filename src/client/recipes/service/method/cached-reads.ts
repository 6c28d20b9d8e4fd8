// Reads that a service answers from its memory, without a request.

import type { OuterAttempt } from '../../../stm/internals.js';
import type { Read } from '../../../stm/read-set.js';

/**
 * Reads a key, and takes `cached` for its stored state, which the commit verifies if `isCompared`. Such a read is not part
 * of the attempt's snapshot, so it is confirmed only by a commit that writes.
 */
export function assume(
  { reads, writes }: OuterAttempt,
  name: string,
  cached: Read | undefined,
  isCompared = true,
): Uint8Array | undefined {
  const written = writes.visible(name);
  if (written !== undefined) return written.value;
  if (reads.has(name)) return reads.get(name)?.value;
  if (isCompared) reads.set(name, cached);
  return cached?.value;
}

/** The `nameOf` each key whose put or deletion the attempt sees, in the order of their first writes. */
export function writtenNames({ writes }: OuterAttempt): ReadonlySet<string> {
  const { outer, latest } = writes;
  return new Set([...(outer?.latest.keys() ?? []), ...latest.keys()]);
}
