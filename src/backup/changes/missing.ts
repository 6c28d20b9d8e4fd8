// What a snapshot or a batch lacks because a partition was unreachable (docs/design/backup.md).

import type { MissingPartition } from '../../../proto/gen/snapshot.js';

/** Each partition once, with the earliest revision after which it lacks changes, by number. */
export function joinMissing<T extends Pick<MissingPartition, 'partition' | 'after'>>(all: readonly T[]): T[] {
  const sorted = all.toSorted((a, b) => a.partition - b.partition || a.after - b.after);
  return sorted.filter(({ partition }, i) => partition !== sorted[i - 1]?.partition);
}

/** Equal for two lists of the same partitions. */
export const partitionsIn = (missing: readonly Pick<MissingPartition, 'partition'>[]): string =>
  missing.map(({ partition }) => partition).join();

/** Completes "it lacks …". */
export function missingText(one: Pick<MissingPartition, 'partition' | 'after'> & Partial<MissingPartition>): string {
  const prefixes = (one.prefixes ?? []).map((prefix) => JSON.stringify(Buffer.from(prefix).toString())).join(', ');
  const name = `partition ${one.partition}${prefixes === '' ? '' : ` (${prefixes})`}`;
  return one.after === 0 ? `all keys of ${name}` : `changes to ${name} after revision ${one.after}`;
}
