// Expires idempotency records that no retry can need any more (rule G3 of docs/design/rules.md). The leader of each
// group proposes the expiry through the log.

import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { packNumbers } from '../multiraft/transport/wire.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { Router } from '../placement/routing/router-types.js';
import type { Runtime } from '../runtime/ports.js';

/** Much shorter than the retention period, so that a check comes soon after that period ends. */
const CHECK_INTERVAL_MS = limits.idempotencyRetentionMs / 10;

/** A replica's applied index at a point in time. */
interface Mark {
  readonly index: number;
  readonly atMs: number;
}

export function startIdempotencyExpiry(
  { system, groups }: Pick<Router, 'system' | 'groups'>,
  { clock, timers }: Pick<Runtime, 'clock' | 'timers'>,
): { close(): void } {
  /**
   * The system group is included because it stores the idempotency records of cross-partition writes, even when it is
   * not one of the partitions.
   */
  const all = new Set([system, ...groups]);
  /**
   * Each group's applied index at the start of the current retention period. Followers record it too, so that a new
   * leader does not have to restart the period.
   */
  const marks = new Map<GroupHandle, Mark>();
  const check = (group: GroupHandle): void => {
    const { leadership, store } = group;
    const nowMs = clock.monotonicMs();
    const mark = marks.get(group);
    // Measure elapsed time instead of counting checks: after a process pause, two checks can run in quick succession.
    if (mark !== undefined && nowMs - mark.atMs < limits.idempotencyRetentionMs) return;
    marks.set(group, { index: store.appliedIndex, atMs: nowMs });
    if (mark === undefined || !leadership.ready || !store.answers.hasIdleSince(mark.index)) return;
    // A failure is ignored, because the proposal after the next retention period covers these records too.
    const index = packNumbers(mark.index);
    group
      .propose(CommandKind.expireIdempotencyRecords, index, limits.requestTimeoutMs, leadership.term)
      .catch(() => {});
  };
  const timer = timers.every(CHECK_INTERVAL_MS, () => all.forEach(check));
  return { close: () => timer.cancel() };
}
