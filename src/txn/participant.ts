// A partition's leader as participant of transactions over several (E4, E7 to E9 of docs/design/rules.md).

import {
  TxnFrozen,
  TxnMoving,
  TxnName,
  TxnOutcome,
  TxnPrepare,
  TxnPrepared,
  TxnQuery,
  TxnState,
} from '../../proto/gen/txn.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { atLeader } from '../multiraft/remote/replica-view.js';
import type { RevisionAssigner } from '../multiraft/replica/revision-assigner.js';
import { type GroupHandle, type OpenWork, PeerMethod } from '../multiraft/types.js';
import { nameIn, txnId } from '../mvcc/tables/txn-table.js';
import { CommandKind } from '../mvcc/types.js';
import type { Runtime, Timer, Timers } from '../runtime/ports.js';
import { readFrozen } from './evaluation.js';
import { LeavingKeys } from './leaving-keys.js';

/** A partition's group. */
export interface TxnGroup extends GroupHandle {
  readonly assigner: Pick<RevisionAssigner, 'hold' | 'release'> | undefined;
  /** Resolves when this node's replica has applied that entry. Rejects when another node leads first. */
  whenApplied(index: number): Promise<void>;
  closingWaitsFor(work: OpenWork): void;
}

export type TxnRuntime = Pick<Runtime, 'clock' | 'timers' | 'logger'>;

/** Of a proposal that ends with its leadership: there is nothing to be done about its outcome before. */
export const UNTIL_LEADERSHIP_ENDS = Number.POSITIVE_INFINITY;

export interface ParticipantParts {
  readonly group: TxnGroup;
  readonly runtime: TxnRuntime;
  /** Its leader coordinates. */
  readonly system: Pick<GroupHandle, 'callLeader'>;
  /** How many there are. */
  readonly partitions: number;
}

const NOTHING = Buffer.alloc(0);

/** Answers the coordinator while this node leads the partition. Create it before the group starts. */
export function participateIn(parts: ParticipantParts): { close(): void } {
  const { group } = parts;
  const { txns } = group.store;
  const open = new OpenTxns(() => txns.prepared && txnId(txns.prepared.name));
  group.closingWaitsFor(open);
  const leading = new WhileLeading(group, (term) => new Participant(term, parts, open));
  group.setLeaderHandler(PeerMethod.txnPrepare, async (body) => {
    const prepare = TxnPrepare.decode(body);
    const name = nameIn(prepare);
    return TxnPrepared.encode({ name, index: await leading.get().prepare(name, prepare.waitMs) });
  });
  group.setLeaderHandler(PeerMethod.txnRead, async (body) => {
    leading.get();
    return TxnFrozen.encode(await atLeader(group, () => readFrozen(group, body)));
  });
  const leaving = new LeavingKeys(group, parts.partitions, parts.runtime.timers);
  group.setLeaderHandler(PeerMethod.txnMove, async (body) => {
    leading.get();
    return TxnMoving.encode(await atLeader(group, () => leaving.answer(body)));
  });
  group.setLeaderHandler(PeerMethod.txnOutcome, async (body) => {
    const outcome = outcomeOf(body);
    if (outcome !== undefined) await leading.get().end(outcome);
    return NOTHING;
  });
  return leading;
}

interface Attempt {
  readonly ticket: Ticket;
  /** The index of the log entry. */
  readonly done: Promise<number>;
}

/** What became of a transaction, as far as this partition is concerned. */
interface Outcome {
  readonly name: TxnName;
  /** Undefined: aborted. */
  readonly commit: Omit<TxnOutcome, 'name' | 'state'> | undefined;
}

/** Undefined: there is none yet. */
function outcomeOf(body: Uint8Array): Outcome | undefined {
  const message = TxnOutcome.decode(body);
  const { name: _, state, ...commit } = message;
  if (state === TxnState.ACTIVE) return undefined;
  return { name: nameIn(message), commit: state === TxnState.COMMITTED ? commit : undefined };
}

/** In one term of the partition's leadership. */
class Participant {
  readonly #term: LeaderTerm;
  readonly #parts: ParticipantParts;
  readonly #open: OpenTxns;
  readonly #lock: PartitionLock;
  /** Waiting for the partition, or for the log entry to be applied. */
  readonly #preparing = new Map<string, Attempt>();
  /** Outcomes on their way through the log. */
  readonly #ending = new Map<string, Promise<void>>();
  /** About the newest one that is prepared. */
  #asking: { readonly id: string; readonly timer: Timer } | undefined;

  constructor(term: LeaderTerm, parts: ParticipantParts, open: OpenTxns) {
    const { prepared } = parts.group.store.txns;
    this.#term = term;
    this.#parts = parts;
    this.#open = open;
    open.lead(term.number);
    this.#lock = new PartitionLock(term, parts.group.assigner, parts.runtime.timers, prepared !== undefined);
    term.onEnd(() => {
      open.lead(0);
      this.#lock.end();
      this.#asking?.timer.cancel();
    });
    if (prepared !== undefined) this.#askLater(prepared.name);
  }

  /** Resolves to the index of an entry that is committed: from there on, nothing but the outcome changes this partition. */
  async prepare(name: TxnName, waitMs: number): Promise<number> {
    const { txns } = this.#parts.group.store;
    const id = txnId(name);
    if (txns.prepared !== undefined && txnId(txns.prepared.name) === id) return txns.prepared.index;
    const found = this.#preparing.get(id);
    if (found !== undefined) return found.done;
    // E9: a repeated message may come after the end.
    if (txns.hasSeen(name)) throw errors.txnOver();
    const ticket = this.#lock.acquire(waitMs);
    const done = this.#prepare(name, ticket).finally(() => this.#preparing.delete(id));
    this.#preparing.set(id, { ticket, done });
    return done;
  }

  async #prepare(name: TxnName, ticket: Ticket): Promise<number> {
    await ticket.granted;
    // E4: nothing is asked for any more, and writes queue. B4.2c: open from the moment of appending.
    const term = this.#term;
    const id = txnId(name);
    this.#open.begins(term.number, id);
    try {
      const { index } = await term.log(CommandKind.txnPrepare, TxnName.encode(name), UNTIL_LEADERSHIP_ENDS);
      this.#askLater(name);
      return index;
    } catch (error) {
      // Not in the log for certain; or the leadership is over, and these two do nothing.
      this.#open.ended(term.number, id, 0);
      this.#lock.release(0);
      throw error;
    }
  }

  /** Resolves when the outcome is applied here, now or before. Repeating does no harm. */
  async end(outcome: Outcome): Promise<void> {
    const id = txnId(outcome.name);
    const attempt = this.#preparing.get(id);
    if (attempt !== undefined) {
      attempt.ticket.cancel();
      await attempt.done.catch(() => {});
      this.#term.check();
    }
    if (!this.#parts.group.store.txns.isPrepared(outcome.name)) return;
    const ending = this.#ending.get(id);
    if (ending !== undefined) return ending;
    const done = this.#end(outcome).finally(() => this.#ending.delete(id));
    this.#ending.set(id, done);
    return done;
  }

  async #end({ name, commit }: Outcome): Promise<void> {
    const { group, runtime } = this.#parts;
    const term = this.#term.number;
    const revision = commit?.revision ?? 0;
    const state = commit === undefined ? TxnState.ABORTED : TxnState.COMMITTED;
    const kind = commit === undefined ? CommandKind.txnAbort : CommandKind.txnCommit;
    // I4: nobody writes here meanwhile, so that no name gets another user before this is applied.
    const copied = group.store.answers.ofSameUsers(commit?.copied ?? []);
    const payload = commit === undefined ? TxnName.encode(name) : TxnOutcome.encode({ name, state, ...commit, copied });
    // E7: for writes it ends when its outcome is in the log, for reads and closed revisions when that is applied.
    const onAppended = (): void => this.#lock.release(revision);
    const { index, error } = await group.propose(kind, payload, UNTIL_LEADERSHIP_ENDS, term, { revision, onAppended });
    if (error !== undefined) runtime.logger.error({ error: error.message }, 'the outcome of a transaction was refused');
    // The next one may be prepared already.
    if (this.#asking?.id === txnId(name)) this.#asking.timer.cancel();
    this.#open.ended(term, txnId(name), index);
  }

  /** E8: whoever should tell the outcome may be gone. */
  #askLater(name: TxnName): void {
    if (this.#term.isOver) return;
    this.#asking?.timer.cancel();
    const timer = this.#parts.runtime.timers.after(limits.txnOutcomeAskMs, () => {
      this.#ask(name)
        .catch(() => {}) // Asked again.
        .finally(() => {
          if (this.#parts.group.store.txns.isPrepared(name)) this.#askLater(name);
        });
    });
    this.#asking = { id: txnId(name), timer };
  }

  async #ask(name: TxnName): Promise<void> {
    const { group, system } = this.#parts;
    const query = TxnQuery.encode({ name, group: group.id });
    const body = await system.callLeader(PeerMethod.txnQuery, query, limits.txnTellTimeoutMs);
    const outcome = outcomeOf(body);
    this.#term.check();
    if (outcome !== undefined) await this.end(outcome);
  }
}

/** Of a closed revision. */
interface Claimant {
  readonly ids: Set<string>;
  index: number;
  readonly fn: (index: number | undefined) => void;
}

/**
 * The transactions of one partition that closing a revision must wait for (B4.2c): those that are prepared, from the moment of appending,
 * and have no applied outcome.
 */
export class OpenTxns implements OpenWork {
  /** What the applied state says to be prepared: under a new leader this set knows nothing of it yet (E7). */
  readonly #prepared: () => string | undefined;
  /** Of the leadership that the rest belongs to; 0: none. */
  #term = 0;
  readonly #ids = new Set<string>();
  #waiters: Claimant[] = [];

  constructor(prepared: () => string | undefined) {
    this.#prepared = prepared;
  }

  /** `term`: of the leadership that runs it. What an earlier one still does, after a wait, is nothing to this one. */
  begins(term: number, id: string): void {
    if (term === this.#term) this.#ids.add(id);
  }

  /** `index`: of the entry that ended it, which is applied here; 0: there is none. */
  ended(term: number, id: string, index: number): void {
    if (term !== this.#term) return;
    this.#ids.delete(id);
    const waiters = this.#waiters;
    this.#waiters = waiters.filter((waiter) => {
      if (waiter.ids.delete(id)) waiter.index = Math.max(waiter.index, index);
      return waiter.ids.size > 0;
    });
    for (const waiter of waiters) if (waiter.ids.size === 0) waiter.fn(waiter.index);
  }

  /** A leadership begins, or (0) ends: what becomes of the transactions of the one before is for the next to know. */
  lead(term: number): void {
    this.#term = term;
    this.#ids.clear();
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) waiter.fn(undefined);
  }

  whenFinished(fn: (index: number | undefined) => void): boolean {
    const ids = new Set(this.#ids);
    const prepared = this.#prepared();
    if (prepared !== undefined) ids.add(prepared);
    if (ids.size === 0) return false;
    this.#waiters.push({ ids, index: 0, fn });
    return true;
  }
}

interface Ticket {
  /** Resolves when the partition is the holder's: no write of it is on its way. Rejects with RpcError. */
  readonly granted: Promise<void>;
  /** Gives up waiting; nothing happens when it is granted already. */
  cancel(): void;
}

interface Waiter {
  grant(): void;
  fail(error: Error): void;
}

/**
 * Who writes to a partition next: one transaction over partitions at a time, first come, first served, and between two of
 * them the partition's own writes. In memory, and of one term: what must outlive that stands in the log.
 */
class PartitionLock {
  readonly #term: LeaderTerm;
  readonly #assigner: TxnGroup['assigner'];
  readonly #timers: Pick<Timers, 'after'>;
  /** Invariant: while true, at most the holder appends entries that carry a revision. */
  #held: boolean;
  #queue: Waiter[] = [];

  /** `held`: the log says that the partition is prepared (E7). */
  constructor(term: LeaderTerm, assigner: TxnGroup['assigner'], timers: Pick<Timers, 'after'>, held: boolean) {
    this.#term = term;
    this.#assigner = assigner;
    this.#timers = timers;
    this.#held = held;
  }

  /** With its term. */
  end(): void {
    for (const waiter of this.#queue.splice(0)) waiter.fail(errors.leaderChanged());
  }

  acquire(timeoutMs: number): Ticket {
    if (this.#queue.length >= limits.txnsWaitingMax) {
      return { granted: Promise.reject(errors.tooManyRequests()), cancel: () => {} };
    }
    let waiter!: Waiter;
    let timer: Timer | undefined;
    const granted = new Promise<void>((resolve, reject) => {
      waiter = {
        grant: () => {
          timer?.cancel();
          resolve();
        },
        fail: (error) => {
          timer?.cancel();
          reject(error);
        },
      };
    });
    const leave = (error: Error): void => {
      const at = this.#queue.indexOf(waiter);
      if (at < 0) return;
      this.#queue.splice(at, 1);
      waiter.fail(error);
    };
    timer = this.#timers.after(timeoutMs, () => leave(errors.timeout()));
    this.#queue.push(waiter);
    this.#next();
    return { granted, cancel: () => leave(errors.txnOver()) };
  }

  /** `revision`: of the holder's entry in this log; 0: it left none. */
  release(revision: number): void {
    if (this.#term.isOver) return;
    this.#held = false;
    // Before the next transaction: what has queued up is asked for now, and that transaction waits for it.
    this.#assigner?.release(this.#term.number, revision);
    this.#next();
  }

  /** The first in the queue stays there until its turn has come whole: it may still give up. */
  #next(): void {
    if (this.#held || this.#queue.length === 0) return;
    this.#held = true;
    this.#assigner?.hold(this.#term.number, () => {
      if (this.#term.isOver) return;
      const waiter = this.#queue.shift();
      if (waiter !== undefined) return waiter.grant();
      this.release(0);
    });
  }
}
