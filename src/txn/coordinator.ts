// Cross-partition transactions (rules E1 to E8 of docs/design/rules.md). Any node sends them to the system group's
// leader, which is the coordinator. It runs all waiting transactions as one batch: it prepares their partitions, gets
// revisions, evaluates the transactions in order against the locked state, and logs the decision. That entry is the
// commit point; until it is appended, all state here is in memory only.

import type { DecidedAnswer, WriteId } from '../../proto/gen/answers.js';
import type { TxnResponse } from '../../proto/gen/rpc.js';
import {
  TxnAnswer,
  TxnDecision,
  TxnExecute,
  type TxnExecuteInit,
  type TxnName,
  TxnOutcome,
  TxnPrepare,
  TxnPrepared,
  TxnQuery,
  TxnState,
} from '../../proto/gen/txn.js';
import { errors, invariant } from '../errors.js';
import { features, isEnabled } from '../features.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import { spansOf } from '../mvcc/eval/request-checks.js';
import { decodeLeaseIncarnations, encodeLeaseIncarnations } from '../mvcc/format/command.js';
import { decodeTxn } from '../mvcc/format/long-responses.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { nameIn, txnId } from '../mvcc/tables/txn-table.js';
import type { PageOutcome, PagePlan } from '../placement/migration/key-move.js';
import type { Router, Routes } from '../placement/routing/router-types.js';
import { sleep } from '../runtime/sleep.js';
import { within } from '../runtime/within.js';
import type { Revisions } from '../sequencer/sequencer.js';
import type { Decided, WaitingTxn, Work } from './batch-types.js';
import { Delivery, outcomeFor } from './decision-delivery.js';
import { type BatchResult, Evaluation, evaluateBatch } from './evaluation.js';
import { type FrozenGroup, freezeStates } from './frozen-states.js';
import { type DestinationLeases, KeyMoves } from './key-moves.js';
import { dependsOnMove } from './move-throttle.js';
import { participateIn, type TxnGroup, type TxnRuntime, UNTIL_LEADERSHIP_ENDS } from './participant.js';
import { withoutPlacedValues } from './placed-values.js';
import { Attempts, WaitingTxns } from './waiting-txns.js';

const NOTHING = Buffer.alloc(0);
/** The prepare timeout is this multiple of the time that the previous batch took to prepare. */
const PREPARE_TIMEOUT_FACTOR = 4;

export interface TransactionsOptions {
  /** The partitions' groups. `Transactions` must be created before they start. */
  readonly groups: readonly TxnGroup[];
  readonly system: GroupHandle;
  readonly router: Pick<Router, 'routes'>;
  /** The source of commit revisions. */
  readonly revisions: Pick<Revisions, 'take' | 'current'>;
  readonly runtime: TxnRuntime;
}

export class Transactions {
  readonly #system: GroupHandle;
  readonly #timers: TxnRuntime['timers'];
  readonly #revisions: TransactionsOptions['revisions'];
  readonly #leading: WhileLeading<Coordinator>;
  /** The participant and coordinator roles, which are active while this node leads the respective group. */
  readonly #roles: readonly { close(): void }[];

  constructor(options: TransactionsOptions) {
    const { groups, system, runtime, revisions } = options;
    this.#system = system;
    this.#timers = runtime.timers;
    this.#revisions = revisions;
    const participants = groups.map((group) => participateIn({ group, runtime, system, partitions: groups.length }));
    const groupOf = (id: number): TxnGroup => {
      const found = groups.find((group) => group.id === id);
      invariant(found !== undefined, `there is no partition ${id}`);
      return found;
    };
    const leading = new WhileLeading(system, (term) => new Coordinator(term, { ...options, groupOf }));
    system.setLeaderHandler(PeerMethod.txnExecute, async (body) =>
      TxnAnswer.encode(await leading.get().execute(TxnExecute.decode(body))),
    );
    system.setLeaderHandler(PeerMethod.txnQuery, async (body) => leading.get().query(TxnQuery.decode(body)));
    this.#roles = [...participants, leading];
    this.#leading = leading;
  }

  /**
   * Moves the next batch (page) of keys between partitions for a pending routing change. Runs on the system group's
   * leader. See KeyMover.movePage.
   */
  movePage(plan: PagePlan): Promise<PageOutcome> {
    return this.#leading.get().moves.page(plan);
  }

  /** The leases that each destination partition must accept before the next page of keys can move. */
  leasesToMove(plan: PagePlan): Promise<readonly DestinationLeases[]> {
    return this.#leading.get().moves.leases(plan);
  }

  /**
   * Executes an encoded TxnRequest that spans several `groups`, atomically and in one revision. With the idempotency
   * key `once`, a retry gets the original response. Rejects with RpcError; after `timeout` or a similar error the
   * transaction may have committed. `routingRank` identifies the routing table that the caller used to attach the
   * request's leases. The request is rejected if a permission was revoked after the auth revision `fence` (U6).
   */
  async execute(
    groups: readonly GroupHandle[],
    request: Uint8Array,
    timeoutMs: number,
    once?: WriteId,
    routingRank = 0,
    fence = 0,
  ): Promise<{ response: TxnResponse; revision: number }> {
    invariant(groups.length > 1, 'a coordinated transaction must span several partitions');
    const waitMs = Math.max(1, Math.floor(timeoutMs));
    const answer = await this.#call(
      { request, groups: groups.map(({ id }) => id), waitMs, once, routingRank, fence },
      timeoutMs,
    );
    return { response: decodeTxn(answer.response), revision: answer.revision };
  }

  /**
   * Revokes leases that have keys in several `groups`: deletes all their keys in one revision, and the leases in their
   * home partition. `leases` is the output of `encodeLeaseIncarnations`. Rejects with RpcError, in which case the revocation may
   * still have committed.
   */
  async endLeases(groups: readonly GroupHandle[], leases: Uint8Array): Promise<void> {
    invariant(groups.length > 1, 'a coordinated lease revocation must span several partitions');
    // Fail early if the sequencer is unavailable, rather than lock the partitions for a revocation that cannot get a
    // revision.
    await within(this.#revisions.current(), limits.txnRevisionTimeoutMs, this.#timers);
    const waitMs = limits.txnPrepareTimeoutMs;
    await this.#call({ leases, groups: groups.map(({ id }) => id), waitMs }, limits.requestTimeoutMs);
  }

  async #call(asked: TxnExecuteInit, timeoutMs: number): Promise<TxnAnswer> {
    const call = this.#system.callLeader(PeerMethod.txnExecute, TxnExecute.encode(asked), timeoutMs, true);
    return TxnAnswer.decode(await within(call, timeoutMs, this.#timers));
  }

  close(): void {
    for (const role of this.#roles) role.close();
  }
}

interface CoordinatorParts extends TransactionsOptions {
  groupOf(id: number): TxnGroup;
}

/** Transactions that share one two-phase commit. */
interface Batch {
  readonly name: TxnName;
  readonly groups: readonly TxnGroup[];
  /** The commit decision may be in the log, so the batch must no longer be aborted (E6). */
  mayBeDecided: boolean;
}

/**
 * The idempotency records to store in the batch's commit entry, so that they take effect atomically with the writes
 * (G1).
 */
function idempotencyRecordsOf(outcomes: BatchResult['outcomes'], { view }: Routes): DecidedAnswer[] {
  return outcomes.flatMap(({ txn: { once, request }, outcome }) => {
    if (once === undefined || outcome instanceof Error) return [];
    const { id, fingerprint } = once;
    // I4: if a retry reaches the coordinator at every stage of the pending key move, the move need not copy the record.
    const copied = view.table.moving && !dependsOnMove(view, spansOf(request)) ? view.table.version : 0;
    const answer = { number: id.number, fingerprint, kind: CommandKind.txn, copied, responseDropped: false };
    return [withoutPlacedValues({ id, answer: { ...answer, ...outcome } }, view)];
  });
}

/**
 * The leases that `txns` revoke, without duplicates. Duplicates occur when a home partition retries after a lost
 * response.
 */
function leasesToRevoke(txns: readonly WaitingTxn[]): Uint8Array {
  const lives = txns.flatMap(({ leases }) => decodeLeaseIncarnations(leases));
  return encodeLeaseIncarnations([...new Map(lives.map((life) => [`${life.id} ${life.incarnation}`, life])).values()]);
}

/** The coordinator for one leader term of the system group. */
class Coordinator {
  readonly #term: LeaderTerm;
  readonly #parts: CoordinatorParts;
  readonly #delivery: Delivery;
  readonly #waiting: WaitingTxns;
  readonly #attempts: Attempts;
  readonly moves: KeyMoves;
  /** IDs of the batches in progress. A batch is removed when its decision is applied or it is aborted. */
  readonly #active = new Set<string>();
  /** Partitions that failed to prepare in time. They are excluded from batches until they respond. */
  readonly #excluded = new Set<number>();
  /** Partitions that were excluded, and have not prepared since. */
  readonly #readmitted = new Set<number>();
  #prepareTimeoutMs: number = limits.txnPrepareTimeoutMsMin;
  #next = 1;
  #isBusy = false;

  constructor(term: LeaderTerm, parts: CoordinatorParts) {
    this.#term = term;
    this.#parts = parts;
    this.#waiting = new WaitingTxns(parts.runtime.clock);
    this.#attempts = new Attempts(parts.system.store.answers);
    this.#delivery = new Delivery(term, parts);
    this.moves = new KeyMoves(parts, term.number, (groups, work) => this.carryOut(groups, work));
    // Waiting transactions have not started, so they can safely be retried on the new leader.
    term.onEnd(() => this.#waiting.clear(errors.notLeader()));
  }

  /**
   * E8: returns a transaction's outcome to a participant. The read is linearizable, so "no record" means that it never
   * committed and never will.
   */
  async query(query: TxnQuery): Promise<Uint8Array> {
    const { system } = this.#parts;
    const name = nameIn(query);
    await system.confirmLeadership();
    this.#term.check();
    const decision = system.store.txns.decision(name);
    if (decision !== undefined) {
      return outcomeFor(
        decision,
        decision.parts.find(({ group }) => group === query.group),
      );
    }
    // No commit record is applied. One that is in the log but not yet applied belongs to this term, so its batch is
    // still in `#active`. Any other transaction is aborted.
    return TxnOutcome.encode({ name, state: this.#active.has(txnId(name)) ? TxnState.ACTIVE : TxnState.ABORTED });
  }

  /** Runs `work` in a batch of its own, once `groups` are prepared. Rejects like `execute`. */
  async carryOut(groups: readonly number[], work: Work): Promise<void> {
    const done = this.#waiting.addWork(groups, work, limits.txnPrepareTimeoutMs);
    this.#start();
    await done;
  }

  /**
   * Rejects with `timeout` if the outcome is unknown, and with a specific error if the transaction definitely had no
   * effect.
   */
  execute(asked: TxnExecute): Promise<TxnAnswer> {
    return this.#attempts.run(asked, () => {
      const answer = this.#waiting.add(asked);
      this.#start();
      return answer;
    });
  }

  #start(): void {
    if (this.#isBusy || this.#term.isOver) return;
    this.#isBusy = true;
    // Defer, so that all transactions of this event-loop tick share a batch.
    this.#parts.runtime.timers.defer(() => void this.#run());
  }

  /** E3: runs one batch at a time, so that no batch waits for a partition that another has locked. */
  async #run(): Promise<void> {
    while (!this.#term.isOver) {
      const txns = this.#waiting.take((group) => this.#excluded.has(group));
      if (txns.length === 0) break;
      await this.#executeBatch(txns);
    }
    this.#isBusy = false;
  }

  async #executeBatch(txns: readonly WaitingTxn[]): Promise<void> {
    const ids = new Set(txns.flatMap(({ groups }) => groups));
    const batch: Batch = {
      name: { term: this.#term.number, number: this.#next++ },
      groups: [...ids].map(this.#parts.groupOf),
      mayBeDecided: false,
    };
    this.#active.add(txnId(batch.name));
    try {
      await this.#runBatch(batch, txns);
    } catch (error) {
      if (!batch.mayBeDecided) this.#abort(batch);
      // A participant's local replica was removed during the evaluation. The retry reads from that partition's leader.
      if (!batch.mayBeDecided && errors.replicaGone.is(error)) return this.#putBack(txns);
      const failure = this.#term.isOver ? errors.timeout() : (error as Error);
      for (const txn of txns) txn.fail(failure);
    }
  }

  async #runBatch(batch: Batch, txns: readonly WaitingTxn[]): Promise<void> {
    const prepared = await this.#prepare(batch);
    if (prepared === undefined) {
      this.#abort(batch);
      return this.#putBack(txns);
    }
    // E5: request revisions only after all partitions have acknowledged the prepare.
    const asked = this.#takeRevisions(txns.length);
    const alone = txns.find(({ work }) => work !== undefined);
    if (alone?.work !== undefined) return this.#work(batch, alone, alone.work, asked);
    const first = await asked;
    if (txns.some(({ leases }) => leases.length > 0)) return this.#endLeases(batch, txns, first);
    const { routes } = this.#parts.router;
    const { fence } = this.#parts.system.store.users;
    const here = await this.#localReplicas(batch, prepared);
    const frozen = await freezeStates(batch.name, txns, here, routes);
    if (first <= frozen.revision) throw errors.timeout();
    // C2: every write in these partitions is below `first`, and later writes will get higher revisions. C4: every
    // revision that a client may validly request is below `first` too.
    const sendsRanges = isEnabled(this.#parts.system.store, features.rangeChanges);
    const evaluation = new Evaluation(frozen.partitions, frozen.states, first - 1, sendsRanges);
    const { outcomes, rest, changes, revision } = await evaluateBatch(
      txns.slice(0, frozen.count),
      evaluation,
      frozen.states,
      routes,
      first,
      fence,
    );
    const answers = idempotencyRecordsOf(outcomes, routes);
    // A transaction that changed nothing may be retried too, so its response is logged if it has an idempotency key
    // (G1). A commit without changes still gets a revision above everything that was read.
    if (changes.size > 0 || answers.length > 0) {
      await this.#decide(batch, {
        parts: changes,
        revision: Math.max(revision, first),
        answers,
        fenceBelow: fence + 1,
      });
    } else {
      await this.#confirmLeadership();
      this.#abort(batch);
    }
    for (const { txn, outcome } of outcomes) {
      if (outcome instanceof Error) txn.fail(outcome);
      else txn.answer(outcome);
    }
    this.#putBack([...rest, ...txns.slice(frozen.count)]);
  }

  #putBack(txns: readonly WaitingTxn[]): void {
    this.#waiting.putBack(txns);
    if (this.#term.isOver) this.#waiting.clear(errors.notLeader());
  }

  async #work(batch: Batch, txn: WaitingTxn, work: Work, asked: Promise<number>): Promise<void> {
    const [revision, decided] = await Promise.all([asked, work(batch.name, asked)]);
    if (decided === undefined) this.#abort(batch);
    else await this.#decide(batch, decided);
    txn.answer({ response: NOTHING, revision });
  }

  /**
   * Commits the revocation of leases. The commit entry names only the leases: each partition knows which keys are
   * attached to them, and all its replicas agree.
   */
  async #endLeases(batch: Batch, txns: readonly WaitingTxn[], revision: number): Promise<void> {
    await this.#decide(batch, { parts: new Map(), revision, leases: leasesToRevoke(txns) });
    for (const txn of txns) txn.answer({ response: NOTHING, revision });
  }

  #takeRevisions(count: number): Promise<number> {
    const { revisions, runtime } = this.#parts;
    return within(revisions.take(count), limits.txnRevisionTimeoutMs, runtime.timers);
  }

  /**
   * Prepares the batch's partitions. Undefined if any of them fails; those are excluded from batches until they
   * respond.
   */
  async #prepare(batch: Batch): Promise<TxnPrepared[] | undefined> {
    const patienceMs = this.#prepareTimeoutMs;
    const { clock } = this.#parts.runtime;
    const beganMs = clock.monotonicMs();
    const answers = await Promise.all(batch.groups.map((group) => this.#prepareOne(group, batch.name, patienceMs)));
    const prepared = answers.filter((answer) => answer !== undefined);
    const allPrepared = prepared.length === batch.groups.length;
    // Adapt the timeout, so that a slow partition succeeds eventually. If all partitions are slow, aborting would only
    // add load.
    const nextMs = allPrepared ? PREPARE_TIMEOUT_FACTOR * (clock.monotonicMs() - beganMs) : 2 * patienceMs;
    this.#prepareTimeoutMs = Math.min(Math.max(nextMs, limits.txnPrepareTimeoutMsMin), limits.txnPrepareTimeoutMs);
    return allPrepared ? prepared : undefined;
  }

  async #prepareOne(group: TxnGroup, name: TxnName, patienceMs: number): Promise<TxnPrepared | undefined> {
    const body = TxnPrepare.encode({ name, waitMs: patienceMs });
    try {
      const call = group.callLeader(PeerMethod.txnPrepare, body, patienceMs);
      const prepared = TxnPrepared.decode(await within(call, patienceMs, this.#parts.runtime.timers));
      this.#readmitted.delete(group.id);
      return prepared;
    } catch {
      this.#excluded.add(group.id);
      return undefined;
    }
  }

  /**
   * Finds the local replicas that have applied their prepare entry, waiting briefly for lagging ones. The other
   * partitions are read through their leaders.
   */
  #localReplicas({ groups }: Batch, prepared: readonly TxnPrepared[]): Promise<FrozenGroup[]> {
    const { timers } = this.#parts.runtime;
    const reached = async (group: TxnGroup, index: number): Promise<ReplicaView | undefined> => {
      if (ReplicaView.of(group) !== undefined && group.store.appliedIndex < index) {
        await within(group.whenApplied(index), limits.txnReplicaWaitMs, timers).catch(() => {});
      }
      return ReplicaView.of(group, { index });
    };
    return Promise.all(
      groups.map(async (group, i) => ({ group, replica: await reached(group, (prepared[i] as TxnPrepared).index) })),
    );
  }

  /**
   * A read-only result is valid only if this node is still the leader. A new leader could have told the participants to
   * abort and unlock.
   */
  async #confirmLeadership(): Promise<void> {
    await this.#parts.system.confirmLeadership();
    if (this.#term.isOver) throw errors.timeout();
  }

  async #decide(batch: Batch, { parts: changes, ...decided }: Decided): Promise<void> {
    const { name, groups } = batch;
    // Include partitions without changes, because they are prepared and must be unlocked.
    const parts = groups.map(({ id }) => ({ group: id, changes: changes.get(id) ?? [] }));
    const payload = TxnDecision.encode({ name, parts, ...decided });
    // The commit decision may be proposed only in this leader term (E1). From here on it may be in the log, so the
    // batch must not be aborted (E6).
    batch.mayBeDecided = true;
    await this.#term.log(CommandKind.txnDecide, payload, UNTIL_LEADERSHIP_ENDS).catch((error: Error) => {
      // While this node is still the leader, an error means that the commit did not take effect. That includes a key
      // move step that was rejected on apply because its routing table was outdated (H9).
      batch.mayBeDecided = this.#term.isOver;
      throw error;
    });
    this.#active.delete(txnId(name));
    // If the term has ended meanwhile, the next leader delivers the decision.
    if (!this.#term.isOver) this.#delivery.deliver();
  }

  /**
   * E6: forgets the batch first, then notifies the participants. A participant that misses the message queries the
   * coordinator.
   */
  #abort({ name, groups }: Batch): void {
    this.#active.delete(txnId(name));
    const body = TxnOutcome.encode({ name, state: TxnState.ABORTED });
    for (const group of groups) {
      if (this.#excluded.has(group.id)) void this.#abortAndReadmit(group, body);
      else group.callLeader(PeerMethod.txnOutcome, body, limits.txnNotifyTimeoutMs).catch(() => {});
    }
  }

  async #abortAndReadmit(group: TxnGroup, body: Uint8Array): Promise<void> {
    await this.#delivery.sendOutcome(group, body);
    // An overloaded partition refuses at once. Retries without a pause would take the CPU that it needs to catch up.
    if (this.#readmitted.has(group.id)) await sleep(this.#parts.runtime.timers, limits.txnNotifyRetryMs);
    this.#readmitted.add(group.id);
    this.#excluded.delete(group.id);
    this.#start();
  }
}
