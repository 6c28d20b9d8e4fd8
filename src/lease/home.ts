// The work of the leader of a lease's home partition: keep-alives, time-to-live requests, registration of other
// partitions that hold keys attached to the lease, expiry and revocation.

import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, type LeaderHandler, PeerMethod } from '../multiraft/group-handle.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { hasSwitchedOver, mayHaveSwitchedOver } from '../multiraft/switched-over.js';
import { packNumbers } from '../multiraft/transport/wire.js';
import { decodeCheck } from '../mvcc/apply/authorization.js';
import { decodeLeaseIds, encodeRegistration } from '../mvcc/format/command.js';
import { CommandKind, type LeaseRecord } from '../mvcc/state-machine-types.js';
import { versionOf } from '../mvcc/tables/lease-table.js';
import { poll } from '../runtime/poll.js';
import type { Runtime } from '../runtime/ports.js';
import type { TokenBucket } from '../runtime/token-bucket.js';
import { type CheckpointPolicy, Checkpoints } from './checkpoints.js';
import { Deadlines, effectiveTtlMs, type LeaseDeadline } from './deadlines.js';
import { Expiry, expiryRate } from './expiry.js';
import { decodeAbandoned, decodePartitionIds, GONE, UNDECIDED } from './lease-messages.js';
import { RecentTerms } from './recent-terms.js';
import { Revocations, type RevocationsOptions } from './revocations.js';
import { UnappliedEntries } from './unapplied-entries.js';

const NOTHING = Buffer.alloc(0);

export interface LeaseHomeOptions extends RevocationsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly checkpoints: CheckpointPolicy;
  /** If it is given, no lease is renewed once the cluster has been switched over. */
  readonly system?: GroupHandle;
  /** Called on the leader when an expired lease is gone, with the time since its deadline. */
  readonly onExpired?: (lateMs: number) => void;
}

/** State that lasts for one leader term. */
interface HomeTerm {
  readonly term: LeaderTerm;
  readonly deadlines: Deadlines;
  readonly checkpoints: Checkpoints;
  readonly expiry: Expiry;
  readonly revocations: Revocations;
  readonly unapplied: UnappliedEntries;
}

export class LeaseHome {
  readonly #options: LeaseHomeOptions;
  readonly #group: GroupHandle;
  readonly #clock: Runtime['clock'];
  readonly #rate: TokenBucket;
  readonly #recentTerms: RecentTerms;
  readonly #leading: WhileLeading<HomeTerm>;
  #count = 0;

  constructor(options: LeaseHomeOptions) {
    const { home: group, runtime } = options;
    this.#options = options;
    this.#group = group;
    this.#clock = runtime.clock;
    this.#rate = expiryRate(runtime.clock);
    this.#recount();
    this.#recentTerms = new RecentTerms(group, runtime.clock);
    this.#leading = new WhileLeading(group, (term) => this.#begin(term)).restartWithRole(group.store.standby);
    group.store.observeLeases({
      granted: (lease) => {
        this.#count++;
        this.#leading.now?.deadlines.add(lease.id, lease.ttlSeconds, true);
        this.#leading.now?.checkpoints.add(lease, true);
        this.#leading.now?.expiry.wake();
      },
      revoking: (lease) => {
        const deadline = this.#leading.now?.deadlines.get(lease.id);
        // Unless the lease has expired, a client waits for the revocation, so it goes first.
        const ttlMs = deadline?.ending === true ? effectiveTtlMs(deadline) : 0;
        this.#leading.now?.deadlines.revoking(lease.id);
        this.#leading.now?.revocations.add(lease, ttlMs);
      },
      revoked: (id) => {
        this.#count--;
        this.#reportExpiry(id);
        this.#leading.now?.deadlines.remove(id);
        this.#leading.now?.checkpoints.remove(id);
        this.#leading.now?.revocations.ended(id);
      },
      // Only a follower's state is replaced by a snapshot, so there is no leader state to rebuild.
      reset: () => this.#recount(),
    });
    const handlers: readonly (readonly [PeerMethod, LeaderHandler])[] = [
      [PeerMethod.leaseKeepAlive, (body) => this.#keepAlive(body)],
      [PeerMethod.leaseTimeToLive, (body) => this.#timeToLive(body)],
      [PeerMethod.leaseAbandon, (body) => this.#abandon(body)],
      [PeerMethod.leaseRegister, (body) => this.#register(body)],
      [PeerMethod.leaseReopen, (body) => this.#reopen(body)],
      [PeerMethod.leaseIncarnation, (body) => this.#grantIndexes(body)],
    ];
    for (const [method, handler] of handlers) group.setLeaderHandler(method, handler);
  }

  /** Number of leases in the local replica of the group. */
  get count(): number {
    return this.#count;
  }

  /** See `Lessor.age`. @internal */
  age(id: bigint, ms: number): number | undefined {
    const leading = this.#leading.now;
    const lease = leading?.deadlines.get(id);
    if (leading === undefined || lease === undefined) return undefined;
    const leftMs = lease.deadlineMs - ms - this.#clock.monotonicMs();
    if (leftMs <= 0) return 0;
    leading.deadlines.shorten(lease, leftMs);
    leading.expiry.wake();
    return leftMs;
  }

  close(): void {
    this.#leading.close();
  }

  #reportExpiry(id: bigint): void {
    const lease = this.#leading.now?.deadlines.get(id);
    if (lease?.ending !== true) return;
    const lateMs = this.#clock.monotonicMs() - lease.deadlineMs;
    // Before its deadline, a lease is `ending` only because a client revokes it.
    if (lateMs >= 0) this.#options.onExpired?.(lateMs);
  }

  #recount(): void {
    this.#count = 0;
    for (const _ of this.#group.store.leases()) this.#count++;
  }

  /** The response for a lease that is not here. A sender with an older routing table must ask again (F10). */
  #absent(id: bigint): number {
    return this.#group.store.routing.refusesLease(id) ? UNDECIDED : GONE;
  }

  /** F8: a new leader continues from a lease's checkpoint. Without one, it gives the lease a full TTL. */
  #begin(term: LeaderTerm): HomeTerm {
    const { runtime, turns, checkpoints: policy } = this.#options;
    const deadlines = new Deadlines(term.number, this.#clock);
    const checkpoints = new Checkpoints({
      group: this.#group,
      term,
      deadlines,
      policy,
      clock: this.#clock,
      runtime,
      recentTermMs: this.#recentTerms.longestMs,
    });
    for (const lease of this.#group.store.leases()) {
      deadlines.add(lease.id, lease.ttlSeconds, false);
      if (lease.revoking) deadlines.revoking(lease.id);
      else checkpoints.add(lease, false);
    }
    if (this.#count > 0) void checkpoints.writeInherited();
    const expiry = new Expiry({ group: this.#group, term, deadlines, turns, rate: this.#rate, runtime });
    const unapplied = new UnappliedEntries(this.#group);
    return { term, deadlines, checkpoints, expiry, unapplied, revocations: new Revocations(term, this.#options) };
  }

  // ---- keep-alive and time to live ----

  async #keepAlive(body: Uint8Array): Promise<Uint8Array> {
    const leading = this.#leading.get();
    const { term, deadlines, checkpoints } = leading;
    const { system } = this.#options;
    if (this.#group.store.standby.isReadOnly) throw errors.standbyKeepAlive();
    const ids = decodeLeaseIds(body);
    const arrivedMs = this.#clock.monotonicMs();
    const renewing: LeaseDeadline[] = [];
    for (const id of ids) {
      const lease = deadlines.get(id);
      if (lease === undefined) continue;
      lease.renewals++;
      renewing.push(lease);
    }
    let commitIndex: number;
    try {
      commitIndex = await this.#confirmRenewals(leading, ids);
      if (system !== undefined && mayHaveSwitchedOver(system, [this.#group]) && (await hasSwitchedOver(system)))
        throw errors.switchingOver();
    } finally {
      for (const lease of renewing) lease.renewals--;
    }
    term.check();
    const nowMs = this.#clock.monotonicMs();
    const figures = ids.flatMap((id) => this.#renew(leading, id, commitIndex, arrivedMs, nowMs));
    checkpoints.clearRequested();
    return packNumbers(...figures);
  }

  /** F7: runs one quorum round, begun after all these keep-alives arrived. Resolves to its commit index. */
  async #confirmRenewals({ term, unapplied }: HomeTerm, ids: readonly bigint[]): Promise<number> {
    let commitIndex = 0;
    await this.#group.confirmLeadership((index) => (commitIndex = index));
    term.check();
    unapplied.scan(commitIndex);
    const isDecided = (): boolean => !ids.some((id) => unapplied.mayChange(id, commitIndex));
    // A healthy disk is faster than a retry, which might also meet the next such entry.
    if (!isDecided()) await poll(this.#options.runtime, isDecided, 1, limits.leaseApplyWaitMs);
    return commitIndex;
  }

  #renew(leading: HomeTerm, id: bigint, commitIndex: number, arrivedMs: number, nowMs: number): number[] {
    const { deadlines, checkpoints, unapplied } = leading;
    const lease = deadlines.get(id);
    const mayChange = unapplied.mayChange(id, commitIndex);
    if (lease === undefined) return [mayChange ? UNDECIDED : this.#absent(id), 0];
    // Once the lease's revocation is proposed, the lease must not be renewed (F7), but must not be reported as gone
    // until it is deleted (F5). UNDECIDED makes the caller retry.
    if (lease.ending) return [UNDECIDED, 0];
    // The confirmation only proves leadership at the time it started. If this node was paused since then, another
    // leader may have expired the lease, though no sooner than a full TTL after that time.
    if ((nowMs - arrivedMs) * 2 > lease.ttlMs) return [UNDECIDED, 0];
    // The sender retries until the revocation is applied (F7) or the checkpoint is cleared (F8), so the other leases of
    // this message do not wait for the log.
    if (mayChange || !checkpoints.admitsRenewal(id)) {
      deadlines.postpone(lease, nowMs);
      return [UNDECIDED, 0];
    }
    deadlines.renew(lease, nowMs); // F7: the full TTL counts from the acknowledgement
    return [lease.ttlMs / 1000, lease.renewed];
  }

  /**
   * Shortens the deadlines of leases whose holders have disconnected. If this message is lost, the leases just run out
   * their TTL.
   */
  #abandon(body: Uint8Array): Uint8Array {
    const { deadlines, expiry } = this.#leading.get();
    for (const { id, renewal, graceMs, run } of decodeAbandoned(body)) {
      const lease = deadlines.get(id);
      // A later or pending renewal means that the holder has reconnected.
      if (lease === undefined || lease.renewed !== renewal || lease.renewals > 0) continue;
      // Another holder may have renewed the lease before this stream did, and was promised a full TTL. Do not cut that
      // short.
      const isOnlyHolder = run === undefined || renewal - run.count === lease.grantedAt;
      deadlines.abandon(lease, isOnlyHolder ? graceMs : Math.max(graceMs, lease.ttlMs - run.ms));
    }
    expiry.wake();
    return NOTHING;
  }

  async #timeToLive(body: Uint8Array): Promise<Uint8Array> {
    const { term, deadlines } = this.#leading.get();
    const ids = decodeLeaseIds(body);
    await this.#group.confirmState();
    term.check();
    const nowMs = this.#clock.monotonicMs();
    const numbers: number[] = [];
    for (const id of ids) {
      const lease = deadlines.get(id);
      invariant(
        (lease === undefined) === (this.#group.store.lease(id) === undefined),
        `lease ${id.toString(16)}: the leader's clock and the applied state disagree`,
      );
      if (lease === undefined) numbers.push(-1, this.#absent(id));
      // A standby does not know the source's deadline. The lease would get its full TTL at promotion.
      else if (this.#group.store.standby.isReadOnly) numbers.push(lease.ttlMs / 1000, lease.ttlMs / 1000);
      // F5: a lease that is being revoked has no time left, but still exists.
      else numbers.push(lease.ending ? 0 : Math.max(0, lease.deadlineMs - nowMs) / 1000, lease.ttlMs / 1000);
    }
    return packNumbers(...numbers);
  }

  // ---- requests from other partitions that hold keys attached to this partition's leases (F1, F9) ----

  /**
   * Records that the sending partition will hold keys attached to these leases. Returns per lease its grant index (the
   * log index of its grant), GONE, or UNDECIDED while the lease is being revoked.
   */
  async #register(body: Uint8Array): Promise<Uint8Array> {
    const { term, deadlines } = this.#leading.get();
    const { store } = this.#group;
    const { partition, ids } = decodePartitionIds(body);
    const isOpen = ({ id, revoking }: LeaseRecord): boolean => !revoking && deadlines.get(id)?.ending !== true;
    const leases = ids.map((id) => store.lease(id)).filter((lease) => lease !== undefined);
    const fresh = leases.filter((lease) => isOpen(lease) && !lease.partitions.includes(partition));
    const steps: Promise<unknown>[] = [];
    // A commit in this term also confirms leadership, so a separate confirmation is needed only for leases that need no
    // log entry.
    if (fresh.length < ids.length) steps.push(this.#group.confirmState());
    if (fresh.length > 0) steps.push(term.log(CommandKind.leaseRegister, encodeRegistration(partition, fresh)));
    await Promise.all(steps);
    term.check();
    const outcome = (id: bigint): number => {
      const lease = store.lease(id);
      if (lease === undefined) return this.#absent(id);
      // F5: a lease that is being revoked is not reported as GONE until it is deleted.
      return isOpen(lease) && lease.partitions.includes(partition) ? lease.grantIndex : UNDECIDED;
    };
    // F1: respond from the applied state, because the registration is checked when it is applied.
    return packNumbers(...ids.map(outcome));
  }

  /**
   * Lets another partition accept keys for a lease again after a revocation attempt blocked that. Raises the lease's
   * version, so that revocations that checked permissions earlier must check again (U7). Returns the new version, GONE,
   * or UNDECIDED while the lease is being revoked.
   */
  async #reopen(body: Uint8Array): Promise<Uint8Array> {
    const { term } = this.#leading.get();
    const { id, grantIndex } = decodeCheck(body);
    await term.log(CommandKind.leaseRaiseVersion, body);
    const lease = this.#group.store.lease(id);
    if (lease === undefined) return packNumbers(this.#absent(id));
    if (lease.grantIndex !== grantIndex) return packNumbers(GONE);
    return packNumbers(lease.revoking ? UNDECIDED : versionOf(lease));
  }

  /** Returns per lease ID the log index of its grant, GONE or UNDECIDED. The read is linearizable. */
  async #grantIndexes(body: Uint8Array): Promise<Uint8Array> {
    const { term } = this.#leading.get();
    const ids = decodeLeaseIds(body);
    await this.#group.confirmState();
    term.check();
    return packNumbers(...ids.map((id) => this.#group.store.lease(id)?.grantIndex ?? this.#absent(id)));
  }
}
