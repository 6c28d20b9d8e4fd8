// Reads that a service answers from its memory, without a request.

import type { OuterAttempt } from '../../../stm/internals.js';
import type { Read } from '../../../stm/read-set.js';

/** A value that memory or the attempt has. It is undefined for a deletion. */
interface Held {
  readonly value: Uint8Array | undefined;
  /** See `Entry.json`. */
  readonly json?: string | Uint8Array;
}

/**
 * Reads a key, and takes `cached` for its stored state, which the commit verifies if `isCompared`. Such a read is not part
 * of the attempt's snapshot, so it is confirmed only by a commit that writes.
 */
function hold(
  { reads, writes }: OuterAttempt,
  name: string,
  cached: Read | undefined,
  isCompared: boolean,
): Held | undefined {
  const written = writes.visible(name);
  if (written !== undefined) return written;
  if (reads.has(name)) return reads.get(name);
  if (isCompared) reads.set(name, cached);
  return cached;
}

export const assume = (
  attempt: OuterAttempt,
  name: string,
  cached: Read | undefined,
  isCompared = true,
): Uint8Array | undefined => hold(attempt, name, cached, isCompared)?.value;

/** Like `assume`, for a value that is only parsed. */
export function assumeJson(
  attempt: OuterAttempt,
  name: string,
  cached: Read | undefined,
  isCompared = true,
): string | Uint8Array | undefined {
  const held = hold(attempt, name, cached, isCompared);
  return held?.json ?? held?.value;
}

/** The `nameOf` each key whose put or deletion the attempt sees, in the order of their first writes. */
export function writtenNames({ writes }: OuterAttempt): ReadonlySet<string> {
  const { outer, latest } = writes;
  return new Set([...(outer?.latest.keys() ?? []), ...latest.keys()]);
}
