// Expires idempotency records that no retry can need any more (rule G3 of docs/design/rules.md). The leader of each
// group proposes the expiry through the log.

import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { Jobs } from '../multiraft/jobs.js';
import { packNumbers } from '../multiraft/transport/wire.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { Router } from '../placement/routing/router-types.js';
import type { Clock } from '../runtime/ports.js';

export function startIdempotencyExpiry(
  { system, groups }: Pick<Router, 'system' | 'groups'>,
  clock: Clock,
  jobs: Jobs,
): void {
  /**
   * Each group's applied index at the start of the current retention period. Followers record it too, so that a new
   * leader does not have to restart the period.
   */
  const marks = new Map<GroupHandle, { readonly index: number; readonly atMs: number }>();
  jobs.periodic({
    name: 'idempotency-expiry',
    // The system group stores the idempotency records of cross-partition writes, even when it is not a partition.
    groups: [...new Set([system, ...groups])],
    // Much shorter than the retention period, so that a check comes soon after that period ends.
    intervalMs: limits.idempotencyRetentionMs / 10,
    runsOnStandby: true,
    due(group) {
      const nowMs = clock.monotonicMs();
      const mark = marks.get(group);
      // Measure elapsed time instead of counting checks: after a process pause, two checks can run in quick succession.
      if (mark !== undefined && nowMs - mark.atMs < limits.idempotencyRetentionMs) return false;
      marks.set(group, { index: group.store.appliedIndex, atMs: nowMs });
      return mark !== undefined && group.leadership.ready && group.store.idempotency.hasIdleSince(mark.index) && mark;
    },
    // After a failure, the entry of the next retention period covers these records too.
    run: (term, { index }) => term.log(CommandKind.expireIdempotencyRecords, packNumbers(index)),
  });
}
