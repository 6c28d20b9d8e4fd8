// Schedules comparisons of a group's replicas. Each member compares after it starts; the leader also compares after
// compactions and periodically. These routine comparisons wait while a replica is cold (docs/design/operation.md).

import { StateHashRequest, StateHashResponse } from '../../proto/gen/divergence.js';
import type { AlarmMember } from '../../proto/gen/rpc.js';
import type { NodeConfig } from '../config.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { Jobs } from '../multiraft/jobs.js';
import { hasTieAlarm, tiedGroupOf, tieMarkOf } from '../mvcc/apply/corrupt-alarm.js';
import type { Router } from '../placement/routing/router-types.js';
import { membersOf } from '../raft/conf-change.js';
import { AGAIN, backoffMs } from '../runtime/retry.js';
import { sleep } from '../runtime/sleep.js';
import { Comparison, type ComparisonHost } from './comparison.js';
import { Hasher } from './hasher.js';
import type { Verdict } from './verdict.js';

export type CheckConfig = Pick<NodeConfig, 'initialCorruptCheck' | 'corruptCheckMs' | 'compactHashCheckMs'>;

/** Counters exposed as metrics. */
export interface CheckCounters {
  readonly results: Readonly<Record<'match' | 'mismatch' | 'inconclusive', number>>;
  readonly hashingMs: number;
}

interface Schedule {
  /** Monotonic time and compaction revision of the last comparison that this replica ran or was asked to take part in. */
  comparedMs: number;
  compactRevision: number;
  /**
   * A comparison is due even if this member is not the leader: after a start, an alarm disarm or an inconclusive
   * result.
   */
  isOwed: boolean;
  /** The comparison that is owed is no routine, and does not wait for cold replicas. */
  isPressing: boolean;
  /** Since when replicas have been cold, or down in between, without a comparison. */
  coldSinceMs: number | undefined;
  notBeforeMs: number;
  /** Counts the retries for the backoff. */
  retries: number;
  /** Comparisons since the last conclusive one that found a mismatch without a majority. */
  undecided: number;
  /** The voters and their connections when this member last led the group during a tie. */
  witnesses: string;
}

const hasReplica = ({ isHere, store }: GroupHandle): boolean => isHere && store.appliedIndex > 0;

function press(schedule: Schedule): void {
  schedule.isOwed = true;
  schedule.isPressing = true;
}

export class DivergenceChecker implements CheckCounters {
  readonly results = { match: 0, mismatch: 0, inconclusive: 0 };
  readonly #host: ComparisonHost;
  readonly #router: Router;
  readonly #atStart: boolean | undefined;
  readonly #periodMs: number;
  readonly #afterCompactionMs: number;
  readonly #coldWaitMsMax: number;
  /** Whether this member started with the empty state of a new cluster, which needs no comparison. */
  readonly #isFounding: boolean;
  /** Monotonic time at which this member had caught up, and began to serve. */
  #joinedMs = Number.POSITIVE_INFINITY;
  readonly #hasher: Hasher;
  readonly #comparison: Comparison;
  readonly #schedules = new Map<GroupHandle, Schedule>();
  /** The alarms at the last poll. The store replaces the array whenever an alarm changes. */
  #alarms: readonly AlarmMember[] = [];
  /** `SeenRevision.contradictions` when it last started comparisons, and the monotonic time of that. */
  #doubt = { count: 0, atMs: Number.NEGATIVE_INFINITY };
  #isClosed = false;

  /** Starts serving hash requests from peers, even if this member's own checks are disabled. */
  constructor(host: ComparisonHost, router: Router, config: CheckConfig) {
    this.#host = host;
    this.#router = router;
    this.#atStart = config.initialCorruptCheck;
    this.#periodMs = config.corruptCheckMs ?? limits.corruptCheckMsDefault;
    this.#afterCompactionMs = config.compactHashCheckMs ?? limits.compactHashCheckMsDefault;
    const intervalsMs = [this.#periodMs, this.#afterCompactionMs].filter((ms) => ms > 0);
    this.#coldWaitMsMax = Math.min(limits.hashCheckColdWaitMsMax, ...intervalsMs);
    const { store } = router.system;
    this.#isFounding = store.appliedIndex === 0 && store.confState.voters.length > 0;
    this.#hasher = new Hasher(host.self, host.runtime);
    this.#comparison = new Comparison(host, router.system, this.#hasher);
    for (const group of new Set([router.system, ...router.groups])) {
      // Followers serve this request too.
      group.setLeaderHandler(
        PeerMethod.stateHash,
        (body) => this.#respond(group, body),
        () => true,
      );
    }
  }

  get hashingMs(): number {
    return this.#hasher.busyMs;
  }

  /**
   * Call once the member has caught up. With --experimental-initial-corrupt-check, resolves after the first
   * comparisons.
   */
  async start(jobs: Jobs): Promise<void> {
    this.#alarms = this.#router.system.store.alarms;
    for (const group of this.#groups) {
      const schedule = this.#scheduleOf(group);
      schedule.isOwed = this.#atStart ?? !this.#isFounding;
      schedule.isPressing = this.#atStart === true;
    }
    if (this.#atStart === true) await this.#checkBeforeServing();
    this.#joinedMs = this.#nowMs;
    jobs.onEveryMember('corruption-check', limits.hashCheckPollMs, async () => {
      await this.#disarmObsolete();
      await this.#checkDue(false);
      // An inconclusive comparison is not a success.
      return this.#groups.some((group) => hasReplica(group) && this.#scheduleOf(group).isOwed) ? AGAIN : undefined;
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#hasher.close();
  }

  get #groups(): GroupHandle[] {
    return [...new Set([this.#router.system, ...this.#router.inUse])];
  }

  get #nowMs(): number {
    return this.#host.runtime.clock.monotonicMs();
  }

  #scheduleOf(group: GroupHandle): Schedule {
    const schedule = this.#schedules.get(group) ?? {
      comparedMs: this.#nowMs,
      compactRevision: group.store.compactRevision,
      isOwed: false,
      isPressing: false,
      coldSinceMs: undefined,
      notBeforeMs: Number.NEGATIVE_INFINITY,
      retries: 0,
      undecided: 0,
      witnesses: '',
    };
    this.#schedules.set(group, schedule);
    return schedule;
  }

  async #respond(group: GroupHandle, body: Uint8Array): Promise<Uint8Array> {
    const request = StateHashRequest.decode(body);
    // If this replica becomes the leader, it continues the schedule instead of starting over.
    const schedule = this.#scheduleOf(group);
    schedule.comparedMs = this.#nowMs;
    schedule.coldSinceMs = undefined;
    schedule.compactRevision = Math.max(schedule.compactRevision, request.compactRevision);
    return StateHashResponse.encode(await this.#hasher.hash(group, request));
  }

  /**
   * Compares the replicas at startup, before the member serves clients. Retries for a limited time, since peers may
   * still be connecting. After a mismatch, retries until the result is conclusive.
   */
  async #checkBeforeServing(): Promise<void> {
    const deadlineMs = this.#nowMs + limits.requestTimeoutMs;
    const isOpen = (group: GroupHandle): boolean => {
      const { isOwed, undecided } = this.#scheduleOf(group);
      return hasReplica(group) && isOwed && !this.#isTied(group) && (undecided > 0 || this.#nowMs < deadlineMs);
    };
    // Without a voter that is only about to connect, this member's damage would tie its group and stop its writes.
    if (!this.#groups.every((group) => this.#areVotersUp(group)))
      await sleep(this.#host.runtime.timers, limits.hashCheckPollMs);
    await this.#checkDue(true);
    while (!this.#isClosed && this.#groups.some(isOpen)) {
      await sleep(this.#host.runtime.timers, limits.hashCheckPollMs);
      await this.#checkDue(true);
    }
  }

  #areVotersUp({ store }: GroupHandle): boolean {
    return store.confState.voters.every((id) => id === this.#host.self || this.#host.peer(id)?.up);
  }

  /** Runs the comparisons that are due, one group at a time. Never rejects. */
  async #checkDue(isUrgent: boolean): Promise<void> {
    // Any alarm change triggers a comparison, so an alarm that was disarmed without a repair is raised again.
    const { alarms } = this.#router.system.store;
    const isEnabled = this.#atStart !== false || this.#periodMs > 0 || this.#afterCompactionMs > 0;
    if (alarms !== this.#alarms && isEnabled) {
      for (const group of this.#groups) {
        const schedule = this.#scheduleOf(group);
        schedule.isOwed ||= group.leadership.isLeader;
        schedule.isPressing = schedule.isOwed;
        schedule.notBeforeMs = Number.NEGATIVE_INFINITY;
      }
    }
    this.#alarms = alarms;
    const { contradictions } = this.#host.seen;
    if (isEnabled && contradictions > this.#doubt.count && this.#nowMs - this.#doubt.atMs >= limits.hashCheckDoubtMs) {
      this.#doubt = { count: contradictions, atMs: this.#nowMs };
      for (const group of this.#groups) press(this.#scheduleOf(group));
    }
    for (const group of this.#groups) {
      const schedule = this.#scheduleOf(group);
      if (group.leadership.isLeader && this.#isTied(group)) this.#followTie(group, schedule);
      const coldMs = this.#followCold(group, schedule);
      if (!this.#isClosed && this.#isDue(group, schedule, coldMs)) await this.#check(group, schedule, isUrgent);
    }
  }

  /** Returns for how long cold replicas have put off the group's comparisons; undefined if none is cold now. */
  #followCold({ store }: GroupHandle, schedule: Schedule): number | undefined {
    const host = this.#host;
    const peers = [...membersOf(store.confState)].filter((id) => id !== host.self);
    // A start can take longer than a member counts as cold, and only clients warm up the request path.
    if (this.#nowMs - this.#joinedMs < limits.coldAfterStartMs || peers.some((id) => host.coldSeconds(id) > 0)) {
      schedule.coldSinceMs ??= this.#nowMs;
      return this.#nowMs - schedule.coldSinceMs;
    }
    if (peers.every((id) => host.peer(id)?.up)) schedule.coldSinceMs = undefined;
    return undefined;
  }

  #isTied({ id }: GroupHandle): boolean {
    return hasTieAlarm(this.#router.system.store.alarms, id);
  }

  /** The leader compares a tied group with growing pauses, and at once when a voter arrives or leaves. */
  #followTie({ store }: GroupHandle, schedule: Schedule): void {
    const witnesses = store.confState.voters.map((id) => `${id} ${this.#host.peer(id)?.upSinceMs}`).join();
    press(schedule);
    if (witnesses === schedule.witnesses) return;
    schedule.witnesses = witnesses;
    schedule.notBeforeMs = Number.NEGATIVE_INFINITY;
    schedule.retries = 0;
  }

  /** Disarms the alarms of removed members and of partitions that are no longer in use, which would block key moves. */
  async #disarmObsolete(): Promise<void> {
    const { leadership, store } = this.#router.system;
    if (!leadership.ready) return;
    for (const { memberID } of store.alarms) {
      const tied = tiedGroupOf(memberID);
      const isUnused = tied !== undefined && !this.#groups.some(({ id }) => id === tied);
      if (isUnused || store.memberTable.removed.has(memberID)) await this.#comparison.disarm(memberID);
    }
  }

  #isDue(group: GroupHandle, schedule: Schedule, coldMs: number | undefined): boolean {
    const { leadership, store } = group;
    if (!hasReplica(group) || this.#nowMs < schedule.notBeforeMs) return false;
    if (coldMs !== undefined && coldMs < this.#coldWaitMsMax && !schedule.isPressing) return false;
    if (schedule.isOwed) return true;
    if (!leadership.isLeader) return false;
    // A member that keeps restarting never gets to its own comparison.
    if (this.#atStart === undefined && (coldMs ?? 0) >= limits.hashCheckColdWaitMsMax) return true;
    const hasPassed = (intervalMs: number): boolean =>
      intervalMs > 0 && this.#nowMs - schedule.comparedMs >= intervalMs;
    // A compaction removes nothing from an idle partition that an earlier compaction has already passed.
    const isCompacted = schedule.compactRevision < Math.min(store.compactRevision, store.revision);
    return hasPassed(this.#periodMs) || (isCompacted && hasPassed(this.#afterCompactionMs));
  }

  async #check(group: GroupHandle, schedule: Schedule, isUrgent: boolean): Promise<void> {
    schedule.compactRevision = group.store.compactRevision;
    const hasDiffered = schedule.undecided > 0 || this.#isTied(group);
    const verdict = await this.#comparison.run(group, isUrgent || hasDiffered);
    if (this.#isClosed) return;
    this.results[verdict.kind === 'match' || verdict.kind === 'inconclusive' ? verdict.kind : 'mismatch']++;
    const isSettled = await this.#handleVerdict(group, verdict, schedule);
    schedule.comparedMs = this.#nowMs;
    schedule.coldSinceMs = undefined;
    schedule.isOwed = !isSettled;
    schedule.isPressing = !isSettled && (schedule.isPressing || verdict.kind !== 'inconclusive');
    if (isSettled) schedule.undecided = 0;
    const isTied = this.#isTied(group);
    if (!isTied && verdict.kind !== 'inconclusive') schedule.retries = 0;
    if (isSettled && !isTied) return;
    const pauseMs = backoffMs(schedule.retries++, limits.hashCheckRetryMsMin, limits.hashCheckRetryMsMax);
    schedule.notBeforeMs = this.#nowMs + pauseMs * 2 ** schedule.undecided;
  }

  /** Resolves to false if the comparison has to be repeated. */
  async #handleVerdict(group: GroupHandle, verdict: Verdict, schedule: Schedule): Promise<boolean> {
    const tie = tieMarkOf(group.id);
    if (verdict.kind === 'minority') {
      const raised = await Promise.all(verdict.members.map((member) => this.#comparison.raiseAlarm(group, member)));
      return raised.every(Boolean) && this.#comparison.disarm(tie);
    }
    if (verdict.kind !== 'noMajority') return verdict.kind === 'match' && this.#comparison.disarm(tie);
    if (this.#isTied(group)) return true;
    // A connected voter may break the tie in the next comparison, without any write being refused. One that is down
    // could return or be replaced meanwhile, and get a snapshot of either side.
    schedule.undecided = Math.min(schedule.undecided + 1, limits.hashCheckUndecidedMax);
    if (this.#areVotersUp(group) && !verdict.isFinal && schedule.undecided < limits.hashCheckUndecidedMax) return false;
    return this.#comparison.raiseAlarm(group, tie);
  }
}
