// Cross-partition transactions (section E of docs/design/rules.md). Any node sends them to the system group's leader,
// which is the coordinator. It runs waiting transactions as a batch: it prepares their partitions, gets revisions,
// evaluates the transactions in order against the locked state, and logs the decision. That entry is the commit point;
// until it is appended, all state here is in memory only.

import type { WriteId } from '../../proto/gen/answers.js';
import type { TxnResponse } from '../../proto/gen/rpc.js';
import {
  TxnAnswer,
  TxnDecision,
  TxnExecute,
  type TxnExecuteInit,
  TxnOutcome,
  TxnQuery,
  TxnState,
} from '../../proto/gen/txn.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { decodeLeaseLives, encodeLeaseLives } from '../mvcc/format/command.js';
import { decodeTxn } from '../mvcc/format/long-responses.js';
import { CommandKind, type LeaseLife } from '../mvcc/state-machine-types.js';
import { outcomeFor } from '../mvcc/tables/txn-outcome.js';
import { nameIn, txnId } from '../mvcc/tables/txn-table.js';
import type { PageOutcome, PagePlan } from '../placement/migration/key-move.js';
import type { Router } from '../placement/routing/router-types.js';
import { within } from '../runtime/within.js';
import type { Revisions } from '../sequencer/sequencer.js';
import { type Batch, BatchPartitions } from './batch-partitions.js';
import { idempotencyRecordsOf } from './batch-records.js';
import type { Decided, WaitingTxn, Work } from './batch-types.js';
import { Delivery } from './decision-delivery.js';
import { Evaluation, evaluateBatch } from './evaluation.js';
import { freezeStates, planReads } from './frozen-states.js';
import { type DestinationLeases, KeyMoves } from './key-moves.js';
import { participateIn, type TxnGroup, type TxnRuntime, UNTIL_LEADERSHIP_ENDS } from './participant.js';
import { Staging } from './staged-changes.js';
import { Attempts, WaitingTxns } from './waiting-txns.js';

const NOTHING = Buffer.alloc(0);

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
    system.setLeaderHandler(PeerMethod.txnExecute, async (body) => {
      const request = TxnExecute.decode(body);
      // A peer's input must not reach the invariant of `groupOf`.
      const unknown = request.groups.find((id) => !groups.some((group) => group.id === id));
      if (unknown !== undefined) throw errors.unknownGroup(unknown);
      return TxnAnswer.encode(await leading.get().execute(request));
    });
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
   * Revokes leases that have keys in several `groups`: deletes the keys of each in one revision, and the leases in their
   * home partition. `leases` is the output of `encodeLeaseLives`. Rejects with RpcError, in which case the revocation may
   * still have committed.
   */
  async endLeases(groups: readonly GroupHandle[], leases: Uint8Array): Promise<void> {
    invariant(groups.length > 1, 'a coordinated lease revocation must span several partitions');
    // Fail early if the sequencer is unavailable, rather than lock the partitions for a revocation that cannot get a
    // revision.
    await within(this.#revisions.current(), limits.sequencerWaitMs, this.#timers);
    const waitMs = limits.txnPrepareTimeoutMs;
    await this.#call({ leases, groups: groups.map(({ id }) => id), waitMs }, limits.requestTimeoutMs);
  }

  async #call(asked: TxnExecuteInit, timeoutMs: number): Promise<TxnAnswer> {
    const call = this.#system.callLeader(PeerMethod.txnExecute, TxnExecute.encode(asked), timeoutMs, { once: true });
    return TxnAnswer.decode(await within(call, timeoutMs, this.#timers));
  }

  close(): void {
    for (const role of this.#roles) role.close();
  }
}

interface CoordinatorParts extends TransactionsOptions {
  groupOf(id: number): TxnGroup;
}

/**
 * The leases that `txns` revoke, without duplicates. Duplicates occur when a home partition retries after a lost
 * response.
 */
function leasesToRevoke(txns: readonly WaitingTxn[]): LeaseLife[] {
  const lives = txns.flatMap(({ leases }) => decodeLeaseLives(leases));
  return [...new Map(lives.map((life) => [`${life.id} ${life.grantIndex}`, life])).values()];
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
  /** Invariant (E3): each of these partitions belongs to exactly one batch in progress. */
  readonly #busy = new Set<number>();
  readonly #partitions: BatchPartitions;
  #batches = 0;
  #next = 1;
  #isScheduled = false;

  constructor(term: LeaderTerm, parts: CoordinatorParts) {
    this.#term = term;
    this.#parts = parts;
    this.#waiting = new WaitingTxns(parts.runtime.clock);
    this.#attempts = new Attempts(parts.system.store.idempotency);
    this.#delivery = new Delivery(term, parts);
    this.#partitions = new BatchPartitions(parts.runtime, this.#delivery, () => this.#start());
    this.moves = new KeyMoves(parts, term.number, {
      carryOut: (groups, work) => this.carryOut(groups, work),
      whenDelivered: (name) => this.#delivery.whenDelivered(name),
    });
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
    if (decision !== undefined) return TxnOutcome.encode(outcomeFor(decision, query.group));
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
    return this.#attempts.run(asked, (hasCommitted) => {
      const answer = this.#waiting.add(asked, hasCommitted);
      // Otherwise it can start only when a batch ends.
      if (!asked.groups.some((id) => this.#busy.has(id))) this.#start();
      return answer;
    });
  }

  #start(): void {
    if (this.#isScheduled || this.#term.isOver) return;
    this.#isScheduled = true;
    // Defer, so that all transactions of this event-loop tick share a batch.
    this.#parts.runtime.timers.defer(() => {
      this.#isScheduled = false;
      this.#startBatches();
    });
  }

  /** E3: batches in progress share no partition, so none waits for a partition that another has locked. */
  #startBatches(): void {
    while (!this.#term.isOver && this.#batches < limits.txnBatchesMax) {
      const txns = this.#waiting.take((group) => this.#partitions.isExcluded(group), this.#busy);
      if (txns.length === 0) return;
      void this.#executeBatch(txns);
    }
  }

  async #executeBatch(txns: readonly WaitingTxn[]): Promise<void> {
    const ids = new Set(txns.flatMap(({ groups }) => groups));
    const { groupOf } = this.#parts;
    const batch: Batch = {
      name: { term: this.#term.number, number: this.#next++ },
      groups: [...ids].map(groupOf),
      staging: new Staging(),
      mayBeDecided: false,
    };
    this.#active.add(txnId(batch.name));
    this.#batches++;
    for (const id of ids) this.#busy.add(id);
    try {
      await this.#runBatch(batch, txns);
    } catch (error) {
      if (!batch.mayBeDecided) this.#abort(batch);
      // An undecided batch has had no effect, so a change of leader or the removal of a local replica only delays it.
      const isInterrupted = this.#term.isOver || errors.leaderChanged.is(error) || errors.replicaGone.is(error);
      if (!batch.mayBeDecided && isInterrupted) this.#putBack(txns);
      else for (const txn of txns) txn.fail(this.#term.isOver ? errors.timeout() : (error as Error));
    }
    this.#batches--;
    for (const id of ids) this.#busy.delete(id);
    this.#startBatches();
  }

  async #runBatch(batch: Batch, txns: readonly WaitingTxn[]): Promise<void> {
    const { router, system } = this.#parts;
    if (system.store.standby.isReadOnly) throw errors.standbyReadOnly();
    const { table } = router.routes.view;
    const alone = txns.find(({ work }) => work !== undefined);
    const revokes = txns.some(({ leases }) => leases.length > 0);
    const isPrefetched = alone === undefined && !revokes;
    const remote = isPrefetched ? batch.groups.flatMap(({ id, isHere }) => (isHere ? [] : id)) : [];
    const reads = planReads(txns, remote, router.routes);
    batch.staging.addCandidates(txns, router.routes);
    const prepared = await this.#partitions.prepare(batch, reads);
    if (prepared === undefined) return this.#retry(batch, txns);
    // E5: request revisions only after all partitions have acknowledged the prepare.
    if (revokes) return this.#endLeases(batch, txns);
    const asked = this.#takeRevisions(txns.length);
    if (alone?.work !== undefined) return this.#work(batch, alone, alone.work, asked);
    const first = await asked;
    const { routes } = router;
    const { fence } = this.#parts.system.store.users;
    // Under another table, the partitions may hold other keys of the batch.
    const planned = routes.view.table === table ? reads : undefined;
    const here = await this.#partitions.localReplicas(batch, prepared);
    const frozen = await freezeStates(batch.name, txns, here, routes, planned);
    if (first <= frozen.revision) throw errors.timeout();
    // C2: every write in these partitions is below `first`, and later writes will get higher revisions. C4: every
    // revision that a client may validly request is below `first` too.
    const evaluation = new Evaluation(frozen.partitions, frozen.states, first - 1);
    const { outcomes, rest, changes, revision } = await evaluateBatch(
      txns.slice(0, frozen.count),
      evaluation,
      frozen.states,
      routes,
      first,
      fence,
    );
    const { answers, records } = idempotencyRecordsOf(outcomes, routes);
    // A transaction that changed nothing may be retried too, so its response is logged if it has an idempotency key
    // (G1). A commit without changes still gets a revision above everything that was read.
    if (changes.size > 0 || answers.length > 0) {
      const decided = { parts: changes, revision: Math.max(revision, first), answers, records, fenceBelow: fence + 1 };
      if (!(await this.#decide(batch, decided))) return this.#retry(batch, txns);
    } else {
      await this.#confirmLeadership();
      this.#abort(batch);
    }
    for (const { txn, outcome } of outcomes) {
      if (Error.isError(outcome)) txn.fail(outcome);
      else txn.answer(outcome);
    }
    this.#putBack([...rest, ...txns.slice(frozen.count)]);
  }

  /** Aborts a batch that a partition has failed. Its transactions join later batches. */
  #retry(batch: Batch, txns: readonly WaitingTxn[]): void {
    this.#abort(batch);
    this.#putBack(txns);
  }

  #putBack(txns: readonly WaitingTxn[]): void {
    this.#waiting.putBack(txns);
    if (this.#term.isOver) this.#waiting.clear(errors.notLeader());
  }

  async #work(batch: Batch, txn: WaitingTxn, work: Work, asked: Promise<number>): Promise<void> {
    const [revision, decided] = await Promise.all([asked, work(batch.name, asked)]);
    if (decided === undefined) this.#abort(batch);
    else if (!(await this.#decide(batch, decided))) return this.#retry(batch, [txn]);
    txn.answer({ response: NOTHING, revision });
  }

  /**
   * Commits the revocation of leases. The commit entry names only the leases: each partition knows which keys are
   * attached to them, and all its replicas agree.
   */
  async #endLeases(batch: Batch, txns: readonly WaitingTxn[]): Promise<void> {
    const lives = leasesToRevoke(txns);
    // A watch gets a revision in one response, and many leases in one could exceed the size that a client accepts.
    const revision = (await this.#takeRevisions(lives.length)) + lives.length - 1;
    await this.#decide(batch, {
      parts: new Map(),
      revision,
      leases: encodeLeaseLives(lives),
      hasLeaseRevisions: true,
    });
    for (const txn of txns) txn.answer({ response: NOTHING, revision });
  }

  #takeRevisions(count: number): Promise<number> {
    const { revisions, runtime } = this.#parts;
    return within(revisions.take(count), limits.sequencerWaitMs, runtime.timers);
  }

  /**
   * A read-only result is valid only if this node is still the leader. A new leader could have told the participants to
   * abort and unlock.
   */
  async #confirmLeadership(): Promise<void> {
    await this.#parts.system.confirmLeadership();
    this.#term.check();
  }

  /** Resolves to false if a partition has failed to stage its changes. Nothing is decided then. */
  async #decide(batch: Batch, decided: Decided): Promise<boolean> {
    const { name, groups, staging } = batch;
    const { decision, finalContents } = staging.divide(decided, groups);
    // E10: the decision contains no changes, so the partitions must have committed them first.
    if (finalContents.size > 0 && !(await this.#partitions.stage(batch, finalContents))) {
      // Rare branch: a partition fails to stage its final changes
      return false;
    }
    const payload = TxnDecision.encode({ name, ...decision });
    // The commit decision may be proposed only in this leader term (E1). From here on it may be in the log, so the
    // batch must not be aborted (E6).
    batch.mayBeDecided = true;
    await this.#term.log(CommandKind.txnDecide, payload, UNTIL_LEADERSHIP_ENDS).catch((error: Error) => {
      // While this node is still the leader, an error means that the commit did not take effect. That includes a key
      // move step that was rejected on apply because its routing table was outdated (H9). After leaderChanged, the entry
      // was never appended, or a later leader has replaced it.
      batch.mayBeDecided = this.#term.isOver && !errors.leaderChanged.is(error);
      throw error;
    });
    this.#active.delete(txnId(name));
    // If the term has ended meanwhile, the next leader delivers the decision.
    if (!this.#term.isOver) this.#delivery.deliver();
    return true;
  }

  /**
   * E6: forgets the batch first, then notifies the participants. A participant that misses the message queries the
   * coordinator.
   */
  #abort(batch: Batch): void {
    this.#active.delete(txnId(batch.name));
    this.#partitions.abort(batch);
  }
}
