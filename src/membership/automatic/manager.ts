// Automatic membership on a running member: responds to candidates, promotes itself, removes surplus members while it
// leads, and delays its own stop while that would cost a quorum.

import type { JoinCandidate, JoinMemberInit, MemberAnswerInit, SignedMessage } from '../../../proto/gen/peer.js';
import type { Member } from '../../../proto/gen/rpc.js';
import { RpcError } from '../../errors.js';
import { MemberAction } from '../../mvcc/tables/member-table.js';
import { votingMembers } from '../../mvcc/tables/region-checks.js';
import { spareVotersOf } from '../../placement/replicas/system-voters.js';
import { NO_NODE, type NodeId } from '../../raft/raft-types.js';
import type { Timer } from '../../runtime/ports.js';
import { isRequestFailure, retry } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import type { Membership } from '../membership.js';
import { Absences } from './absences.js';
import { Admitter } from './admitter.js';
import { JoinStatus, StopPhase } from './channel.js';
import { commitChange, type MemberContext, queryMembers, voterSetsOf } from './member-context.js';
import { mustStay, nextSurplus, type Presence, ruleWithOneReplica } from './scale-down.js';
import { checkSeeds, compareWith } from './seed-check.js';
import { isSurplus, numberingProblem } from './settings.js';

export interface ManagerOptions extends MemberContext {
  readonly partitions: number;
  readonly grows: boolean;
  /** The founding members. Empty if this member is not one of them. */
  readonly founders: readonly { readonly memberId: NodeId; readonly peerUrls: readonly string[] }[];
  readonly membership: Pick<Membership, 'promote' | 'remove'>;
  /** Transfers this member's leaderships, and declines new ones. */
  readonly handOver: () => Promise<void>;
  readonly fail: (error: unknown) => void;
}

/** Election timeouts after which a member that has never run is removed. It has no name, and so no ordinal. */
const ABANDONED_TIMEOUTS = 60;
const RETRIES_PER_TIMEOUT = 4;
/** Election timeouts until the first check of the seeds, which leaves members that start together time to listen. */
const FIRST_CHECK_TIMEOUTS = 5;
/** Election timeouts between two checks of the seeds, and between two warnings about the same obstacle. */
const REPEAT_TIMEOUTS = 60;
/** Election timeouts after which a learner reports why it is not promoted. */
const SLOW_PROMOTION_TIMEOUTS = 10;

const NOT_REMOVED = 'a surplus member cannot be removed yet';

export class MembershipManager {
  readonly #options: ManagerOptions;
  readonly #admitter: Admitter;
  readonly #timer: Timer;
  readonly #absences: Absences;
  #stopPhase: number = StopPhase.running;
  /** Members that have announced their stop since this member last queried them. */
  readonly #stopping = new Set<NodeId>();
  #isScaling = false;
  #hasWarned = false;
  #ticks = 0;
  /** The ticks for which this member, as the leader, has seen a surplus member. */
  #surplusTicks = 0;
  /** The tick at which each warning was last logged. */
  readonly #warnedAt = new Map<string, number>();
  #closed = false;

  constructor(options: ManagerOptions) {
    this.#options = options;
    this.#absences = new Absences(options);
    this.#admitter = new Admitter(options, this.#absences, options.fail);
    this.#timer = options.runtime.timers.every(options.config.electionMs, () => this.#tick());
  }

  close(): void {
    this.#closed = true;
    this.#timer.cancel();
  }

  get #table() {
    return this.#options.router.system.store.memberTable;
  }

  respond(message: SignedMessage): MemberAnswerInit {
    const { channel } = this.#options;
    return channel.respond(message, ({ nonce, candidate, memberId, member }) => {
      // So a seed that responds with this member's ID is another process.
      if (channel.hasSent(nonce)) return {};
      if (this.#table.members.has(memberId)) this.#stopping.add(memberId);
      if (member !== undefined) compareWith(this.#options, member).catch(this.#options.fail);
      return { member: this.#describe(candidate) };
    });
  }

  #describe(candidate?: JoinCandidate): JoinMemberInit {
    const { clusterId, self, partitions, grows, founders, settings, router, place } = this.#options;
    const { members, incarnation } = this.#table;
    const status = candidate === undefined ? JoinStatus.unknown : this.#statusOf(candidate);
    const asks = candidate?.clusterId === clusterId && status === JoinStatus.unknown;
    return {
      clusterId,
      incarnationId: incarnation,
      memberId: self,
      partitions,
      grows,
      status,
      members:
        status === JoinStatus.founder
          ? founders.map((m) => ({ memberId: m.memberId, peerUrls: [...m.peerUrls] }))
          : [...members.values()].map((m) => ({ memberId: m.ID, peerUrls: m.peerURLs })),
      reason: asks ? this.#admitter.consider(candidate) : '',
      size: settings.size?.() ?? 0,
      stopPhase: this.#stopPhase,
      voters: [...place.voters, ...spareVotersOf(router.system.store)],
      hasLeader: router.system.leadership.leader !== NO_NODE,
    };
  }

  #statusOf({ memberId }: JoinCandidate): number {
    const { members, leaving, removed } = this.#table;
    const member = members.get(memberId);
    if (removed.has(memberId) || leaving.has(memberId) || (member?.name ?? '') !== '') return JoinStatus.spent;
    if (this.#options.founders.some((m) => m.memberId === memberId)) return JoinStatus.founder;
    return member?.isLearner === true ? JoinStatus.admitted : JoinStatus.unknown;
  }

  /** Call when the member knows a leader. Resolves once it may report ready, or is being removed or closed. */
  async promoteSelf(): Promise<void> {
    const { self, runtime, place, fail } = this.#options;
    const checked = this.#checkSeeds(true).catch(fail);
    // Any other member has just been confirmed by a quorum, and must not wait for unreachable seeds.
    if (place.isSoleVoter) await checked;
    const slowAt = this.#ticks + SLOW_PROMOTION_TIMEOUTS;
    const onRetry = (error: unknown): void => {
      if (this.#ticks >= slowAt) this.#warn('this member is still a learner', (error as RpcError).message);
    };
    const until = (): boolean =>
      this.#closed || this.#table.members.get(self)?.isLearner !== true || this.#table.leaving.has(self);
    const promote = async (): Promise<void> => {
      await this.#promote();
      runtime.logger.info({}, 'this member has caught up and was promoted to a voter');
    };
    await retry(runtime, { pauseMs: this.#pauseMs, retries: isRequestFailure, onRetry }, promote, { until });
  }

  #checkSeeds(isStarting = false): Promise<void> {
    return checkSeeds(this.#options, () => this.#describe(), isStarting);
  }

  /**
   * A learner receives every partition. If no voter stores them all, they may exceed its quota or its disk, so it does
   * not wait for them. It still votes in a partition only once its replica has caught up (M1).
   */
  async #promote(): Promise<void> {
    const { self, membership, router } = this.#options;
    const { replicationFactor } = router.system.store.placement;
    if (router.inUse.length === 1 || votingMembers(this.#table).length <= replicationFactor)
      return membership.promote(self);
    await commitChange(this.#options, undefined, MemberAction.promote, { ID: self });
    await router.system.readIndex();
  }

  #tick(): void {
    const { router, settings, fail } = this.#options;
    this.#absences.tick();
    if (++this.#ticks % REPEAT_TIMEOUTS === FIRST_CHECK_TIMEOUTS) this.#checkSeeds().catch(fail);
    const { ready, term } = router.system.leadership;
    if (ready) this.#reportSingleReplica(settings.size?.());
    if (settings.size === undefined) return this.#warnIfOutgrown();
    if (!ready || this.#isScaling) return;
    this.#isScaling = true;
    this.#scaleDown(settings.size(), term)
      .catch((error: unknown) => this.#removalFailed(error))
      .finally(() => {
        this.#isScaling = false;
      });
  }

  #warnIfOutgrown(): void {
    const { bootstrapExpect = 0 } = this.#options.settings;
    const { size } = this.#table.members;
    if (this.#hasWarned || bootstrapExpect === 0 || size <= bootstrapExpect) return;
    this.#hasWarned = true;
    this.#options.runtime.logger.warn(
      { members: size, bootstrapExpect },
      'the cluster has more members than --bootstrap-expect: that many members could bootstrap a second cluster if they lose their data and reach no other; raise or remove the flag',
    );
  }

  /** Begins the removal of at most one member, and only after the previous removal is complete. */
  async #scaleDown(size: number, term: number): Promise<void> {
    const { self, runtime, isStalled } = this.#options;
    if (this.#table.leaving.size > 0) return;
    const members = [...this.#table.members.values()];
    // A voter without a name is a founder that is late, unless the cluster has too many members.
    const isAbandoned = ({ ID, name, isLearner }: Member): boolean =>
      name === '' && (isLearner || members.length > size) && this.#absences.timeoutsOf(ID) >= ABANDONED_TIMEOUTS;
    let next = members.find(isAbandoned);
    const hasSurplus = members.some(({ name }) => isSurplus(name, size));
    this.#surplusTicks = hasSurplus ? this.#surplusTicks + 1 : 0;
    if (next === undefined && hasSurplus && this.#mayScaleDown()) {
      const connected = await queryMembers(this.#options, {});
      next = nextSurplus(
        members,
        connected.set(self, { size, stopPhase: this.#stopPhase, isStalled: isStalled(self) }),
      );
      if (next === undefined && this.#surplusTicks >= REPEAT_TIMEOUTS)
        this.#warn(
          NOT_REMOVED,
          'the --cluster-size-file of another member has a larger size or is unreadable, or too few of the remaining members are running',
        );
    }
    if (next === undefined || this.#closed || this.#table.leaving.size > 0) return;
    await commitChange(this.#options, term, MemberAction.leave, { ID: next.ID });
    runtime.logger.info({ name: next.name, member: next.ID.toString(16), size }, 'removing a surplus member');
  }

  #mayScaleDown(): boolean {
    const problem = numberingProblem([...this.#table.members.values()].map(({ name }) => name));
    if (problem !== undefined) this.#warn(NOT_REMOVED, problem);
    return problem === undefined;
  }

  /** A scale-down is not refused for this: its members stop anyway, and would then cost the cluster its quorum. */
  #reportSingleReplica(size: number | undefined): void {
    const { placement } = this.#options.router.system.store;
    const regions = ruleWithOneReplica(this.#table, placement, size);
    if (regions === undefined) return;
    const reason = `the regions ${regions.join(', ')} keep at most one voter: add members there, or change the rule with "kvctl placement"`;
    this.#warn('a placement rule is left with a single replica; losing its volume loses its keys', reason, 'error');
  }

  /** Resolves when this member may stop: no quorum depends on it, it has been closed, or the timeout has passed. */
  async prepareToStop(): Promise<void> {
    const { self, settings, runtime, config, membership, handOver } = this.#options;
    if (settings.size === undefined) return;
    const deadlineMs = runtime.clock.monotonicMs() + settings.leaveTimeoutMs;
    this.#stopPhase = StopPhase.waiting;
    let isRemoving = false;
    for (let round = 0; !this.#closed; round++) {
      this.#stopping.clear();
      const connected = await queryMembers(this.#options, { memberId: self });
      // Nothing is awaited between this decision and the change of phase. So of two members that stop at once, at least
      // one knows of the other's stop when it decides.
      const size = settings.size();
      if (this.#closed || !this.#mustStay(connected, size)) break;
      if (runtime.clock.monotonicMs() >= deadlineMs) {
        runtime.logger.warn({}, '--leave-timeout has passed; stopping without having left the cluster');
        break;
      }
      if (round === 0) runtime.logger.info({}, 'serving until this member is removed, or no quorum depends on it');
      if (isSurplus(config.name, size) && !this.#table.leaving.has(self) && !isRemoving && this.#mayScaleDown()) {
        isRemoving = true;
        void membership
          .remove(self)
          .catch((error: unknown) => this.#removalFailed(error))
          .finally(() => {
            isRemoving = false;
          });
      }
      // The leader decides with its own reading of the size, which may never be updated on a member that is stopping.
      await handOver();
      await sleep(runtime.timers, this.#pauseMs);
    }
    this.#stopPhase = StopPhase.exiting;
  }

  #mustStay(connected: Map<NodeId, Presence>, size: number): boolean {
    const { self, config, router } = this.#options;
    const { members } = this.#table;
    if (!members.has(self)) return false;
    for (const id of this.#stopping)
      if (connected.get(id)?.stopPhase === StopPhase.running)
        connected.set(id, { ...connected.get(id), stopPhase: StopPhase.waiting });
    const voterSets = voterSetsOf(router);
    const own = { ID: self, name: config.name, isLearner: false };
    return mustStay({ self: own, members: [...members.values()], connected, voterSets, size });
  }

  /** An RpcError is retried by the next round. */
  #removalFailed(error: unknown): void {
    if (!(error instanceof RpcError)) this.#options.fail(error);
    else if (!this.#closed && this.#table.leaving.size === 0) this.#warn(NOT_REMOVED, error.message);
  }

  #warn(message: string, reason: string, level: 'warn' | 'error' = 'warn'): void {
    if (this.#ticks - (this.#warnedAt.get(message) ?? -REPEAT_TIMEOUTS) < REPEAT_TIMEOUTS) return;
    this.#warnedAt.set(message, this.#ticks);
    this.#options.runtime.logger[level]({ reason }, message);
  }

  get #pauseMs(): number {
    return this.#options.config.electionMs / RETRIES_PER_TIMEOUT;
  }
}
