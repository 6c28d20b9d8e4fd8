// What a member knows about the leader terms before its own.

import type { GroupHandle } from '../multiraft/group-handle.js';
import { NO_NODE } from '../raft/raft-types.js';
import type { Clock } from '../runtime/ports.js';

/** A failover is often followed by a transfer for balancing, so one short term does not count as repeated elections. */
const TERMS_KEPT = 2;

/** Measures for how long this member knew the leader of each term. It decides only when checkpoints are written. */
export class RecentTerms {
  #terms: { readonly term: number; readonly beganMs: number; endedMs: number | undefined }[] = [];

  constructor(group: Pick<GroupHandle, 'leadership' | 'onLeadership'>, clock: Clock) {
    const observe = (): void => {
      const { term, leader } = group.leadership;
      const last = this.#terms.at(-1);
      if (last !== undefined) last.endedMs ??= clock.monotonicMs();
      if (leader === NO_NODE) return;
      if (last?.term === term) last.endedMs = undefined;
      else
        this.#terms = [...this.#terms.slice(-TERMS_KEPT), { term, beganMs: clock.monotonicMs(), endedMs: undefined }];
    };
    group.onLeadership(observe);
    observe();
  }

  /** The longest of the last terms that have ended; undefined if this member has seen none. */
  get longestMs(): number | undefined {
    const lengths = this.#terms.flatMap(({ beganMs, endedMs }) => (endedMs === undefined ? [] : [endedMs - beganMs]));
    return lengths.length === 0 ? undefined : Math.max(...lengths);
  }
}

/**
 * The last term before `term` that has an entry in the log; undefined if that entry is truncated. A leader commits an
 * entry before it renews a lease, so none has renewed one in between.
 */
export function termBefore(
  { raftLog, store }: Pick<GroupHandle, 'raftLog' | 'store'>,
  term: number,
): number | undefined {
  let index = store.appliedIndex;
  while (raftLog.term(index) === term) index--;
  return raftLog.term(index);
}
