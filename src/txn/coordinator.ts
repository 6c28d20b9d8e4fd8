// Transactions over partitions: any node asks the system group's leader for them, which coordinates them (E1 to E8 of
// docs/design/rules.md). Those that have come meanwhile are carried out together: it prepares their partitions, asks for
// revisions, evaluates one transaction after another on states that nothing changes, and logs the decision. Only that entry
// makes them happen; until it is appended, everything here is volatile.

import type { DecidedAnswer, WriteId } from '../../proto/gen/answers.js';
import { TxnResponse } from '../../proto/gen/rpc.js';
import {
  TxnAnswer,
  TxnDecision,
  TxnExecute,
  type TxnExecuteInit,
  TxnName,
  TxnOutcome,
  type TxnPart,
  TxnPrepare,
  TxnPrepared,
  TxnQuery,
  TxnState,
} from '../../proto/gen/txn.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import { spansOf } from '../mvcc/eval/request-checks.js';
import { decodeLives, encodeLives } from '../mvcc/format/command.js';
import { nameIn, txnId } from '../mvcc/tables/txn-table.js';
import { CommandKind } from '../mvcc/types.js';
import type { PageOutcome, PagePlan } from '../placement/migration/key-move.js';
import type { Router, Routes } from '../placement/types.js';
import { sleep } from '../runtime/sleep.js';
import { within } from '../runtime/within.js';
import type { Revisions } from '../sequencer/sequencer.js';
import { Evaluation, evaluateTogether, type FrozenGroup, freezeStates, type Together } from './evaluation.js';
import { KeyMoves, type LeasesAhead } from './key-moves.js';
import { dependsOnMove } from './move-throttle.js';
import { participateIn, type TxnGroup, type TxnRuntime, UNTIL_LEADERSHIP_ENDS } from './participant.js';
import { Attempts, type Decided, type WaitingTxn, WaitingTxns, type Work } from './waiting-txns.js';

const NOTHING = Buffer.alloc(0);
/** A partition may take this many times as long to be prepared as all of them took before. */
const PATIENCE_OF_USUAL = 4;

export interface TransactionsOptions {
  /** Of the partitions. Create this before they start. */
  readonly groups: readonly TxnGroup[];
  readonly system: GroupHandle;
  readonly router: Pick<Router, 'routes'>;
  /** Where commit revisions come from. */
  readonly revisions: Pick<Revisions, 'take' | 'current'>;
  readonly runtime: TxnRuntime;
}

export class Transactions {
  readonly #system: GroupHandle;
  readonly #timers: TxnRuntime['timers'];
  readonly #revisions: TransactionsOptions['revisions'];
  readonly #leading: WhileLeading<Coordinator>;
  /** What this node does for them while it leads a group. */
  readonly #duties: readonly { close(): void }[];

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
    this.#duties = [...participants, leading];
    this.#leading = leading;
  }

  /** Of a pending change of routing, at the leader that decides on it. As KeyMover.movePage. */
  movePage(plan: PagePlan): Promise<PageOutcome> {
    return this.#leading.get().moves.page(plan);
  }

  /** Leases that the partitions which the next keys go to have to know before. */
  leasesToMove(plan: PagePlan): Promise<readonly LeasesAhead[]> {
    return this.#leading.get().moves.leases(plan);
  }

  /**
   * Executes an encoded TxnRequest that touches `groups`, several: all of it in one revision, or nothing. With `once`, a
   * repetition gets the first answer. Rejects with RpcError: `timeout` and the like where it may have happened.
   * `routingRank`: of the table by which the caller has attached the request's leases. `fence`: see rule U6.
   */
  async execute(
    groups: readonly GroupHandle[],
    request: Uint8Array,
    timeoutMs: number,
    once?: WriteId,
    routingRank = 0,
    fence = 0,
  ): Promise<{ response: TxnResponse; revision: number }> {
    invariant(groups.length > 1, 'a transaction of one partition was to be coordinated');
    const waitMs = Math.max(1, Math.floor(timeoutMs));
    const answer = await this.#call(
      { request, groups: groups.map(({ id }) => id), waitMs, once, routingRank, fence },
      timeoutMs,
    );
    return { response: TxnResponse.decode(answer.response), revision: answer.revision };
  }

  /**
   * Ends leases, encoded as lives, that `groups`, several, hold keys with: all their keys go in one revision, and at their
   * home the leases. Rejects with RpcError: it may have happened all the same.
   */
  async endLeases(groups: readonly GroupHandle[], leases: Uint8Array): Promise<void> {
    invariant(groups.length > 1, 'leases of one partition were to be ended in several');
    // Nobody waits for this: without revisions the partitions had better go on.
    await within(this.#revisions.current(), limits.txnRevisionTimeoutMs, this.#timers);
    const waitMs = limits.txnPrepareTimeoutMs;
    await this.#call({ leases, groups: groups.map(({ id }) => id), waitMs }, limits.requestTimeoutMs);
  }

  async #call(asked: TxnExecuteInit, timeoutMs: number): Promise<TxnAnswer> {
    const call = this.#system.callLeader(PeerMethod.txnExecute, TxnExecute.encode(asked), timeoutMs, true);
    return TxnAnswer.decode(await within(call, timeoutMs, this.#timers));
  }

  close(): void {
    for (const duty of this.#duties) duty.close();
  }
}

interface CoordinatorParts extends TransactionsOptions {
  groupOf(id: number): TxnGroup;
}

/** Transactions that are decided together. */
interface Batch {
  readonly name: TxnName;
  readonly groups: readonly TxnGroup[];
  /** E6: the decision may be in the log. From then on there is no way back. */
  mayBeDecided: boolean;
}

/** G1: known as soon as the decision is. */
function answersTo(outcomes: Together['outcomes'], { view }: Routes): DecidedAnswer[] {
  return outcomes.flatMap(({ txn: { once, request }, outcome }) => {
    if (once === undefined || outcome instanceof Error) return [];
    const { id, fingerprint } = once;
    // I4: a retry will come here throughout the pending move, which therefore need not copy the record.
    const copied = view.table.moving && !dependsOnMove(view, spansOf(request)) ? view.table.version : 0;
    const answer = { number: id.number, fingerprint, kind: CommandKind.txn, copied, responseDropped: false };
    return [{ id, answer: { ...answer, ...outcome } }];
  });
}

/** What a participant is told. */
function outcomeFor(
  { parts: _, answers: __, plannedOn: ___, ...decided }: TxnDecision,
  part: TxnPart | undefined,
): Uint8Array {
  return TxnOutcome.encode({ ...decided, state: TxnState.COMMITTED, changes: part?.changes ?? [] });
}

/** Each once: a home that did not hear the answer asks again. */
function livesOf(txns: readonly WaitingTxn[]): Uint8Array {
  const lives = txns.flatMap(({ leases }) => decodeLives(leases));
  return encodeLives([...new Map(lives.map((life) => [`${life.id} ${life.incarnation}`, life])).values()]);
}

/** In one term of the system group's leadership. */
class Coordinator {
  readonly #term: LeaderTerm;
  readonly #parts: CoordinatorParts;
  readonly #delivery: Delivery;
  readonly #waiting: WaitingTxns;
  readonly #attempts: Attempts;
  readonly moves: KeyMoves;
  /** Until the decision is applied or they are aborted. */
  readonly #active = new Set<string>();
  /** Partitions that were not prepared in time, until they answer. */
  readonly #leftOut = new Set<number>();
  #patienceMs: number = limits.txnPatienceMs;
  #next = 1;
  #isBusy = false;

  constructor(term: LeaderTerm, parts: CoordinatorParts) {
    this.#term = term;
    this.#parts = parts;
    this.#waiting = new WaitingTxns(parts.runtime.clock);
    this.#attempts = new Attempts(parts.system.store.answers);
    this.#delivery = new Delivery(term, parts);
    this.moves = new KeyMoves(parts, term.number, (groups, work) => this.carryOut(groups, work));
    // Nothing has begun: whoever leads now may begin.
    term.onEnd(() => this.#waiting.clear(errors.notLeader()));
  }

  /** E8: a linearizable answer, which is why "no record" means that it never happened and never will. */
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
    // An entry that is in this log and not applied is of this term: then it is active.
    return TxnOutcome.encode({ name, state: this.#active.has(txnId(name)) ? TxnState.ACTIVE : TxnState.ABORTED });
  }

  /** Alone, when these partitions are prepared. Rejects as `execute`. */
  async carryOut(groups: readonly number[], work: Work): Promise<void> {
    const done = this.#waiting.addWork(groups, work, limits.txnPrepareTimeoutMs);
    this.#start();
    await done;
  }

  /** Rejects with `timeout` where the outcome is open, and with errors that say so where nothing has happened. */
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
    // All that come in this turn go together.
    this.#parts.runtime.timers.defer(() => void this.#run());
  }

  /** E3: one batch after another, so that none waits for a partition that another one holds. */
  async #run(): Promise<void> {
    while (!this.#term.isOver) {
      const txns = this.#waiting.take((group) => this.#leftOut.has(group));
      if (txns.length === 0) break;
      await this.#carryOut(txns);
    }
    this.#isBusy = false;
  }

  async #carryOut(txns: readonly WaitingTxn[]): Promise<void> {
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
      // The local replica of a participant went during the evaluation. The next attempt reads from its leader.
      if (!batch.mayBeDecided && errors.replicaGone.is(error)) return this.#putBack(txns);
      const told = this.#term.isOver ? errors.timeout() : (error as Error);
      for (const txn of txns) txn.fail(told);
    }
  }

  async #runBatch(batch: Batch, txns: readonly WaitingTxn[]): Promise<void> {
    const prepared = await this.#prepare(batch);
    if (prepared === undefined) {
      this.#abort(batch);
      return this.#putBack(txns);
    }
    // E5: only after all have acknowledged.
    const asked = this.#takeRevisions(txns.length);
    const alone = txns.find(({ work }) => work !== undefined);
    if (alone?.work !== undefined) return this.#work(batch, alone, alone.work, asked);
    const first = await asked;
    if (txns.some(({ leases }) => leases.length > 0)) return this.#endLeases(batch, txns, first);
    const { routes } = this.#parts.router;
    const { fence } = this.#parts.system.store.users;
    const here = await this.#atHand(batch, prepared);
    const frozen = await freezeStates(batch.name, txns, here, routes);
    if (first <= frozen.revision) throw errors.timeout();
    // C2: everything in these partitions is below the first, and what comes later will be asked for later. C4: so is
    // every revision that a client may name.
    const evaluation = new Evaluation(frozen.partitions, frozen.states, first - 1);
    const { outcomes, rest, changes, revision } = await evaluateTogether(
      txns,
      evaluation,
      frozen.states,
      routes,
      first,
      fence,
    );
    const answers = answersTo(outcomes, routes);
    // G1: what changed nothing may be repeated as well. A decision without changes comes behind all that was read, too.
    if (changes.size > 0 || answers.length > 0) {
      await this.#decide(batch, {
        parts: changes,
        revision: Math.max(revision, first),
        answers,
        fenceBelow: fence + 1,
      });
    } else {
      await this.#stillLeads();
      this.#abort(batch);
    }
    for (const { txn, outcome } of outcomes) {
      if (outcome instanceof Error) txn.fail(outcome);
      else txn.answer(outcome);
    }
    this.#putBack(rest);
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

  /** Which keys go with them each partition knows by itself, and it is the same on all of its replicas. */
  async #endLeases(batch: Batch, txns: readonly WaitingTxn[], revision: number): Promise<void> {
    await this.#decide(batch, { parts: new Map(), revision, leases: livesOf(txns) });
    for (const txn of txns) txn.answer({ response: NOTHING, revision });
  }

  #takeRevisions(count: number): Promise<number> {
    const { revisions, runtime } = this.#parts;
    return within(revisions.take(count), limits.txnRevisionTimeoutMs, runtime.timers);
  }

  /** Undefined: not all of them are. Those are left out from now on, until they answer. */
  async #prepare(batch: Batch): Promise<TxnPrepared[] | undefined> {
    const patienceMs = this.#patienceMs;
    const { clock } = this.#parts.runtime;
    const beganMs = clock.monotonicMs();
    const answers = await Promise.all(batch.groups.map((group) => this.#prepareOne(group, batch.name, patienceMs)));
    const prepared = answers.filter((answer) => answer !== undefined);
    const isWhole = prepared.length === batch.groups.length;
    // One that is only slow must get its turn some time; and where all are, giving up makes them slower.
    const nextMs = isWhole ? PATIENCE_OF_USUAL * (clock.monotonicMs() - beganMs) : 2 * patienceMs;
    this.#patienceMs = Math.min(Math.max(nextMs, limits.txnPatienceMs), limits.txnPrepareTimeoutMs);
    return isWhole ? prepared : undefined;
  }

  async #prepareOne(group: TxnGroup, name: TxnName, patienceMs: number): Promise<TxnPrepared | undefined> {
    const body = TxnPrepare.encode({ name, waitMs: patienceMs });
    try {
      const call = group.callLeader(PeerMethod.txnPrepare, body, patienceMs);
      return TxnPrepared.decode(await within(call, patienceMs, this.#parts.runtime.timers));
    } catch {
      this.#leftOut.add(group.id);
      return undefined;
    }
  }

  /** Where this node lags behind, the partition's leader is asked instead. */
  #atHand({ groups }: Batch, prepared: readonly TxnPrepared[]): Promise<FrozenGroup[]> {
    const { timers } = this.#parts.runtime;
    const reached = async (group: TxnGroup, index: number): Promise<ReplicaView | undefined> => {
      if (ReplicaView.of(group) !== undefined && group.store.appliedIndex < index) {
        await within(group.whenApplied(index), limits.txnCopyWaitMs, timers).catch(() => {});
      }
      return ReplicaView.of(group, { index });
    };
    return Promise.all(
      groups.map(async (group, i) => ({ group, replica: await reached(group, (prepared[i] as TxnPrepared).index) })),
    );
  }

  /** What was evaluated is true only if nobody could tell the participants meanwhile that it is all over. */
  async #stillLeads(): Promise<void> {
    await this.#parts.system.confirmLeadership();
    if (this.#term.isOver) throw errors.timeout();
  }

  async #decide(batch: Batch, { parts: changes, ...decided }: Decided): Promise<void> {
    const { name, groups } = batch;
    // Who changes nothing is told as well: it is prepared.
    const parts = groups.map(({ id }) => ({ group: id, changes: changes.get(id) ?? [] }));
    const payload = TxnDecision.encode({ name, parts, ...decided });
    // E1: only this leadership may. E6: from here on it is not aborted.
    batch.mayBeDecided = true;
    await this.#term.log(CommandKind.txnDecide, payload, UNTIL_LEADERSHIP_ENDS).catch((error: Error) => {
      // While the leadership lasts, refusals are certain. That includes a stale page, which apply rejects (H9).
      batch.mayBeDecided = this.#term.isOver;
      throw error;
    });
    this.#active.delete(txnId(name));
    // Of a leadership that has ended meanwhile it is the next one's.
    if (!this.#term.isOver) this.#delivery.deliver();
  }

  /** E6: forgotten first, then told. Who does not hear of it asks. */
  #abort({ name, groups }: Batch): void {
    this.#active.delete(txnId(name));
    const body = TxnOutcome.encode({ name, state: TxnState.ABORTED });
    for (const group of groups) {
      if (this.#leftOut.has(group.id)) void this.#untilItAnswers(group, body);
      else group.callLeader(PeerMethod.txnOutcome, body, limits.txnTellTimeoutMs).catch(() => {});
    }
  }

  async #untilItAnswers(group: TxnGroup, body: Uint8Array): Promise<void> {
    await this.#delivery.tell(group, body);
    this.#leftOut.delete(group.id);
    this.#start();
  }
}

/**
 * Tells participants what was decided, until each has applied it (E5, E9). What is decided stands in the coordinator's
 * replicated state: the next leader goes on where this one was.
 */
class Delivery {
  readonly #term: LeaderTerm;
  readonly #parts: CoordinatorParts;
  /** By name: not more than one for each partition, which is prepared for one at a time. */
  readonly #delivering = new Set<string>();

  constructor(term: LeaderTerm, parts: CoordinatorParts) {
    this.#term = term;
    this.#parts = parts;
    this.deliver();
  }

  /** Whatever is decided and not under way yet. */
  deliver(): void {
    for (const decision of this.#parts.system.store.txns.decisions()) {
      const id = txnId(nameIn(decision));
      if (this.#delivering.has(id)) continue;
      this.#delivering.add(id);
      void this.#deliver(decision);
    }
  }

  async #deliver(decision: TxnDecision): Promise<void> {
    const { system } = this.#parts;
    const name = nameIn(decision);
    const tell = (part: TxnPart) => this.tell(this.#parts.groupOf(part.group), outcomeFor(decision, part));
    await Promise.all(decision.parts.map(tell));
    await this.#repeat(() =>
      system.propose(CommandKind.txnForget, TxnName.encode(name), UNTIL_LEADERSHIP_ENDS, this.#term.number),
    );
  }

  /** Again and again, until the leader of `group` has answered, or the term is over. */
  tell(group: TxnGroup, outcome: Uint8Array): Promise<void> {
    return this.#repeat(() => group.callLeader(PeerMethod.txnOutcome, outcome, limits.txnTellTimeoutMs));
  }

  async #repeat(attempt: () => Promise<unknown>): Promise<void> {
    const { timers } = this.#parts.runtime;
    while (!this.#term.isOver) {
      try {
        await attempt();
        return;
      } catch {
        // Whatever it was: it is decided, and must come to pass.
        await sleep(timers, limits.txnTellPauseMs);
      }
    }
  }
}
