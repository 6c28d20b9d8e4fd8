// Backpressure on writes that add work to a key move that has fallen behind (rule I6 of docs/design/rules.md).
//
// The member that serves a write delays it; the state machine is not involved. Only progress depends on this, never
// safety.

import type { RoutingTable } from '../../proto/gen/routing.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { Span } from '../mvcc/eval/request-checks.js';
import type { Routes } from '../placement/routing/router-types.js';
import type { Clock } from '../runtime/ports.js';

/**
 * The keys that a request touches: a single key if `rangeEnd` is absent, at the latest revision if `revision` is
 * absent.
 */
export type Touched = Pick<Span, 'key'> & Partial<Pick<Span, 'rangeEnd' | 'revision'>>;

const SINGLE = Buffer.alloc(0);

/** Whether a later step of the pending key move can change which partitions a write of these spans is sent to. */
export function dependsOnMove(view: Routes['view'], spans: readonly Touched[]): boolean {
  return spans.some(({ key, rangeEnd = SINGLE, revision = 0 }) => {
    const isMoved = rangeEnd.length === 0 && revision === 0 && Buffer.compare(key, view.table.moved) < 0;
    if (isMoved) return false;
    const now = view.slots.partitionOfRange(key, rangeEnd);
    return now === undefined || now !== view.next.partitionOfRange(key, rangeEnd);
  });
}

/** When each throttled routing table first delayed a write, by the clock of the member that decoded the table. */
const throttledSinceMs = new WeakMap<RoutingTable, number>();

/**
 * Throws misrouted if the write must wait for a key move that has fallen behind. The write is then routed again after
 * the move's next step.
 */
export function throttleWrite(
  view: Routes['view'],
  spans: readonly Touched[],
  clock: Pick<Clock, 'monotonicMs'>,
): void {
  const { table } = view;
  if (!table.throttled || !dependsOnMove(view, spans)) return;
  const nowMs = clock.monotonicMs();
  const sinceMs = throttledSinceMs.get(table) ?? nowMs;
  throttledSinceMs.set(table, sinceMs);
  if (nowMs - sinceMs < limits.moveThrottleMs) throw errors.misrouted();
}
