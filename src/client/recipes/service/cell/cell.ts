// One acquisition of a cell: it follows the cell's keys, and commits the waiting calls until the cell moves.

import { serviceErrors } from '../../../../errors/service.js';
import { errors, type RpcError } from '../../../../errors.js';
import { waitForShared, whenAborted } from '../../../base/cancellation.js';
import { wallMs } from '../../../base/environment.js';
import { backoffMs, hadNoEffect, pause } from '../../../base/timing.js';
import { op } from '../../../kv/txn.js';
import { type CacheChange, NearCache } from '../../../watch/near-cache.js';
import type { OwnedResource, UpcomingResource } from '../../ownership/owned.js';
import { backOff } from '../../shared/back-off.js';
import { BACKLOG_CALLS_MAX, Backlog, type Ended } from './backlog.js';
import { Batch } from '../commit/batch.js';
import { type Answer, Call } from './call.js';
import { findConflict } from '../commit/conflicts.js';
import { CrashGuard } from './crash-guard.js';
import { Doubts } from './doubts.js';
import { IdleRemoval } from '../idle.js';
import { hashOfInput } from '../stored/input-hash.js';
import { Memory } from '../reads/memory.js';
import {
  CONFLICTS_MAX,
  FULL_PACE,
  nextStep,
  OUTAGES_MAX,
  type Outcome,
  type Pace,
  REFUSALS_MAX,
  type Step,
} from '../commit/next-step.js';
import { explained, outcomeOf } from '../commit/outcome.js';
import { type CellKeys, crashError, encodeError, isFailure, keysOf, type Request } from '../stored/results.js';
import { Alarm } from '../worker/alarm.js';
import { Outages } from '../sends/outages.js';
import type { Serving } from '../worker/serving.js';

const CONFLICT_PAUSE_MS_MAX = 50;
const SET_ASIDE_MS = 10_000;

/** What exists from the moment at which the worker owns the cell. Before that, the cell only follows its keys. */
interface Ownership {
  readonly resource: OwnedResource;
  readonly crashes: CrashGuard;
  readonly idle: IdleRemoval;
}

/** A commit that has ended. */
interface Commit {
  readonly batch: Batch;
  readonly outcome: Outcome;
  readonly error?: unknown;
}

export class Cell {
  readonly #serving: Serving;
  readonly #keys: CellKeys;
  readonly #cache: NearCache;
  /** Invariant: with `#changes` applied, these two have the keys of `#cache`. */
  readonly #memory: Memory;
  readonly #backlog: Backlog;
  readonly #changes: { readonly changes: readonly CacheChange[]; readonly atMs: number }[] = [];
  #pace: Pace = FULL_PACE;
  readonly #doubts = new Doubts();
  readonly #outages = new Outages();
  #onChange = (): void => void this.#refresh();

  private constructor(serving: Serving, keys: CellKeys, cache: NearCache) {
    this.#serving = serving;
    this.#keys = keys;
    this.#cache = cache;
    this.#memory = new Memory(keys, cache.values(), cache.revision);
    this.#backlog = new Backlog(keys);
    this.#backlog.apply(
      Array.from(cache.values(), (kv) => ({ key: kv.key, kv })),
      this.#nowMs(),
    );
    cache.onChange((changes) => {
      this.#changes.push({ changes, atMs: this.#nowMs() });
      this.#onChange();
    });
    whenAborted(cache.signal, () => this.#onChange());
  }

  static async load(serving: Serving, { id, signal }: UpcomingResource): Promise<Cell> {
    const { connection, kv, watches, layout, report: onError } = serving;
    const keys = keysOf(layout, id);
    return new Cell(serving, keys, await NearCache.open(connection, kv, watches, keys.owner, { signal, onError }));
  }

  #nowMs(): number {
    return this.#serving.connection.environment.nowMs();
  }

  /** Runs a call that has not come through the store, and resolves to its stored result. */
  async handle(request: Request): Promise<Uint8Array> {
    const { cell } = this.#keys;
    const unknown = (cause: RpcError): RpcError => serviceErrors.outcomeUnknown(cause.code, cell, request.id, cause);
    if (this.#backlog.isFull) throw unknown(serviceErrors.backlogFull(cell, BACKLOG_CALLS_MAX));
    let call!: Call;
    const result = new Promise<Uint8Array>((resolve, reject) => {
      call = new Call(Buffer.from(request.name), request.json, { kind: 'direct', resolve, reject }, this.#nowMs());
    });
    this.#backlog.add(call);
    this.#onChange();
    try {
      return await waitForShared(this.#serving.connection.environment, result, request, 'the call has timed out');
    } catch (error) {
      this.#backlog.remove(call, this.#nowMs(), true);
      throw unknown(error as RpcError);
    }
  }

  async serve(resource: OwnedResource): Promise<void> {
    let ownership: Ownership | undefined;
    const stopReporting = this.#serving.reporter.follow(resource.id, this.#backlog);
    const alarm = new Alarm(this.#serving.connection.environment, () => this.#onChange());
    const stopLending = this.#serving.copies.lend(this.#memory);
    try {
      // The event of the owner key follows all writes of earlier owners.
      await this.#cache.delivered(resource.token);
      this.#refresh();
      this.#onChange = () => {};
      ownership = this.#own(resource);
      while (!this.#cache.signal.aborted) {
        this.#beginRound(ownership);
        alarm.ringBy(this.#backlog.schedule.nextDueMs);
        if (this.#backlog.size > 0) await this.#advance(ownership);
        else await new Promise<void>((resolve) => (this.#onChange = resolve));
      }
    } finally {
      alarm.cancel();
      stopLending();
      stopReporting();
      for (const call of this.#backlog.calls) {
        if (call.answer !== undefined) this.#backlog.remove(call, this.#nowMs());
        else if (call.origin.kind === 'direct') call.origin.reject(serviceErrors.notOwner(resource.id));
      }
      for (const ended of this.#backlog.takeEnded()) if (ownership !== undefined) this.#finish(ownership, ended);
      await ownership?.crashes.release();
    }
  }

  #own(resource: OwnedResource): Ownership {
    const attempts = this.#cache.get(this.#keys.attempts);
    return {
      resource,
      crashes: new CrashGuard(this.#serving, this.#keys, resource, attempts, this.#backlog.calls),
      idle: new IdleRemoval(this.#serving, this.#keys, resource),
    };
  }

  #beginRound(ownership: Ownership): void {
    const backlog = this.#backlog;
    // The cell becomes idle only after its last timer has gone, which need not run.
    if (backlog.schedule.size > 0) ownership.idle.onActivity();
    const nowMs = this.#nowMs();
    const timeMs = wallMs(this.#serving.connection.environment);
    // A timer runs before the calls that have arrived after it was due. A change that replaces it still removes it.
    const ended = this.#refresh((atMs) => backlog.addDue(timeMs - Math.floor(nowMs - atMs), nowMs));
    backlog.addDue(timeMs, nowMs);
    for (const one of ended) this.#finish(ownership, one);
  }

  /** Brings memory up to date, and returns the calls that have ended. No commit may be in flight. */
  #refresh(beforeArrival?: (atMs: number) => void): Ended[] {
    const batches = this.#changes.splice(0);
    for (const { changes, atMs } of batches) {
      beforeArrival?.(atMs);
      this.#backlog.apply(changes, atMs);
    }
    this.#memory.apply(
      batches.flatMap(({ changes }) => changes),
      this.#cache.revision,
    );
    return this.#backlog.takeEnded();
  }

  #finish({ resource, crashes, idle }: Ownership, { call, atMs }: Ended): void {
    const { cell } = this.#keys;
    idle.onActivity();
    // It was replaced, cancelled or discarded.
    if (call.send !== undefined && call.answer === undefined && !call.isInDoubt) return;
    // The next owner may have completed it, before this worker has learned of its loss.
    const hasLostCell = this.#cache.get(this.#keys.owner)?.createRevision !== resource.token;
    if (hasLostCell && call.origin.kind === 'stored' && call.answer === undefined && !call.isInDoubt) return;
    if (call.send !== undefined && call.answer?.error !== undefined)
      this.#serving.reportBug(call.answer.error, cell, call.method, true);
    if (call.answer?.isDeadLetter === true) this.#serving.warnOfDeadLetter(call, cell);
    // Withdrawn calls count too. Otherwise a cell with a slow method would seem to have little load.
    resource.countLoad();
    crashes.onEnded(call);
    this.#serving.reporter.count(cell, call);
    // A direct call cannot add the cell again.
    if (call.origin.kind === 'direct') idle.stop();
    const { onCall } = this.#serving;
    if (onCall === undefined) return;
    if (call.answer !== undefined) onCall(call.finished(cell, atMs, call.answer.error));
    else if (call.isInDoubt) onCall(call.finished(cell, atMs, serviceErrors.commitUnknown(cell)));
    else onCall(call.finished(cell, atMs, serviceErrors.withdrawn(cell)));
  }

  /** Takes one step for the first waiting call: a commit, or what an inherited call needs before that. */
  async #advance(ownership: Ownership): Promise<void> {
    const { resource, crashes } = ownership;
    const nowMs = this.#nowMs();
    const [first] = this.#inOrder(nowMs);
    const standing = first === undefined || this.#backlog.isExcess(first) ? 'admitted' : crashes.standingOf(first);
    if (standing === 'admitted' || standing === 'crashing')
      return this.#react(resource, await this.#commit(resource, this.#admitted(crashes, nowMs)));
    const suspect = first as Call;
    let commit: Commit;
    try {
      if (standing === 'inherited') return await crashes.count(this.#inOrder(nowMs));
      commit = await crashes.runAlone(suspect, () => this.#commit(resource, this.#stillWaiting(suspect)));
    } catch (error) {
      return this.#afterFailedRequest(resource, error);
    }
    // A direct call may have been withdrawn before its run.
    const acquitted = commit.batch.calls.length > 0 ? crashes.acquit(suspect) : undefined;
    await this.#react(resource, commit);
    await acquitted;
  }

  #inOrder(nowMs: number): Iterable<Call> {
    return this.#outages.arrange(this.#backlog.inOrder(nowMs), nowMs);
  }

  #stillWaiting(call: Call): Call[] {
    return this.#backlog.calls.has(call) ? [call] : [];
  }

  /** The next calls that may share a commit. Those that must not run have their `failure`. */
  *#admitted(crashes: CrashGuard, nowMs: number): Generator<Call> {
    const { cell } = this.#keys;
    for (const call of this.#inOrder(nowMs)) {
      const standing = crashes.standingOf(call);
      if (this.#backlog.isExcess(call)) call.failure = serviceErrors.backlogFull(cell, BACKLOG_CALLS_MAX);
      else if (standing === 'crashing') call.failure = crashError(cell, call.method);
      else if (standing !== 'admitted') return;
      else if (this.#hasOtherSend(call)) call.failure = serviceErrors.idReused(call.name.toString(), cell);
      yield call;
    }
  }

  /** Whether a send with the call's ID and another input waits, or is a dead letter. The call's success would end it. */
  #hasOtherSend(call: Call): boolean {
    const send = call.send === undefined ? this.#cache.get(call.keyUnder(this.#keys.sends)) : undefined;
    return send !== undefined && hashOfInput(send.value) !== hashOfInput(call.json);
  }

  /** Runs the first of `waiting`, and commits them. It never rejects. */
  async #commit(resource: OwnedResource, waiting: Iterable<Call>): Promise<Commit> {
    const batch = new Batch(this.#serving, this.#memory, resource);
    const beganMs = this.#nowMs();
    try {
      const outcome = await batch.commit(waiting, this.#pace.callsMax, this.#outages.commitTimeoutMs(beganMs));
      this.#backlog.onCommit(this.#nowMs() - beganMs);
      return { batch, outcome };
    } catch (thrown) {
      const error = thrown ?? 'the commit has failed';
      if (batch.hasFailedPart) return { batch, outcome: 'partFailed', error };
      this.#serving.expiry.recoversFrom(error);
      if (!hadNoEffect(error)) this.#doubt(batch.calls, error);
      return {
        batch,
        outcome: outcomeOf(error, batch, resource.signal, () => this.#mayPassOnRefusal(batch.calls)),
        error,
      };
    }
  }

  /** Records that a commit of `calls` may have been applied. */
  #doubt(calls: readonly Call[], error: unknown): void {
    // etcd may have applied the commit that it refuses for lack of space, but it does not do so later.
    if (!errors.noSpace.is(error)) this.#doubts.add(calls, this.#nowMs());
    for (const call of calls) {
      call.isInDoubt = true;
      const stored = this.#backlog.storedLike(call);
      if (stored !== undefined) stored.isInDoubt = true;
    }
  }

  /** Does what `nextStep` says. Whatever has happened, the next commit succeeds only for calls that still have no result. */
  async #react(resource: OwnedResource, { batch, outcome, error }: Commit): Promise<void> {
    const { calls } = batch;
    const { action, pace, charge } = nextStep(this.#pace, outcome, calls.length);
    this.#pace = pace;
    if (action === 'answer') return this.#answerAll(batch);
    try {
      if (action === 'catchUp') await this.#catchUp(batch);
      else if (action === 'pauseAndCatchUp') await this.#pauseAndCatchUp(batch);
      else if (action === 'passOnRefusal') await this.#passOnRefusal(calls[0] as Call, error);
      else if (action === 'setAside') this.#setAside(calls[0] as Call, error);
      else if (action === 'backOff' || action === 'backOffAndCatchUp') await this.#backOff(calls, error, resource);
      if (action === 'backOffAndCatchUp') {
        await this.#catchUp(batch);
        this.#outages.record(this.#nowMs());
      }
    } catch (failure) {
      await this.#afterFailedRequest(resource, failure);
      for (const call of calls) call.outagesAlone = 0;
      if (action === 'backOffAndCatchUp') return;
    }
    if (charge !== undefined) this.#charge(calls[0] as Call, charge, error);
  }

  #setAside(send: Call, error: unknown): void {
    this.#serving.report(error);
    this.#backlog.setAside(send, wallMs(this.#serving.connection.environment) + SET_ASIDE_MS);
  }

  /** For a request other than a commit. */
  async #afterFailedRequest(resource: OwnedResource, error: unknown): Promise<void> {
    if (resource.signal.aborted) return;
    this.#pace = nextStep(this.#pace, 'storeFailed', 0).pace;
    await this.#backOff([], error, resource);
  }

  /** Only a stored error stops a late commit, or a stored call with the same ID. */
  #mayPassOnRefusal([call, ...others]: readonly Call[]): boolean {
    if (call?.origin.kind !== 'direct' || others.length > 0) return false;
    call.needsStoredError = this.#doubts.has(call, this.#nowMs());
    return !call.needsStoredError && this.#backlog.storedLike(call) === undefined;
  }

  #answer(call: Call, answer: Answer): void {
    call.answer = answer;
    if (call.origin.kind !== 'direct') return;
    const stored = this.#backlog.storedLike(call);
    if (stored !== undefined) stored.answer ??= answer;
    // A stored call leaves with the event of its deletion.
    this.#backlog.remove(call, this.#nowMs());
    call.origin.resolve(answer.result);
  }

  async #answerAll({ calls, answers, revision }: Batch): Promise<void> {
    for (const [i, call] of calls.entries()) this.#answer(call, answers[i] as Answer);
    this.#outages.onAnswered(calls, this.#nowMs());
    await this.#cache.delivered(revision);
  }

  async #pauseAndCatchUp(batch: Batch): Promise<void> {
    const { environment } = this.#serving.connection;
    const pauseMs = backoffMs(environment, this.#pace.conflicts - 2, 1, CONFLICT_PAUSE_MS_MAX);
    await pause(environment, pauseMs, this.#cache.signal);
    await this.#catchUp(batch);
  }

  /** The cause of a conflict may be a commit of these calls whose outcome was unknown, so their results are read too. */
  async #catchUp(batch: Batch): Promise<void> {
    const { kv, onCall } = this.#serving;
    const { signal } = this.#cache;
    const { calls } = batch;
    const reads = calls.map((call) => op.get(call.keyUnder(this.#keys.results)));
    const isKeyWanted =
      onCall !== undefined || calls.some(({ conflictsAlone }) => conflictsAlone === CONFLICTS_MAX - 1);
    const [{ responses, header }, conflictingKey] = await Promise.all([
      kv
        .txn()
        .do(...reads)
        .commit({ signal }),
      isKeyWanted ? findConflict(kv, batch.comparisons, signal).catch(() => undefined) : undefined,
    ]);
    for (const [i, call] of calls.entries()) {
      call.earlier = responses[i]?.responseRange?.kvs[0];
      call.conflictingKey = conflictingKey ?? call.conflictingKey;
    }
    await this.#cache.caughtUp(header?.revision ?? 0);
  }

  /** Ends a direct call without storing `refusal`, because such results would use up the reserve of the quota. */
  async #passOnRefusal(call: Call, refusal: unknown): Promise<void> {
    const reads = [this.#keys.results, this.#keys.calls].map((prefix) => op.get(call.keyUnder(prefix)));
    const { responses, header } = await this.#serving.kv
      .txn()
      .do(...reads)
      .commit({ signal: this.#cache.signal });
    const [result, stored] = responses.map(({ responseRange }) => responseRange?.kvs[0]);
    call.earlier = result;
    // A stored call with the same ID has not reached memory yet, and may still take effect.
    if (stored !== undefined) return this.#cache.caughtUp(header?.revision ?? 0);
    // The next commit confirms the result of a call that is repeated after its success.
    if (call.earlier === undefined || isFailure(call.earlier.value))
      this.#answer(call, { result: encodeError(refusal), error: refusal });
  }

  /** The calls are not to blame, so they get another chance. */
  async #backOff(calls: readonly Call[], error: unknown, { signal }: OwnedResource): Promise<void> {
    for (const call of calls) {
      call.failure = undefined;
      call.runMs = 0;
    }
    this.#serving.report(error);
    await backOff(this.#serving.connection, this.#pace.storeFailures - 1, signal);
  }

  #charge(call: Call, charge: NonNullable<Step['charge']>, refusal: unknown): void {
    const { cell } = this.#keys;
    if (charge === 'conflict') {
      if (++call.conflictsAlone < CONFLICTS_MAX) return;
      call.failure ??= serviceErrors.tooManyConflicts(call.method, cell, CONFLICTS_MAX, call.conflictingKey);
    } else if (charge === 'outage') {
      if (++call.outagesAlone >= OUTAGES_MAX) call.failure ??= refusal;
    } else if (++call.refusalsAlone >= REFUSALS_MAX) {
      call.failure ??= explained(refusal, call.method, cell);
    }
  }
}
