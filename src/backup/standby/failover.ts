// Changes a cluster's role and epoch (docs/design/standby.md). It belongs to one term of the first partition's leader.

import { Counterpart, FailoverState } from '../../../proto/gen/standby.js';
import { errors, messageOf } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import { clientIncarnationOf } from '../../multiraft/switched-over.js';
import { isFormerPrimary, StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { poll } from '../../runtime/poll.js';
import { retry, retryPauses } from '../../runtime/retry.js';
import { SerialQueue } from '../../runtime/serial.js';
import { sleep } from '../../runtime/sleep.js';
import type { Copier } from './copier.js';
import {
  comesFrom,
  hasHandedOver,
  hasServedPair,
  isPrimary,
  newsOf,
  promotedState,
  type Role,
  supersededState,
  supersedes,
} from './epochs.js';
import { isOnlyRestored, isRestoredStandby, isSameCluster } from './pairs.js';
import { skipRevisions } from './revision-skip.js';

type Services = Pick<NodeServices, 'clusterId' | 'memberId' | 'config' | 'runtime' | 'revisions'>;

const DETACHED = { epoch: 0, counterpart: undefined, standbys: [], detached: true };

export class Failover {
  readonly #services: Services;
  readonly #copier: Copier;
  readonly #queue = new SerialQueue();

  constructor(services: Services, copier: Copier) {
    this.#services = services;
    this.#copier = copier;
  }

  get state(): FailoverState {
    const { role, phase, isReadOnly } = this.#copier.partition.store.standby;
    // A partition recovery may have emptied the first partition of a restored cluster.
    const stored = role.failover ?? this.#copier.system.store.standby.role.failover;
    // A promotion from before cluster version 9 counts as the first. [compat:data]
    if (stored === undefined) return { ...FailoverState.empty(), epoch: Number(phase === StandbyPhase.promoted) };
    // The stored `hasServed` may stem from a drill, which does not count. The next change of the role corrects it. [compat:data]
    return isReadOnly ? { ...stored, hasServed: isFormerPrimary(stored) } : stored;
  }

  get role(): Role {
    const { partition, system, layout } = this.#copier;
    const { revision, standby } = partition.store;
    const { members, incarnation } = system.store.memberTable;
    const { memberId, config } = this.#services;
    // A member on a copied volume leads before it has replaced the original's URLs in the table.
    const urls = [...members.values()]
      .flatMap(({ ID, clientURLs }) => (ID === memberId ? config.advertiseClientUrls : clientURLs))
      .sort();
    const { state } = this;
    const bound = { clusterId: standby.source, incarnationId: standby.incarnation, urls: [], regions: [] };
    const isFirstStandby = standby.isReadOnly && !state.hasServed;
    return {
      cluster: { clusterId: this.#services.clusterId, incarnationId: incarnation, urls, regions: layout.regions },
      state: { ...state, counterpart: state.counterpart ?? (isFirstStandby ? bound : undefined) },
      isReadOnly: standby.isReadOnly,
      isLoading: standby.phase === StandbyPhase.loading,
      revision,
      clientIncarnationId: clientIncarnationOf(system.store, state),
    };
  }

  /** Runs `change` after all earlier ones. It must not wait for the counterpart, which may be waiting for this cluster. */
  exclusively<T>(change: () => Promise<T>): Promise<T> {
    return this.#queue.run(change);
  }

  /** Call it inside `exclusively`. */
  record(change: Partial<FailoverState>): Promise<void> {
    return this.#copier.roles.record({ ...this.state, ...change });
  }

  /** Acts on the role of a cluster that has logged in as root, or has responded at a counterpart's URLs. */
  learn(other: Role): Promise<void> {
    return this.exclusively(async () => {
      const own = this.role;
      const { standby } = this.#copier.partition.store;
      if (supersedes(other, own, standby.source)) {
        await this.#demote(other.cluster, supersededState(own, other));
        const fields = { epoch: other.state.epoch, urls: other.cluster.urls };
        this.#services.runtime.logger.warn(fields, 'standby: the other cluster has been promoted; refusing clients');
      } else if (hasHandedOver(other, own)) {
        // Only a rollback of this cluster's volumes can have undone the copy.
        if (own.revision < other.state.forkRevision) return;
        await this.#succeed(other.clientIncarnationId, other.state.epoch);
      } else {
        const news = newsOf(own, other);
        if (news !== undefined) await this.record(news);
      }
    });
  }

  /** The first partition is superseded before the others have stopped. */
  get isStopping(): boolean {
    return this.state.superseded && this.#copier.partition.store.standby.role.isDraining;
  }

  /** Waits until a superseded cluster accepts no write, but only briefly, because a partition may be lost. */
  async awaitStop(signal: AbortSignal): Promise<void> {
    const isOver = (): boolean => !this.isStopping || signal.aborted;
    await poll(this.#services.runtime, isOver, retryPauses.requestMs, limits.standbyRoleWaitMs);
  }

  async #demote({ clusterId, incarnationId }: Counterpart, failover: FailoverState): Promise<void> {
    await this.#copier.roles.demote({ source: { clusterId, incarnationId }, failover });
  }

  /** Promotes a standby that has everything, and records that the clients of the source's incarnation may continue here. */
  succeed(incarnationId = this.#copier.partition.store.standby.incarnation): Promise<void> {
    return this.exclusively(() => this.#succeed(incarnationId, this.state.epoch + 1));
  }

  async #succeed(incarnationId: bigint, epoch: number): Promise<void> {
    const { partition, roles } = this.#copier;
    const { role } = this;
    const { source } = partition.store.standby;
    const succession = { clusterId: source, incarnationId, promotedIncarnationId: role.clientIncarnationId };
    await roles.promote({
      revision: role.revision,
      compactRevision: 0,
      succession,
      failover: { ...promotedState(role, false), epoch },
    });
  }

  /**
   * Promotes a standby that may lack writes. Its next write gets a revision above `revision`, and skipped ones count as compacted.
   * `source` is the state of the source, if that has responded.
   */
  force(revision: number, compactRevision: number, detached: boolean, source?: FailoverState): Promise<void> {
    return this.exclusively(async () => {
      const promoted = promotedState(this.role, true, this.#copier.hasDiverged);
      // A restored standby has refused clients only because its data was old.
      const hasServed = promoted.hasServed && !isRestoredStandby(this.state);
      const failover = detached ? { ...promoted, ...DETACHED, hasServed } : promoted;
      const after = Math.min(this.#sharedRevision(this.state), this.#sharedRevision(source));
      const abandoned = revision > this.role.revision ? { after, until: revision } : undefined;
      await this.#copier.roles.promote({ revision, compactRevision, abandoned, failover });
    });
  }

  /** After this revision, clients may have seen changes that this cluster lacks. A superseded one shares none after its fork. */
  #sharedRevision(state: FailoverState | undefined): number {
    const { revision } = this.role;
    if (!state?.superseded || isRestoredStandby(state)) return revision;
    if (state.forkRevision > 0) return Math.min(revision, state.forkRevision);
    // The fork is unknown, as after a drill. A range from 0 would stand for a reload.
    return Math.max(1, this.#copier.system.store.abandoned.reloadedRevision);
  }

  /** X8: gives a restored cluster that already serves the next epoch. Its data and its clients are not affected. */
  promoteRestored(): Promise<void> {
    return this.exclusively(async () => {
      if (isOnlyRestored(this.state))
        await this.record({ epoch: this.state.epoch + 1, counterpart: Counterpart.empty() });
    });
  }

  /** Makes a cluster that serves an independent copy. */
  detach(): Promise<void> {
    return this.exclusively(async () => {
      if (this.role.isReadOnly) throw errors.standbyRejected('not detached: this cluster has stopped serving');
      await this.record({ ...DETACHED, hasServed: hasServedPair(this.role) });
    });
  }

  /** Throws RpcError unless this cluster may hand over to `standby`. */
  checkHandOver(standby: Role): void {
    const own = this.role;
    const { pause, epoch } = own.state;
    if (!isPrimary(own))
      throw errors.standbyRejected(
        'the source is itself a standby, so the cluster that it follows would go on serving',
      );
    if (pause !== undefined && !isSameCluster(pause.standby, standby.cluster))
      throw errors.standbyRejected('another standby has begun to take over from the source');
    if (isPrimary(standby) || !comesFrom(standby, own) || standby.state.epoch < epoch)
      throw errors.standbyRejected("the request is not from a standby of the source's current epoch");
  }

  /** Stops serving, so that `standby` can copy the rest. A repetition joins the pause, and does not extend it. */
  pause(standby: Role, limitMs: number): Promise<void> {
    return this.exclusively(async () => {
      this.checkHandOver(standby);
      const { clock, random, logger } = this.#services.runtime;
      const startedMs = Math.round(clock.wallMs());
      const pause = this.state.pause ?? {
        pauseId: 1 + random.below(2 ** 32),
        standby: standby.cluster,
        startedMs,
        limitMs,
      };
      logger.info({ limitMs }, 'standby: pausing clients for a switchover');
      await this.#demote(standby.cluster, { ...this.state, hasServed: true, pause });
    });
  }

  /** X4: a pause ends either here or in `resume`. This does nothing if it has ended. */
  handOver(standby: Role, pauseId: number): Promise<void> {
    return this.exclusively(async () => {
      const { state, revision } = this.role;
      if (state.pause?.pauseId !== pauseId) return;
      this.checkHandOver(standby);
      if (standby.revision !== revision)
        throw errors.standbyRejected(`the standby is at revision ${standby.revision}, and the source at ${revision}`);
      const epoch = standby.state.epoch + 1;
      const decision = { epoch, counterpart: standby.cluster, handedOver: true, forkRevision: revision };
      await this.record({ ...decision, pause: undefined, standbys: [], detached: false });
      this.#services.runtime.logger.info(
        { epoch, revision },
        'standby: switched over; this cluster is now the standby',
      );
    });
  }

  /** Serves again, in the same epoch. This does nothing if the pause has ended. */
  resume(pauseId: number): Promise<void> {
    return this.exclusively(async () => {
      if (this.state.pause?.pauseId !== pauseId) return;
      const { revision, standby } = this.#copier.partition.store;
      const failover = { ...this.state, pause: undefined };
      await this.#copier.roles.promote({ revision, compactRevision: 0, failover, succession: standby.succession });
      this.#services.runtime.logger.warn({ revision }, 'standby: the switchover was given up; serving again');
    });
  }

  /** Leaves unused revisions above those of `standby`, without a pause for this cluster's clients. */
  skipRevisions(standby: Role): Promise<void> {
    return this.exclusively(async () => {
      const revision = standby.revision + limits.reloadSpareRevisions;
      if (this.role.revision >= revision) return;
      if (!Number.isSafeInteger(2 * revision)) throw errors.standbyRejected("the standby's revision is too high");
      this.checkHandOver(standby);
      if (this.role.isReadOnly) throw errors.standbyRejected('the source has paused for a switchover');
      await skipRevisions(this.#services, this.#copier, revision);
      this.#services.runtime.logger.warn({ revision }, 'standby: skipped revisions for a rejoin');
    });
  }

  /** Resumes when the current pause reaches its limit. A wrong clock changes only how long it lasts. */
  async limitPause(signal: AbortSignal): Promise<void> {
    const { pause } = this.state;
    if (pause === undefined) return;
    const { runtime } = this.#services;
    const elapsedMs = Math.max(0, runtime.clock.wallMs() - pause.startedMs);
    await sleep(runtime.timers, Math.max(0, pause.limitMs - elapsedMs), signal);
    const onRetry = (error: unknown): void =>
      runtime.logger.warn({ error: messageOf(error) }, 'standby: giving up the switchover failed; retrying');
    const policy = { pauseMs: retryPauses.unreachableMs, onRetry };
    await retry(runtime, policy, () => this.#copier.roles.givingUp(() => this.resume(pause.pauseId)), { signal });
  }
}
