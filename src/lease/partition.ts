// How a partition's leader handles leases that are stored in another partition, their home. Before keys can be attached
// to such a lease, the partition registers with the home and then logs a stub, its own record of the lease (rule F1). A
// "cut" entry deletes the stub and its keys, and cancels any registration in progress (F2, F3).

import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { Jobs } from '../multiraft/jobs.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { packNumbers, unpackNumbers } from '../multiraft/transport/wire.js';
import { encodeCheck } from '../mvcc/apply/authorization.js';
import { decodeLeaseIds, decodeLeaseLives, encodeLeaseIds, encodeLeaseLives } from '../mvcc/format/command.js';
import { CommandKind, type LeaseLife } from '../mvcc/state-machine-types.js';
import type { Router } from '../placement/routing/router-types.js';
import type { Runtime } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import { byHome, HomeCalls, LeaderCalls } from './calls.js';
import { ATTACHED, encodePartitionIds, GONE, UNDECIDED } from './lease-messages.js';
import { logWithOwnRevisions } from './own-revisions.js';

/** A registration in progress. */
interface Registering {
  /** Set when the lease is being revoked. The home's response must then be ignored. */
  cancelled: boolean;
  /** The stub's proposal, once made. When it settles, the stub is either in the log or never will be. */
  stub: Promise<unknown> | undefined;
}

interface Attempt {
  readonly state: Registering;
  readonly outcome: Promise<number>;
}

/**
 * The registrations with leases' home partitions that are in progress in one leader term. They end with the term (F2).
 */
interface Attempts {
  readonly term: LeaderTerm;
  readonly byLease: Map<bigint, Attempt>;
}

const NOTHING = Buffer.alloc(0);
const REOPEN_PAUSE_MS = 50;

export class LeasePartition {
  readonly #group: GroupHandle;
  readonly #router: Router;
  readonly #runtime: Pick<Runtime, 'timers'>;
  readonly #homes: HomeCalls;
  readonly #leading: WhileLeading<Attempts>;
  #stubCursor: Iterator<LeaseLife> | undefined;

  constructor(group: GroupHandle, router: Router, runtime: Pick<Runtime, 'timers'>, jobs: Jobs) {
    const { timers } = runtime;
    this.#group = group;
    this.#router = router;
    this.#runtime = runtime;
    const encode = (ids: readonly bigint[]) => encodePartitionIds(group.id, ids);
    this.#homes = new HomeCalls((home) => new LeaderCalls(home, PeerMethod.leaseRegister, 1, timers, encode));
    this.#leading = new WhileLeading(group, (term) => ({ term, byLease: new Map() })).restartWithRole(
      group.store.standby,
    );
    group.setLeaderHandler(PeerMethod.leaseAttach, (body) => this.#attach(body));
    group.setLeaderHandler(PeerMethod.leaseCut, async (body) => {
      await this.#cut(this.#leading.get(), decodeLeaseLives(body));
      return NOTHING;
    });
    group.setLeaderHandler(PeerMethod.leaseSettle, async (body) => {
      const lives = decodeLeaseLives(body);
      await this.#settle(this.#leading.get(), lives);
      return packNumbers(...lives.map(({ id }) => group.store.leaseKeyCount(id)));
    });
    jobs.periodic({
      name: 'lease-stub-check',
      groups: [group],
      intervalMs: limits.leaseStubCheckIntervalMs,
      due: () => this.#leading.now,
      run: (_, attempts) => this.#checkStubs(attempts),
    });
    // A standby that lagged has keys of leases that had ended before it could copy them. The job repeats what fails here.
    group.store.standby.onChange(() => void this.#checkAllStubs().catch(() => {}));
  }

  close(): void {
    this.#leading.close();
  }

  // ---- attaching ----

  /**
   * Makes this partition accept keys for leases that are stored elsewhere. Returns per lease ATTACHED once its stub
   * (the local record of the lease) is applied, GONE, or UNDECIDED if the caller should retry.
   */
  async #attach(body: Uint8Array): Promise<Uint8Array> {
    const attempts = this.#leading.get();
    return packNumbers(...(await Promise.all(decodeLeaseIds(body).map((id) => this.#attachOne(attempts, id)))));
  }

  /** With `hasWaited`, any registration in progress has started after the request. */
  #attachOne(attempts: Attempts, id: bigint, hasWaited = false): Promise<number> {
    const { term, byLease } = attempts;
    const { store } = this.#group;
    if (store.acceptsLease(id)) return Promise.resolve(ATTACHED);
    // F10: the sender has an older routing table, in which this partition is not the home.
    if (this.#router.forLease(id) === this.#group) return Promise.resolve(UNDECIDED);
    const inFlight = byLease.get(id);
    // An earlier registration may have found no lease just before the grant that this request follows.
    const confirm = (status: number) => (status === GONE ? this.#attachOne(attempts, id, true) : status);
    if (inFlight !== undefined) return hasWaited ? inFlight.outcome : inFlight.outcome.then(confirm);
    if (store.leaseStubCount + byLease.size >= limits.leaseStubsMax) return Promise.reject(errors.tooManyRequests());
    const state: Registering = { cancelled: false, stub: undefined };
    const closed = store.leaseStub(id);
    const work =
      closed === undefined ? this.#register(term, id, state) : this.#reopen(term, { id, grantIndex: closed });
    const outcome = work.finally(() => byLease.delete(id));
    byLease.set(id, { state, outcome });
    return outcome;
  }

  async #register(term: LeaderTerm, id: bigint, state: Registering): Promise<number> {
    // First register with the partition that stores the lease, so that a revocation will find this partition (F1). It
    // responds once it has committed and applied the registration.
    const grantIndex = await this.#homes.ask(this.#router.forLease(id), id);
    if (grantIndex === GONE || grantIndex === UNDECIDED) return grantIndex;
    // A request to remove the lease from this partition (a cut) may have arrived meanwhile and be in the log already.
    // Appending the stub after it would revive a revoked lease (F2).
    if (state.cancelled || term.isOver) return UNDECIDED;
    state.stub = term.log(CommandKind.leaseStub, encodeLeaseLives([{ id, grantIndex }]));
    await state.stub;
    // The lease's revocation may already have removed the stub again. The caller then retries.
    return this.#group.store.leaseStub(id) === grantIndex ? ATTACHED : UNDECIDED;
  }

  /**
   * Makes a stub accept new keys again. A revocation closed it to new keys for its permission check, but may have
   * failed since. A revocation that is still in progress must then check this partition again (U7).
   */
  async #reopen(term: LeaderTerm, life: LeaseLife): Promise<number> {
    const { store } = this.#group;
    // Without the pause, a steady flow of puts could keep a revocation from ever succeeding.
    await sleep(this.#runtime.timers, REOPEN_PAUSE_MS);
    if (store.leaseStub(life.id) !== life.grantIndex) return UNDECIDED;
    const body = encodeCheck({ ...life, version: 0, permitted: [] });
    const response = await this.#router.forLease(life.id).callLeader(PeerMethod.leaseReopen, body);
    const [version = UNDECIDED] = unpackNumbers(response, 1);
    if (version === UNDECIDED || term.isOver) return UNDECIDED;
    // GONE: the lease no longer exists in its home partition, so delete its stub and keys here (F9). The next attempt
    // finds out whether the ID was granted again.
    if (version === GONE) await term.log(CommandKind.leaseCut, encodeLeaseLives([life]));
    else await term.log(CommandKind.leaseReopenStub, encodeCheck({ ...life, version, permitted: [] }));
    return store.acceptsLease(life.id) ? ATTACHED : UNDECIDED;
  }

  // ---- removing stubs ----

  /**
   * F2: cancels pending registrations, and resolves once no stub of these leases can still be appended. Later attempts
   * find that the lease is being revoked.
   */
  async #settle({ term, byLease }: Attempts, lives: readonly LeaseLife[]): Promise<void> {
    const stubs: Promise<unknown>[] = [];
    for (const { id } of lives) {
      const state = byLease.get(id)?.state;
      if (state === undefined) continue;
      state.cancelled = true;
      if (state.stub !== undefined) stubs.push(state.stub);
    }
    // A proposed stub entry may be delayed and land after the entry that deletes the stub (the cut), so wait until each
    // proposal is in the log or has failed for good.
    await Promise.allSettled(stubs);
    term.check();
  }

  /**
   * Logs leaseCut entries, which delete the leases' stubs and keys in this partition, and resolves once they are applied
   * in this term. No pending stub entry can follow them.
   */
  async #cut(attempts: Attempts, lives: readonly LeaseLife[]): Promise<void> {
    await this.#settle(attempts, lives);
    // Log the deletion even if there is no stub, because one may be in the log but not yet applied (F3).
    for (const part of this.#inParts(lives))
      await logWithOwnRevisions(this.#group, attempts.term, CommandKind.leaseCut, part);
  }

  /**
   * Divides leases into parts of at most `leaseCutKeysMax` keys, or of one lease. The home paces its requests, but cannot
   * count the keys of a partition that is unreachable, and sends all that has accumulated when it returns.
   */
  *#inParts(lives: readonly LeaseLife[]): Generator<LeaseLife[]> {
    let part: LeaseLife[] = [];
    let keys = 0;
    for (const life of lives) {
      const count = this.#group.store.leaseKeyCount(life.id);
      if (keys > 0 && keys + count > limits.leaseCutKeysMax) {
        yield part;
        [part, keys] = [[], 0];
      }
      part.push(life);
      keys += count;
    }
    yield part;
  }

  // ---- F9: periodic cleanup of stubs whose lease was deleted without this partition being notified ----

  async #checkStubs(attempts: Attempts): Promise<void> {
    const stubs = byHome(this.#router, this.#nextStubs());
    const checks = [...stubs].map(([home, lives]) => this.#checkHome(attempts, home, lives));
    for (const outcome of await Promise.allSettled(checks)) if (outcome.status === 'rejected') throw outcome.reason;
  }

  async #checkAllStubs(): Promise<void> {
    const attempts = this.#leading.now;
    if (attempts === undefined || this.#group.store.standby.isReadOnly) return;
    this.#stubCursor = undefined;
    do await this.#checkStubs(attempts);
    while (this.#stubCursor !== undefined && !attempts.term.isOver);
  }

  /** The next stubs to check, at most one message's worth. Successive calls cycle through all stubs. */
  #nextStubs(): LeaseLife[] {
    const part: LeaseLife[] = [];
    while (part.length < limits.leaseCallsPerMessageMax) {
      this.#stubCursor ??= this.#group.store.leaseStubs()[Symbol.iterator]();
      const next = this.#stubCursor.next();
      if (next.done === true) {
        this.#stubCursor = undefined;
        break;
      }
      part.push(next.value);
    }
    return part;
  }

  async #checkHome(attempts: Attempts, home: GroupHandle, lives: readonly LeaseLife[]): Promise<void> {
    const body = await home.callLeader(PeerMethod.leaseIncarnation, encodeLeaseIds(lives.map(({ id }) => id)));
    const now = unpackNumbers(body, lives.length);
    const gone = lives.filter(({ grantIndex }, i) => now[i] !== grantIndex && now[i] !== UNDECIDED);
    if (gone.length > 0 && !attempts.term.isOver) await this.#cut(attempts, gone);
    // A revocation that was denied or abandoned leaves stubs that refuse new keys, so reopen them (U7).
    const { store } = this.#group;
    const closed = lives.filter(({ id }) => store.leaseStub(id) !== undefined && !store.acceptsLease(id));
    await Promise.all(closed.map(({ id }) => this.#attachOne(attempts, id)));
  }
}
