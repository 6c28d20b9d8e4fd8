// Brings the state of one group, which no store has open, into the form that a store loads.

import { getDeferredDeletions } from '../mvcc/format/deferred-deletions.js';
import { finishDeletions } from '../mvcc/state-machine.js';
import { NO_NODE } from '../raft/raft-types.js';
import type { Logger } from '../runtime/ports.js';
import type { GroupState } from '../storage/storage-types.js';
import { convertToRecords, convertToSegments, hasOldLayout, uncountedKeys } from './records/conversion.js';

/** Does nothing to a current state, but counts its keys. Rejects with CorruptionError. */
export async function migrateState(state: GroupState, logger?: Logger): Promise<void> {
  const disk = state.hold();
  try {
    if (await hasOldLayout(disk)) await convertToSegments(disk);
    if ((await uncountedKeys(disk)) === 0) return;
    // The keys that a mass deletion has not swept yet are uncounted too.
    if (getDeferredDeletions(disk).length > 0) await finishDeletions({ self: NO_NODE, state, quotaBytes: 0 });
    const keys = await uncountedKeys(disk);
    if (keys === 0) return;
    // A conversion derives links and counters from the changes alone. This must precede the first removal of history.
    logger?.warn({ keys }, 'release 0.2.0 has written keys on top of deleted versions; rebuilding the history');
    await convertToRecords(disk);
    await convertToSegments(disk);
    logger?.info({ keys }, 'rebuilt the history');
  } finally {
    disk.release();
  }
}
