// Promotes a standby after checking that it has everything and that the source is no longer written.

import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { EventType } from '../../../proto/gen/kv.js';
import type { StandbyPromoteRequest, StandbyPromoteResponseInit } from '../../../proto/gen/standby.js';
import { toName } from '../../bytes.js';
import { errors, messageOf } from '../../errors.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { Runtime } from '../../runtime/ports.js';
import { within } from '../../runtime/within.js';
import type { ChangeSource } from '../changes/source.js';
import type { Follower } from './follower.js';

const TIMEOUT_MS_DEFAULT = 30_000;
const TIMEOUT_MS_MAX = 3_600_000;

export const promotionTimeoutMs = ({ timeoutMs }: StandbyPromoteRequest): number =>
  Math.min(timeoutMs || TIMEOUT_MS_DEFAULT, TIMEOUT_MS_MAX);

export function checkPromotion(request: StandbyPromoteRequest, revision: number): void {
  if (!request.force && (request.bumpRevision > 0 || request.markCompacted))
    throw errors.standbyRejected('--bump-revision and --mark-compacted require --force');
  // Leave at least as many revisions for later writes as are skipped.
  if (!Number.isSafeInteger(revision + 2 * request.bumpRevision))
    throw errors.standbyRejected('--bump-revision is too large: revisions must stay below 2^53');
  if (!request.force && request.quietMs >= promotionTimeoutMs(request))
    throw errors.standbyRejected('--quiet-period must be shorter than --timeout');
}

/** What a promotion without the source's confirmation loses. */
function possibleLoss({ copier, sourceRevision, lag }: Follower): string {
  const { revision } = copier.partition.store;
  const known = sourceRevision > revision ? ` The source had reached revision ${sourceRevision}.` : '';
  return `loses any changes at the source after revision ${revision}, from up to ${Math.ceil(lag.ms / 1_000)} s ago.${known}`;
}

/** The follower must be stopped. */
export async function promoteByForce(
  follower: Follower,
  { bumpRevision, markCompacted }: StandbyPromoteRequest,
): Promise<StandbyPromoteResponseInit> {
  const { copier } = follower;
  await copier.idle();
  const loss = possibleLoss(follower);
  const revision = copier.partition.store.revision + bumpRevision;
  await copier.promote(revision, markCompacted ? revision : 0);
  const advice = bumpRevision > 0 && markCompacted ? '' : ' Restart clients that may have seen later revisions.';
  return { revision, warning: `The forced promotion ${loss}${advice} Make sure that no client uses the source again.` };
}

/**
 * The follower must be stopped. This reads a new stream, because that starts with all leases and users, which have no
 * revisions to compare.
 */
export async function promoteWhenCaughtUp(
  follower: Follower,
  request: StandbyPromoteRequest,
  runtime: Runtime,
): Promise<StandbyPromoteResponseInit> {
  const check = new CatchUp(follower, request.quietMs, runtime);
  const stop = new AbortController();
  const checking = follower.withSource(stop.signal, (source, revision) => check.run(source, revision, stop.signal));
  let activity: string | undefined;
  try {
    activity = await within(checking, promotionTimeoutMs(request), runtime.timers);
  } catch (error) {
    throw errors.standbyRejected(
      `not promoted: ${check.missing} (${messageOf(error)}). If the source is gone for good, use --force, which ${possibleLoss(follower)} Add --bump-revision=1000000000 --mark-compacted if its clients keep running`,
    );
  } finally {
    stop.abort();
  }
  if (activity !== undefined)
    throw errors.standbyRejected(
      `not promoted: the source is still being written (${activity}). Stop its clients first`,
    );
  const { revision } = follower.copier.partition.store;
  await follower.copier.promote(revision, 0);
  return { revision };
}

class CatchUp {
  readonly #follower: Follower;
  readonly #quietMs: number;
  readonly #runtime: Runtime;
  readonly #store: MvccStore;
  /** The source's revision that the standby must reach. Undefined until the source has responded. */
  #target: number | undefined;
  #hasLeases = false;
  #hasUsers = false;

  constructor(follower: Follower, quietMs: number, runtime: Runtime) {
    this.#follower = follower;
    this.#quietMs = quietMs;
    this.#runtime = runtime;
    this.#store = follower.copier.partition.store;
  }

  get #lacking(): string[] {
    const { revision } = this.#store;
    return [
      ...(revision < (this.#target ?? 0) ? [`revisions ${revision + 1} to ${this.#target}`] : []),
      ...(this.#hasLeases ? [] : ['the current leases']),
      ...(this.#hasUsers ? [] : ['the current users']),
    ];
  }

  /** Why the check has not passed yet. */
  get missing(): string {
    if (this.#target === undefined) return 'the source cannot be checked';
    const lacking = this.#lacking;
    return lacking.length > 0 ? `the standby lacks ${lacking.join(', ')}` : 'the source has stopped responding';
  }

  /** Resolves to undefined once the standby has everything, or to a description of a write that the source has had. */
  async run(source: ChangeSource, start: number, signal: AbortSignal): Promise<string | undefined> {
    const { clock } = this.#runtime;
    const quietUntilMs = clock.monotonicMs() + this.#quietMs;
    this.#target = start;
    let isFinal = false;
    for await (const batch of this.#follower.changes(source, signal)) {
      const activity = this.#activityIn(batch, start);
      await this.#follower.copy(batch);
      if (activity !== undefined) return activity;
      this.#hasLeases ||= batch.hasAllLeases;
      this.#hasUsers ||= batch.users !== undefined;
      if (this.#lacking.length > 0 || clock.monotonicMs() < quietUntilMs) continue;
      // The stream may lag, so ask for the revision once more, and see what the changes up to it are.
      if (!isFinal) this.#target = (await source.status(signal)).revision;
      isFinal = true;
      if (this.#lacking.length === 0) return undefined;
    }
    throw errors.contextCanceled();
  }

  /** Deletions of leased keys do not count: the source expires the leases of the clients that have been stopped. */
  #activityIn({ events, leases, users }: ChangeBatch, start: number): string | undefined {
    const store = this.#store;
    const leased = new Set<string>();
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const name = toName(kv.key);
      if (kv.lease !== 0n) leased.add(name);
      if (kv.modRevision <= start) continue;
      const isExpiry = type === EventType.DELETE && (leased.has(name) || (store.current(name)?.kv.lease ?? 0n) !== 0n);
      if (!isExpiry)
        return `key ${JSON.stringify(Buffer.from(kv.key).toString('utf8', 0, 200))} changed at revision ${kv.modRevision}`;
    }
    const granted = this.#hasLeases ? leases.find(({ ID, ending }) => !ending && !store.lease(ID)) : undefined;
    if (granted !== undefined) return `lease ${granted.ID.toString(16)} was granted`;
    return this.#hasUsers && users !== undefined ? 'users or roles changed' : undefined;
  }
}
