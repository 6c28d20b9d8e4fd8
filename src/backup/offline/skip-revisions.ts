// Raises the revision of a stopped member's groups, as a restore with `continueAt` does.

import type { AbandonedRange } from '../../../proto/gen/snapshot.js';
import { getCounters, putCounters } from '../../mvcc/format/state-records.js';
import { AbandonedRevisions } from '../../mvcc/tables/abandoned-revisions.js';
import type { GroupState } from '../../storage/storage-types.js';

/**
 * `states` includes `system`, which is written first. If a crash interrupts this, the next attempt therefore starts at
 * `range.until`, with a range that continues this one or is empty.
 */
export async function skipRevisions(
  system: GroupState,
  states: readonly GroupState[],
  range: AbandonedRange,
): Promise<void> {
  for (const state of new Set([system, ...states])) {
    const batch = state.batch();
    putCounters(batch, { ...getCounters(state), revision: range.until, revisionBound: range.until });
    if (state === system && range.until > range.after) {
      const abandoned = new AbandonedRevisions();
      abandoned.load(state);
      abandoned.add(batch, range);
    }
    await state.write(batch);
    await state.sync();
  }
}
