// Repeats a read whose snapshot was compacted, or whose remote source has gone.

import { errors } from '../errors.js';
import type { ReadSnapshot } from './read-snapshots.js';

/** How often a read is attempted if compactions keep invalidating its snapshot. Its client may have gone by then. */
const ATTEMPTS_MAX = 30;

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

/**
 * Runs `read` on a snapshot, and on a new one if that is compacted during the read. As in etcd, it rejects with
 * compacted only for a revision that a range names. It rejects with timeout if a compaction overtakes every attempt.
 */
export async function readAt<T>(
  snapshot: () => ReadSnapshot | Promise<ReadSnapshot>,
  read: (now: ReadSnapshot) => Promise<T>,
): Promise<{ response: T; revision: number }> {
  let compacted = 0;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const now = await snapshot();
    const { revision } = now;
    let named = 0;
    // `read` reads one range at a time, so the last one is the one that has failed.
    const range: ReadSnapshot['range'] = (request, take) => {
      named = request.revision;
      return now.range(request, take);
    };
    try {
      return { response: await rereading(() => read({ revision, range })), revision };
    } catch (error) {
      // The error is final only on a snapshot that follows the compaction, where a transaction may take another branch.
      if (!errors.compacted.is(error) || (named > 0 && named <= compacted)) throw error;
      compacted = Math.max(compacted, named);
    }
  }
  throw errors.timeout();
}
