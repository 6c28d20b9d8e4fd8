// Drops answers to writes with idempotency keys that nobody can ask for any more (G3 of docs/design/rules.md): by the
// leader of each group, through the log.

import { limits } from '../limits.js';
import { packNumbers } from '../multiraft/transport/wire.js';
import type { GroupHandle } from '../multiraft/types.js';
import { CommandKind } from '../mvcc/types.js';
import type { Router } from '../placement/types.js';
import type { Runtime } from '../runtime/ports.js';

/** Far less than what they are kept for, which is to be hardly exceeded. */
const LOOK_MS = limits.answersKeptMs / 10;

/** What a replica had applied at a moment. */
interface Mark {
  readonly index: number;
  readonly atMs: number;
}

export function retainAnswers(
  { system, groups }: Pick<Router, 'system' | 'groups'>,
  { clock, timers }: Pick<Runtime, 'clock' | 'timers'>,
): { close(): void } {
  /** Answers to writes over partitions are the system group's, which may be none of the partitions. */
  const all = new Set([system, ...groups]);
  /** Of each replica here, whoever led then: the next leader need not begin to count. */
  const marks = new Map<GroupHandle, Mark>();
  const look = (group: GroupHandle): void => {
    const { leadership, store } = group;
    const nowMs = clock.monotonicMs();
    const mark = marks.get(group);
    // By the clock, not by the looks: after a node stood still, two of them follow each other closely.
    if (mark !== undefined && nowMs - mark.atMs < limits.answersKeptMs) return;
    marks.set(group, { index: store.appliedIndex, atMs: nowMs });
    if (mark === undefined || !leadership.ready || !store.answers.hasIdleSince(mark.index)) return;
    // If it fails, the next mark asks for more.
    const index = packNumbers(mark.index);
    group.propose(CommandKind.forgetAnswers, index, limits.requestTimeoutMs, leadership.term).catch(() => {});
  };
  const timer = timers.every(LOOK_MS, () => all.forEach(look));
  return { close: () => timer.cancel() };
}
