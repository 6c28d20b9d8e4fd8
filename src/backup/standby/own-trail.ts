// Reads the end of a standby's own history, which it compares with its source before it resumes.

import { EventType } from '../../../proto/gen/kv.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { historyAtLeader, pageAtLeader } from '../../multiraft/remote/replica-reader.js';
import { pagesOf, weightOfAll } from '../../mvcc/read/history.js';
import { WatchedKeys } from '../../mvcc/read/watched-history.js';
import type { MvccEvent, RevisionEvents } from '../../mvcc/state-machine-types.js';
import type { Router } from '../../placement/routing/router-types.js';
import { Trail } from '../changes/trail.js';

/** The history is read backwards in steps of this many revisions. Steps grow while they find no change. */
const STEP_REVISIONS = 64;

/** The trail is limited by its changes, not by revision numbers: each new sequencer of the source skips many of those. */
export async function ownTrail({ groups, inUse }: Router): Promise<Trail> {
  const { store } = groups[0] as GroupHandle;
  const trail = new Trail(store.revision);
  const oldest = Math.max(1, store.compactRevision - 1);
  let step = STEP_REVISIONS;
  try {
    for (let count = 0; count < limits.trailStepsMax && !trail.isFull && trail.after > oldest; count++) {
      const older = new Trail(Math.max(oldest, trail.after - step));
      // A long step that reaches the end of the skipped revisions could cover the whole history.
      if (step > STEP_REVISIONS && (await history(inUse, older.after, trail.after, 1)).length > 0) {
        step /= 2;
        continue;
      }
      await fill(older, trail.after, inUse);
      trail.prepend(older);
      if (older.isEmpty) step *= 2;
    }
  } catch (error) {
    if (!errors.compacted.is(error)) throw error;
  }
  return trail;
}

/** The first revisions in (`after`, `upTo`] that have changes, in order. Each of its partitions gives a part of a revision. */
async function history(
  groups: readonly GroupHandle[],
  after: number,
  upTo: number,
  eventsMax: number,
): Promise<(RevisionEvents & { readonly group: GroupHandle })[]> {
  const read = async (group: GroupHandle) => {
    // This member leads the first partition. With --partitions 1, that serves no reads to peers.
    const parts = await (group === groups[0]
      ? group.store.history(after + 1, upTo, eventsMax, false)
      : historyAtLeader(group, after + 1, upTo, eventsMax, false));
    return parts.map((part) => ({ ...part, group }));
  };
  const pages = await Promise.all(groups.map(read));
  const complete = Math.min(
    ...pages.map((page) => (weightOfAll(page) < eventsMax ? upTo : (page.at(-1)?.revision ?? upTo))),
  );
  return pages
    .flat()
    .filter(({ revision }) => revision <= complete)
    .sort((a, b) => a.revision - b.revision);
}

const changeOf = ({ type, kv }: MvccEvent) => ({ type: type === 'put' ? EventType.PUT : EventType.DELETE, kv });

async function fill(trail: Trail, upTo: number, groups: readonly GroupHandle[]): Promise<void> {
  while (trail.revision < upTo) {
    const parts = await history(groups, trail.revision, upTo, limits.watchCatchUpEvents);
    if (parts.length === 0) trail.add({ revision: upTo, events: [] });
    for (const { revision, events, isOmitted, group } of parts) {
      const pages = isOmitted
        ? pagesOf((sub) => pageAtLeader(group, revision, sub, WatchedKeys.everything(false)))
        : [events];
      for await (const page of pages) trail.add({ revision, events: page.map(changeOf) });
    }
  }
}
