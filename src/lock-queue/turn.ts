// Waits until a candidate is admitted. A waiter normally watches only its predecessor, so that a release wakes only one
// waiter.

import type { KeyValue } from '../../proto/gen/kv.js';
import { type Admission, candidatesUnder, permitsIn, type Watched } from './candidate.js';

/** The queue as a candidate sees it. */
export interface View {
  /**
   * The conflicting candidates ahead of this one, newest first. The oldest may be omitted if there are more than
   * needed.
   */
  readonly ahead: readonly KeyValue[];
  /** Their number. If it is given, `ahead` needs only the newest. */
  readonly aheadCount?: number;
  /** Whether the same read, or a later one, saw the candidate's own key. Undefined if that was not checked. */
  readonly isPresent?: boolean;
  /** Whether there are later candidates. Undefined if that was not checked. */
  readonly hasSuccessor?: boolean;
}

const countAhead = ({ ahead, aheadCount = ahead.length }: View): number => aheadCount;

export interface Change {
  readonly range: Watched;
  /** If true, only deletions count as a change. */
  readonly ignorePuts: boolean;
}

/** The store operations that a waiting candidate needs. */
export interface QueueStore<Seen extends View = View> {
  look(): Promise<Seen>;
  /** Resolves once `change` has happened since `seen` was read. May also resolve on other changes. */
  change(change: Change, seen: Seen): Promise<void>;
  /**
   * Checks linearizably that the candidate's key exists. Resolves to the revision of the check, or to undefined if the
   * key is gone. If `writes` is true, the check rewrites the key.
   */
  confirm(writes: boolean): Promise<number | undefined>;
}

/** `revision` is undefined if the candidate was admitted immediately on joining the queue. */
export type Turn = { readonly revision: number | undefined } | 'has to wait' | 'gone';

/**
 * Resolves when the candidate is admitted or its key is gone, or, if `mayWait` is false, when it would have to wait. No
 * new candidate can get ahead of it, because later keys have higher create revisions.
 */
export async function takeTurn<Seen extends View>(
  store: QueueStore<Seen>,
  prefix: Uint8Array,
  { beside }: Admission,
  mayWait: boolean,
): Promise<Turn> {
  for (let waited = false; ; waited = true) {
    const seen = await store.look();
    if (countAhead(seen) <= beside) {
      // In a semaphore, the next candidate watches this one's key to learn that it is now the first waiter, so rewrite
      // the key to wake it. This can be needed even without a wait: the successor may have seen this candidate waiting
      // before this candidate read the queue.
      const wakesSuccessor = beside > 0 && (waited || seen.hasSuccessor !== false);
      if (!waited && !wakesSuccessor && seen.isPresent === true) return { revision: undefined };
      const revision = await store.confirm(wakesSuccessor);
      return revision === undefined ? 'gone' : { revision };
    }
    if (!mayWait) return 'has to wait';
    await store.change(nextChange(prefix, beside, seen), seen);
  }
}

/** The change to wait for: a candidate ahead leaves, or the immediate predecessor is admitted. */
function nextChange(prefix: Uint8Array, beside: number, seen: View): Change {
  const { key, value } = seen.ahead[0] as KeyValue;
  if (beside === 0) return { range: { key }, ignorePuts: true };
  // The first waiter watches the whole queue, because any release admits it. The others watch their predecessor until
  // they become first, unless the predecessor specified more permits and so may have been admitted long ago.
  if (countAhead(seen) > beside + 1 && permitsIn(value) <= beside + 1) return { range: { key }, ignorePuts: false };
  return { range: candidatesUnder(prefix), ignorePuts: true };
}
