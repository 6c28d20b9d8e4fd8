// Authorization leases ("permits"). They guarantee that once a change of the user table is acknowledged, no member
// serves from the old table (rules U1 to U4 of docs/design/rules.md). While authentication is enabled, a member serves
// only while it holds an unexpired permit from the system group's leader.

import { Permit, PermitRequest, UsersSettled } from '../../proto/gen/users.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import type { NodeId } from '../raft/raft-types.js';
import type { Runtime, Timer } from '../runtime/ports.js';
import { Waiters } from '../runtime/sleep.js';
import { AgreedTime, SharedTime, WallReports } from './token-clocks.js';

const NOTHING = Buffer.alloc(0);

export interface PermitsOptions {
  readonly system: GroupHandle;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'> & Partial<Pick<Runtime, 'logger'>>;
  readonly electionMs: number;
}

/**
 * Duration of a permit (a member's lease to serve from its copy of the user table), in election timeouts. It is long
 * enough to outlast an election.
 */
const PERMIT_TIMEOUTS = 4;
const RENEWALS_PER_PERMIT = 4;
/** How long requests wait for an expired permit, in election timeouts. After a pause, a member must first reconnect. */
const GRACE_TIMEOUTS = 3;

export class Permits {
  readonly #options: PermitsOptions;
  readonly #durationMs: number;
  readonly #time: SharedTime;
  readonly #agreed: AgreedTime;
  readonly #granter: WhileLeading<PermitGranter>;
  /** When this member first noticed the removal of each former member, on the monotonic clock. */
  readonly #removedAtMs = new Map<NodeId, number>();
  /** When this member's permit expires, on the monotonic clock. */
  #untilMs = Number.NEGATIVE_INFINITY;
  /** The revision of the user table against which all RPCs in flight on this member have been checked. */
  #checkedRevision = 0;
  #isRenewing = false;
  #renewsAgain = false;
  #timer: Timer | undefined;
  #expiryTimer: Timer | undefined;
  #isClosed = false;
  /** The permit's state according to the log; undefined before the first permit. */
  #logged: 'valid' | 'expired' | undefined;
  /** The wait for a renewal, from when this member noticed that it has no permit. Undefined while it has one. */
  #grace: Promise<void> | 'over' | undefined;
  readonly #renewals = new Waiters();
  /** Called when the permit has expired and was not renewed within the grace period. */
  onLapse: () => void = () => {};
  /** Called when the permit is valid again. */
  onRenewal: () => void = () => {};

  constructor(options: PermitsOptions) {
    const { system, runtime, electionMs } = options;
    this.#options = options;
    this.#durationMs = electionMs * PERMIT_TIMEOUTS;
    this.#time = new SharedTime(runtime.clock);
    this.#agreed = new AgreedTime(runtime.clock, (1.5 * this.#durationMs) / RENEWALS_PER_PERMIT);
    this.#noteRemovals();
    const removedAtMs = this.#removedAtMs;
    const granter = new WhileLeading(
      system,
      (term) =>
        new PermitGranter({
          term,
          system,
          runtime,
          durationMs: this.#durationMs,
          time: this.#time,
          agreed: this.#agreed,
          removedAtMs,
        }),
    );
    this.#granter = granter;
    system.onLeadership(() => this.#onLeadership());
    system.store.users.onChange(() => granter.now?.changed());
    system.setLeaderHandler(PeerMethod.usersPermit, (body) => granter.get().grant(PermitRequest.decode(body)));
    system.setLeaderHandler(PeerMethod.usersSettled, async (body) => {
      await granter.get().settled(UsersSettled.decode(body).revision);
      return NOTHING;
    });
  }

  #noteRemovals(): void {
    const { system, runtime } = this.#options;
    for (const id of system.store.memberTable.removed) {
      if (!this.#removedAtMs.has(id)) this.#removedAtMs.set(id, runtime.clock.monotonicMs());
    }
  }

  /**
   * Checked before every response, because the process may have been paused and the expiry timer may not have fired
   * yet.
   */
  get isValid(): boolean {
    return this.#options.runtime.clock.monotonicMs() < this.#untilMs;
  }

  /** Resolves at the renewal or the end of the grace period. Undefined if the permit is valid, or that period is over. */
  renewal(): Promise<void> | undefined {
    if (this.isValid || this.#isClosed) return undefined;
    this.#grace ??= this.#beginGrace();
    return this.#grace === 'over' ? undefined : this.#grace;
  }

  /** A member that finds a leader again can finish a call, such as a wait for a lock, just before it gets its permit. */
  #onLeadership(): void {
    if (this.#grace === undefined || this.#isClosed || this.#options.system.leadership.leader === 0n) return;
    if (this.#grace === 'over') this.#grace = this.#beginGrace();
    void this.#renew();
  }

  #beginGrace(): Promise<void> {
    const { runtime, electionMs } = this.#options;
    const grace = this.#renewals.wait(runtime.timers, GRACE_TIMEOUTS * electionMs).then(() => {
      if (this.#grace !== grace || this.#isClosed) return;
      this.#grace = 'over';
      this.onLapse();
    });
    return grace;
  }

  /** The time for simple tokens. */
  get nowMs(): number {
    return this.#time.nowMs;
  }

  /** The time for JWTs. */
  get agreedWallMs(): number {
    return this.#agreed.nowMs ?? Math.max(this.#time.nowMs, this.#options.runtime.clock.wallMs());
  }

  /**
   * U3: reports that all RPCs in flight have been checked against this revision of the user table. The permit is
   * renewed periodically if authentication is `enabled`.
   */
  follow(revision: number, enabled: boolean): void {
    this.#checkedRevision = revision;
    if (!enabled) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else
      this.#timer ??= this.#options.runtime.timers.every(
        this.#durationMs / RENEWALS_PER_PERMIT,
        () => void this.#renew(),
      );
    void this.#renew();
  }

  /**
   * Resolves when no member serves from a user table older than `revision`. Rejects with RpcError; the change stays
   * applied even then.
   */
  async settle(revision: number): Promise<void> {
    // The leader may have to wait until the permit of an unreachable member expires.
    const timeoutMs = this.#durationMs + limits.requestTimeoutMs;
    await this.#options.system.callLeader(PeerMethod.usersSettled, UsersSettled.encode({ revision }), timeoutMs);
  }

  async #renew(): Promise<void> {
    if (this.#isClosed) return;
    if (this.#isRenewing) {
      this.#renewsAgain = true;
      return;
    }
    this.#noteRemovals();
    this.#isRenewing = true;
    this.#renewsAgain = false;
    const { system, self, runtime } = this.#options;
    // The permit's duration counts from before the request is sent, so it expires here no later than the leader assumes
    // (U1).
    const requestedMs = runtime.clock.monotonicMs();
    const wallMs = Math.max(1, Math.trunc(runtime.clock.wallMs()));
    const body = PermitRequest.encode({
      memberId: self,
      revision: this.#checkedRevision,
      nowMs: this.#time.nowMs,
      wallMs,
      agreedMs: this.#agreed.nowMs ?? 0,
    });
    try {
      const response = await system.callLeader(PeerMethod.usersPermit, body, this.#durationMs);
      const { granted, nowMs, wall, agreedMs } = Permit.decode(response);
      this.#time.learn(nowMs);
      this.#agreed.startFrom(agreedMs);
      if (wall !== undefined) this.#agreed.learn(wall, runtime.clock.monotonicMs() - requestedMs);
      if (granted) this.#extend(requestedMs + this.#durationMs * (1 - 2 * limits.clockRateErrorMax));
    } catch {
      // The next periodic renewal retries.
    }
    this.#isRenewing = false;
    if (this.#renewsAgain) void this.#renew();
  }

  #extend(untilMs: number): void {
    this.#untilMs = Math.max(this.#untilMs, untilMs);
    this.#awaitExpiry();
    if (!this.isValid) return;
    if (this.#logged === 'expired') this.#options.runtime.logger?.info({}, 'renewed the authorization lease');
    this.#logged = 'valid';
    if (this.#grace === undefined) return;
    this.#grace = undefined;
    this.#renewals.wake();
    this.onRenewal();
  }

  #awaitExpiry(): void {
    const { clock, timers } = this.#options.runtime;
    this.#expiryTimer?.cancel();
    // Node's timers count whole milliseconds, and can fire just before their time.
    const leftMs = Math.max(0, Math.ceil(this.#untilMs - clock.monotonicMs()));
    this.#expiryTimer = timers.after(leftMs, () => (this.isValid ? this.#awaitExpiry() : this.#lapse()));
  }

  #lapse(): void {
    const { system, runtime } = this.#options;
    if (!system.store.users.enabled) return;
    if (this.#logged === 'valid') {
      this.#logged = 'expired';
      runtime.logger?.warn({}, 'the authorization lease has expired; this member serves no users until it is renewed');
    }
    void this.renewal();
  }

  close(): void {
    this.#isClosed = true;
    this.#renewals.wake();
    this.#timer?.cancel();
    this.#expiryTimer?.cancel();
    this.#granter.close();
  }
}

interface GranterOptions {
  readonly term: LeaderTerm;
  readonly system: GroupHandle;
  readonly runtime: PermitsOptions['runtime'];
  readonly durationMs: number;
  readonly time: SharedTime;
  readonly agreed: AgreedTime;
  readonly removedAtMs: ReadonlyMap<NodeId, number>;
}

/** The leader's record of a member: the user table revision that the member reported, and when its permit expires. */
interface Holder {
  revision: number;
  untilMs: number;
}

/** Grants permits. Runs on the system group's leader, for one term. */
class PermitGranter {
  readonly #options: GranterOptions;
  readonly #holders = new Map<NodeId, Holder>();
  /** Until this time, a member may be serving without a permit from this leader. */
  #unknownUntilMs: number;
  /** Until this time, permits from earlier leaders may be valid. */
  readonly #inheritedUntilMs: number;
  #wasEnabled: boolean;
  readonly #waiters = new Waiters();
  readonly #walls: WallReports;

  constructor(options: GranterOptions) {
    const { system, term, runtime, durationMs, time } = options;
    this.#options = options;
    this.#walls = new WallReports(runtime.clock, durationMs);
    // A leader's own clock only starts the shared time. Otherwise one wrong clock would expire every token.
    if (time.nowMs === 0) time.learn(runtime.clock.wallMs());
    // An earlier leader may have granted permits right up to the start of this term, so assume that they last one full
    // duration from now (U4).
    this.#inheritedUntilMs = this.#nowMs + durationMs;
    this.#unknownUntilMs = this.#inheritedUntilMs;
    this.#wasEnabled = system.store.users.enabled;
    term.onEnd(() => this.#waiters.wake());
  }

  get #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }

  /** Called when this member applies a change of the user table. */
  changed(): void {
    const { system, durationMs } = this.#options;
    const { enabled } = system.store.users;
    if (enabled === this.#wasEnabled) return;
    this.#wasEnabled = enabled;
    // Members need no permit while authentication is disabled. A disconnected member keeps serving without one until it
    // learns of this change.
    if (enabled) this.#unknownUntilMs = Math.max(this.#unknownUntilMs, this.#nowMs + durationMs);
  }

  async grant({ memberId, revision, nowMs, wallMs, agreedMs }: PermitRequest): Promise<Uint8Array> {
    const { term, system, time, agreed, durationMs } = this.#options;
    agreed.startFrom(agreedMs);
    this.#walls.add(memberId, wallMs);
    // The member counts its permit from before it sent the request, so confirm that no newer leader existed at that
    // time (U2).
    await system.confirmLeadership();
    term.check();
    time.learn(nowMs);
    const holder = this.#holders.get(memberId) ?? { revision: 0, untilMs: Number.NEGATIVE_INFINITY };
    this.#holders.set(memberId, holder);
    // The revision can decrease, because the member may have restarted from an older state.
    holder.revision = revision;
    const granted = revision >= system.store.users.revision;
    if (granted) holder.untilMs = this.#nowMs + durationMs;
    this.#waiters.wake();
    const voters = [...system.store.memberTable.members.values()].filter((m) => !m.isLearner).map((m) => m.ID);
    const wall = this.#walls.range(voters);
    // Without `comparesClocks`, a member of 0.6.0 would judge JWTs by the shared time. [compat:peer]
    return Permit.encode({ granted, nowMs: time.nowMs, comparesClocks: true, wall, agreedMs: agreed.nowMs ?? 0 });
  }

  /**
   * Resolves when every member has either reported this `revision` of the user table or can no longer hold a valid
   * permit (U4).
   */
  async settled(revision: number): Promise<void> {
    const { term, runtime } = this.#options;
    for (;;) {
      term.check();
      const untilMs = this.#servedUntilMs(revision);
      const leftMs = untilMs - this.#nowMs;
      if (leftMs <= 0) return;
      await this.#waiters.wait(runtime.timers, leftMs);
    }
  }

  /** Returns the time until which some member may serve from a user table older than `revision`. */
  #servedUntilMs(revision: number): number {
    const { members, removed } = this.#options.system.store.memberTable;
    let untilMs = Number.NEGATIVE_INFINITY;
    for (const id of new Set([...members.keys(), ...removed, ...this.#holders.keys()])) {
      const holder = this.#holders.get(id);
      if (holder !== undefined && holder.revision >= revision) continue;
      const unknownUntilMs = removed.has(id) ? this.#removedUntilMs(id) : this.#unknownUntilMs;
      untilMs = Math.max(untilMs, unknownUntilMs, holder?.untilMs ?? Number.NEGATIVE_INFINITY);
    }
    return untilMs;
  }

  /**
   * Returns the time until which a removed member may still serve. It gets no new permit, so only one from an earlier
   * leader can be left. Two permit durations are allowed after the removal, because that leader may have applied it
   * later than this member did.
   */
  #removedUntilMs(id: NodeId): number {
    const { removedAtMs, durationMs } = this.#options;
    return Math.min(this.#inheritedUntilMs, (removedAtMs.get(id) ?? Number.POSITIVE_INFINITY) + 2 * durationMs);
  }
}
