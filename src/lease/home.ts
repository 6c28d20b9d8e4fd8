// What the leader of a lease's home does for it: renew, tell the time left, register partitions that hold keys with it, end.

import { invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { packNumbers } from '../multiraft/transport/wire.js';
import { type GroupHandle, type LeaderHandler, PeerMethod } from '../multiraft/types.js';
import { decodeCheck } from '../mvcc/apply/authorization.js';
import { decodeLeaseIds, encodeRegistration } from '../mvcc/format/command.js';
import { versionOf } from '../mvcc/tables/lease-table.js';
import { CommandKind, type LeaseRecord } from '../mvcc/types.js';
import type { Runtime } from '../runtime/ports.js';
import { Deadlines, type LeaseDeadline } from './deadlines.js';
import { Expiry, RateLimit } from './expiry.js';
import { Revocations, type RevocationsOptions } from './revocations.js';
import { decodeAbandoned, decodePartitionIds, GONE, UNDECIDED } from './wire.js';

const NOTHING = Buffer.alloc(0);

export interface LeaseHomeOptions extends RevocationsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
}

/** What one term of the leadership knows, and has begun. */
interface HomeTerm {
  readonly term: LeaderTerm;
  readonly deadlines: Deadlines;
  readonly expiry: Expiry;
  readonly revocations: Revocations;
}

export class LeaseHome {
  readonly #options: LeaseHomeOptions;
  readonly #group: GroupHandle;
  readonly #clock: Runtime['clock'];
  readonly #rate: RateLimit;
  readonly #leading: WhileLeading<HomeTerm>;
  #count = 0;

  constructor(options: LeaseHomeOptions) {
    const { home: group, runtime } = options;
    this.#options = options;
    this.#group = group;
    this.#clock = runtime.clock;
    this.#rate = new RateLimit(limits.leaseRevocationsPerSecondMax, runtime.clock);
    this.#recount();
    this.#leading = new WhileLeading(group, (term) => this.#begin(term));
    group.store.observeLeases({
      granted: (lease) => {
        this.#count++;
        this.#leading.now?.deadlines.add(lease.id, lease.ttlSeconds, true);
        this.#leading.now?.expiry.wake();
      },
      revoking: (lease) => {
        this.#leading.now?.deadlines.revoking(lease.id);
        this.#leading.now?.revocations.add(lease);
      },
      revoked: (id) => {
        this.#count--;
        this.#leading.now?.deadlines.remove(id);
        this.#leading.now?.revocations.ended(id);
      },
      // Not while this node leads: only a follower's state is replaced.
      reset: () => this.#recount(),
    });
    const handlers: readonly (readonly [PeerMethod, LeaderHandler])[] = [
      [PeerMethod.leaseKeepAlive, (body) => this.#keepAlive(body)],
      [PeerMethod.leaseTimeToLive, (body) => this.#timeToLive(body)],
      [PeerMethod.leaseAbandon, (body) => this.#abandon(body)],
      [PeerMethod.leaseRegister, (body) => this.#register(body)],
      [PeerMethod.leaseReopen, (body) => this.#reopen(body)],
      [PeerMethod.leaseIncarnation, (body) => this.#incarnations(body)],
    ];
    for (const [method, handler] of handlers) group.setLeaderHandler(method, handler);
  }

  /** Leases of the group, as applied on this node. */
  get count(): number {
    return this.#count;
  }

  close(): void {
    this.#leading.close();
  }

  #recount(): void {
    this.#count = 0;
    for (const _ of this.#group.store.leases()) this.#count++;
  }

  /** F8: a full TTL for every lease; what was left of it was known to the last leader only. */
  #begin(term: LeaderTerm): HomeTerm {
    const { runtime } = this.#options;
    const deadlines = new Deadlines(term.number, this.#clock);
    for (const { id, ttlSeconds, revoking } of this.#group.store.leases()) {
      deadlines.add(id, ttlSeconds, false);
      if (revoking) deadlines.revoking(id);
    }
    const expiry = new Expiry({ group: this.#group, term, deadlines, rate: this.#rate, runtime });
    return { term, deadlines, expiry, revocations: new Revocations(term, this.#options) };
  }

  // ---- time ----

  async #keepAlive(body: Uint8Array): Promise<Uint8Array> {
    const { term, deadlines } = this.#leading.get();
    const ids = decodeLeaseIds(body);
    const arrivedMs = this.#clock.monotonicMs();
    const renewing: LeaseDeadline[] = [];
    for (const id of ids) {
      const lease = deadlines.get(id);
      if (lease === undefined) continue;
      lease.renewals++;
      renewing.push(lease);
    }
    try {
      await this.#group.confirmState(); // F7: confirmed after arrival, one round for all that came
    } finally {
      for (const lease of renewing) lease.renewals--;
    }
    term.check();
    const nowMs = this.#clock.monotonicMs();
    return packNumbers(...ids.flatMap((id) => this.#renew(deadlines, deadlines.get(id), arrivedMs, nowMs)));
  }

  #renew(deadlines: Deadlines, lease: LeaseDeadline | undefined, arrivedMs: number, nowMs: number): number[] {
    if (lease === undefined) return [GONE, 0];
    // F7: no renewal once the end is in the log, applied or not; F5: and not "gone" before it is.
    if (lease.ending) return [UNDECIDED, 0];
    // The confirmation is only as young as its beginning. If this node stood still since then, another
    // leader may have let the lease end meanwhile: no sooner, though, than a full TTL after it.
    if ((nowMs - arrivedMs) * 2 > lease.ttlMs) return [UNDECIDED, 0];
    deadlines.renew(lease, nowMs); // F7: the full TTL counts from the acknowledgement
    return [lease.ttlMs / 1000, lease.renewed];
  }

  /** Nothing is lost if this message is: then they last for their TTL. */
  #abandon(body: Uint8Array): Uint8Array {
    const { deadlines, expiry } = this.#leading.get();
    for (const { id, renewal, graceMs, run } of decodeAbandoned(body)) {
      const lease = deadlines.get(id);
      // One that was renewed since, or is about to be, has a holder who came another way.
      if (lease === undefined || lease.renewed !== renewal || lease.renewals > 0) continue;
      // Nor does it take anything from who renewed it before, maybe another holder: he was promised a full TTL.
      const isOnlyHolder = run === undefined || renewal - run.count === lease.grantedAt;
      deadlines.shorten(lease, isOnlyHolder ? graceMs : Math.max(graceMs, lease.ttlMs - run.ms));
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
    const figures: number[] = [];
    for (const id of ids) {
      const lease = deadlines.get(id);
      invariant(
        (lease === undefined) === (this.#group.store.lease(id) === undefined),
        `lease ${id.toString(16)}: the leader's clock and the applied state disagree`,
      );
      if (lease === undefined) figures.push(-1, 0);
      // F5: a lease that is being ended has no time left, but is not gone.
      else figures.push(lease.ending ? 0 : Math.max(0, lease.deadlineMs - nowMs) / 1000, lease.ttlMs / 1000);
    }
    return packNumbers(...figures);
  }

  // ---- other partitions, which hold keys with leases of this home (F1 and F9) ----

  /** Per lease: its incarnation, with which the partition is registered; GONE; or UNDECIDED, while it is ending. */
  async #register(body: Uint8Array): Promise<Uint8Array> {
    const { term, deadlines } = this.#leading.get();
    const { store } = this.#group;
    const { partition, ids } = decodePartitionIds(body);
    const isOpen = ({ id, revoking }: LeaseRecord): boolean => !revoking && deadlines.get(id)?.ending !== true;
    const lives = ids.map((id) => store.lease(id)).filter((lease) => lease !== undefined);
    const fresh = lives.filter((lease) => isOpen(lease) && !lease.partitions.includes(partition));
    const steps: Promise<unknown>[] = [];
    // A commit in this term confirms the leadership as well: only who needs no entry has to ask a quorum.
    if (fresh.length < ids.length) steps.push(this.#group.confirmState());
    if (fresh.length > 0) steps.push(term.log(CommandKind.leaseRegister, encodeRegistration(partition, fresh)));
    await Promise.all(steps);
    term.check();
    const outcome = (lease: LeaseRecord | undefined): number => {
      if (lease === undefined) return GONE;
      // F5: not gone before it is forgotten.
      return isOpen(lease) && lease.partitions.includes(partition) ? lease.incarnation : UNDECIDED;
    };
    // F1: what is answered is what came of it when it was applied.
    return packNumbers(...ids.map((id) => outcome(store.lease(id))));
  }

  /** U7: a version above that of every revocation so far; GONE; or UNDECIDED, while the lease is ending. */
  async #reopen(body: Uint8Array): Promise<Uint8Array> {
    const { term } = this.#leading.get();
    const { id, incarnation } = decodeCheck(body);
    await term.log(CommandKind.leaseRaiseVersion, body);
    const lease = this.#group.store.lease(id);
    if (lease?.incarnation !== incarnation) return packNumbers(GONE);
    return packNumbers(lease.revoking ? UNDECIDED : versionOf(lease));
  }

  /** Per lease its incarnation, or GONE: confirmed after the question came. */
  async #incarnations(body: Uint8Array): Promise<Uint8Array> {
    const { term } = this.#leading.get();
    const ids = decodeLeaseIds(body);
    await this.#group.confirmState();
    term.check();
    return packNumbers(...ids.map((id) => this.#group.store.lease(id)?.incarnation ?? GONE));
  }
}
