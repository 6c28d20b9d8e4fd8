// The lease API that a node's services use. Grants and revocations go through the log; only the leader tracks
// deadlines.

import { LeaseGrantRequest, LeaseRevokeRequest } from '../../proto/gen/rpc.js';
import { toName } from '../bytes.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { Jobs } from '../multiraft/jobs.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import { authorized, type Requester, SERVER } from '../multiraft/requester.js';
import { encodeGrant, encodeOwnedGrant } from '../mvcc/format/command.js';
import { type ApplyResult, CommandKind, type LeaseLife, type LeaseOwner } from '../mvcc/state-machine-types.js';
import type { Router } from '../placement/routing/router-types.js';
import type { Runtime } from '../runtime/ports.js';
import { AGAIN, type Attempt } from '../runtime/retry.js';
import { Waiters } from '../runtime/sleep.js';
import type { Transactions } from '../txn/coordinator.js';
import { type CurrentRevision, newestRevision } from '../txn/read-snapshots.js';
import { Attacher } from './attacher.js';
import { byHome, LeaderCalls, untilDecided } from './calls.js';
import { LeaseHome } from './home.js';
import { KeyCounts } from './key-counts.js';
import {
  type Abandoned,
  encodeAbandoned,
  KEEP_ALIVE_FIGURES,
  TIME_TO_LIVE_FIGURES,
  UNDECIDED,
} from './lease-messages.js';
import { asOwner, LeasePermissions } from './lease-permissions.js';
import { hasPlacedLeases, pickLeaseId } from './new-ids.js';
import { LeasePartition } from './partition.js';
import { RevokeRequests } from './revoke-requests.js';
import { markTimeCritical } from './time-critical.js';
import { Turns } from './turns.js';

export interface LessorOptions {
  readonly router: Router;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random' | 'logger'> & Partial<Pick<Runtime, 'workload'>>;
  readonly jobs: Jobs;
  /** Shorter TTLs are raised to this value. etcd uses 1.5 election timeouts, rounded up. */
  readonly minTtlSeconds: number;
  /** Whether the remaining time of long leases survives leader changes. Default true. */
  readonly leaseCheckpoints?: boolean | undefined;
  /** Set only if the cluster has several partitions. */
  readonly transactions?: Pick<Transactions, 'endLeases'> | undefined;
  readonly revisions?: CurrentRevision | undefined;
}

const NO_TRANSACTIONS: Pick<Transactions, 'endLeases'> = {
  endLeases: () => Promise.reject(new Error('cross-partition transactions are not available')),
};

/** The public members of NodeLessor, so that tests can supply fakes. */
export type Lessor = Pick<NodeLessor, keyof NodeLessor>;

/** Call this before the groups start: it registers the handlers for every group that this node may come to lead. */
export function createLessor(options: LessorOptions): Lessor {
  return new NodeLessor(options);
}

/** Polling interval while waiting for a revocation to complete. */
const UNDECIDED_RETRY_MS = 20;

export interface LeaseTimes {
  /** Remaining time, or -1 if the lease does not exist. */
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  readonly keys: readonly Uint8Array[];
}

export interface Renewal {
  /** The full TTL; 0 when the lease does not exist. */
  readonly ttlSeconds: number;
  readonly renewal: number;
}

interface Home {
  readonly group: GroupHandle;
  readonly home: LeaseHome;
  readonly keepAlives: LeaderCalls;
  readonly timesToLive: LeaderCalls;
}

class NodeLessor {
  readonly minTtlSeconds: number;
  readonly #router: Router;
  readonly #runtime: LessorOptions['runtime'];
  /** Per-group lease state, by group ID. Each lease is stored in one group, its home. */
  readonly #homes: ReadonlyMap<number, Home>;
  readonly #revisions: CurrentRevision | undefined;
  /** Requests that wait for a lease to be deleted, by lease ID. */
  readonly #ends = new Waiters<bigint>();
  readonly propose: Attacher['propose'];
  readonly attempt: Attacher['attempt'];
  readonly inspect: LeasePermissions['inspect'];
  readonly inspectHere: LeasePermissions['inspectHere'];
  readonly #attacher: Attacher;
  readonly #permissions: LeasePermissions;
  /** Paces the expiries and revocations of the homes that this member leads. */
  readonly #turns: Turns;
  readonly #revokeRequests: RevokeRequests;
  readonly #partitions: readonly LeasePartition[];
  readonly #unmarkTimeCritical: readonly (() => void)[];
  #onExpired: ((lateMs: number) => void) | undefined;
  #closed = false;

  constructor({
    router,
    runtime,
    jobs,
    minTtlSeconds,
    transactions = NO_TRANSACTIONS,
    revisions,
    leaseCheckpoints = true,
  }: LessorOptions) {
    const { timers } = runtime;
    this.minTtlSeconds = minTtlSeconds;
    this.#router = router;
    this.#runtime = runtime;
    this.#revisions = revisions;
    this.#attacher = new Attacher(router, runtime);
    const { propose, attempt } = this.#attacher;
    this.propose = propose;
    this.attempt = attempt;
    const partition = (id: number): GroupHandle => this.#homeById(id).group;
    this.#permissions = new LeasePermissions({ router, runtime, partition, attempt });
    this.inspect = this.#permissions.inspect;
    this.inspectHere = this.#permissions.inspectHere;
    const onExpired = (lateMs: number): void => this.#onExpired?.(lateMs);
    const checkpoints = { isEnabled: leaseCheckpoints };
    const [turns, keyCounts] = [new Turns(runtime), new KeyCounts(timers)];
    this.#turns = turns;
    this.#revokeRequests = new RevokeRequests({ runtime, partition, keyCounts });
    const shared = {
      system: router.system,
      partition,
      runtime,
      transactions,
      turns,
      keyCounts,
      checkpoints,
      onExpired,
    };
    const homeIn = (group: GroupHandle): Home => ({
      group,
      home: new LeaseHome({ home: group, ...shared }),
      keepAlives: new LeaderCalls(group, PeerMethod.leaseKeepAlive, KEEP_ALIVE_FIGURES, timers),
      timesToLive: new LeaderCalls(group, PeerMethod.leaseTimeToLive, TIME_TO_LIVE_FIGURES, timers),
    });
    this.#homes = new Map(router.groups.map((group) => [group.id, homeIn(group)]));
    const [revoked, reset] = [(id: bigint) => this.#ends.wake(id), () => this.#ends.wakeAll()];
    for (const { store } of router.groups) store.observeLeases({ granted() {}, revoking() {}, revoked, reset });
    const timeCritical = runtime.workload?.timeCritical;
    this.#unmarkTimeCritical = timeCritical
      ? router.groups.map(({ store }) => markTimeCritical(store, timeCritical))
      : [];
    // With a single partition, no lease has keys outside the partition that stores it, so no LeasePartition is needed.
    const others = router.groups.length > 1 ? router.groups : [];
    this.#partitions = others.map((group) => new LeasePartition(group, router, runtime, jobs));
  }

  get evictedStubs(): number {
    return this.#attacher.evictions;
  }

  /** Sets the listener for leases that this node has expired. It receives the time from deadline to deletion. */
  onExpired(fn: (lateMs: number) => void): void {
    this.#onExpired = fn;
  }

  /**
   * Grants a lease. With ID 0n, the server picks an ID. A TTL below the minimum is raised to it. The requester's user
   * becomes the owner. If the server picks the ID and a placement rule covers the key `homeKey`, the lease is stored in
   * the rule's partition.
   */
  async grant(
    id: bigint,
    ttlSeconds: number,
    requester = SERVER,
    homeKey?: Uint8Array,
  ): Promise<{ id: bigint; ttlSeconds: number; revision: number }> {
    if (ttlSeconds > limits.leaseTtlSecondsMax) throw errors.leaseTtlTooLarge();
    const TTL = Math.max(ttlSeconds, this.minTtlSeconds);
    return { ...(await this.#grant(id, TTL, CommandKind.leaseGrant, requester, homeKey)), ttlSeconds: TTL };
  }

  /**
   * Like `grant`, but the TTL is in milliseconds and is never raised. Rejects with leaseTtlTooShort or
   * leaseTtlTooLarge.
   */
  grantExactly(
    id: bigint,
    ttlMs: number,
    requester = SERVER,
    homeKey?: Uint8Array,
  ): Promise<{ id: bigint; revision: number }> {
    if (ttlMs < limits.leaseTtlMsMin) return Promise.reject(errors.leaseTtlTooShort());
    if (ttlMs > limits.leaseTtlSecondsMax * 1_000) return Promise.reject(errors.leaseTtlTooLarge());
    return this.#grant(id, ttlMs / 1_000, CommandKind.leaseGrantExact, requester, homeKey);
  }

  /** `kind` is the command to propose if the lease gets no owner. */
  async #grant(
    id: bigint,
    TTL: number,
    kind: CommandKind,
    requester: Requester,
    homeKey: Uint8Array | undefined,
  ): Promise<{ id: bigint; revision: number }> {
    const encode = kind === CommandKind.leaseGrant ? LeaseGrantRequest.encode : encodeGrant;
    const deadlineMs = this.#deadlineMs();
    // A lease never moves, so learn first of a rule that another member has already reported as in effect.
    if (homeKey !== undefined && !hasPlacedLeases(this.#router, homeKey)) await this.#router.system.readIndex();
    const attempt: Attempt<{ id: bigint; revision: number }> = async (pause) => {
      const ID = id === 0n ? pickLeaseId(this.#router, this.#runtime.random, homeKey) : id;
      const { group, home } = this.#homeOf(ID);
      if (home.count >= limits.leasesMax) throw errors.tooManyRequests();
      const result = await authorized(this.#router.system, requester, (fence, who) =>
        who !== undefined
          ? group.propose(CommandKind.leaseGrantOwned, encodeOwnedGrant({ ID, TTL }, asOwner(who)), undefined, 0, {
              fence,
            })
          : group.propose(kind, encode({ ID, TTL }), undefined, 0, { fence }),
      );
      if (result.error === undefined) return { id: ID, revision: result.revision };
      // Another member picked the same ID a moment before.
      if (id === 0n && errors.leaseExists.is(result.error)) return attempt(pause);
      if (!errors.misrouted.is(result.error)) throw result.error;
      return AGAIN;
    };
    return untilDecided(this.#runtime, attempt, deadlineMs);
  }

  #deadlineMs(): number {
    return this.#runtime.clock.monotonicMs() + limits.requestTimeoutMs;
  }

  /** Undefined: the lease has no owner, or no replica on this member knows the lease. */
  ownerHere(id: bigint): LeaseOwner | undefined {
    return this.#router.forLease(id).store.lease(id)?.owner;
  }

  /** Rejects with permissionDenied unless the requester may write all attached keys. */
  async revoke(id: bigint, requester = SERVER): Promise<{ revision: number }> {
    return this.#revokeRequests.run(this.#homeOf(id).group, id, () => this.#revoke(id, requester));
  }

  async #revoke(id: bigint, requester: Requester): Promise<{ revision: number }> {
    const result = await untilDecided<ApplyResult>(this.#runtime, () =>
      this.#proposeRevocation(id, requester).then((one) => (errors.misrouted.is(one.error) ? AGAIN : one)),
    );
    if (result.error !== undefined) throw result.error;
    const { response } = result;
    invariant(response.kind === 'leaseRevoke', 'expected a leaseRevoke response');
    if (response.revoking === undefined) return { revision: result.revision };
    await this.#waitUntilDeleted(this.#router.forLease(id), response.revoking, result.index);
    return { revision: await this.#newest(result.revision) };
  }

  #proposeRevocation(id: bigint, requester: Requester): Promise<ApplyResult> {
    const { group } = this.#homeOf(id);
    return authorized(this.#router.system, requester, async (fence, who) => {
      if (who !== undefined && !who.isRoot) return this.#permissions.revoke(id, who.intervals('write'), fence);
      return group.propose(CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: id }), undefined, 0, { fence });
    });
  }

  /**
   * C2: returns a revision no lower than those at which other partitions deleted the lease's keys. The home partition
   * may not know them.
   */
  async #newest(revision: number): Promise<number> {
    const revisions = this.#revisions;
    if (revisions === undefined) return revision;
    // The revocation has succeeded, so fall back to the highest known revision rather than fail.
    return newestRevision(this.#router.inUse, revisions).catch(() => Math.max(revision, revisions.known));
  }

  /**
   * F5: waits until the home partition has deleted the lease, according to the local replica or else the leader.
   * `index` is that of the entry that started the revocation. A newly added local replica that is behind `index` is not
   * used, as it may not know the lease yet.
   */
  async #waitUntilDeleted(group: GroupHandle, { id, grantIndex }: LeaseLife, index: number): Promise<void> {
    const deadlineMs = this.#deadlineMs();
    const now = async () => {
      const replica = ReplicaView.of(group, { index });
      return replica === undefined ? group.reader.lease(id) : replica.store.lease(id);
    };
    while ((await now())?.grantIndex === grantIndex) {
      if (this.#closed) throw errors.stopped();
      if (this.#runtime.clock.monotonicMs() >= deadlineMs) throw errors.timeout();
      // Wake up as soon as the lease is deleted, because other clients may already see that its keys are gone.
      await this.#ends.wait(this.#runtime.timers, UNDECIDED_RETRY_MS, id);
    }
  }

  /** Renews the lease; works on any member. Resolves to the full TTL in seconds, or 0 if the lease does not exist. */
  async keepAlive(id: bigint): Promise<number> {
    return (await this.renew(id)).ttlSeconds;
  }

  /** Like `keepAlive`, but also returns the renewal's sequence number. */
  renew(id: bigint): Promise<Renewal> {
    return untilDecided<Renewal>(this.#runtime, async () => {
      const [ttlSeconds = 0, renewal = 0] = await this.#homeOf(id).keepAlives.ask(id);
      return ttlSeconds === UNDECIDED ? AGAIN : { ttlSeconds, renewal };
    });
  }

  /**
   * Reports that the holders of these leases disconnected. Each lease expires after its grace period unless it has been
   * renewed since.
   */
  abandon(leases: readonly Abandoned[]): void {
    if (this.#closed) return;
    for (const [group, list] of byHome(this.#router, leases)) {
      // Best effort: if the message is lost, the leases run out their TTL.
      group.callLeader(PeerMethod.leaseAbandon, encodeAbandoned(list), limits.leasePartitionWaitMs).catch(() => {});
    }
  }

  /**
   * For the test kit: takes `ms` off a lease and returns what is left. If that is 0, the caller must revoke the lease.
   * Undefined unless this node leads its partition.
   * @internal
   */
  age(id: bigint, ms: number): number | undefined {
    return this.#homeOf(id).home.age(id, ms);
  }

  async timeToLive(id: bigint, withKeys: boolean): Promise<LeaseTimes> {
    const [left = -1, granted = 0] = await untilDecided<readonly number[]>(this.#runtime, async () => {
      const figures = await this.#homeOf(id).timesToLive.ask(id);
      return figures[1] === UNDECIDED ? AGAIN : figures;
    });
    if (left < 0) return { ttlSeconds: -1, grantedTtlSeconds: 0, keys: [] };
    // Rounded down to whole seconds, as in etcd.
    const times = { ttlSeconds: Math.floor(left), grantedTtlSeconds: granted };
    return { ...times, keys: withKeys ? await this.keys(id) : [] };
  }

  /** The keys attached to the lease. Empty if the lease does not exist. */
  async keys(id: bigint): Promise<readonly Uint8Array[]> {
    const parts = await this.#permissions.read(id);
    const keys = parts.flatMap((part) => part.keys);
    return parts.length === 1 ? keys : [...new Map(keys.map((key) => [toName(key), key])).values()];
  }

  /** All leases, or those of one owner. */
  async list(owner?: string): Promise<bigint[]> {
    const router = this.#router;
    return untilDecided<bigint[]>(this.#runtime, async () => {
      const { routes, inUse } = router;
      const ids = await Promise.all(inUse.map((group) => group.reader.leaseIds(owner)));
      // F10: the first partition knows of every other home. This read tells this member if its table is older.
      const [first] = inUse;
      if (routes.view.table.leaseHomes > 0 && first?.isHere === false) await first.reader.closedRevision();
      return router.isCurrent(routes) ? ids.flat() : AGAIN;
    });
  }

  close(): void {
    this.#closed = true;
    for (const { home } of this.#homes.values()) home.close();
    for (const partition of this.#partitions) partition.close();
    this.#turns.close();
    this.#revokeRequests.close();
    for (const unmark of this.#unmarkTimeCritical) unmark();
  }

  #homeOf(id: bigint): Home {
    if (this.#closed) throw errors.stopped();
    return this.#homeById(this.#router.forLease(id).id);
  }

  #homeById(id: number): Home {
    const home = this.#homes.get(id);
    invariant(home !== undefined, `leases: there is no partition ${id}`);
    return home;
  }
}
