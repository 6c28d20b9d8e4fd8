// Reads the end of a standby's own history, which it compares with its source before it resumes.

import { EventType } from '../../../proto/gen/kv.js';
import { errors } from '../../errors.js';
import { timelineLimits } from '../../limits/timelines.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { Trail } from '../changes/trail.js';

/** The history is read backwards in steps of this many revisions. */
const STEP_REVISIONS = 64;
const PAGE_EVENTS = 1_000;

export async function ownTrail(store: MvccStore): Promise<Trail> {
  const trail = new Trail(store.revision);
  const oldest = Math.max(1, store.compactRevision - 1, store.revision - timelineLimits.trailRevisionsMax);
  try {
    while (!trail.isFull && trail.after > oldest) {
      const older = new Trail(Math.max(oldest, trail.after - STEP_REVISIONS));
      while (older.revision < trail.after) {
        const page = await store.history(older.revision + 1, trail.after, PAGE_EVENTS, false);
        const events = page
          .flatMap((revision) => revision.events)
          .map(({ type, kv }) => ({ type: type === 'put' ? EventType.PUT : EventType.DELETE, kv }));
        older.add({ revision: page.at(-1)?.revision ?? trail.after, events });
      }
      trail.prepend(older);
    }
  } catch (error) {
    if (!errors.compacted.is(error)) throw error;
  }
  return trail;
}
