// The work of the first partition's leader during one term: it copies the source, and runs promotions.

import type {
  StandbyPromoteRequest,
  StandbyPromoteResponseInit,
  StandbyStatusInit,
} from '../../../proto/gen/standby.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import { corruptionStopsWrites } from '../../mvcc/apply/corrupt-alarm.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { retry, retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import { Copier, type StandbyServices } from './copier.js';
import { type CounterpartAccess, Counterparts, IS_COPY } from './counterparts.js';
import { Failover } from './failover.js';
import { Follower } from './follower.js';
import { isDetached, isOnlyRestored, isRestoredStandby } from './pairs.js';
import {
  checkPromotion,
  DETACHED_COPY,
  detachServing,
  NOT_A_STANDBY,
  promoteByForce,
  promoteWhenCaughtUp,
  verified,
} from './promotion.js';
import { Rejoin } from './rejoin.js';
import { Switchover } from './switchover.js';

/** By StandbyPhase. */
const STATES = ['none', 'loading', 'following', 'promoted'] as const;
type State = (typeof STATES)[number] | 'paused' | 'superseded';

const DIVERGED =
  'The source was rolled back or restored: this standby has changes that the source lost, and lacks those that the source has made since';
const SUPERSEDED =
  'the other cluster was promoted in place of this one, or a rejoin is unfinished. This cluster may have writes that the other lacks: run "kvctl standby rejoin" here';
const RESTORED =
  'this cluster was restored and started with --standby-of, so it is read-only. To follow the source, run "kvctl standby rejoin --source=URLS" here. To replace a lost source, run "kvctl standby promote --force" here';
const ALREADY_SERVED =
  'This restored cluster already served, so its revisions and history are unchanged. The clients of its pair now move to it: keep the other cluster switched off, or rejoin it.';
const SOURCE_SUPERSEDED =
  'another cluster was promoted in place of the source, and its writes do not arrive here: run "kvctl standby rejoin" at the source, and then here';
const STILL_STOPPING =
  'A partition has not stopped yet, and may still accept writes. Keep clients away until this warning has gone.';
const FENCED =
  'a CORRUPT alarm would refuse all writes. If it remains from --fence-source, run "kvctl alarm disarm" here';

export interface StandbyHealth {
  readonly lag: Follower['lag'];
  /** Why the standby is not copying now. */
  readonly problem: string;
  /** Why it cannot take over until an operator acts. */
  readonly obstacle: string;
  /** Set while another cluster of the pair serves beside this one. */
  readonly conflict: string;
}

/** A retry may have less time left than the first request. */
const intentOf = (request: StandbyPromoteRequest): string => JSON.stringify({ ...request, timeoutMs: 0 });

export class StandbyLeader {
  readonly term: LeaderTerm;
  readonly termEnd: AbortSignal;
  readonly failover: Failover;
  readonly counterparts: Counterparts;
  readonly follower: Follower;
  readonly rejoin: Rejoin;
  readonly #services: StandbyServices;
  readonly #store: MvccStore;
  /** The state that the background work is for, and what ends that work. */
  #period: { readonly state: State; readonly end: AbortController } | undefined;
  #promotion: { readonly intent: string; readonly done: Promise<StandbyPromoteResponseInit> } | undefined;
  #spaceProblem = '';

  constructor(services: StandbyServices, access: CounterpartAccess, term: LeaderTerm) {
    const copier = new Copier(services, term);
    const ending = new AbortController();
    this.#services = services;
    this.#store = copier.partition.store;
    this.term = term;
    this.termEnd = ending.signal;
    this.failover = new Failover(services, copier);
    this.counterparts = new Counterparts(this.failover, access, services.runtime);
    this.follower = new Follower(copier, this.counterparts, services, (signal) => this.rejoin.reload(signal));
    this.rejoin = new Rejoin(services, access, this);
    term.onEnd(() => {
      ending.abort();
      this.#period?.end.abort();
      this.follower.stop();
    });
    this.roleChanged();
  }

  get #state(): State {
    const { phase, isReadOnly, failover } = this.#store.standby;
    if (failover.pause !== undefined) return 'paused';
    if (failover.superseded) return 'superseded';
    if (phase === StandbyPhase.none && failover.counterpart !== undefined) return 'promoted';
    const hasOnlyResumed = !isReadOnly && failover.hasServed && failover.epoch === 0 && !failover.detached;
    return hasOnlyResumed ? 'none' : STATES[phase];
  }

  /** For the state `superseded`. */
  get #whyStopped(): string {
    return isRestoredStandby(this.failover.state) ? RESTORED : SUPERSEDED;
  }

  get #copies(): boolean {
    return this.#state === 'loading' || this.#state === 'following';
  }

  /** Starts and stops the background work. */
  roleChanged(): void {
    const { phase, role } = this.#store.standby;
    if (phase === StandbyPhase.none && role.number === 0) return;
    const state = this.#state;
    if (state === this.#period?.state) return;
    if (this.#period?.state === 'paused' || state === 'superseded') this.follower.reset();
    this.#period?.end.abort();
    this.#period = { state, end: new AbortController() };
    const { signal } = this.#period.end;
    const { runtime } = this.#services;
    void retry(runtime, { pauseMs: retryPauses.unreachableMs }, () => this.follower.copier.roles.align(), { signal });
    void this.failover.limitPause(signal);
    // A login would slow the standby down while clients wait for it.
    if (state !== 'paused') this.counterparts.start(signal);
    this.#updateFollower();
    if (state === 'following') void this.#watchSpace(signal);
  }

  #updateFollower(): void {
    if (this.#copies && this.#promotion === undefined && !this.term.isOver) this.follower.start();
    else this.follower.stop();
  }

  async #watchSpace(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#checkSpace();
      await sleep(this.#services.runtime.timers, limits.standbySpaceCheckMs, signal);
    }
  }

  async #checkSpace(): Promise<void> {
    this.#spaceProblem = (await this.#services.space.survey()).problem ?? '';
  }

  /** Undefined unless the cluster is a standby, or has a conflict. */
  get health(): StandbyHealth | undefined {
    const { conflict, isCopy } = this.counterparts;
    if (conflict !== '') return { lag: { ms: 0, revisions: 0 }, problem: '', obstacle: '', conflict };
    const { lag, problem, obstacle } = this.follower;
    const stopped = this.#whyStopped;
    if (this.#state === 'superseded') return { lag, problem: stopped, obstacle: stopped, conflict };
    const alarm = corruptionStopsWrites(this.#services.router.system.store) ? FENCED : '';
    const outdated = this.counterparts.isSourceSuperseded ? SOURCE_SUPERSEDED : isCopy ? IS_COPY : '';
    return this.#copies
      ? {
          lag,
          problem,
          conflict,
          obstacle: obstacle || outdated || alarm || this.follower.copier.layout.obstacle || this.#spaceProblem,
        }
      : undefined;
  }

  async status(): Promise<StandbyStatusInit> {
    if (this.#state === 'following') await this.#checkSpace();
    // Operators take the state `superseded` to mean that no write is accepted.
    if (this.failover.isStopping) await this.failover.awaitStop(this.termEnd);
    const { revision, standby } = this.#store;
    const always = {
      state: this.#state,
      savesBeforeRejoin: true,
      clusterId: standby.source,
      revision,
      epoch: standby.failover.epoch,
    };
    if (this.health === undefined) return { ...always, warning: isDetached(standby.failover) ? DETACHED_COPY : '' };
    const { lag, problem, obstacle, conflict } = this.health;
    if (conflict !== '') return { ...always, conflict };
    const source = { sourceUrls: this.counterparts.sourceUrls, sourceRevision: this.follower.sourceRevision };
    const warning = this.failover.isStopping ? STILL_STOPPING : this.follower.copier.layout.problem;
    return { ...always, ...source, lagMs: lag.ms, problem, obstacle, warning };
  }

  get isPromoting(): boolean {
    return this.#promotion !== undefined;
  }

  /** A repeated request joins the one in progress. */
  async promote(request: StandbyPromoteRequest): Promise<StandbyPromoteResponseInit> {
    const intent = intentOf(request);
    this.rejoin.cancelStep();
    this.#promotion ??= {
      intent,
      done: this.#promote(request).finally(() => {
        this.#promotion = undefined;
        this.#updateFollower();
      }),
    };
    if (this.#promotion.intent !== intent)
      throw errors.standbyRejected('another promotion is in progress, with other options');
    return { ...(await this.#promotion.done), epoch: this.#store.standby.failover.epoch };
  }

  async #promote(request: StandbyPromoteRequest): Promise<StandbyPromoteResponseInit> {
    const { follower } = this;
    const { runtime, checkedClock } = this.#services;
    const store = this.#store;
    if (request.detach && this.counterparts.conflict !== '') return detachServing(this);
    if (this.#state === 'promoted') {
      // Success would say that the source has stopped, and that this cluster has all its writes.
      if (!request.force && isDetached(this.failover.state))
        throw errors.standbyRejected(`not promoted: ${DETACHED_COPY}`);
      await follower.copier.roles.align();
      const repeated = { alreadyPromoted: true, revision: store.revision };
      return request.force ? verified(this, repeated) : repeated;
    }
    if (request.force && !request.detach && isOnlyRestored(this.failover.state)) {
      await this.failover.promoteRestored();
      return { revision: store.revision, warning: ALREADY_SERVED };
    }
    await this.#checkPromotable(request);
    const reaching = request.force && !request.detach && this.counterparts.reachesSource();
    // The source may know of a later epoch, or that this cluster is only a copy. A switchover asks it anyway.
    const met = request.detach || request.switchover ? undefined : await this.counterparts.meetSource();
    if (met !== undefined && this.counterparts.isCopy) throw errors.standbyRejected(`not promoted: ${IS_COPY}`);
    // The exchange completes a switchover that the source has decided.
    if (!store.standby.isReadOnly) return { revision: store.revision };
    follower.stop();
    // A recovered source is not copied any more, but the new tokens must be above its own.
    follower.sourceRevision = Math.max(follower.sourceRevision, met?.role?.revision ?? 0);
    const { hasDiverged } = follower.copier;
    const done = await (request.force
      ? promoteByForce(this, request, checkedClock.wallMs(), met?.role?.state)
      : request.switchover
        ? new Switchover(this, request, runtime).run()
        : promoteWhenCaughtUp(this, request, runtime));
    // A copy of a standby's volumes has the name of that standby. A source that cannot be told forgets it after a week.
    if (request.detach && !this.counterparts.isCopy) follower.releaseSource(this.termEnd).catch(() => {});
    const warning = hasDiverged ? `${DIVERGED}. ${done.warning}` : (done.warning ?? '');
    runtime.logger.warn({ revision: done.revision, warning }, 'standby: promoted; accepting writes');
    return request.force
      ? verified(this, { ...done, warning }, met !== undefined || (await reaching))
      : { ...done, warning };
  }

  async #checkPromotable(request: StandbyPromoteRequest): Promise<void> {
    const { follower } = this;
    const { revision, standby } = this.#store;
    if (this.#state === 'none') throw errors.standbyRejected(NOT_A_STANDBY);
    if (this.#state === 'paused')
      throw errors.standbyRejected('this cluster has paused for a switchover, and resumes by itself if that fails');
    if (standby.phase === StandbyPhase.loading) {
      const why = follower.problem || `revision ${revision} of ${follower.sourceRevision}`;
      throw errors.standbyRejected(`not promoted: the first load is not complete (${why})`);
    }
    checkPromotion(request, revision);
    if (request.force) return;
    if (this.#state === 'superseded') throw errors.standbyRejected(`not promoted: ${this.#whyStopped}`);
    if (follower.copier.hasDiverged)
      throw errors.standbyRejected(`not promoted. ${DIVERGED}. To serve this older timeline instead, use --force`);
    if (!request.switchover && !request.fenceSource) return;
    await this.#checkSpace();
    const obstacle = this.health?.obstacle ?? '';
    if (obstacle !== '')
      throw errors.standbyRejected(
        `not promoted: this standby could not take over (${obstacle}). This attempt has not changed the source`,
      );
  }
}
