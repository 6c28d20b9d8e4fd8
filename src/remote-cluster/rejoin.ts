// The steps of `kvctl standby rejoin` (docs/design/standby.md). The cluster stores how far it is, so they can be repeated.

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
import { encodeSnapshot, SnapshotFormat } from '../backup/snapshot-file.js';
import { mayStop, needsCheckBeforeStop } from '../backup/standby/rejoin-checks.js';
import { isTransient, pause } from '../client/base/timing.js';
import type { Connection } from '../client/connection/connection.js';
import { clientErrors, errors, messageOf } from '../errors.js';
import { limits } from '../limits.js';
import { WHOLE_CLUSTER } from '../mvcc/apply/corrupt-alarm.js';
import { sourceOver } from './remote-source.js';

const POLL_MS = 250;
/** The cluster keeps trying, but the caller is told of a problem once problems have lasted this long in all. */
const PROBLEM_MS_MAX = 30_000;
/** Time for a standby to show that it copies. An idle source sends it a batch every second. */
const CONFIRM_MS_MAX = 5_000;

export interface LostChanges {
  readonly events: readonly Pick<Event, 'type' | 'kv'>[];
  /** If set, `events` has only the last change of each key, in key order, and deletions have the compaction's revision. */
  readonly isCompacted: boolean;
}

export interface RejoinOptions {
  /** The client URLs of the cluster to follow. Without them, only a superseded cluster or a standby that lags rejoins. */
  readonly source?: readonly string[];
  /** Accepts a source that suggests a confusion of the two clusters. */
  readonly force?: boolean;
  /**
   * Called before a cluster that serves or copies may be stopped. If it rejects, nothing changes, and the rejoin succeeds only
   * if the cluster already follows that source.
   */
  beforeStop?(status: StandbyStatus): Promise<void>;
  /** Must store the whole snapshot file durably: the cluster discards its data once this resolves. */
  saveSnapshot(file: AsyncIterable<Uint8Array>): Promise<void>;
  /** Gets the changes that the source seems to lack. Only the snapshot is certain to have them all. */
  save?(changes: AsyncIterable<LostChanges>, lost: LostRevisions): Promise<void>;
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

/** Resolves when the cluster follows its source. Rejects with RpcError, or with the error of a save. */
export async function rejoin(connection: Connection, options: RejoinOptions): Promise<Rejoined> {
  const { signal = new AbortController().signal, source = [], force = false } = options;
  const saveSnapshot = (): Promise<void> =>
    options.saveSnapshot(encodeSnapshot(sourceOver(connection).base(signal), SnapshotFormat.withMovedKeys));
  const status = await connection.unary(StandbyService.status, {}, 'read', { signal });
  if (!status.savesBeforeRejoin) throw tooOld();
  try {
    if (needsCheckBeforeStop(status, source)) await options.beforeStop?.(status);
  } catch (refusal) {
    const current = mayStop(status, source) ? undefined : await confirmCopying(connection, source, signal);
    if (current === undefined) throw refusal;
    return { wasFollowing: true, revision: current.revision };
  }
  const { lost, isLoading, sourceUrls } = await step(connection, { sourceUrls: [...source], force }, signal);
  // The step may have reached other members than the status.
  if (sourceUrls.length < source.length) throw tooOld();
  if (lost !== undefined) {
    await saveSnapshot();
    await options.save?.(lostChanges(connection, lost, signal), lost);
    await removeFence(connection, signal);
    await step(connection, { saved: lost, force }, signal);
  }
  const wasFollowing = lost === undefined && !isLoading;
  if (!wasFollowing) options.onLoading?.();
  return { wasFollowing, revision: (await untilFollowing(connection, options, signal)).revision };
}

/**
 * A standby reports no problem until it has noticed one, and the first step would then stop it. Resolves to its status once
 * it has had all of the source's changes since this call, or to undefined if it does not get there.
 */
async function confirmCopying(
  connection: Connection,
  source: readonly string[],
  signal: AbortSignal,
): Promise<StandbyStatus | undefined> {
  const { environment } = connection;
  const beganMs = environment.nowMs();
  while (environment.nowMs() - beganMs < CONFIRM_MS_MAX) {
    await pause(environment, POLL_MS, signal);
    const waitedMs = environment.nowMs() - beganMs;
    const status = await connection.unary(StandbyService.status, {}, 'read', { signal });
    if (status.state !== 'following' || mayStop(status, source)) return undefined;
    if (status.lagMs < waitedMs) return status;
  }
  return undefined;
}

/** Such a cluster may ignore `--source`, or discard its data before the snapshot is saved. */
const tooOld = (): Error =>
  errors.standbyRejected(
    'not rejoined: this cluster is too old to rejoin safely. Upgrade its members to 0.6.0, and run "kvctl upgrade finish"',
  );

/** Every step is idempotent, so it is retried like a read. */
function step(connection: Connection, request: RejoinRequestInit, signal: AbortSignal): Promise<RejoinResponse> {
  const timeoutMs = limits.rejoinStepTimeoutMs + 2 * limits.requestTimeoutMs;
  const options = { signal, timeoutMs, runsLong: true };
  return connection.unary(StandbyService.rejoin, { ...request, savesSnapshot: true }, 'read', options);
}

async function* lostChanges(
  connection: Connection,
  lost: LostRevisions,
  signal: AbortSignal,
): AsyncGenerator<LostChanges> {
  for (let list = lost.compactRevision > 0 ? KeyCursor.empty() : undefined; list !== undefined;) {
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

const isRefusedLogin = (error: unknown): boolean =>
  [errors.authFailed, errors.userEmpty, errors.permissionDenied].some((one) => one.is(error));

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
      if (isRefusedLogin(error))
        throw errors.standbyRejected(
          `the cluster continues to load, and now has the users of its source. Log in as one of those, and check it with "kvctl standby status" (${messageOf(error)})`,
        );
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
