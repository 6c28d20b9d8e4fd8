// Reads the end of a standby's own history, which it compares with its source before it resumes.

import { EventType } from '../../../proto/gen/kv.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { Trail } from '../changes/trail.js';

/** The history is read backwards in steps of this many revisions. Steps grow while they find no change. */
const STEP_REVISIONS = 64;

/** The trail is limited by its changes, not by revision numbers: each new sequencer of the source skips many of those. */
export async function ownTrail(store: MvccStore): Promise<Trail> {
  const trail = new Trail(store.revision);
  const oldest = Math.max(1, store.compactRevision - 1);
  let step = STEP_REVISIONS;
  try {
    for (let count = 0; count < limits.trailStepsMax && !trail.isFull && trail.after > oldest; count++) {
      const older = new Trail(Math.max(oldest, trail.after - step));
      // A long step that reaches the end of the skipped revisions could cover the whole history.
      if (step > STEP_REVISIONS && (await store.history(older.after + 1, trail.after, 1, false)).length > 0) {
        step /= 2;
        continue;
      }
      await fill(older, trail.after, store);
      trail.prepend(older);
      if (older.isEmpty) step *= 2;
    }
  } catch (error) {
    if (!errors.compacted.is(error)) throw error;
  }
  return trail;
}

async function fill(trail: Trail, upTo: number, store: MvccStore): Promise<void> {
  while (trail.revision < upTo) {
    const page = await store.history(trail.revision + 1, upTo, limits.trailPageEvents, false);
    const events = page
      .flatMap((revision) => revision.events)
      .map(({ type, kv }) => ({ type: type === 'put' ? EventType.PUT : EventType.DELETE, kv }));
    trail.add({ revision: page.at(-1)?.revision ?? upTo, events });
  }
}
