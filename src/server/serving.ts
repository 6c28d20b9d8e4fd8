// Decides whether this member serves. Requests, open streams and probes all take their answer from here.
//
// A cell names the error that a client gets, or says whether a probe passes. test/sim/server/serving.test.ts puts a
// member into each state, and compares it with this table.
//
//   state              serializable read  other read          write               watch               /health  /readyz  restart  clients
//   serving            ok                 ok                  ok                  ok                  ok       ok       ok       ok
//   cold               ok                 ok                  ok                  ok                  ok       ok       fails    ok
//   not joined         noLeader           noLeader            noLeader            noLeader            fails    fails    fails    fails
//   corrupt            memberCorrupt      memberCorrupt       memberCorrupt       memberCorrupt       fails    fails    fails    fails
//   loading            standbyLoading     standbyLoading      standbyLoading      standbyLoading      fails    fails    ok       fails
//   standby            ok                 ok                  standbyReadOnly     ok                  ok       ok       ok       fails
//   detached           ok                 ok                  ok                  ok                  ok       ok       ok       fails
//   marked             switchedOver       switchedOver        switchedOver        switchingOver       fails    ok       ok       fails
//   former primary     ok                 switchedOver        switchedOver        switchingOver       fails    ok       ok       fails
//   superseded         ok                 switchedOver        switchedOver        switchingOver       fails    ok       ok       fails
//   other incarnation  otherIncarnation   otherIncarnation    otherIncarnation    otherIncarnation    ok       ok       ok       ok
//   full disk          ok                 memberDiskFull      memberDiskFull      memberDiskFull      fails    fails    fails    fails
//   learner            ok                 learnerUnsupported  learnerUnsupported  learnerUnsupported  ok       fails    fails    fails
//   leaderless         noLeader           noLeader            noLeader            noLeader            fails    fails    fails    fails
//
// - A state that refuses a watch also ends the open ones. Keep-alives are like watches, except that a standby refuses
//   them, and a member with a full disk still forwards them. Traits in method-table.ts exempt an operator's requests.
// - "Marked" is a source that a switchover has stopped with alarms. A source that has paused is like a former primary.
// - "Superseded" includes a restored standby, except that it refuses writes with standbyReadOnly, and reads with
//   standbyRestored.
// - "Standby" includes one that has rejoined after a drill, during which it was "detached".
// - "Other incarnation" applies only to callers that name another history, and "leaderless" only to those that require
//   a leader. Their streams end after a delay (leaderless-streams.ts). The requests of other callers wait for a leader.
// - "Full disk" applies only if the member's groups go on without it. Otherwise clients need it to renew their leases.
// - /health says whether a linearizable read would succeed, except that a learner passes, as in etcd.
// - /readyz and gRPC health choose among the members of one cluster. They pass after a switchover, because the other
//   cluster and the operator reach this one through the same load balancer.
// - "Restart" is /readyz?for=restart: a rollout may stop the next member. It does not depend on the cluster's role.
// - "Clients" is /readyz?for=clients: it also chooses among the clusters of a pair. Like a new RegionalClient, it avoids
//   one that was restored in another place than the primary's, until that has a standby or is promoted.
// - /livez passes in every state, because a restart ends none of them.

import { AlarmType, RangeRequest } from '../../proto/gen/rpc.js';
import { isDetached, isRestoredElsewhere } from '../backup/standby/pairs.js';
import { STARTING } from '../errors/waiting-reasons.js';
import { errors } from '../errors.js';
import { activeAlarms } from '../kv/alarms.js';
import type { NodeServices } from '../kv/node-services.js';
import { corruptionStopsWrites, hasCorruptAlarm, hasTieAlarm, isSwitchedOver } from '../mvcc/apply/corrupt-alarm.js';
import { StandbyPhase } from '../mvcc/tables/standby-table.js';
import type { UnaryHandler } from '../rpc/handlers.js';
import type { Caller } from './caller.js';
import { learnerRefusal } from './client-version.js';
import { type Health, namePartitions } from './health.js';
import { IncarnationCheck } from './incarnation-check.js';
import type { InterceptedStream } from './intercepted-streams.js';
import { LeaderlessStreams } from './leaderless-streams.js';
import { type MethodInfo, RANGE } from './method-info.js';
import { mayBeOutdated, onSwitchover, switchoverRefusal, unlessSwitchedOver } from './switchover.js';

type Unary = UnaryHandler<unknown, unknown>;
type SystemStore = NodeServices['router']['system']['store'];

/** Returns the reason why the check fails, or undefined. */
export type ProbeCheck = () => string | undefined | Promise<string | undefined>;

export type ProbeChecks = Readonly<Record<string, ProbeCheck>>;

/** Metadata with which a client refuses to be served by a member that knows no leader. */
const REQUIRE_LEADER = 'hasleader';

const DETACHED = 'the cluster is a detached copy';
const RESTORED_ELSEWHERE =
  'the cluster was restored at other URLs than those of its pair\'s primary: if that is lost, run "kvctl standby promote --force" here';

const requiresLeader = ({ metadata }: Caller): boolean => metadata.get(REQUIRE_LEADER) === 'true';

/** Renewals are only forwarded to the leader, and the calls in a pipeline are checked one by one. */
const needsCurrentData = (method: MethodInfo<never>): boolean =>
  !method.isServedWithoutData && method.verb !== 'renew' && method.callers !== 'everybody';

/** The cluster is a standby, and this member does not have all of the source's keys and users yet. */
export function isLoading({ router: { system, groups } }: Pick<NodeServices, 'router'>): boolean {
  const { loading } = StandbyPhase;
  const first = groups[0];
  // A replica that has moved away during the load never learns of its end.
  return system.store.standby.phase === loading || (first?.isHere === true && first.store.standby.phase === loading);
}

/** This member has a CORRUPT alarm and serves no data. */
const isQuarantined = ({ router, memberId }: Pick<NodeServices, 'router' | 'memberId'>): boolean =>
  hasCorruptAlarm(router.system.store.alarms, memberId);

/** Whether this member is quarantined, or a CORRUPT alarm stops all writes. The alarms of a switchover do not count. */
export function isCorrupt(services: Pick<NodeServices, 'router' | 'memberId'>): boolean {
  const { system, inUse } = services.router;
  const { store } = system;
  if (isQuarantined(services)) return true;
  if (isSwitchedOver(store)) return false;
  return corruptionStopsWrites(store) || inUse.every(({ id }) => hasTieAlarm(store.alarms, id));
}

function whyNotPrimary(system: SystemStore): string | undefined {
  const { isReadOnly, failover } = system.standby;
  if (isSwitchedOver(system)) return 'the cluster has been switched over';
  if (isRestoredElsewhere(system)) return RESTORED_ELSEWHERE;
  if (!isReadOnly) return undefined;
  if (failover.pause !== undefined) return 'the cluster has paused for a switchover';
  return failover.superseded ? 'the cluster is superseded' : 'the cluster is a standby';
}

export class Serving {
  readonly #services: NodeServices;
  readonly #health: Health;
  readonly #incarnation: IncarnationCheck;
  readonly #leaderless: LeaderlessStreams;
  readonly #streams = new Set<InterceptedStream>();
  /** Streams, such as watches, that would go silent if this member stopped applying the log. */
  readonly #dataStreams = new Set<InterceptedStream>();

  constructor(services: NodeServices, health: Health) {
    this.#services = services;
    this.#health = health;
    this.#leaderless = new LeaderlessStreams(services);
    this.#incarnation = new IncarnationCheck(services);
    this.#endStreamsOnChanges();
  }

  /**
   * Whether the member table lists this member as a learner. A member added as a voter is not one, and serves clients
   * even while it catches up as a Raft learner.
   */
  get isLearner(): boolean {
    const { memberId, router } = this.#services;
    const { memberTable, confState } = router.system.store;
    return memberTable.members.get(memberId)?.isLearner ?? confState.learners.includes(memberId);
  }

  /** Whether the caller requires a leader, and this member does not wait for one. */
  missesLeader(caller: Caller): boolean {
    return requiresLeader(caller) && this.#leaderless.refusesRequests;
  }

  // ---- requests ----

  /** Throws the error with which this member refuses a request, or a message of a stream. */
  checkRequest<Req>(method: MethodInfo<Req>, request: Req, caller: Caller): void {
    const { disks } = this.#services;
    const refusal = this.#stateRefusal(method, request) ?? this.#incarnation.refusalOf(caller);
    if (refusal !== undefined) throw refusal;
    if (!method.acceptsStaleData(request)) {
      if (disks.isLeftBehind && needsCurrentData(method)) throw errors.memberDiskFull();
      if (this.isLearner) throw learnerRefusal(method, caller);
    }
    // A stream instead waits a while for a leader.
    if (!method.isStream && this.missesLeader(caller)) throw errors.noLeader();
  }

  /** Throws the error with which this member refuses a client stream before its first message. */
  checkOpening(method: MethodInfo<never>, caller: Caller): void {
    const refusal = this.#methodRefusal(method);
    if (refusal !== undefined) throw refusal;
    if (this.isLearner) throw learnerRefusal(method, caller);
  }

  /** The refusals of the states from "not joined" to "superseded". */
  #stateRefusal<Req>(method: MethodInfo<Req>, request: Req): Error | undefined {
    const { system } = this.#services.router;
    const { alarms, standby } = system.store;
    // Each of these states implies one of four conditions, so other requests skip the detailed checks.
    if (this.#health.hasJoined && alarms.length === 0 && !standby.isReadOnly && !isLoading(this.#services))
      return undefined;
    return this.#methodRefusal(method) ?? switchoverRefusal(system, method, request);
  }

  /** The refusals that do not depend on the request or its caller. */
  #methodRefusal(method: MethodInfo<never>): Error | undefined {
    // The listeners delay gRPC connections and gateway requests until the member has joined its cluster. This check
    // covers an RPC on a connection that began with plain HTTP.
    if (!this.#health.hasJoined && method.kind !== 'http') return errors.noLeader();
    if (isQuarantined(this.#services) && !method.isServedWithoutData) return errors.memberCorrupt();
    return this.#standbyRefusal(method);
  }

  #standbyRefusal(method: MethodInfo<never>): Error | undefined {
    const loads = isLoading(this.#services);
    if (!loads && !this.#services.router.system.store.standby.isReadOnly) return undefined;
    if (loads && !method.isServedWithoutData && method.standby !== 'evenLoading') return errors.standbyLoading();
    // A renewal at a standby would not stop the source from expiring the lease.
    if (method.verb === 'renew') return errors.standbyKeepAlive();
    return method.standby === 'refuses' ? errors.standbyReadOnly() : undefined;
  }

  // ---- responses to requests that passed the checks before the state changed ----

  /** Withholds the responses of `handler` that a switchover may have outdated. */
  unlessSwitchedOver(handler: Unary, method: MethodInfo<unknown>): Unary {
    return mayBeOutdated(method) ? unlessSwitchedOver(this.#services.router, method, handler) : handler;
  }

  /**
   * Withholds the response of a long-running request, such as a lock, if this member got a CORRUPT alarm meanwhile. The
   * request may have taken effect, so the error reports an unknown outcome.
   */
  readonly unlessQuarantined = <Res>(response: Res): Res => {
    if (isQuarantined(this.#services)) throw errors.timeout();
    return response;
  };

  // ---- open streams ----

  get streams(): ReadonlySet<InterceptedStream> {
    return this.#streams;
  }

  /** Throws noLeader if the caller requires a leader, and this member has already been without one for too long. */
  addStream(stream: InterceptedStream, method: MethodInfo<never>): void {
    if (requiresLeader(stream)) this.#leaderless.add(stream);
    else stream.outlastsLapse = method.isSubscription;
    this.#streams.add(stream);
    if (needsCurrentData(method)) this.#dataStreams.add(stream);
  }

  readonly removeStream = (stream: InterceptedStream): void => {
    this.#streams.delete(stream);
    this.#dataStreams.delete(stream);
    this.#leaderless.delete(stream);
  };

  #endStreamsOnChanges(): void {
    const { router, disks } = this.#services;
    const endAll = (error: () => Error): void => {
      for (const stream of [...this.#streams]) if (!stream.isPublic) stream.cut(error());
    };
    const endDataStreams = (error: () => Error): void => {
      for (const stream of [...this.#dataStreams]) stream.cut(error());
    };
    this.#incarnation.onChange(() => {
      for (const stream of [...this.#streams]) {
        const refusal = this.#incarnation.refusalOf(stream);
        if (refusal !== undefined) stream.cut(refusal);
      }
    });
    onSwitchover(router.system, () => endAll(errors.switchingOver));
    // A reload changes keys without events, so a watcher must resume, and learn that the history is compacted.
    for (const { store } of [router.system, ...router.groups.slice(0, 1)])
      store.standby.onChange(() => {
        if (isLoading(this.#services)) endDataStreams(errors.standbyLoading);
      });
    this.#health.onQuarantined(() => endAll(errors.memberCorrupt));
    disks.onLeftBehind(() => endDataStreams(errors.memberDiskFull));
  }

  // ---- probes ----

  /**
   * The reason why /health fails, or undefined. `excluded` names causes to ignore. With `serializable` only alarms
   * count, because kubeadm uses that form as a liveness probe.
   */
  async healthProblem(excluded: ReadonlySet<string>, serializable: boolean): Promise<string | undefined> {
    const services = this.#services;
    const { system } = services.router;
    const hasNoSpace = activeAlarms(services).some(({ alarm }) => alarm === AlarmType.NOSPACE);
    if (hasNoSpace && !excluded.has('NOSPACE')) return 'ALARM NOSPACE';
    if ((isCorrupt(services) || isSwitchedOver(system.store)) && !excluded.has('CORRUPT')) return 'ALARM CORRUPT';
    if (serializable) return undefined;
    // An outage comes first. The refusals below can last for months, and must not hide it.
    const outage = await this.#health.outage();
    if (outage?.isLeaderless === true)
      return outage.partitions.length === 0 ? 'RAFT NO LEADER' : `RAFT NO LEADER: ${namePartitions(outage.partitions)}`;
    const failure =
      outage ??
      this.#standbyRefusal(RANGE) ??
      (excluded.has('SWITCHOVER') ? undefined : switchoverRefusal(system, RANGE, RangeRequest.empty()));
    return failure && `RANGE ERROR:${failure.message}`;
  }

  /** The checks that do not depend on the cluster's role. */
  readonly #memberChecks = {
    data_corruption: () => (isCorrupt(this.#services) ? 'alarm activated: CORRUPT' : undefined),
    serializable_read: async () => {
      await this.#health.waitBrieflyForJoin();
      return this.#health.hasJoined ? undefined : STARTING;
    },
    linearizable_read: () => this.#health.unreadiness(),
    non_learner: () => (this.isLearner ? errors.learnerUnsupported().message : undefined),
  } satisfies ProbeChecks;

  /** The checks of a plain /readyz, under etcd's names. */
  readonly readiness: ProbeChecks = {
    ...this.#memberChecks,
    linearizable_read: async () => (await this.#health.unreadiness()) ?? this.#standbyRefusal(RANGE)?.message,
  };

  /** The checks for each value of `for` in /readyz, which is also a service name in gRPC health. */
  readonly readinessFor: ReadonlyMap<string, ProbeChecks> = new Map([
    ['', this.readiness],
    ['restart', { ...this.#memberChecks, warm: () => this.#health.coldness() }],
    [
      'clients',
      {
        ...this.readiness,
        primary: () => this.#whenCurrent(whyNotPrimary),
        // The rejoin that ends a drill deletes what the pair's clients would write here.
        non_detached: () => this.#whenCurrent(({ standby }) => (isDetached(standby.failover) ? DETACHED : undefined)),
      },
    ],
  ]);

  /** Shares the quorum round of `linearizable_read`, in which this member may learn of another role. */
  async #whenCurrent(check: (system: SystemStore) => string | undefined): Promise<string | undefined> {
    await this.#health.outage();
    return check(this.#services.router.system.store);
  }
}
