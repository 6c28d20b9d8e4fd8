// Promotes a standby after checking that it has everything and that no client uses the source any more.

import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { EventType } from '../../../proto/gen/kv.js';
import type { FailoverState, StandbyPromoteRequest, StandbyPromoteResponseInit } from '../../../proto/gen/standby.js';
import { toName } from '../../bytes.js';
import { errors, messageOf } from '../../errors.js';
import { limits } from '../../limits.js';
import { ttlSecondsOf } from '../../mvcc/format/snapshot-lease.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { Runtime } from '../../runtime/ports.js';
import { runWithin } from '../../runtime/within.js';
import type { ChangeSource } from '../changes/source.js';
import { type AutomaticContinuation, automaticContinuation } from '../continuation.js';
import type { Counterparts, Meeting } from './counterparts.js';
import { isPrimary } from './epochs.js';
import type { Failover } from './failover.js';
import type { Follower } from './follower.js';
import { LeaseSample } from './lease-sample.js';
import { hasMetStandby, isRestoredStandby } from './pairs.js';
import { RecordCopy } from './record-copy.js';
import type { SourceControl } from './source-control.js';

const TIMEOUT_MS_DEFAULT = 30_000;
/** kvctl sends the sum of --timeout and --quiet-period, each of which is at most an hour. */
const TIMEOUT_MS_MAX = 7_200_000;

const RECORDS_NOT_COPIED =
  'The source serves no idempotency records, so a write from before the promotion is applied again if it is repeated.';

export const NOT_A_STANDBY = "this cluster is not a standby: give the standby's addresses in --endpoints";
export const DETACHED_COPY =
  'this cluster is a detached copy, and its former source may still serve. To make it a standby again, run "kvctl standby rejoin --source=URLS" here. To keep it as a source, start a new standby, or run that command at an earlier one';
const IS_DETACHED = 'This cluster is now an independent copy, and no longer a standby of its source.';

export interface Promoting {
  readonly follower: Follower;
  readonly failover: Failover;
}

export interface Paired extends Promoting {
  readonly counterparts: Counterparts;
}

export const promotionTimeoutMs = ({ timeoutMs }: StandbyPromoteRequest): number =>
  Math.min(timeoutMs || TIMEOUT_MS_DEFAULT, TIMEOUT_MS_MAX);

export function checkPromotion(request: StandbyPromoteRequest, revision: number): void {
  if (!request.force && (request.bumpRevision > 0 || request.bumpByClock || request.markCompacted))
    throw errors.standbyRejected('--bump-revision and --mark-compacted require --force');
  if (request.switchover && (request.force || request.fenceSource || request.quietMs > 0))
    throw errors.standbyRejected('a switchover cannot be forced, and has its own fence and no quiet period');
  if (request.detach && !request.force) throw errors.standbyRejected('--detach requires --force');
  if (request.force && request.fenceSource)
    throw errors.standbyRejected('--fence-source conflicts with --force, which does not wait for the source');
  // Leave at least as many revisions for later writes as are skipped.
  if (!Number.isSafeInteger(revision + 2 * request.bumpRevision))
    throw errors.standbyRejected('--bump-revision is too large: revisions must stay below 2^53');
  if (!request.force && request.quietMs >= promotionTimeoutMs(request))
    throw errors.standbyRejected('--quiet-period must be shorter than --timeout');
}

/** What a promotion without the source's confirmation loses. */
function possibleLoss({ copier, sourceRevision, lag }: Follower): string {
  const { revision, standby } = copier.partition.store;
  if (isRestoredStandby(standby.failover)) return 'loses all changes at the source after the restored snapshot.';
  // The lag counts only from when this cluster learned of the promotion, and its own last revisions were not copied.
  const { superseded, forkRevision } = standby.failover;
  const fork = forkRevision > 0 ? ` after revision ${forkRevision}` : '';
  if (superseded) return `loses all changes at the source since the clusters diverged${fork}.`;
  const known = sourceRevision > revision ? ` The source had reached revision ${sourceRevision}.` : '';
  return `loses any changes at the source after revision ${revision}, from up to ${Math.ceil(lag.ms / 1_000)} s ago.${known}`;
}

/** Throws RpcError if the source's last time contradicts the clock. */
function continuationOf({ copier, sourceRevision }: Follower, wallMs: number): AutomaticContinuation {
  const { revision, standby } = copier.partition.store;
  const known = { revision: Math.max(revision, sourceRevision), timeMs: standby.timeMs };
  try {
    return automaticContinuation(known, wallMs, (at) => `--bump-revision=${at - revision}`);
  } catch (error) {
    throw errors.standbyRejected(`not promoted: ${messageOf(error)}`);
  }
}

/** The follower must be stopped. */
export async function promoteByForce(
  { follower, failover }: Promoting,
  { bumpRevision, bumpByClock, markCompacted, detach }: StandbyPromoteRequest,
  wallMs = 0,
  source?: FailoverState,
): Promise<StandbyPromoteResponseInit> {
  const { copier } = follower;
  await copier.idle();
  const loss = possibleLoss(follower);
  const { revision, warning }: AutomaticContinuation = bumpByClock
    ? continuationOf(follower, wallMs)
    : { revision: copier.partition.store.revision + bumpRevision };
  await failover.force(revision, markCompacted ? revision : 0, detach, source);
  if (detach) return { revision, warning: IS_DETACHED };
  const advice =
    bumpRevision === 0 && !bumpByClock
      ? ' No revisions were skipped, so later ones and their fencing tokens may be issued again, and watches that saw them may miss changes. Restart those clients.'
      : '';
  const note = warning === undefined ? '' : ` Note that ${warning}.`;
  return { revision, warning: `The forced promotion ${loss}${advice}${note}` };
}

/** Takes the cluster out of a conflict with another one that serves. */
export async function detachServing({ failover, counterparts }: Paired): Promise<StandbyPromoteResponseInit> {
  if (hasMetStandby(failover.state) && !counterparts.isCopy)
    throw errors.standbyRejected('not detached: this cluster has a standby, so it is not a copy');
  await failover.detach();
  return { revision: failover.role.revision, warning: IS_DETACHED };
}

const STOP_IT = 'Stop it, or run "kvctl standby rejoin --source" there.';
const NEVER_STOPS = 'It will not stop by itself, so make sure that no client uses it again.';

function sourceReport(
  { counterpart }: FailoverState,
  met: Meeting | undefined,
  isReached: boolean,
): [source: string, text: string] {
  if (met === undefined || (met.role?.isDescribed && met.role.state.superseded)) {
    const later = counterpart?.urls.length
      ? 'Keep clients away from it until "kvctl standby status" there reports the state superseded.'
      : NEVER_STOPS;
    return isReached
      ? ['unconfirmed', `The source runs, but has not confirmed the promotion, and may still serve. ${later}`]
      : ['unreachable', `The source could not be reached, and may still serve. ${later}`];
  }
  if (met.role === undefined)
    return ['serving', `The source still runs, and has not learned of the promotion. ${NEVER_STOPS}`];
  return isPrimary(met.role)
    ? ['serving', `The source still serves, and has not accepted the promotion. ${STOP_IT}`]
    : ['stopped', 'The source has stopped serving.'];
}

/** Tells the source of a promotion, and adds what it does now. This cluster already serves, so a busy source gets time. */
export async function verified(
  { failover, counterparts }: Paired,
  done: StandbyPromoteResponseInit,
  wasReached?: boolean,
): Promise<StandbyPromoteResponseInit> {
  if (failover.state.detached) return { ...done, warning: done.alreadyPromoted ? IS_DETACHED : done.warning };
  const isReached = wasReached ?? (await counterparts.reachesSource());
  const met = isReached ? await counterparts.meetSource(limits.promotionConfirmMsMax) : undefined;
  const [source, text] = sourceReport(failover.state, met, isReached);
  return { ...done, source, warning: `${done.warning ?? ''} ${text}`.trimStart() };
}

/**
 * The follower must be stopped. This reads a new stream, because that starts with all leases and users, which have no
 * revisions to compare.
 */
export async function promoteWhenCaughtUp(
  { follower, failover }: Promoting,
  request: StandbyPromoteRequest,
  runtime: Runtime,
): Promise<StandbyPromoteResponseInit> {
  const check = new CatchUp(follower, request, runtime);
  const run = (signal: AbortSignal) => follower.withControl(signal, (...connected) => check.run(...connected, signal));
  const activity = await runWithin(run, promotionTimeoutMs(request), runtime.timers).catch((error: unknown) => {
    throw errors.standbyRejected(
      `not promoted: ${check.missing} (${messageOf(error)}). If the source is gone for good, use --force, which ${possibleLoss(follower).replace(/\.$/, '')}${check.fenceNote}`,
    );
  });
  if (activity !== undefined)
    throw errors.standbyRejected(
      `not promoted: ${activity}. Stop its clients first, or use "kvctl standby switchover" if it is a Hexkeep cluster${check.fenceNote}`,
    );
  const { revision } = follower.copier.partition.store;
  await failover.succeed(check.incarnationId);
  return { revision, warning: check.warnings.join(' ') };
}

class CatchUp {
  readonly #follower: Follower;
  readonly #request: StandbyPromoteRequest;
  readonly #runtime: Runtime;
  readonly #store: MvccStore;
  readonly #records: RecordCopy;
  /** The source's revision that the standby must reach. Undefined until the source has responded. */
  #target: number | undefined;
  /** The TTLs of the source's leases, in seconds. This member may have no replica of their partitions. */
  readonly #leases = new Map<bigint, number>();
  #hasLeases = false;
  #hasUsers = false;
  /** `requested` from the moment at which the source may have its alarm. `partial` if it still accepts deletions. */
  #fence: 'none' | 'requested' | 'partial' | 'complete' = 'none';
  /** The source's, as its clients see it. A partition recovery has made it differ from that of the change stream. */
  incarnationId: bigint | undefined;
  /** What the check could not make sure of. */
  readonly warnings: string[] = [];

  constructor(follower: Follower, request: StandbyPromoteRequest, runtime: Runtime) {
    this.#follower = follower;
    this.#request = request;
    this.#runtime = runtime;
    this.#store = follower.copier.partition.store;
    this.#records = new RecordCopy(follower.copier);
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

  /** Ends the message of a refusal. The alarm is never removed here, because the next leader may already rely on it. */
  get fenceNote(): string {
    if (this.#fence === 'none') return '';
    const verb = this.#fence === 'requested' ? 'may refuse' : 'refuses';
    return `. The source now ${verb} writes: promote again, or undo that with "kvctl alarm disarm" at the source`;
  }

  /** Resolves to undefined once the standby has everything, or to a description of a client's activity at the source. */
  async run(
    source: ChangeSource,
    control: SourceControl | undefined,
    revision: number,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { clock } = this.#runtime;
    const { quietMs, fenceSource } = this.#request;
    this.#target = revision;
    if (fenceSource) this.#target = await this.#fenceSource(source, control, signal);
    this.incarnationId = await control?.incarnationId?.(signal);
    const start = this.#target;
    let quietUntilMs = clock.monotonicMs() + quietMs;
    let sample: LeaseSample | undefined;
    let isFinal = false;
    for await (const batch of this.#follower.changes(source, signal)) {
      const activity = await this.#activityIn(batch, start);
      await this.#follower.copy(batch);
      if (activity !== undefined) return `the source is still being written (${activity})`;
      this.#noteLeases(batch);
      this.#hasUsers ||= batch.users !== undefined;
      if (this.#hasLeases && control !== undefined && sample === undefined) {
        const leases = [...this.#leases].map(([id, ttlSeconds]) => ({ id, ttlSeconds }));
        sample = await LeaseSample.take(control, leases, clock, signal);
        // A source that refuses all writes needs to be watched only for keep-alives.
        if (this.#fence === 'complete') quietUntilMs = sample.takenAtMs + Math.min(quietMs, sample.conclusiveMs);
        else if (leases.length > 0) quietUntilMs = sample.takenAtMs + quietMs;
      }
      if (this.#lacking.length > 0 || clock.monotonicMs() < quietUntilMs) continue;
      if (!isFinal) {
        const renewed = sample && (await this.#renewalSince(sample, signal));
        if (renewed !== undefined)
          return `a client still renews lease ${renewed.toString(16)} at the source (if a leader change there restarted its TTL instead, promote again)`;
        await this.#copyLastRecords(control, signal);
        // The stream may lag, so ask for the revision once more, and see what the changes up to it are.
        this.#target = (await source.status(signal)).revision;
      }
      isFinal = true;
      if (this.#lacking.length === 0) return undefined;
    }
    throw errors.contextCanceled();
  }

  #noteLeases({ leases, endedLeases, hasAllLeases }: ChangeBatch): void {
    if (hasAllLeases) this.#leases.clear();
    this.#hasLeases ||= hasAllLeases;
    for (const lease of leases) if (!lease.ending) this.#leases.set(lease.ID, ttlSecondsOf(lease));
    for (const id of endedLeases) this.#leases.delete(id);
  }

  /** Resolves to the source's revision once it refuses writes. */
  async #fenceSource(source: ChangeSource, control: SourceControl | undefined, signal: AbortSignal): Promise<number> {
    if (control === undefined)
      throw errors.standbyRejected(
        'this source cannot be fenced: stop its clients, and promote without --fence-source',
      );
    // Do not stop the source for a standby that cannot continue to copy it.
    for await (const batch of this.#follower.changes(source, signal)) {
      await this.#follower.copy(batch);
      break;
    }
    this.#fence = 'requested';
    this.#fence = (await control.fence(signal)) ? 'complete' : 'partial';
    if (this.#fence === 'partial')
      this.warnings.push('The source refuses puts, but its release still accepts deletions, which are not copied.');
    return (await source.status(signal)).revision;
  }

  async #copyLastRecords(control: SourceControl | undefined, signal: AbortSignal): Promise<void> {
    const isCopied = await this.#records.run(control, 'complete', signal);
    // etcd has neither an incarnation nor idempotency records.
    if (!isCopied && this.incarnationId !== undefined) this.warnings.push(RECORDS_NOT_COPIED);
  }

  /** Resolves to a lease that a client has renewed, if there is one. */
  async #renewalSince(sample: LeaseSample, signal: AbortSignal): Promise<bigint | undefined> {
    const { renewed, undecided } = await sample.compare(signal);
    const { omitted } = sample;
    if (undecided > 0)
      this.warnings.push(`The quiet period was too short to show whether a client renews ${undecided} of the leases.`);
    if (omitted > 0) this.warnings.push(`The source has too many leases to check: ${omitted} of them were left out.`);
    if (undecided + omitted > 0) this.warnings.push('Make sure that no client uses the source again.');
    return renewed;
  }

  /** Deletions of leased keys do not count: the source expires the leases of the clients that have been stopped. */
  async #activityIn({ events, leases, users }: ChangeBatch, start: number): Promise<string | undefined> {
    const { copier } = this.#follower;
    const leased = new Set<string>();
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const name = toName(kv.key);
      if (kv.lease !== 0n) leased.add(name);
      if (kv.modRevision <= start) continue;
      const isExpiry = type === EventType.DELETE && (leased.has(name) || (await copier.isLeased(kv.key)));
      if (!isExpiry)
        return `key ${JSON.stringify(Buffer.from(kv.key).toString('utf8', 0, 200))} changed at revision ${kv.modRevision}`;
    }
    const granted = this.#hasLeases ? leases.find(({ ID, ending }) => !ending && !this.#leases.has(ID)) : undefined;
    if (granted !== undefined) return `lease ${granted.ID.toString(16)} was granted`;
    return this.#hasUsers && users !== undefined ? 'users or roles changed' : undefined;
  }
}
