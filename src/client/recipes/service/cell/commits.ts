// The commits of one cell: it chooses the calls of each, and does what its outcome demands.

import { serviceErrors } from '../../../../errors/service.js';
import { errors, InvariantViolation } from '../../../../errors.js';
import { nameOfText, textOfName } from '../../../base/bytes.js';
import { type ClientEnvironment, wallMs } from '../../../base/environment.js';
import { backoffMs, pause } from '../../../base/timing.js';
import { op } from '../../../kv/txn.js';
import { Batch, RunOutage } from '../commit/batch.js';
import { type Difference, findDifferences, readEarlier } from '../commit/conflicts.js';
import {
  type Charge,
  CONFLICTS_MAX,
  FULL_PACE,
  nextStep,
  type Outcome,
  type Pace,
  REFUSALS_MAX,
} from '../commit/next-step.js';
import { explained, outcomeOf } from '../commit/outcome.js';
import { failed } from '../commit/receipt.js';
import { crashError, isFailure } from '../stored/results.js';
import type { LaneAccess } from '../worker/serving.js';
import type { Backlog } from './backlog.js';
import type { Answer, Call } from './call.js';
import { WAITING_CALLS_MAX } from './call-line.js';
import type { Contents } from './contents.js';
import { CrashGuard } from './crash-guard.js';

const CONFLICT_PAUSE_MS_MAX = 50;
const SET_ASIDE_MS = 10_000;

/**
 * What a step has come to:
 * - `committed`: the cell may give up its place and its memory.
 * - `idle`: there was nothing to commit.
 * - `repeat`: its calls need another commit, and remember why.
 * - `backOff`: keys outside the lane may be unavailable, so the cell should wait without a place.
 * - `laneFailed`: the same for the keys of the lane, which its other cells need too.
 */
export type Progress = 'committed' | 'idle' | 'repeat' | 'backOff' | 'laneFailed';

/** A commit that has ended. It is no object literal, for the reason that `Batch` gives. */
class Commit {
  readonly batch: Batch;
  /** Those that the outcome concerns. */
  readonly calls: readonly Call[];
  readonly outcome: Outcome;
  readonly error: unknown;

  constructor(batch: Batch, calls: readonly Call[], outcome: Outcome, error?: unknown) {
    this.batch = batch;
    this.calls = calls;
    this.outcome = outcome;
    this.error = error;
  }
}

export class CellCommits {
  readonly crashes: CrashGuard;
  readonly #lane: LaneAccess;
  readonly #backlog: Backlog;
  readonly #environment: ClientEnvironment;
  #pace: Pace = FULL_PACE;
  #isContended = false;

  constructor(lane: LaneAccess, backlog: Backlog, { attempts }: Contents) {
    this.crashes = new CrashGuard(lane, backlog.keys, attempts);
    this.#lane = lane;
    this.#backlog = backlog;
    this.#environment = lane.serving.connection.environment;
  }

  /** Takes one step for the first waiting call: a commit, or what an inherited call needs before that. Rejects if a request other than a commit fails. */
  async advance(contents: Contents): Promise<Progress> {
    const backlog = this.#backlog;
    const { crashes } = this;
    const waiting = backlog.inOrder();
    const first = waiting.next().value as Call | undefined;
    const standing = first === undefined || backlog.calls.isExcess(first) ? 'admitted' : crashes.standingOf(first);
    if (standing === 'inherited') {
      await crashes.count(backlog.inOrder());
      return 'repeat';
    }
    try {
      if (first === undefined || standing !== 'suspect')
        return await this.#react(await this.#commit(contents, this.#admitted(first, waiting)));
      const commit = await crashes.runAlone(first, () => this.#commit(contents, [first]));
      // A direct call may have been withdrawn before its run.
      const acquitted = commit.calls.length > 0 ? crashes.acquit(first) : undefined;
      return await this.#react(commit).finally(() => acquitted);
    } finally {
      backlog.changed = undefined;
    }
  }

  /** The next calls that may share a commit. Those that must not run are refused. */
  *#admitted(first: Call | undefined, others: Iterator<Call>): Generator<Call> {
    const { cell } = this.#backlog.keys;
    for (let call = first; call !== undefined; call = others.next().value) {
      const standing = this.crashes.standingOf(call);
      if (this.#backlog.calls.isExcess(call)) call.refuse(serviceErrors.backlogFull(cell, WAITING_CALLS_MAX));
      else if (standing === 'crashing') call.refuse(crashError(cell, call.method));
      else if (standing !== 'admitted') return;
      yield call;
    }
  }

  /** Runs the first of `waiting`, and commits them. It rejects only for a failed assertion. */
  async #commit(contents: Contents, waiting: Iterable<Call>): Promise<Commit> {
    const backlog = this.#backlog;
    const beganMs = this.#environment.nowMs();
    const batch = new Batch(this.#lane, backlog, contents, {
      callsMax: this.#pace.callsMax,
      isContended: this.#isContended,
      stalledMs: backlog.stalls.requestTimeoutMs(beganMs),
    });
    backlog.changed = [];
    try {
      const outcome = await batch.commit(waiting);
      backlog.calls.onCommit(this.#environment.nowMs() - beganMs);
      return new Commit(batch, batch.calls, outcome);
    } catch (thrown) {
      if (thrown instanceof InvariantViolation) throw thrown;
      if (thrown instanceof RunOutage) return new Commit(batch, [thrown.call], 'otherKeysFailed', thrown.cause);
      const error = thrown ?? 'the commit has failed';
      const { calls } = batch;
      this.#lane.serving.expiry.recoversFrom(error);
      if (batch.mayHaveWritten) this.#doubt(batch, error);
      const outcome = outcomeOf(error, batch, this.#lane.watch.signal, () => this.#mayPassOnRefusal(calls));
      return new Commit(batch, calls, outcome, error);
    }
  }

  /** Records that a commit may have been applied. */
  #doubt({ calls, twins, wakeUp }: Batch, error: unknown): void {
    // etcd may have applied the commit that it refuses for lack of space, but it does not do so later.
    const withResults = calls.filter(({ kind }) => kind !== 'timer');
    if (!errors.noSpace.is(error))
      this.#lane.doubts.add(this.#backlog.keys.cell, withResults, this.#environment.nowMs());
    if (wakeUp?.isScheduling === true) this.#lane.unsureCells.add(this.#backlog.keys.cell);
    for (const call of calls) {
      call.doubt();
      twins?.get(call)?.doubt();
    }
  }

  /** Only a stored error stops a late commit, or a stored call with the same ID. */
  #mayPassOnRefusal([call, ...others]: readonly Call[]): boolean {
    if (call?.source.kind !== 'direct' || others.length > 0) return false;
    return !this.#backlog.isInDoubt(call) && this.#backlog.storedLike(call) === undefined;
  }

  /** Does what `nextStep` says. Whatever has happened, the next commit succeeds only for calls that still have no result. */
  async #react({ batch, calls, outcome, error }: Commit): Promise<Progress> {
    const { action, pace, charge } = nextStep(this.#pace, outcome, calls.length);
    this.#pace = pace;
    this.#isContended = false;
    if (action === 'answer') return await this.#answerAll(batch);
    for (const call of calls) call.leaveCommit();
    for (const name of batch.wakeUp?.ended ?? []) this.#backlog.wakeUps.add(name);
    const [first] = calls;
    let isToBlame = true;
    if (action === 'pauseAndCatchUp') {
      const pauseMs = backoffMs(this.#environment, pace.conflicts - 2, 1, CONFLICT_PAUSE_MS_MAX);
      await pause(this.#environment, pauseMs, this.#lane.watch.signal);
    }
    if (action === 'catchUp' || action === 'pauseAndCatchUp') {
      isToBlame = await this.#catchUp(batch);
      // A call that was withdrawn is a sign of an overload, not of a rival.
      this.#isContended = calls.every((call) => this.#backlog.has(call));
    } else if (action === 'passOnRefusal') await this.#passOnRefusal(first as Call, error);
    else if (action === 'setAside') this.#setAside(first as Call, SET_ASIDE_MS);
    if (action === 'setAside' || action === 'backOff' || action === 'stall') {
      this.#lane.serving.report(error);
      for (const call of calls) call.pardon();
    }
    if (action === 'stall') return await this.#stall(calls);
    if (action === 'backOff') return batch.staysInLane ? 'laneFailed' : 'backOff';
    if (charge !== undefined && isToBlame) this.#charge(first as Call, charge, error);
    return 'repeat';
  }

  #answer(call: Call, answer: Answer, twin?: Call): void {
    call.complete(answer);
    if (call.source.kind !== 'direct') return;
    twin?.complete(answer);
    // A stored call leaves with the event of its deletion.
    this.#backlog.removeCall(call);
    call.source.resolve(answer.result);
  }

  async #answerAll(batch: Batch): Promise<Progress> {
    const { watch, unsureCells } = this.#lane;
    const { keys } = this.#backlog;
    for (const { call, answer } of batch.completed) this.#answer(call, answer, batch.twins?.get(call));
    if (batch.wakeUp?.isScheduling === true) unsureCells.delete(keys.cell);
    watch.committedRevision = Math.max(watch.committedRevision, batch.revision);
    if (watch.revision < batch.revision && batch.changesMemory) await watch.reached(batch.revision);
    return batch.isEmpty ? 'idle' : 'committed';
  }

  /**
   * Waits until memory has the changes that have caused a conflict, and resolves to false if they do not arrive. The cause may
   * be a commit of these calls whose outcome was unknown, so their results are read too.
   */
  async #catchUp({ calls, comparisons }: Batch): Promise<boolean> {
    const lane = this.#lane;
    const { keys, changed } = this.#backlog;
    const isKeyWanted =
      lane.serving.onCall !== undefined || calls.some(({ charges }) => charges.conflict === CONFLICTS_MAX - 1);
    const [differences, earlier] = await Promise.all([
      findDifferences(lane, comparisons, isKeyWanted),
      Promise.all(calls.map((call) => readEarlier(lane, keys, call))),
    ]);
    const conflictingKey = differences[0] && textOfName(differences[0].name);
    for (const [i, call] of calls.entries()) call.learn(earlier[i] ?? {}, conflictingKey);
    const followed = [keys.loaded, keys.calls, keys.sends].map(nameOfText);
    const own = differences.filter(({ name }) => followed.some((prefix) => name.startsWith(prefix)));
    const hasArrived = ({ name, revision }: Difference): boolean =>
      revision > 0 ? lane.watch.revision >= revision : changed?.includes(name) === true;
    return await lane.watch.briefly(() => own.every(hasArrived));
  }

  /** Ends a direct call without storing `refusal`, because such results would use up the reserve of the quota. */
  async #passOnRefusal(call: Call, refusal: unknown): Promise<void> {
    const { serving, watch } = this.#lane;
    const { keys } = this.#backlog;
    const reads = [keys.result(call.method, call.id), keys.calls + call.name].map((key) => op.get(key));
    const { responses } = await serving.kv
      .txn()
      .do(...reads)
      .commit({ signal: watch.signal });
    const [result, stored] = responses.map(({ responseRange }) => responseRange?.kvs[0]);
    call.learn({ ...call.earlier, result });
    // A stored call with the same ID has not reached memory yet, and may still take effect.
    if (stored !== undefined) await watch.reached(stored.modRevision);
    // The next commit confirms the result of a call that is repeated after its success.
    else if (result === undefined || isFailure(result.value)) this.#answer(call, failed(refusal));
  }

  /** A send would block the cell for the whole outage, because it has no deadline. Calls pass it if the cell's own keys are available. */
  async #stall(calls: readonly Call[]): Promise<Progress> {
    if (!(await this.#lane.watch.isStoreResponsive())) return 'laneFailed';
    const waitMs = this.#backlog.stalls.record(this.#environment.nowMs());
    if (waitMs === 0) return 'backOff';
    for (const call of calls) if (call.kind !== 'call') this.#setAside(call, waitMs);
    return 'committed';
  }

  /** The sends that wait for their first attempt keep their order, so all of them wait with the first. */
  #setAside(call: Call, waitMs: number): void {
    const { stalls, contents } = this.#backlog;
    if (call.source.kind === 'send') stalls.sendsHeldUntilMs = this.#environment.nowMs() + waitMs;
    else contents?.schedule.setAside(call, wallMs(this.#environment) + waitMs);
  }

  #charge(call: Call, charge: Charge, refusal: unknown): void {
    const { cell } = this.#backlog.keys;
    const count = call.charge(charge);
    if (charge === 'refusal' && count >= REFUSALS_MAX) call.refuse(explained(refusal, call.method, cell));
    if (charge === 'conflict' && count >= CONFLICTS_MAX)
      call.refuse(serviceErrors.tooManyConflicts(call.method, cell, CONFLICTS_MAX, call.conflictingKey));
  }
}
