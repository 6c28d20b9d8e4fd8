// A partition's leader as a participant in cross-partition transactions (rules E4 and E7 to E11 of
// docs/design/rules.md).

import {
  TxnFrozen,
  TxnMoving,
  TxnName,
  TxnOutcome,
  TxnPrepare,
  TxnPrepared,
  TxnQuery,
  TxnStaged,
  TxnState,
} from '../../proto/gen/txn.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, type OpenWork, PeerMethod } from '../multiraft/group-handle.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { atLeader } from '../multiraft/remote/replica-view.js';
import type { RevisionAssigner } from '../multiraft/replica/revision-assigner.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { commitEntryOf } from '../mvcc/tables/txn-outcome.js';
import { nameIn, txnId } from '../mvcc/tables/txn-table.js';
import type { Runtime, Timer, Timers } from '../runtime/ports.js';
import { readFrozen } from './frozen-states.js';
import { LeavingKeys } from './leaving-keys.js';

/** A partition's group. */
export interface TxnGroup extends GroupHandle {
  readonly assigner: Pick<RevisionAssigner, 'hold' | 'release'> | undefined;
  /** Resolves when the local replica has applied the entry at `index`. Rejects if another node becomes leader first. */
  whenApplied(index: number): Promise<void>;
  closingWaitsFor(work: OpenWork): void;
}

export type TxnRuntime = Pick<Runtime, 'clock' | 'timers' | 'logger'>;

/**
 * The timeout for a proposal that must wait until it commits or the leader term ends, because giving up earlier would
 * leave its outcome unknown.
 */
export const UNTIL_LEADERSHIP_ENDS = Number.POSITIVE_INFINITY;

export interface ParticipantParts {
  readonly group: TxnGroup;
  readonly runtime: TxnRuntime;
  /** The system group, whose leader is the coordinator. */
  readonly system: Pick<GroupHandle, 'callLeader'>;
  /** The number of partitions in the cluster. */
  readonly partitions: number;
}

const NOTHING = Buffer.alloc(0);

/** Serves the coordinator's requests while this node leads the partition. Call it before the group starts. */
export function participateIn(parts: ParticipantParts): { close(): void } {
  const { group } = parts;
  const { txns } = group.store;
  const open = new OpenTxns(() => txns.prepared && txnId(txns.prepared.name));
  group.closingWaitsFor(open);
  const leading = new WhileLeading(group, (term) => new Participant(term, parts, open));
  const serveRead = async (body: Uint8Array): Promise<Uint8Array> =>
    TxnFrozen.encode(await atLeader(group, () => readFrozen(group, body)));
  group.setLeaderHandler(PeerMethod.txnPrepare, async (body) => {
    const prepare = TxnPrepare.decode(body);
    const name = nameIn(prepare);
    const index = await leading.get().prepare(name, prepare.waitMs, prepare.candidates);
    return TxnPrepared.encode({
      name,
      index,
      frozen: prepare.read.length > 0 ? await serveRead(prepare.read) : NOTHING,
    });
  });
  group.setLeaderHandler(PeerMethod.txnRead, async (body) => {
    leading.get();
    return serveRead(body);
  });
  group.setLeaderHandler(PeerMethod.txnStage, async (body) => {
    await leading.get().stage(body);
    return NOTHING;
  });
  const leaving = new LeavingKeys(group, parts.partitions, parts.runtime.timers);
  group.setLeaderHandler(PeerMethod.txnMove, async (body) => {
    leading.get();
    return TxnMoving.encode(await atLeader(group, () => leaving.answer(body)));
  });
  group.setLeaderHandler(PeerMethod.standbyLeaving, async (body) => {
    await group.confirmState();
    return TxnMoving.encode(await atLeader(group, () => leaving.unlocked(body)));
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
  /** Resolves to the log index of the prepare entry. */
  readonly done: Promise<number>;
}

/** This partition's part of a transaction's outcome. */
interface Outcome {
  readonly name: TxnName;
  /** Undefined if the transaction was aborted. */
  readonly commit: TxnOutcome | undefined;
}

/** Decodes an outcome. Undefined if the transaction is still active. */
function outcomeOf(body: Uint8Array): Outcome | undefined {
  const message = TxnOutcome.decode(body);
  const { state } = message;
  if (state === TxnState.ACTIVE) return undefined;
  return { name: nameIn(message), commit: state === TxnState.COMMITTED ? message : undefined };
}

/** The participant for one leader term of the partition. */
class Participant {
  readonly #term: LeaderTerm;
  readonly #parts: ParticipantParts;
  readonly #open: OpenTxns;
  readonly #lock: PartitionLock;
  /** Prepares that are waiting for the partition lock, or for their log entry to be applied. */
  readonly #preparing = new Map<string, Attempt>();
  /** Commits and aborts that are proposed but not yet applied. */
  readonly #ending = new Map<string, Promise<void>>();
  /** The timer that queries the coordinator for the outcome of the most recently prepared transaction. */
  #outcomePoll: { readonly id: string; readonly timer: Timer } | undefined;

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
      this.#outcomePoll?.timer.cancel();
    });
    if (prepared !== undefined) this.#scheduleQuery(prepared.name);
  }

  /**
   * Resolves to the index of the committed prepare entry. After that entry, only the transaction's outcome can change
   * this partition. The entry also stages `candidates`, if there are any.
   */
  async prepare(name: TxnName, waitMs: number, candidates: Uint8Array): Promise<number> {
    const { txns } = this.#parts.group.store;
    const id = txnId(name);
    if (txns.prepared !== undefined && txnId(txns.prepared.name) === id) return txns.prepared.index;
    const found = this.#preparing.get(id);
    if (found !== undefined) return found.done;
    // E9: a duplicate prepare may arrive after the transaction has ended.
    if (txns.hasSeen(name)) throw errors.txnEnded();
    const ticket = this.#lock.acquire(waitMs);
    const done = this.#prepare(name, ticket, candidates).finally(() => this.#preparing.delete(id));
    this.#preparing.set(id, { ticket, done });
    return done;
  }

  async #prepare(name: TxnName, ticket: Ticket, contents: Uint8Array): Promise<number> {
    await ticket.granted;
    // The lock is held, so the partition's own writes queue and request no revisions (E4). From the moment the prepare
    // entry is appended, the partition must not report a revision as complete without waiting for this transaction
    // (B4.2c).
    const term = this.#term;
    const id = txnId(name);
    this.#open.begins(term.number, id);
    try {
      const { index } = await (contents.length > 0
        ? term.log(CommandKind.txnPrepareStaged, TxnStaged.encode({ name, contents }), UNTIL_LEADERSHIP_ENDS)
        : term.log(CommandKind.txnPrepare, TxnName.encode(name), UNTIL_LEADERSHIP_ENDS));
      this.#scheduleQuery(name);
      return index;
    } catch (error) {
      // Either the entry is definitely not in the log, or the term is over and these two calls do nothing.
      this.#open.ended(term.number, id, 0);
      this.#lock.release(0);
      throw error;
    }
  }

  /** E10: resolves once the encoded TxnStaged is committed. Rejects with txnEnded unless its transaction is prepared. */
  async stage(staged: Uint8Array): Promise<void> {
    await this.#term.log(CommandKind.txnStage, staged, UNTIL_LEADERSHIP_ENDS);
  }

  /** Commits or aborts the transaction, and resolves once the outcome is applied here. Idempotent. */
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
    const kind = commit === undefined ? CommandKind.txnAbort : CommandKind.txnCommit;
    const payload = commit === undefined ? TxnName.encode(name) : commitEntryOf(commit, group.store);
    invariant(payload !== undefined, `partition ${group.id} lacks the staged changes of transaction ${txnId(name)}`);
    // Writes resume once the outcome is appended. Reads, and reports that a revision is complete, wait until it is
    // applied (E7).
    const onAppended = (): void => this.#lock.release(revision);
    const { index, error } = await group.propose(kind, payload, UNTIL_LEADERSHIP_ENDS, term, { revision, onAppended });
    if (error !== undefined)
      runtime.logger.error({ error: error.message }, 'failed to apply the outcome of a cross-partition transaction');
    // Check the ID, because the timer may already belong to the next prepared transaction.
    if (this.#outcomePoll?.id === txnId(name)) this.#outcomePoll.timer.cancel();
    this.#open.ended(term, txnId(name), index);
  }

  /** E8: polls the coordinator for the outcome, because the leader that should send it may have failed. */
  #scheduleQuery(name: TxnName): void {
    if (this.#term.isOver) return;
    this.#outcomePoll?.timer.cancel();
    const timer = this.#parts.runtime.timers.after(limits.txnOutcomePollMs, () => {
      this.#queryOutcome(name)
        .catch(() => {}) // Retried below.
        .finally(() => {
          if (this.#parts.group.store.txns.isPrepared(name)) this.#scheduleQuery(name);
        });
    });
    this.#outcomePoll = { id: txnId(name), timer };
  }

  async #queryOutcome(name: TxnName): Promise<void> {
    const { group, system } = this.#parts;
    const query = TxnQuery.encode({ name, group: group.id });
    const body = await system.callLeader(PeerMethod.txnQuery, query, limits.leaderCallTimeoutMs);
    const outcome = outcomeOf(body);
    this.#term.check();
    if (outcome !== undefined) await this.end(outcome);
  }
}

/**
 * A caller that waits for open transactions to finish before it closes a revision, that is, promises that no more
 * writes at or below it will be applied.
 */
interface CloseWaiter {
  readonly ids: Set<string>;
  index: number;
  readonly fn: (index: number | undefined) => void;
}

/**
 * The transactions whose prepare entry is appended and whose outcome is not yet applied. A partition must wait for them
 * before it closes a revision, that is, promises to apply no more writes at or below it (B4.2c).
 */
export class OpenTxns implements OpenWork {
  /**
   * The ID of the transaction that is prepared in the applied state. After a leader change it is not in `#ids` (E7).
   */
  readonly #prepared: () => string | undefined;
  /** The leader term that `#ids` and `#waiters` belong to, or 0 if this node is not the leader. */
  #term = 0;
  readonly #ids = new Set<string>();
  #waiters: CloseWaiter[] = [];

  constructor(prepared: () => string | undefined) {
    this.#prepared = prepared;
  }

  /** Marks a transaction as open. Late calls from an earlier leader term are ignored. */
  begins(term: number, id: string): void {
    if (term === this.#term) this.#ids.add(id);
  }

  /** Marks a transaction as finished. `index` is that of its applied outcome entry, or 0 if there is none. */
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

  /**
   * Starts a leader term, or ends it if `term` is 0. Waiters get undefined, since only the next leader learns the
   * outcome of the open transactions.
   */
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
  /** Resolves when the lock is acquired and the partition has no write in flight. Rejects with RpcError. */
  readonly granted: Promise<void>;
  /** Stops waiting. Has no effect once the lock is granted. */
  cancel(): void;
}

interface Waiter {
  grant(): void;
  fail(error: Error): void;
}

/**
 * A partition's write lock. Cross-partition transactions hold it one at a time in FIFO order, and the partition's own
 * writes run between them. It is in memory and lasts one term; the log holds whatever must survive a leader change.
 */
class PartitionLock {
  readonly #term: LeaderTerm;
  readonly #assigner: TxnGroup['assigner'];
  readonly #timers: Pick<Timers, 'after'>;
  /** Invariant: while true, only the holder may append entries that carry a revision. */
  #held: boolean;
  #queue: Waiter[] = [];

  /** `held` is true if the log shows that the partition is already prepared (E7). */
  constructor(term: LeaderTerm, assigner: TxnGroup['assigner'], timers: Pick<Timers, 'after'>, held: boolean) {
    this.#term = term;
    this.#assigner = assigner;
    this.#timers = timers;
    this.#held = held;
  }

  /** Fails all waiters. Called when the leader term ends. */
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
    return { granted, cancel: () => leave(errors.txnEnded()) };
  }

  /** `revision` is that of the holder's commit entry, or 0 if it did not commit. */
  release(revision: number): void {
    if (this.#term.isOver) return;
    this.#held = false;
    // Release the queued writes first, so that they request their revisions now and the next transaction waits for
    // them.
    this.#assigner?.release(this.#term.number, revision);
    this.#next();
  }

  /**
   * Grants the lock to the first waiter once in-flight writes have drained. Until then the waiter stays in the queue,
   * so it can still cancel.
   */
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
