// Recovers partitions that have lost their quorum for good; see docs/design/recovery.md. The system group's
// leader plans and drives a recovery. Its progress is in the placement table, so a new leader continues it.

import {
  PartitionRecoverRequest,
  type PartitionRecoverRequestInit,
  PartitionRecoverResponse,
  type PartitionRecoverResponseInit,
  type RecoveryMember,
  RecoveryPhase,
  type RestoredKeys,
} from '../../../proto/gen/hexkeep.js';
import {
  Placement,
  type Recovery,
  RecoveryReport,
  RecoveryRequest,
  type RecoveryRequestInit,
} from '../../../proto/gen/placement.js';
import { RoutingFollow, RoutingTable } from '../../../proto/gen/routing.js';
import { AlarmType } from '../../../proto/gen/rpc.js';
import type { Caller } from '../../../proto/gen/users.js';
import { Code, errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { clockRevision, REVISION_MARGIN } from '../../multiraft/clock-revision.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import type { Jobs } from '../../multiraft/jobs.js';
import { type LeaderTerm, WhileLeading } from '../../multiraft/leadership/leader-term.js';
import { packNumbers } from '../../multiraft/transport/wire.js';
import { callerIn, withCaller } from '../../mvcc/apply/authorization.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { isRecovering } from '../../mvcc/tables/recovery-step.js';
import { votingMembers } from '../../mvcc/tables/region-checks.js';
import { Numbering } from '../../mvcc/tables/routing-record.js';
import { stampOf } from '../../mvcc/tables/routing-stamp.js';
import { AGAIN, retry, retryPauses } from '../../runtime/retry.js';
import { CREATION_TERM } from '../replicas/partition-groups.js';
import { RoutingView } from '../routing/routing-view.js';
import { LocalRecovery, type LocalRecoveryOptions } from './local-recovery.js';
import { checkRestoredKeys, TERM_GAP } from './new-replicas.js';
import { planId, planRecovery, rankReplicas, refuse, type Survivor } from './recovery-plan.js';

export interface PartitionRecoveryOptions extends LocalRecoveryOptions {
  /** The sequencer's client. Undefined with a single partition. */
  readonly revisions: { take(count: number): Promise<number> } | undefined;
  readonly watch: { cancelBelow(partition: number, revision: number): void };
  readonly jobs: Jobs;
}

const NO_SYSTEM_QUORUM =
  'the system group has no quorum, so no partition can be recovered online: use "kvctl snapshot save --data-dir" on the stopped members, or start one with --force-new-cluster';

const STANDBY =
  'a standby cannot be recovered online: run "kvctl standby promote --force --detach --bump-revision=0" here, recover, and then run "kvctl standby rejoin --source=URLS". If its source is lost too, use "kvctl snapshot save --data-dir" on the stopped members';

const JOB = 'partition-recovery';

const label = ({ memberId, name }: RecoveryMember): string => name || memberId.toString(16);
const includes = (list: readonly RecoveryMember[], { memberId }: RecoveryMember): boolean =>
  list.some((one) => one.memberId === memberId);

const awaitsKeys = ({ partitions }: Recovery): boolean => partitions.some((one) => one.awaitsKeys);

export class PartitionRecovery {
  readonly #options: PartitionRecoveryOptions;
  readonly #leading: WhileLeading<LeaderTerm>;

  constructor(options: PartitionRecoveryOptions) {
    this.#options = options;
    const { system } = options;
    new LocalRecovery(options);
    system.setLeaderHandler(PeerMethod.recoverPartitions, async (body) =>
      PartitionRecoverResponse.encode(await this.#serve(PartitionRecoverRequest.decode(body), callerIn(body))),
    );
    this.#leading = new WhileLeading(system, (term) => term);
    const wake = options.jobs.onDemand({
      name: JOB,
      intervalMs: retryPauses.backgroundMs,
      runsOnStandby: true,
      due: () =>
        this.#recovery !== undefined && isRecovering(this.#recovery) && !awaitsKeys(this.#recovery) && this.#recovery,
      run: (term, recovery) => this.#step(recovery, term),
    });
    let seen = this.#recovery?.step;
    const follow = (): void => {
      const recovery = this.#recovery;
      if (recovery === undefined) return;
      wake();
      if (recovery.step === seen || isRecovering(recovery)) return;
      seen = recovery.step;
      for (const { partition } of recovery.partitions) options.watch.cancelBelow(partition, recovery.revision);
    };
    system.onVisible(follow);
    system.onLeadership(follow);
  }

  close(): void {
    this.#leading.close();
  }

  /** Previews a recovery, starts it, or reports its progress. Rejects with RpcError. */
  async recover(request: PartitionRecoverRequestInit, caller?: Caller): Promise<PartitionRecoverResponse> {
    const { system, groups } = this.#options;
    if ((request.lost ?? []).length === 0)
      throw errors.placementRejected(Code.invalidArgument, 'no lost member is named: list them with --lost');
    await system.readIndex(limits.leaderCallTimeoutMs).catch(() => {
      throw errors.placementRejected(Code.unavailable, NO_SYSTEM_QUORUM);
    });
    const body = withCaller(PartitionRecoverRequest.encode(request), caller);
    const timeoutMs = limits.requestTimeoutMs + (request.keys === undefined ? 0 : limits.recoveryPageTimeoutMs);
    const response = PartitionRecoverResponse.decode(
      await system.callLeader(PeerMethod.recoverPartitions, body, timeoutMs),
    );
    if (!response.partitions.some((one) => one.awaitsKeys)) return response;
    return { ...response, routing: RoutingTable.encode(system.store.routing.table), partitionCount: groups.length };
  }

  get #recovery(): Recovery | undefined {
    return this.#options.system.store.placement.recovery;
  }

  get #members(): RecoveryMember[] {
    return [...this.#options.system.store.memberTable.members.values()].map(({ ID, name }) => ({ memberId: ID, name }));
  }

  // ---- planning ----

  async #serve(request: PartitionRecoverRequest, caller: Caller | undefined): Promise<PartitionRecoverResponseInit> {
    const term = this.#leading.get();
    const { system, groups, jobs } = this.#options;
    if (groups.includes(system)) refuse('the only partition has a quorum: use "kvctl member remove" instead');
    // A recovery skips revisions, and a standby must have those of its source.
    if (system.store.standby.isReadOnly) refuse(STANDBY);
    const last = this.#recovery;
    const progress = (): PartitionRecoverResponseInit => ({
      ...this.#recovery,
      waitingFor: jobs.statuses.get(JOB)?.problem ?? '',
    });
    if (last !== undefined && request.confirm === last.plan) {
      if (request.keys !== undefined) await this.#load(last, request.keys, term, caller);
      return progress();
    }
    if (request.keys !== undefined) throw errors.recoveryPlanChanged();
    const lost = this.#resolve(request.lost);
    const isRepeated = last !== undefined && lost.every((member) => includes(last.lost, member));
    // A recovery that waits for a backup can be planned again, because the backup may be unusable.
    if (isRepeated && isRecovering(last) && !awaitsKeys(last) && request.confirm === '') return progress();
    const plan = await this.#plan(lost, request.restores, term);
    if (plan.partitions.length === 0) {
      if (isRepeated && request.confirm === '') return progress();
      if (isRepeated) throw errors.recoveryPlanChanged();
      refuse('every partition has a quorum without these members: use "kvctl member remove" instead');
    }
    if (request.confirm === '') return { ...plan, phase: RecoveryPhase.PLANNED };
    if (request.confirm !== plan.plan) throw errors.recoveryPlanChanged();
    await this.#log(plan, term, caller);
    const fields = { lost: lost.map(label), partitions: plan.partitions.map(({ partition }) => partition) };
    this.#options.host.runtime.logger.warn(fields, 'removed the lost members; recovering partitions without a quorum');
    return progress();
  }

  /** Finds members by name or ID, including those that the last recovery has removed. */
  #resolve(names: readonly string[]): RecoveryMember[] {
    const found = names.map((text) => {
      const matches = (list: readonly RecoveryMember[]): RecoveryMember[] =>
        list.filter(({ memberId, name }) => memberId.toString(16) === text || (name === text && name !== ''));
      const current = matches(this.#members);
      if (current.length > 1) refuse(`several members are named ${JSON.stringify(text)}: give their IDs`);
      const member = current[0] ?? matches(this.#recovery?.lost ?? [])[0];
      if (member !== undefined) return member;
      throw errors.placementRejected(
        Code.notFound,
        `no member has the name or ID ${JSON.stringify(text.slice(0, 64))}`,
      );
    });
    return [...new Set(found.map(({ memberId }) => memberId))].flatMap(
      (id) => found.find(({ memberId }) => memberId === id) ?? [],
    );
  }

  /** Returns the first step of a recovery without the members `lost`. It replaces an unfinished recovery. */
  async #plan(lost: RecoveryMember[], restores: boolean, term: LeaderTerm): Promise<Recovery> {
    const { host, system, groups, placement } = this.#options;
    const last = this.#recovery;
    const { table } = system.store.routing;
    const others = this.#members.filter((member) => !includes(lost, member));
    const checkUnreachable = (isReachable: (member: RecoveryMember) => boolean): void => {
      const reachable = lost.find(isReachable);
      if (reachable !== undefined)
        refuse(`member ${label(reachable)} is reachable: leave it out of the lost members, or switch it off`);
    };
    checkUnreachable(({ memberId }) => memberId === host.self || host.peer(memberId)?.up === true);
    const survivors = await this.#callAll(others, { step: 0 });
    checkUnreachable((member) => survivors.some(({ report }) => includes(report.connected, member)));
    const partitions = planRecovery({
      survivors,
      existing: placement.existing.among(groups).map(({ id }) => id),
      last,
      regions: system.store.placement.regions,
      restores,
      ledger: placement.driver?.ledgerForRecovery(),
      routes: new RoutingView(groups.length, table),
      partitions: groups.length,
    });
    const step = (last?.step ?? 0) + 1;
    const terms = survivors.flatMap(({ report }) => report.replicas.map((replica) => replica.term));
    if (partitions.some(({ founder }) => founder !== undefined)) {
      // M14: a replica with a lower term counts as one from before its group was created.
      terms.push(CREATION_TERM);
    }
    return {
      step,
      phase: RecoveryPhase.FENCED,
      plan: planId(step, lost, partitions),
      lost,
      survivors: others,
      partitions,
      term: Math.max(last?.term ?? 0, ...terms) + TERM_GAP,
      revision: 0,
      count: (last?.count ?? 0) + 1,
      plannedOn: stampOf(table, term.number),
    };
  }

  /** Sends a request to each member. Rejects, naming them, if some do not respond. */
  async #callAll(members: readonly RecoveryMember[], request: RecoveryRequestInit): Promise<Survivor[]> {
    const { system } = this.#options;
    const call = async (member: RecoveryMember): Promise<Survivor> => {
      const { memberId } = member;
      const body = RecoveryRequest.encode({ ...request, memberId });
      const timeoutMs = request.keys === undefined ? limits.leaderCallTimeoutMs : limits.recoveryPageTimeoutMs;
      const response = await system.callLeader(PeerMethod.recoverReplicas, body, timeoutMs, {
        once: true,
        keeper: memberId,
      });
      const isCorrupt = system.store.alarms.some((a) => a.alarm === AlarmType.CORRUPT && a.memberID === memberId);
      const { memberTable } = system.store;
      const [isVoting, region] = [votingMembers(memberTable).includes(memberId), memberTable.regions.get(memberId)];
      return { ...member, isCorrupt, isVoting, region, report: RecoveryReport.decode(response) };
    };
    const outcomes = await Promise.allSettled(members.map(call));
    const errorOf = (i: number): unknown => (outcomes[i]?.status === 'rejected' ? outcomes[i].reason : undefined);
    const isRefusal = (error: unknown): boolean =>
      errors.recoveryNotReady.is(error) || errors.restoreInterrupted.is(error);
    const silent = members.filter((_, i) => errorOf(i) !== undefined && !isRefusal(errorOf(i)));
    if (silent.length > 0)
      refuse(`no response from ${silent.map(label).join(', ')}: start each such member, or name it as lost too`);
    return outcomes.map((outcome) => {
      if (outcome.status === 'rejected') throw outcome.reason;
      return outcome.value;
    });
  }

  async #log(recovery: Recovery, term: LeaderTerm, caller?: Caller): Promise<void> {
    // The founder would otherwise discard its replica as one that is placed elsewhere.
    const partitions = recovery.partitions.flatMap(({ partition, founder }) =>
      founder === undefined || recovery.phase === RecoveryPhase.RECOVERED
        ? []
        : [{ partition, voters: [founder.memberId] }],
    );
    await term.log(CommandKind.place, withCaller(Placement.encode({ recovery, partitions }), caller));
  }

  /** P7: passes a page of keys to the partition's founder, and logs that it has them all after the last one. */
  async #load(recovery: Recovery, keys: RestoredKeys, term: LeaderTerm, caller: Caller | undefined): Promise<void> {
    const { host, system, groups, revisions } = this.#options;
    const plan = recovery.partitions.find(({ partition }) => partition === keys.partition);
    if (plan?.founder === undefined || !plan.restores) refuse(`partition ${keys.partition} is not being restored`);
    if (!plan.awaitsKeys) return;
    const { table } = system.store.routing;
    const keysRevision = table.numbering === Numbering.settled ? ((await revisions?.take(1)) ?? 0) : 0;
    checkRestoredKeys(keys, new RoutingView(groups.length, table), keysRevision);
    const { founder } = plan;
    const deadlineMs = host.runtime.clock.monotonicMs() + limits.leaderCallTimeoutMs;
    const policy = {
      pauseMs: retryPauses.backgroundMs,
      deadlineMs,
      retries: (error: unknown) => errors.recoveryNotReady.is(error),
    };
    await retry(host.runtime, policy, () => this.#callAll([founder], { step: recovery.step, keys, keysRevision }));
    if (!keys.last) return;
    const partitions = recovery.partitions.map((one) => (one === plan ? { ...one, awaitsKeys: false } : one));
    const plannedOn = stampOf(table, term.number);
    await this.#log({ ...recovery, step: recovery.step + 1, partitions, plannedOn }, term, caller);
  }

  // ---- driving ----

  #step(recovery: Recovery, term: LeaderTerm): Promise<unknown> {
    const step = recovery.phase === RecoveryPhase.FENCED ? this.#choose(recovery, term) : this.#finish(recovery, term);
    return step.catch((error: unknown) => (errors.recoveryNotReady.is(error) ? AGAIN : Promise.reject(error)));
  }

  /** P2: once all survivors have frozen their replicas, logs which ones are kept and the revision to continue from. */
  async #choose(recovery: Recovery, term: LeaderTerm): Promise<void> {
    const { host, system, revisions } = this.#options;
    const survivors = await this.#callAll(recovery.survivors, { step: recovery.step });
    const partitions = recovery.partitions.map((one) =>
      one.founder === undefined ? { ...one, replicas: rankReplicas(survivors, one.partition) } : one,
    );
    const { table } = system.store.routing;
    let revision: number;
    if (table.numbering === Numbering.settled && revisions !== undefined) {
      // A watch resumes one above the last revision that it has seen, and that must be below the compaction revision.
      revision = (await revisions.take(2)) + 1;
    } else {
      const seen = survivors.map(({ report }) => report.revision);
      const known = Math.max(system.store.revisionBound, ...seen);
      // No survivor knows the last revision. Soon after another recovery, the whole margin would overtake the clock.
      revision = Math.min(
        known + REVISION_MARGIN,
        clockRevision(known, host.runtime.clock.wallMs()) ?? Number.POSITIVE_INFINITY,
      );
      // I11: a handover to the sequencer may be under way, with a revision that the partition reported earlier.
      await term.log(CommandKind.raiseBound, packNumbers(revision));
    }
    const next = { step: recovery.step + 1, phase: RecoveryPhase.CHOSEN, plannedOn: stampOf(table, term.number) };
    await this.#log({ ...recovery, ...next, partitions, revision }, term);
  }

  /** P4: the other replicas are discarded only after the chosen ones have restarted, and none wakes before that. */
  async #finish(recovery: Recovery, term: LeaderTerm): Promise<void> {
    const { survivors, step, revision } = recovery;
    await this.#callAll(survivors, { step });
    await this.#callAll(survivors, { step, discard: true });
    await this.#log({ ...recovery, step: step + 1, phase: RecoveryPhase.RECOVERED }, term);
    const partitions = recovery.partitions.map(({ partition }) => partition);
    this.#options.host.runtime.logger.warn({ partitions, revision }, 'recovered the partitions');
    for (const partition of partitions) void this.#sendRouting(partition, term);
  }

  /** The lost entries may include the newest routing table. A later leader sends it to all partitions anyway. */
  async #sendRouting(partition: number, term: LeaderTerm): Promise<void> {
    const { system, groups, host } = this.#options;
    const group = groups.find(({ id }) => id === partition);
    const { table } = system.store.routing;
    if (table.version === 0 || table.pending) return;
    const send = async () => group?.callLeader(PeerMethod.routingFollow, RoutingFollow.encode({ table }));
    await retry(host.runtime, { pauseMs: limits.notifyRetryMs }, send, { until: () => term.isOver });
  }
}
