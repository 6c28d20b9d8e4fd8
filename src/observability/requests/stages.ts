// Divides a request's duration into stages, by joining its record with the times that its Raft group kept per batch.

import { Code } from '../../errors.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import type { LogTimeline } from '../../multiraft/timing/log-timeline.js';
import type { CallRecord, Wait } from '../../rpc/call-record.js';
import type { Stage } from './slow-request.js';

export interface Interval {
  readonly stage: Stage;
  readonly startMs: number;
  readonly endMs: number;
}

export interface Breakdown {
  /** In order. Invariant: they cover the request's duration without gaps or overlaps. */
  readonly intervals: readonly Interval[];
  /** The request's longest wait for a Raft group. */
  readonly wait: Wait | undefined;
}

/** A stage and when it ended; NaN if it never did, in which case the request ended in that stage. */
type Step = readonly [stage: Stage, endMs: number];

type TimelineOf = (group: number) => LogTimeline | undefined;

const STAGE_OF_PEER_METHOD = new Map<number, Stage>([
  [PeerMethod.txnExecute, 'transaction'],
  [PeerMethod.sequence, 'sequencer'],
  [PeerMethod.closedRevision, 'readIndex'],
]);

/** `isRead`: the request reads keys and writes none. */
export function breakdownOf(call: CallRecord, isRead: boolean, timelineOf: TimelineOf): Breakdown {
  const endMs = call.receivedMs + call.durationMs;
  const handledMs = Number.isNaN(call.handledMs) ? endMs : call.handledMs;
  const waits = waitsOf(call, handledMs, timelineOf);
  const work = isRead ? 'read' : 'handle';
  const steps: Step[] = [['queue', call.startedMs]];
  for (const { wait } of waits)
    steps.push([isRead ? 'queue' : work, wait.beganMs], ...stepsOf(wait, timelineOf(wait.group)));
  steps.push([work, handledMs]);

  const intervals: Interval[] = [];
  let startMs = call.receivedMs;
  const add = (stage: Stage, untilMs: number): void => {
    if (untilMs <= startMs) return;
    const last = intervals.at(-1);
    if (last?.stage === stage) intervals[intervals.length - 1] = { ...last, endMs: untilMs };
    else intervals.push({ stage, startMs, endMs: untilMs });
    startMs = untilMs;
  };
  for (const [stage, untilMs] of steps) add(stage, Number.isNaN(untilMs) ? handledMs : Math.min(untilMs, handledMs));
  add('send', endMs);
  const [longest] = waits.sort((a, b) => b.endedMs - b.wait.beganMs - (a.endedMs - a.wait.beganMs));
  return { intervals, wait: longest?.wait };
}

/** Sums the intervals by stage, in milliseconds with three decimals. */
export function totalsOf(intervals: readonly Interval[]): Partial<Record<Stage, number>> {
  const totals: Partial<Record<Stage, number>> = {};
  for (const { stage, startMs, endMs } of intervals) totals[stage] = rounded((totals[stage] ?? 0) + endMs - startMs);
  return totals;
}

export const rounded = (ms: number): number => Math.round(1000 * ms) / 1000;

/**
 * A request may wait for several partitions at once, or for one after another. Returns its waits in the order in which
 * they ended, so that each explains the time since the one before.
 */
function waitsOf(call: CallRecord, handledMs: number, timelineOf: TimelineOf): { wait: Wait; endedMs: number }[] {
  const waits = [];
  for (let wait = call.wait; wait !== undefined; wait = wait.previous) {
    const endedMs = wait.index === 0 ? wait.endedMs : timelineOf(wait.group)?.timesOf(wait.index).appliedMs;
    if (endedMs !== undefined && endedMs <= handledMs) waits.unshift({ wait, endedMs });
    // A request can succeed without an earlier proposal that failed, or without a refresh that it began in the background.
    else if (call.code !== Code.ok || (wait === call.wait && wait.kind === 'proposal'))
      waits.unshift({ wait, endedMs: handledMs });
  }
  return waits.sort((a, b) => a.endedMs - b.endedMs);
}

function stepsOf(wait: Wait, timeline: LogTimeline | undefined): Step[] {
  const { kind, stepMs, endedMs, route } = wait;
  if (typeof kind === 'number') return [[STAGE_OF_PEER_METHOD.get(kind) ?? 'forward', endedMs]];
  if (kind === 'readIndex') {
    return [
      ['readIndex', stepMs],
      ['apply', endedMs],
    ];
  }
  // A write that failed has no known index. The first entry appended after it left the queue met the same delays.
  const index = wait.index || (timeline?.indexAppendedSince(stepMs) ?? 0);
  const steps: Step[] = [['queue', stepMs]];
  const toLog = route === 'log' ? 'queue' : route;
  if (timeline === undefined || index === 0) return [...steps, [toLog, Number.NaN]];
  const { appendedMs, syncedMs, committedMs, appliedMs } = timeline.timesOf(index);
  // If another entry was applied and this write was not, the write never reached the log.
  if (wait.index === 0 && route !== 'log' && appliedMs >= 0) return [...steps, [toLog, Number.NaN]];
  return [
    ...steps,
    [toLog, appendedMs],
    // The other members can commit an entry before this member's sync has ended.
    ['logSync', syncedMs > committedMs || Number.isNaN(syncedMs) ? committedMs : syncedMs],
    ['replicate', committedMs],
    ['apply', appliedMs],
  ];
}
