// Observes an election. As in etcd, an observer gets the values of each leader that it sees, and always the latest one.
// It may miss a leadership that starts and ends between two reads.

import type { KeyValue } from '../../proto/gen/kv.js';
import { candidatesUnder, type Watched } from './candidate.js';

/** A leader's key, as it was at `revision`. */
export interface Sighting {
  readonly kv: KeyValue;
  readonly revision: number;
}

/** What an observer needs of the store. */
export interface ObservedStore<Seen extends Sighting> {
  /**
   * The oldest candidate, or the revision of the read if there is no candidate. Undefined means the caller should
   * retry.
   */
  first(prefix: Uint8Array): Promise<Seen | number | undefined>;
  /**
   * Watches `range` from `startRevision`, yielding undefined for a deletion. Ends on compaction, or when the observer
   * is canceled.
   */
  events(range: Watched, startRevision: number): AsyncIterableIterator<Seen | undefined>;
}

/** Yields the current leader and each change until `signal` is aborted. */
export async function* observe<Seen extends Sighting>(
  store: ObservedStore<Seen>,
  prefix: Uint8Array,
  signal: Pick<AbortSignal, 'aborted'> | undefined,
): AsyncGenerator<Seen> {
  while (signal?.aborted !== true) {
    const now = await store.first(prefix);
    const leader = typeof now === 'number' ? await firstPut(store.events(candidatesUnder(prefix), now + 1)) : now;
    if (leader !== undefined) yield* valuesOf(store, leader);
  }
}

async function firstPut<Seen>(events: AsyncIterable<Seen | undefined>): Promise<Seen | undefined> {
  for await (const seen of events) if (seen !== undefined) return seen;
  return undefined;
}

/** Yields the leader's values until its key is deleted. */
async function* valuesOf<Seen extends Sighting>(store: ObservedStore<Seen>, leader: Seen): AsyncGenerator<Seen> {
  const { key, createRevision } = leader.kv;
  const events = store.events({ key }, leader.revision + 1);
  try {
    yield leader;
    for await (const seen of events) {
      // Also stop if the key was recreated and its delete event was dropped: the new key may not be the oldest
      // candidate.
      if (seen?.kv.createRevision !== createRevision) return;
      yield seen;
    }
  } finally {
    await events.return?.();
  }
}
