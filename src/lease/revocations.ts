// Ends leases that other partitions hold keys with, at their home's leader (rule F3): the leader of every registered
// partition cuts the lease off; when all have, the lease is forgotten. What is left to do stands in the home's state,
// so that another leader goes on with it.
//
// Where several partitions hold keys, all go in one revision, as in etcd: a transaction over these partitions ends the lease.
// If that can not be had soon, each partition goes ahead by itself: what one of them lacks must not keep locks in the others.

import { limits } from '../limits.js';
import type { LeaderTerm } from '../multiraft/leadership/leader-term.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import { encodeLives } from '../mvcc/format/command.js';
import { CommandKind, type LeaseLife, type LeaseRecord } from '../mvcc/types.js';
import type { Runtime } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import type { Transactions } from '../txn/coordinator.js';
import { Batches } from './calls.js';

export interface RevocationsOptions {
  readonly home: GroupHandle;
  /** The group of that ID, which may hold keys with leases of this home. */
  readonly partition: (id: number) => GroupHandle;
  readonly runtime: Pick<Runtime, 'timers' | 'logger'>;
  readonly transactions: Pick<Transactions, 'endLeases'>;
}

/** A lease on its way to be forgotten. */
interface Ending {
  /** F6: what is heard about another life of the same ID is nothing to this one. */
  readonly incarnation: number;
  /** Registered partitions that have not acknowledged its cut. */
  readonly left: Set<number>;
  /** Invariant: while false, no key of the home hangs on it, and none ever will. */
  readonly mayHaveKeys: boolean;
}

const FIRST_PAUSE_MS = 50;

/** In one term of the home's leadership. */
export class Revocations {
  readonly #options: RevocationsOptions;
  readonly #term: LeaderTerm;
  readonly #ending = new Map<bigint, Ending>();
  /** By partition: one that has no leader delays its own leases only. */
  readonly #cuts = new Map<number, Batches<LeaseLife>>();
  /** Of leases that may have keys at home: they wait for a revision, and for a transaction that the home is prepared for. */
  readonly #forgets: Batches<LeaseLife>;
  readonly #drops: Batches<LeaseLife>;
  /** Those of this turn that have keys in several partitions. */
  #spread: LeaseRecord[] = [];

  constructor(term: LeaderTerm, options: RevocationsOptions) {
    this.#term = term;
    this.#options = options;
    this.#forgets = this.#logged(CommandKind.leaseForget);
    this.#drops = this.#logged(CommandKind.leaseDrop);
    for (const lease of options.home.store.leases()) if (lease.revoking) this.add(lease);
  }

  /** `revoking` is applied for this lease: the set of its partitions grows no more. */
  add(lease: LeaseRecord): void {
    const { id, incarnation, partitions } = lease;
    if (this.#ending.has(id)) return;
    const mayHaveKeys = this.#mayHaveKeys(id);
    this.#ending.set(id, { incarnation, left: new Set(partitions), mayHaveKeys });
    const isSpread = partitions.length > (mayHaveKeys ? 0 : 1);
    if (!isSpread) return this.#endApart(lease);
    // All of this turn go together.
    if (this.#spread.push(lease) === 1) this.#options.runtime.timers.defer(() => this.#endSpread());
  }

  /** It is forgotten. */
  ended(id: bigint): void {
    this.#ending.delete(id);
  }

  /**
   * F4: once it is revoking nothing new is attached to it, but a transaction that the home is prepared for may have been
   * evaluated before.
   */
  #mayHaveKeys(id: bigint): boolean {
    const { store } = this.#options.home;
    return store.leaseKeys(id).length > 0 || store.txns.prepared !== undefined;
  }

  #endSpread(): void {
    while (this.#spread.length > 0 && !this.#term.isOver) {
      const leases = this.#spread.splice(0, limits.leaseCallsPerMessageMax);
      this.#endTogether(leases).catch((error: unknown) => {
        if (this.#term.isOver) return;
        const { home, runtime } = this.#options;
        runtime.logger.warn({ err: error, group: home.id, leases: leases.length }, 'lease: partitions end it apart');
        // It may have happened, or may still happen: what is done twice does no harm.
        for (const lease of leases) this.#endApart(lease);
      });
    }
  }

  async #endTogether(leases: readonly LeaseRecord[]): Promise<void> {
    const { home, partition, transactions } = this.#options;
    const others = [...new Set(leases.flatMap(({ partitions }) => partitions))].map(partition);
    const lives = encodeLives(leases);
    // F2; and no partition is kept waiting for one that has no leader.
    const settled = others.map((group) => group.callLeader(PeerMethod.leaseSettle, lives, limits.leaseSettleTimeoutMs));
    await Promise.all(settled);
    await transactions.endLeases(
      [home, ...others].sort((a, b) => a.id - b.id),
      lives,
    );
  }

  #endApart({ id, incarnation, partitions }: LeaseRecord): void {
    if (partitions.length === 0) this.#forget({ id, incarnation });
    for (const partition of partitions) this.#cutsIn(partition).add({ id, incarnation });
  }

  #forget(life: LeaseLife): void {
    const ending = this.#endingOf(life);
    if (ending !== undefined) (ending.mayHaveKeys ? this.#forgets : this.#drops).add(life);
  }

  #endingOf({ id, incarnation }: LeaseLife): Ending | undefined {
    const ending = this.#ending.get(id);
    return ending?.incarnation === incarnation ? ending : undefined;
  }

  #cutsIn(partition: number): Batches<LeaseLife> {
    let cuts = this.#cuts.get(partition);
    if (cuts === undefined) {
      const group = this.#options.partition(partition);
      cuts = this.#untilTaken(
        (lives) => group.callLeader(PeerMethod.leaseCut, encodeLives(lives)),
        (lives) => this.#acknowledged(partition, lives),
      );
      this.#cuts.set(partition, cuts);
    }
    return cuts;
  }

  #acknowledged(partition: number, lives: readonly LeaseLife[]): void {
    for (const life of lives) {
      const left = this.#endingOf(life)?.left;
      left?.delete(partition);
      // F3: forgotten after all acknowledgements.
      if (left?.size === 0) this.#forget(life);
    }
  }

  #logged(kind: CommandKind): Batches<LeaseLife> {
    return this.#untilTaken(
      (lives) => this.#term.log(kind, encodeLives(lives)),
      () => {},
    );
  }

  /** One batch at a time, each again and again until it is taken; some of it may have been taken before. */
  #untilTaken(
    send: (lives: readonly LeaseLife[]) => Promise<unknown>,
    taken: (lives: readonly LeaseLife[]) => void,
  ): Batches<LeaseLife> {
    const { home, runtime } = this.#options;
    return new Batches(runtime.timers, 1, async (lives) => {
      for (
        let pauseMs = FIRST_PAUSE_MS;
        !this.#term.isOver;
        pauseMs = Math.min(pauseMs * 2, limits.leaseRetryPauseMsMax)
      ) {
        try {
          await send(lives);
          break;
        } catch (error) {
          if (this.#term.isOver) return;
          runtime.logger.warn({ err: error, group: home.id, leases: lives.length }, 'lease: ending is retried');
          await sleep(runtime.timers, pauseMs);
        }
      }
      if (!this.#term.isOver) taken(lives);
    });
  }
}
