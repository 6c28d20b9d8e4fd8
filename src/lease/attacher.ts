// Writes that attach keys to leases, on the node that serves them: whatever the home of a lease, the partition that
// gets the write has been made to accept it (rule F1). What is home already, or known here to be attached, costs nothing.

import { errors, type RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import type { ApplyResult, CommandKind } from '../mvcc/types.js';
import type { Router } from '../placement/types.js';
import type { Runtime } from '../runtime/ports.js';
import { HomeCalls, LeaderCalls, pauseBeforeAsking } from './calls.js';
import { ATTACHED, GONE } from './wire.js';

/** Keys of a group that may be attached to leases. */
interface Attachment {
  readonly group: GroupHandle;
  readonly leases: readonly bigint[];
}

/** What a write came to; `error`: it was refused, and has changed nothing. */
interface Attempted {
  readonly error: RpcError | undefined;
}

export class Attacher {
  readonly #router: Router;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #calls = new Map<GroupHandle, HomeCalls>();

  constructor(router: Router, runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#router = router;
    this.#runtime = runtime;
  }

  /**
   * As GroupHandle.propose, for every command that may attach keys of `group` to `leases`, whatever their home. It
   * fails with leaseNotFound only when one of them is gone.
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

  /** The same for what is written to several groups, each with leases of its own. `write` may be called again. */
  readonly attempt = async <T extends Attempted>(
    wanted: readonly Attachment[],
    timeoutMs: number,
    write: (timeoutMs: number) => Promise<T>,
  ): Promise<T> => {
    if (wanted.every(({ leases }) => leases.length === 0)) return write(timeoutMs);
    const giveUpMs = this.#nowMs() + timeoutMs;
    for (;;) {
      // A lease that is gone may stand in a branch that is not taken: apply decides.
      const attached = await Promise.all(wanted.map((one) => this.#attach(one, giveUpMs)));
      const result = await write(Math.max(1, giveUpMs - this.#nowMs()));
      if (attached.includes(false) || !errors.leaseNotFound.is(result.error)) return result;
      // F5: refused because it is ending, here or at its home. It is not "not found" before the home has forgotten it.
      const atHome = wanted.flatMap(({ group, leases }) => leases.map((id) => this.#isGoneAtHome(group, id)));
      if ((await Promise.all(atHome)).includes(true)) return result;
      await pauseBeforeAsking(this.#runtime, giveUpMs);
    }
  };

  async #isGoneAtHome(group: GroupHandle, id: bigint): Promise<boolean> {
    if (this.#router.forLease(id) !== group) return false;
    return (group.isHere ? group.store.lease(id) : await group.reader.lease(id))?.incarnation === undefined;
  }

  /** Resolves when the group accepts keys with these leases; false: some of them do not exist. */
  async #attach({ group, leases }: Attachment, giveUpMs: number): Promise<boolean> {
    const found = await Promise.all(leases.map((id) => this.#attachOne(group, id, giveUpMs)));
    return !found.includes(false);
  }

  async #attachOne(group: GroupHandle, id: bigint, giveUpMs: number): Promise<boolean> {
    const home = this.#router.forLease(id);
    // The stub may be about to be cut: the write is checked when it is applied.
    while (home !== group && (!group.isHere || !group.store.acceptsLease(id))) {
      const answer = await this.#callsOf(group).ask(home, id);
      if (answer === ATTACHED) return true;
      if (answer === GONE) return false;
      await pauseBeforeAsking(this.#runtime, giveUpMs);
    }
    return true;
  }

  #callsOf(group: GroupHandle): HomeCalls {
    let calls = this.#calls.get(group);
    if (calls === undefined) {
      const { timers } = this.#runtime;
      calls = new HomeCalls(() => new LeaderCalls(group, PeerMethod.leaseAttach, 1, timers));
      this.#calls.set(group, calls);
    }
    return calls;
  }

  #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }
}
