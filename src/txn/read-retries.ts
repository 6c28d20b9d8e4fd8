// Repeats a read whose snapshot was compacted, or whose remote source has gone.

import { errors } from '../errors.js';
import type { ReadSnapshot } from './read-snapshots.js';

/** How often a read is attempted if compactions keep invalidating its snapshot. */
const ATTEMPTS_MAX = 3;

/** How often a range is read if the leader that streams it keeps changing. */
const REREADS_MAX = 5;

/** Runs a read again, from its start, if the member that held the rest of its keys has gone. */
export async function rereading<T>(read: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      if (!errors.rangeCursorGone.is(error) || attempt === REREADS_MAX) throw error;
    }
  }
}

/** Runs `read` on a snapshot. Retries with a new snapshot if the revision is compacted during the read. */
export async function readAt<T>(
  snapshot: () => ReadSnapshot | Promise<ReadSnapshot>,
  read: (now: ReadSnapshot) => Promise<T>,
): Promise<{ response: T; revision: number }> {
  for (let attempt = 1; ; attempt++) {
    const now = await snapshot();
    try {
      return { response: await rereading(() => read(now)), revision: now.revision };
    } catch (error) {
      if (!errors.compacted.is(error) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}
