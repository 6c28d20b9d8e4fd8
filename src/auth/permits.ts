// Why nothing is answered by old users once a change of them is acknowledged, on whichever member (rules U1 to U4 of
// docs/design/rules.md). While users count, a member serves by a permit of the system group's leader, which ends by itself.

import { Permit, PermitRequest, UsersSettled } from '../../proto/gen/users.js';
import { limits } from '../limits.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import type { NodeId } from '../raft/types.js';
import type { Runtime, Timer } from '../runtime/ports.js';

const NOTHING = Buffer.alloc(0);

export interface PermitsOptions {
  readonly system: GroupHandle;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly electionMs: number;
}

/** Election timeouts for which a permit lasts: longer than it takes to find a new leader. */
const PERMIT_TIMEOUTS = 4;
const RENEWALS_PER_PERMIT = 4;

/** The time by which tokens are made: the leader's time of day, which never goes back where one member has told another. */
class SharedTime {
  readonly #clock: Runtime['clock'];
  #aheadMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Runtime['clock']) {
    this.#clock = clock;
  }

  /** 0: nobody has told it. */
  get nowMs(): number {
    return Math.max(0, Math.trunc(this.#clock.monotonicMs() + this.#aheadMs));
  }

  learn(nowMs: number): void {
    this.#aheadMs = Math.max(this.#aheadMs, nowMs - this.#clock.monotonicMs());
  }
}

export class Permits {
  readonly #options: PermitsOptions;
  readonly #lastsMs: number;
  readonly #time: SharedTime;
  readonly #office: WhileLeading<PermitOffice>;
  /** When this member first noticed each removal. */
  readonly #removedAtMs = new Map<NodeId, number>();
  /** By the monotonic clock. */
  #untilMs = Number.NEGATIVE_INFINITY;
  /** Of the users by which all is checked that is open here. */
  #followed = 0;
  #isAsking = false;
  #asksAgain = false;
  #timer: Timer | undefined;
  #lapse: Timer | undefined;
  #isClosed = false;
  /** The permit has ended. */
  onLapse: () => void = () => {};

  constructor(options: PermitsOptions) {
    const { system, runtime, electionMs } = options;
    this.#options = options;
    this.#lastsMs = electionMs * PERMIT_TIMEOUTS;
    this.#time = new SharedTime(runtime.clock);
    this.#noteRemovals();
    const removedAtMs = this.#removedAtMs;
    const office = new WhileLeading(
      system,
      (term) => new PermitOffice({ term, system, runtime, lastsMs: this.#lastsMs, time: this.#time, removedAtMs }),
    );
    this.#office = office;
    system.store.users.onChange(() => office.now?.changed());
    system.setLeaderHandler(PeerMethod.usersPermit, (body) => office.get().grant(PermitRequest.decode(body)));
    system.setLeaderHandler(PeerMethod.usersSettled, async (body) => {
      await office.get().settled(UsersSettled.decode(body).revision);
      return NOTHING;
    });
  }

  #noteRemovals(): void {
    const { system, runtime } = this.#options;
    for (const id of system.store.memberTable.removed) {
      if (!this.#removedAtMs.has(id)) this.#removedAtMs.set(id, runtime.clock.monotonicMs());
    }
  }

  /** Asked before every answer: a process may have stood still since its timers last ran. */
  get isValid(): boolean {
    return this.#options.runtime.clock.monotonicMs() < this.#untilMs;
  }

  get nowMs(): number {
    return this.#time.nowMs;
  }

  /** U3: everything that is open here is checked by the users of this revision. `enabled`: permits are needed from now on. */
  follow(revision: number, enabled: boolean): void {
    this.#followed = revision;
    if (!enabled) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else
      this.#timer ??= this.#options.runtime.timers.every(this.#lastsMs / RENEWALS_PER_PERMIT, () => void this.#ask());
    void this.#ask();
  }

  /** Resolves when no member answers by older users any more. Rejects with RpcError: the change holds all the same. */
  async settle(revision: number): Promise<void> {
    // It may have to wait for the permit of a member that is gone.
    const timeoutMs = this.#lastsMs + limits.requestTimeoutMs;
    await this.#options.system.callLeader(PeerMethod.usersSettled, UsersSettled.encode({ revision }), timeoutMs);
  }

  async #ask(): Promise<void> {
    if (this.#isClosed) return;
    if (this.#isAsking) {
      this.#asksAgain = true;
      return;
    }
    this.#noteRemovals();
    this.#isAsking = true;
    this.#asksAgain = false;
    const { system, self, runtime } = this.#options;
    // U1: from before it is asked for.
    const askedMs = runtime.clock.monotonicMs();
    const body = PermitRequest.encode({ memberId: self, revision: this.#followed, nowMs: this.#time.nowMs });
    try {
      const answer = await system.callLeader(PeerMethod.usersPermit, body, this.#lastsMs);
      const { granted, nowMs } = Permit.decode(answer);
      this.#time.learn(nowMs);
      if (granted) this.#extend(askedMs + this.#lastsMs * (1 - 2 * limits.clockRateErrorMax));
    } catch {
      // It is asked for again with the next tick.
    }
    this.#isAsking = false;
    if (this.#asksAgain) void this.#ask();
  }

  #extend(untilMs: number): void {
    const { clock, timers } = this.#options.runtime;
    this.#untilMs = Math.max(this.#untilMs, untilMs);
    this.#lapse?.cancel();
    this.#lapse = timers.after(Math.max(0, this.#untilMs - clock.monotonicMs()), () => this.onLapse());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#lapse?.cancel();
    this.#office.close();
  }
}

interface OfficeOptions {
  readonly term: LeaderTerm;
  readonly system: GroupHandle;
  readonly runtime: PermitsOptions['runtime'];
  readonly lastsMs: number;
  readonly time: SharedTime;
  readonly removedAtMs: ReadonlyMap<NodeId, number>;
}

/** What a member has told this leader, and what it was given. */
interface Holder {
  revision: number;
  untilMs: number;
}

/** At the leader of the system group, for one term. */
class PermitOffice {
  readonly #options: OfficeOptions;
  readonly #holders = new Map<NodeId, Holder>();
  /** Until then any member may serve that this leader knows nothing of. */
  #unknownUntilMs: number;
  /** Until then permits of earlier leaders may be valid. */
  readonly #inheritedUntilMs: number;
  #wasEnabled: boolean;
  readonly #waiting = new Set<() => void>();

  constructor(options: OfficeOptions) {
    const { system, term, runtime, lastsMs, time } = options;
    this.#options = options;
    time.learn(runtime.clock.wallMs());
    // U4: an earlier leader may have given permits until this one was confirmed.
    this.#inheritedUntilMs = this.#nowMs + lastsMs;
    this.#unknownUntilMs = this.#inheritedUntilMs;
    this.#wasEnabled = system.store.users.enabled;
    term.onEnd(() => this.#wake());
  }

  get #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }

  /** Users, here. */
  changed(): void {
    const { system, lastsMs } = this.#options;
    const { enabled } = system.store.users;
    if (enabled === this.#wasEnabled) return;
    this.#wasEnabled = enabled;
    // Nobody needs a permit while users do not count. One that is cut off goes on so until it hears of this.
    if (enabled) this.#unknownUntilMs = Math.max(this.#unknownUntilMs, this.#nowMs + lastsMs);
  }

  async grant({ memberId, revision, nowMs }: PermitRequest): Promise<Uint8Array> {
    const { term, system, time, lastsMs } = this.#options;
    // U2: the permit counts from before the question, so a successor must not have been there by then.
    await system.confirmLeadership();
    term.check();
    time.learn(nowMs);
    const holder = this.#holders.get(memberId) ?? { revision: 0, untilMs: Number.NEGATIVE_INFINITY };
    this.#holders.set(memberId, holder);
    // It may have started anew, from an older state.
    holder.revision = revision;
    const granted = revision >= system.store.users.revision;
    if (granted) holder.untilMs = this.#nowMs + lastsMs;
    this.#wake();
    return Permit.encode({ granted, nowMs: time.nowMs });
  }

  /** U4. */
  async settled(revision: number): Promise<void> {
    const { term, runtime } = this.#options;
    for (;;) {
      term.check();
      const untilMs = this.#servedUntilMs(revision);
      const leftMs = untilMs - this.#nowMs;
      if (leftMs <= 0) return;
      await new Promise<void>((resolve) => {
        const done = (): void => {
          timer.cancel();
          this.#waiting.delete(done);
          resolve();
        };
        const timer = runtime.timers.after(leftMs, done);
        this.#waiting.add(done);
      });
    }
  }

  /** Until then somebody may answer by users older than `revision`. */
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
   * A removed member gets no new permit, so only one from an earlier leader can be left. The second period covers a leader that applied
   * the removal later than this member did.
   */
  #removedUntilMs(id: NodeId): number {
    const { removedAtMs, lastsMs } = this.#options;
    return Math.min(this.#inheritedUntilMs, (removedAtMs.get(id) ?? Number.POSITIVE_INFINITY) + 2 * lastsMs);
  }

  #wake(): void {
    for (const done of [...this.#waiting]) done();
  }
}
