// Scopes a leader's work for a group to one term of its leadership.
//
// Invariant: at most one term is active. It begins once its no-op entry is applied on this node, so the state includes
// everything that earlier leaders committed, and it ends before the next begins. Its proposals are appended in this
// term or not at all. Asynchronous work can outlive the term: it must check `isOver` before changing anything, and its
// outcome is unknown if one of its entries may be in the log.

import { errors, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { ApplyResult, CommandKind } from '../../mvcc/state-machine-types.js';
import type { StandbyView } from '../../mvcc/tables/standby-table.js';
import type { EntryOptions, GroupHandle, Leadership } from '../group-handle.js';

/** One term in which this node is the leader. */
export class LeaderTerm {
  readonly number: number;
  readonly #group: Pick<GroupHandle, 'propose'>;
  readonly #ending: (() => void)[] = [];
  #isOver = false;

  constructor(number: number, group: Pick<GroupHandle, 'propose'>) {
    this.number = number;
    this.#group = group;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Call after an `await`. Throws leaderChanged if the term is over; the caller may retry at the next leader. */
  check(): void {
    if (this.#isOver) throw errors.leaderChanged();
  }

  /** Registers a listener that runs synchronously when the term ends, before the next one begins. */
  onEnd(fn: () => void): void {
    this.#ending.push(fn);
  }

  /**
   * Proposes a command in this term and resolves when it is applied on this node. Rejects if the command is refused.
   * After a timeout or the end of the term, the command may still be applied.
   */
  async log(
    kind: CommandKind,
    payload: Uint8Array,
    timeoutMs: number = limits.requestTimeoutMs,
    entry?: EntryOptions,
  ): Promise<ApplyResult> {
    const result = await this.#group.propose(kind, payload, timeoutMs, this.number, entry);
    if (result.error !== undefined) throw result.error;
    return result;
  }

  /** Called only by WhileLeading. */
  end(): void {
    this.#isOver = true;
    for (const fn of this.#ending) fn();
  }
}

/** Holds state that belongs to the current leader term. `begin` creates it again for each term. */
export class WhileLeading<T> {
  readonly #group: Pick<GroupHandle, 'propose'>;
  readonly #begin: (term: LeaderTerm) => T;
  #term: LeaderTerm | undefined;
  #now: T | undefined;
  #isClosed = false;

  /** If this node is already the leader, `begin` is called before the constructor returns. */
  constructor(group: Pick<GroupHandle, 'leadership' | 'onLeadership' | 'propose'>, begin: (term: LeaderTerm) => T) {
    this.#group = group;
    this.#begin = begin;
    group.onLeadership((leadership) => this.#follow(leadership));
    this.#follow(group.leadership);
  }

  /** The current term's state; undefined while this node does not lead or has not applied the term's no-op entry. */
  get now(): T | undefined {
    return this.#now;
  }

  /**
   * Like `now`, but throws noLeader instead of returning undefined. Nothing has started then, so the caller can retry.
   */
  get(): T {
    if (this.#now === undefined) throw errors.noLeader();
    return this.#now;
  }

  /**
   * Ends the current term's work, and begins it again, whenever the cluster is promoted or demoted. Another cluster
   * serves in between, much as another leader does between two terms.
   */
  restartWithRole(standby: Pick<StandbyView, 'isReadOnly' | 'onChange'>): this {
    let { isReadOnly } = standby;
    standby.onChange(() => {
      if (standby.isReadOnly === isReadOnly) return;
      isReadOnly = standby.isReadOnly;
      const term = this.#term?.number;
      this.#end();
      if (term !== undefined) this.#follow({ ready: true, term });
    });
    return this;
  }

  /** Ends the current term at shutdown. No further term begins. */
  close(): void {
    this.#isClosed = true;
    this.#end();
  }

  #follow({ ready, term }: Pick<Leadership, 'ready' | 'term'>): void {
    if (ready && this.#term?.number === term) return;
    this.#end();
    if (!ready || this.#isClosed) return;
    invariant(this.#term === undefined, 'a leader term began while the previous one was ending');
    this.#term = new LeaderTerm(term, this.#group);
    this.#now = this.#begin(this.#term);
  }

  #end(): void {
    const term = this.#term;
    this.#term = undefined;
    this.#now = undefined;
    term?.end();
  }
}
