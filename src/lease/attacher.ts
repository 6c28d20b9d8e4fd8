// Runs writes that attach keys to leases, on the node that serves the request. A lease is stored in one partition, its
// home. Any other partition needs a stub (a local record of the lease) before it accepts such keys, so that is created
// first (rule F1). This costs nothing if the target partition is the home, or is known to have the stub.

import { errors, type RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { ApplyResult, CommandKind } from '../mvcc/state-machine-types.js';
import type { Router } from '../placement/routing/router-types.js';
import { carried } from '../rpc/call-record.js';
import type { Runtime } from '../runtime/ports.js';
import { AGAIN } from '../runtime/retry.js';
import { HomeCalls, LeaderCalls, untilDecided } from './calls.js';
import { ATTACHED, GONE } from './lease-messages.js';

/** A group, and the leases that a write may attach its keys to. */
interface Attachment {
  readonly group: GroupHandle;
  readonly leases: readonly bigint[];
}

/** The result of a write. If `error` is set, the write was rejected and changed nothing. */
interface Attempted {
  readonly error: RpcError | undefined;
}

export class Attacher {
  readonly #router: Router;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #calls = new Map<GroupHandle, HomeCalls>();
  /** For groups without a local replica: the leases that their leaders have accepted. Some may have been revoked since. */
  readonly #accepted = new Map<GroupHandle, Set<bigint>>();
  /** Counts the leases that were dropped from `#accepted` because it was full. */
  evictions = 0;

  constructor(router: Router, runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#router = router;
    this.#runtime = runtime;
  }

  /**
   * Like GroupHandle.propose, for any command that may attach keys of `group` to `leases`, whatever their home
   * partitions. Fails with leaseNotFound only if one of the leases really no longer exists.
   */
  readonly propose = (
    group: GroupHandle,
    kind: CommandKind,
    payload: Uint8Array,
    leases: readonly bigint[],
    timeoutMs: number = limits.requestTimeoutMs,
    fence = 0,
  ): Promise<ApplyResult> => {
    const propose = (leftMs: number): Promise<ApplyResult> => group.propose(kind, payload, leftMs, 0, { fence });
    if (leases.length === 0 || this.#router.groups.length === 1) return propose(timeoutMs);
    return this.attempt([{ group, leases }], timeoutMs, propose);
  };

  /**
   * Like `propose`, for a write to several groups, each with its own leases. `write` may be called more than once. Set
   * `asksAgain` if it does not fail with leaseNotFound when a remembered stub is gone.
   */
  readonly attempt = <T extends Attempted>(
    wanted: readonly Attachment[],
    timeoutMs: number,
    write: (timeoutMs: number) => Promise<T>,
    asksAgain = false,
  ): Promise<T> => {
    if (wanted.every(({ leases }) => leases.length === 0)) return write(timeoutMs);
    if (asksAgain) this.#forget(wanted);
    const deadlineMs = this.#nowMs() + timeoutMs;
    const timedWrite = carried(write);
    // A remembered stub, or one in a lagging replica, may belong to an earlier lease with the same ID. A rejection does
    // not name its lease, so it stands only if the leaders were asked about all of them.
    let mayGuess = true;
    const isGuessed = (group: GroupHandle, id: bigint): boolean =>
      mayGuess && !this.#isHome(group, id) && this.#knowsStub(group, id);
    const settle = async (result: T, wasGuess: boolean, isMissing: boolean): Promise<T | typeof AGAIN> => {
      this.#forget(wanted);
      mayGuess = false;
      if (wasGuess) return once();
      if (isMissing) return result;
      // F5: the write was rejected because a lease is being revoked. Report "not found" only once the home partition
      // has deleted the lease.
      const atHome = wanted.flatMap(({ group, leases }) => leases.map((id) => this.#isGoneAtHome(group, id)));
      return (await Promise.all(atHome)).includes(true) ? result : AGAIN;
    };
    const hasGuess = (): boolean => wanted.some(({ group, leases }) => leases.some((id) => isGuessed(group, id)));
    const once = async (): Promise<T | typeof AGAIN> => {
      const wasGuess = hasGuess();
      const attach = ({ group, leases }: Attachment): Promise<boolean>[] =>
        leases.filter((id) => !isGuessed(group, id)).map((id) => this.#attach(group, id, deadlineMs));
      // Write even if a lease is missing: it may be used only in a transaction branch that is not taken, so the state
      // machine decides.
      const attached = await Promise.all(wanted.flatMap(attach));
      const result = await timedWrite(Math.max(1, deadlineMs - this.#nowMs()));
      return errors.leaseNotFound.is(result.error) ? settle(result, wasGuess, attached.includes(false)) : result;
    };
    const attachFirst = (): Promise<T> => untilDecided<T>(this.#runtime, once, deadlineMs);
    const isReady = ({ group, leases }: Attachment): boolean =>
      leases.every((id) => this.#knowsStub(group, id) || this.#isHome(group, id));
    if (!wanted.every(isReady)) return attachFirst();
    const wasGuess = hasGuess();
    return write(timeoutMs).then((result) => {
      if (!errors.leaseNotFound.is(result.error)) return result;
      return settle(result, wasGuess, false).then((settled) => (settled === AGAIN ? attachFirst() : settled));
    });
  };

  #isHome(group: GroupHandle, id: bigint): boolean {
    return this.#router.forLease(id) === group;
  }

  /** The stub may be gone by now. That is safe: the write is checked again when it is applied. */
  #knowsStub(group: GroupHandle, id: bigint): boolean {
    return group.isHere ? group.store.acceptsLease(id) : this.#accepted.get(group)?.has(id) === true;
  }

  #forget(wanted: readonly Attachment[]): void {
    for (const { group, leases } of wanted) for (const id of leases) this.#accepted.get(group)?.delete(id);
  }

  #remember(group: GroupHandle, id: bigint): void {
    const accepted = this.#accepted.getOrInsertComputed(group, () => new Set<bigint>());
    if (accepted.size * this.#accepted.size >= limits.acceptedLeasesMax) {
      this.evictions += accepted.size;
      accepted.clear();
    }
    accepted.add(id);
  }

  async #isGoneAtHome(group: GroupHandle, id: bigint): Promise<boolean> {
    if (!this.#isHome(group, id)) return false;
    if (group.isHere) return group.store.lease(id) === undefined && !group.store.routing.refusesLease(id);
    const { grantIndex, isElsewhere } = await group.reader.lease(id);
    return grantIndex === undefined && isElsewhere !== true;
  }

  /** Resolves when the group accepts keys with this lease, or to false if it does not exist. */
  #attach(group: GroupHandle, id: bigint, deadlineMs: number): Promise<boolean> {
    const once = async () => {
      if (this.#isHome(group, id)) return true;
      const status = await this.#callsOf(group).ask(this.#router.forLease(id), id);
      if (status === ATTACHED && !group.isHere) this.#remember(group, id);
      return status === ATTACHED || status === GONE ? status === ATTACHED : AGAIN;
    };
    return untilDecided(this.#runtime, once, deadlineMs);
  }

  #callsOf(group: GroupHandle): HomeCalls {
    const create = (): LeaderCalls => new LeaderCalls(group, PeerMethod.leaseAttach, 1, this.#runtime.timers);
    return this.#calls.getOrInsertComputed(group, () => new HomeCalls(create));
  }

  #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }
}
