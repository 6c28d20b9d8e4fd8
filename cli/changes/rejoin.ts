// The steps of `kvctl standby rejoin` (docs/design/failover.md). The cluster stores how far it is, so they can be repeated.

import type { Event } from '../../proto/gen/kv.js';
import { AlarmAction, AlarmType, MaintenanceService } from '../../proto/gen/rpc.js';
import {
  KeyCursor,
  type LostRevisions,
  type RejoinRequestInit,
  type RejoinResponse,
  StandbyService,
  type StandbyStatus,
} from '../../proto/gen/standby.js';
import type { Connection } from '../../src/client/connection/connection.js';
import { isTransient, pause } from '../../src/client/connection/timing.js';
import { clientErrors, errors, messageOf } from '../../src/errors.js';
import { limits } from '../../src/limits.js';
import { WHOLE_CLUSTER } from '../../src/mvcc/apply/corrupt-alarm.js';
import { sourceOver } from './remote-source.js';

const POLL_MS = 250;
/** The cluster keeps trying, but the caller is told of a problem once problems have lasted this long in all. */
const PROBLEM_MS_MAX = 30_000;

export interface LostChanges {
  readonly events: readonly Pick<Event, 'type' | 'kv'>[];
  /** If set, `events` has only the last change of each key, in key order, and deletions have the compaction's revision. */
  readonly isCompacted: boolean;
}

export interface RejoinOptions {
  /** Must read all changes and store them durably: the cluster discards them once this resolves. */
  save(changes: AsyncIterable<LostChanges>, lost: LostRevisions): Promise<void>;
  /** Called once the cluster continues without the caller. */
  onLoading?(): void;
  /** Called for each new reason why the cluster has to try again. */
  onProblem?(problem: string): void;
  readonly signal?: AbortSignal;
}

export interface Rejoined {
  readonly wasFollowing: boolean;
  readonly revision: number;
}

/** Resolves when the cluster follows its source. Rejects with RpcError, or with the error of `save`. */
export async function rejoin(connection: Connection, options: RejoinOptions): Promise<Rejoined> {
  const { signal = new AbortController().signal } = options;
  const { lost, isLoading } = await step(connection, {}, signal);
  if (lost !== undefined) {
    await options.save(lostChanges(connection, lost, signal), lost);
    await removeFence(connection, signal);
    await step(connection, { saved: lost }, signal);
  }
  const wasFollowing = lost === undefined && !isLoading;
  if (!wasFollowing) options.onLoading?.();
  return { wasFollowing, revision: (await untilFollowing(connection, options, signal)).revision };
}

/** Every step is idempotent, so it is retried like a read. */
function step(connection: Connection, request: RejoinRequestInit, signal: AbortSignal): Promise<RejoinResponse> {
  const timeoutMs = limits.rejoinStepTimeoutMs + 2 * limits.requestTimeoutMs;
  return connection.unary(StandbyService.rejoin, request, 'read', { signal, timeoutMs, runsLong: true });
}

async function* lostChanges(
  connection: Connection,
  lost: LostRevisions,
  signal: AbortSignal,
): AsyncGenerator<LostChanges> {
  for (let list = lost.compactRevision > 0 ? KeyCursor.empty() : undefined; list !== undefined; ) {
    const { events, next }: RejoinResponse = await step(connection, { list }, signal);
    yield { events, isCompacted: true };
    list = next;
  }
  const after = Math.max(lost.after, lost.compactRevision);
  if (after >= lost.upTo) return;
  for await (const { events, revision } of sourceOver(connection).follow(after, signal)) {
    yield { events, isCompacted: false };
    if (revision >= lost.upTo) return;
  }
  throw clientErrors.canceled();
}

/** Removes the alarm of `promote --fence-source`, if there is one. A superseded cluster refuses its clients without it. */
async function removeFence(connection: Connection, signal: AbortSignal): Promise<void> {
  const request = { action: AlarmAction.DEACTIVATE, memberID: WHOLE_CLUSTER, alarm: AlarmType.CORRUPT };
  await connection.unary(MaintenanceService.alarm, request, 'read', { signal });
}

async function untilFollowing(
  connection: Connection,
  { onProblem }: RejoinOptions,
  signal: AbortSignal,
): Promise<StandbyStatus> {
  const { environment } = connection;
  let reported = '';
  for (let troubledMs = 0; ; await pause(environment, POLL_MS, signal)) {
    const askedMs = environment.nowMs();
    let problem: string;
    try {
      const status = await connection.unary(StandbyService.status, {}, 'read', { signal });
      if (status.state === 'following' && status.problem === '') return status;
      problem = status.problem || (status.state === 'loading' ? '' : `its state is "${status.state}"`);
    } catch (error) {
      if (!isTransient(error)) throw error;
      problem = messageOf(error);
    }
    if (problem !== '' && problem !== reported) onProblem?.(problem);
    reported = problem;
    if (problem !== '') troubledMs += environment.nowMs() - askedMs + POLL_MS;
    if (troubledMs > PROBLEM_MS_MAX)
      throw errors.standbyRejected(`the cluster does not follow its source yet, and keeps trying: ${problem}`);
  }
}
