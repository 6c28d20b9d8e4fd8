// One commit of a cell: it runs calls one after another in nested attempts, and stores their effects with their results.

import { type CompareInit, SpaceReserve, type TxnResponse } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { clientErrors } from '../../../../errors.js';
import { hasPrefix, nameOfText, textOfName } from '../../../base/bytes.js';
import { wallMs } from '../../../base/environment.js';
import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import { isTransient } from '../../../base/timing.js';
import type { Kv } from '../../../kv/kv.js';
import { type CommitRequest, type CommitSource, Committer } from '../../../stm/commit.js';
import { internalsOf } from '../../../stm/internals.js';
import { isRevisionMissing } from '../../../stm/misuse.js';
import { ReadSet } from '../../../stm/read-set.js';
import { type StmPart, WriteSet } from '../../../stm/write-set.js';
import { commitOnce } from '../../shared/commits.js';
import { takeTurn } from '../../shared/turns.js';
import type { Backlog } from '../cell/backlog.js';
import type { Answer, Call } from '../cell/call.js';
import type { Contents } from '../cell/contents.js';
import type { Schedule } from '../cell/schedule.js';
import { routeOf } from '../deploy/routes.js';
import { contextOf } from '../method/context.js';
import type { Misplaced } from '../method/misplaced.js';
import { Run, type RunningCell, type Success } from '../method/run.js';
import type { Size } from '../method/state-use.js';
import { isCopy, readOriginal, WITHDRAWN } from '../migration/upgrade.js';
import type { Memory } from '../reads/memory.js';
import { traceRun } from '../spans.js';
import { deletionOf, isDeletedWith } from '../stored/deletion.js';
import { objectOf } from '../stored/results.js';
import { decodeSend, type SendRecord } from '../stored/sends.js';
import { nextTickMs } from '../stored/timer-times.js';
import { type LaneAccess, resultLease } from '../worker/serving.js';
import { Footprint } from './footprint.js';
import { nestWrites } from './nest-writes.js';
import { needSeparateCommits } from './part-order.js';
import { failed, type Precedent, Receipt } from './receipt.js';
import { reserveFor } from './reserve.js';
import { moveWakeUp, type WakeUpChange } from './wake-up.js';

/** A commit takes no more calls beyond this size or age. The default limit of a request is 1.5 MiB. */
const BATCH_BYTES_MAX = 512 * 1024;
const BATCH_MS_MAX = 50;

/** Discards the writes of a call that has to wait for the next commit. */
const POSTPONED = Symbol('postponed');

/** The writes of all runs are fixed before they join the batch. */
const NO_MISUSE = { fixWrites: (): void => {} };
const NO_OPTIONS = {};

export interface BatchPlan {
  readonly callsMax: number;
  /** The cell's last commit has had a conflict. Waiting for others would only give its rivals more time. */
  readonly isContended: boolean;
  /** The timeout of the reads of a send or a timer, and of their commit if it uses keys outside the lane. */
  readonly stalledMs: number | undefined;
}

/** The first call of a batch is a send or a timer whose run has met an outage. Nothing was sent. */
export class RunOutage extends Error {
  readonly call: Call;

  constructor(call: Call, cause: unknown) {
    super('a read of the method has met an outage', { cause });
    this.call = call;
  }
}

/**
 * No object literal that lasts until the response may refer to a batch or a run. After one overload, V8 would allocate that literal
 * in the old generation for good, where it would keep all that it refers to from dying young.
 */
export class Batch implements RunningCell, CommitSource {
  readonly options = NO_OPTIONS;
  readonly misuse = NO_MISUSE;
  readonly lane: LaneAccess;
  readonly memory: Memory;
  readonly schedule: Schedule;
  readonly misplaced: Misplaced;
  readonly codecs: RunningCell['codecs'];
  readonly reads: ReadSet = new ReadSet(this);
  readonly writes = new WriteSet();
  size: Size;
  addedTimers = 0;
  /** The calls so far. Invariant: no answer is used unless `commit` has succeeded. */
  readonly completed: { readonly call: Call; readonly answer: Answer }[] = [];
  /** The stored calls that direct ones with their IDs end. The watch may remove them from the cell before the response arrives. */
  twins: Map<Call, Call> | undefined;
  /** Undefined until all calls have run, and if they delete the cell. */
  wakeUp: WakeUpChange | undefined;
  /** The comparisons of the last request. */
  comparisons: readonly CompareInit[] = [];
  readonly #backlog: Backlog;
  readonly #contents: Contents;
  readonly #plan: BatchPlan;
  readonly #committer: Committer;
  readonly #parts: StmPart[] = [];
  /** A commit gets the smallest reserve of its calls. If it is refused, the cell commits them separately. */
  #reserve: SpaceReserve = SpaceReserve.FULL_RESERVE;
  #footprint: Footprint | undefined;
  /** Such a batch has only one call. */
  #deletesCell = false;
  /** The latest run, until all calls have run. */
  #run: Run | undefined;
  /** The batch takes no more calls from this time on. It is set when the first method starts, after the wait for a turn. */
  #endMs: number | undefined;

  constructor(lane: LaneAccess, backlog: Backlog, contents: Contents, plan: BatchPlan) {
    this.lane = lane;
    this.memory = contents.memory;
    this.schedule = contents.schedule;
    this.misplaced = contents.misplaced;
    this.codecs = contents.codecs;
    this.size = { values: contents.memory.values, bytes: contents.memory.bytes };
    this.#backlog = backlog;
    this.#contents = contents;
    this.#plan = plan;
    this.#committer = new Committer(this, (request) => this.#send(request));
  }

  get kv(): Kv {
    return this.lane.serving.kv;
  }

  get guards(): readonly CompareInit[] {
    return this.lane.guards;
  }

  get calls(): Call[] {
    return this.completed.map(({ call }) => call);
  }

  get isEmpty(): boolean {
    return this.completed.length === 0 && this.writes.operations === 0;
  }

  get hasParts(): boolean {
    return this.#parts.length > 0;
  }

  /** Whether the commit uses only keys of its lane. */
  get staysInLane(): boolean {
    return this.#footprint?.staysInLane ?? true;
  }

  /** Whether a request has been sent that may have taken effect. */
  get mayHaveWritten(): boolean {
    return this.#committer.mayHaveWritten;
  }

  get revision(): number {
    return this.#committer.revision;
  }

  /** Whether memory lacks the commit until the watch delivers it. */
  get changesMemory(): boolean {
    if (this.#deletesCell) return true;
    const { keys } = this.memory;
    const [watched, loaded] = [nameOfText(keys.lane.owner), nameOfText(keys.loaded)];
    for (const [name, { value }] of this.writes.latest) {
      const existed = (this.reads.get(name) ?? this.schedule.get(name)) !== undefined;
      if (value === undefined ? existed && hasPrefix(name, watched) : hasPrefix(name, loaded)) return true;
    }
    return false;
  }

  /** Runs as many of the calls as fit, and commits them. */
  async commit(waiting: Iterable<Call>): Promise<'committed' | 'conflict'> {
    await this.memory.unchanged(() => this.#fill(waiting));
    this.#run = undefined;
    if (this.#deletesCell) await this.#addDeletion();
    else this.wakeUp = this.#moveWakeUp();
    if (this.isEmpty) return 'committed';
    this.#footprint = new Footprint(this.lane.serving, this.memory.keys, this, this.#parts);
    for (const part of this.#parts) this.writes.include(() => part);
    const outcome = await this.#committer.commit();
    if (outcome === 'guardFailed') throw clientErrors.guardFailed();
    return outcome;
  }

  async #addDeletion(): Promise<void> {
    const { keys } = this.memory;
    for (const [name, { key }] of this.writes.latest)
      if (isDeletedWith(keys, name)) this.writes.set(name, { key, value: undefined, lease: 0n });
    const lease = await resultLease(this.lane.serving);
    for (const op of deletionOf(keys, this.#contents.wake?.value, lease)) this.#parts.push({ op });
  }

  #moveWakeUp(): WakeUpChange {
    const { serving, unsureCells } = this.lane;
    const { keys } = this.memory;
    const situation = {
      keys,
      contents: this.#contents,
      arrived: this.#backlog.wakeUps,
      isUnsure: unsureCells.has(keys.cell),
      wallMs: wallMs(serving.connection.environment),
    };
    const change = moveWakeUp(this, situation);
    // The commit may store one of them again, and that one may come before the response.
    for (const name of change.ended) this.#backlog.wakeUps.delete(name);
    return change;
  }

  #send({ compare, writes, parts, failure }: CommitRequest): Promise<TxnResponse> {
    const footprint = this.#footprint as Footprint;
    const { stalledMs, isContended } = this.#plan;
    const isStalled =
      stalledMs !== undefined && !footprint.staysInLane && this.calls.some(({ kind }) => kind !== 'call');
    const success = nestWrites(writes, compare.length, parts.length).concat(parts);
    const txn = { compare, success, failure, reserve: this.#reserve };
    this.comparisons = compare;
    const { serving, keys, places } = this.lane;
    const options = isStalled ? { timeoutMs: stalledMs } : NO_OPTIONS;
    const response = isContended
      ? commitOnce(serving.connection, txn, options)
      : serving.commits.send(keys, txn, footprint, options);
    // It may need a partition that is unavailable, and that the lane's other cells do not need.
    return footprint.staysInLane ? response : places.lendIfSlow(serving.connection.environment, response);
  }

  /** A read of a method, or of a task that has outlasted it. */
  range(...[key, rangeEnd, options]: Parameters<Kv['range']>): ReturnType<Kv['range']> {
    const run = this.#run;
    if (run === undefined) return this.kv.range(key, rangeEnd, options);
    const timeoutMs = run.call.kind === 'call' ? undefined : this.#plan.stalledMs;
    const read = this.kv.range(key, rangeEnd, timeoutMs ? { timeoutMs, ...options } : options);
    return run.awaitStore(read, options?.timeoutMs !== undefined);
  }

  /** What the commit would count against the server's limit on operations, without the contents of parts. */
  get #operations(): number {
    const { reads, writes } = this;
    const comparisons = reads.entries.size + writes.countUnknownLeases(reads) + reads.expected.size;
    return Math.max(comparisons, writes.operations + this.#parts.length);
  }

  async #fill(waiting: Iterable<Call>): Promise<void> {
    const { serving, watch } = this.lane;
    let operationsBefore = 0;
    let growthMax = 0;
    for (const call of waiting) {
      const fits = await this.#add(call);
      watch.signal.throwIfAborted();
      if (!fits || this.completed.length >= this.#plan.callsMax) return;
      const operations = this.#operations;
      growthMax = Math.max(growthMax, operations - operationsBefore);
      operationsBefore = operations;
      if (operations + growthMax > WRITES_PER_TXN_MAX || this.writes.bytes > BATCH_BYTES_MAX) return;
      if (this.#endMs !== undefined && serving.connection.environment.nowMs() >= this.#endMs) return;
    }
  }

  /** Resolves to false if the call has to wait for the next commit. */
  async #add(call: Call): Promise<boolean> {
    const { source } = call;
    // An earlier call of this commit has replaced or cancelled the timer.
    if (source.kind === 'timer' && this.writes.latest.has(source.name)) return true;
    const twin = source.kind === 'direct' ? this.#backlog.storedLike(call) : undefined;
    const receipt = new Receipt(this, call, twin);
    const lease = receipt.hasResult ? await resultLease(this.lane.serving) : 0n;
    const isCopied = receipt.isStored && isCopy(twin ?? call);
    const endOriginal = isCopied ? await readOriginal(this, twin ?? call) : undefined;
    if (!this.#backlog.has(call)) return true;
    const expected = receipt.expect();
    const precedent = isCopied && endOriginal === undefined && twin === undefined ? WITHDRAWN : expected;
    const answer = this.#answerWithoutRun(call, precedent) ?? (await this.#answerOf(call, receipt.json));
    if (answer === undefined) return false;
    // Only a stored error stops an earlier commit of the ID that may still be applied.
    const isOnlyError = call.refusal !== undefined && this.#backlog.isInDoubt(call);
    if (source.kind === 'direct' && !receipt.isStored && !isOnlyError) this.#limitReserve(SpaceReserve.HALF_RESERVE);
    call.enterCommit();
    if (twin !== undefined) this.twins = (this.twins ?? new Map<Call, Call>()).set(call, twin);
    this.completed.push({ call, answer: receipt.record(answer, precedent, lease) });
    endOriginal?.(answer.result, lease);
    return true;
  }

  #answerWithoutRun(call: Call, precedent: Precedent): Answer | undefined {
    if (precedent.kind === 'idTaken') return failed(precedent.error);
    if (precedent.kind === 'repeatedAsAlias') return { result: precedent.result };
    if (precedent.kind === 'none') return call.refusal === undefined ? undefined : failed(call.refusal);
    // If the result is an error, an earlier call of this commit has it.
    const earlier = this.completed.findLast((one) => one.call.kind === 'call' && one.call.name === call.name);
    return earlier?.answer ?? { result: precedent.result };
  }

  /** Runs the method. Resolves to undefined if the call is postponed. */
  async #answerOf(call: Call, json: Call['json']): Promise<Answer | undefined> {
    const { serving, watch } = this.lane;
    const { environment } = serving.connection;
    const { cell } = this.memory.keys;
    const request =
      call.kind === 'call' ? objectOf<Pick<SendRecord, 'input' | 'aliases'>>(json) : decodeSend(call.kind, json);
    if (request === undefined || 'malformed' in request)
      return failed(
        serviceErrors.malformedCall(call.source.kind === 'direct' ? call.name : textOfName(call.source.name)),
      );
    const route = routeOf(serving.routes, call.method, request);
    if (route === undefined) {
      const isQuery = serving.queries.has(call.method);
      return failed((isQuery ? serviceErrors.queryCalledAsMethod : serviceErrors.unknownMethod)(call.method, cell));
    }
    const { forms } = route;
    const { repeat }: SendRecord = request;
    // Its success would end a timer that should repeat.
    if (call.kind === 'timer' && repeat !== undefined && nextTickMs(repeat, wallMs(environment)) === undefined)
      return failed(serviceErrors.invalidRepeat(repeat));
    call.presentMethod = route.name;
    if (forms.usableOf(request.input) === undefined)
      return failed(serviceErrors.inputOfOtherVersion(cell, forms.mismatchOf(request.input)));
    if (call.dueMs === undefined) serving.formerUses.note(route, call.method, request);
    if (this.#endMs === undefined) {
      await takeTurn(environment);
      this.#endMs = environment.nowMs() + BATCH_MS_MAX;
    }

    // The lane may have been lost during the waits for a lease and a turn. The method then does not run.
    watch.signal.throwIfAborted();
    const run = new Run(this, call);
    this.#run = run;
    const endRun = call.beginRun(environment.nowMs());
    try {
      const { result } = await traceRun(serving, { cell, call, stored: request, notAnError: POSTPONED }, (trace) => {
        run.trace = trace;
        const performed = run.perform(contextOf(this, run), (context) => route.run(context, forms.open(request.input)));
        return performed.then((success) => this.#admit(run, success));
      });
      endRun(environment.nowMs());
      return { result };
    } catch (error) {
      endRun(environment.nowMs());
      return error === POSTPONED ? undefined : await this.#afterThrow(run, error);
    }
  }

  /** Adds the writes of a run to the batch. Throws POSTPONED if they cannot share a commit with the earlier ones. */
  #admit(run: Run, success: Success): Success {
    const attempt = internalsOf(run.tx);
    const parts = this.hasParts || success.parts.length > 0 ? [...this.#parts, ...success.parts] : undefined;
    const needsOwnCommit =
      run.deletesCell || (parts !== undefined && needSeparateCommits(this.lane.serving.connection, parts, attempt));
    if (this.completed.length > 0 && (needsOwnCommit || this.#recreatesKey(attempt.writes))) throw POSTPONED;
    if (needsOwnCommit) this.#endMs = Number.NEGATIVE_INFINITY;
    this.#deletesCell = run.deletesCell;
    this.#limitReserve(reserveFor(this, run, success));
    for (const [name, write] of attempt.writes.latest) {
      const lease = write.lease ?? this.writes.latest.get(name)?.lease;
      this.writes.set(name, lease === write.lease ? write : { ...write, lease });
    }
    this.#parts.push(...success.parts);
    this.size = run.use.size;
    this.addedTimers = run.addedTimers;
    return success;
  }

  /** Whether a run puts a key that an earlier one has deleted. In one commit, it would not be a new key. */
  #recreatesKey({ latest }: WriteSet): boolean {
    for (const [name, { value }] of latest) {
      const earlier = this.writes.latest.get(name);
      if (value !== undefined && earlier !== undefined && earlier.value === undefined) return true;
    }
    return false;
  }

  async #afterThrow(run: Run, error: unknown): Promise<Answer | undefined> {
    const { serving, watch } = this.lane;
    const { call, hasTimedOut } = run;
    if ((run.hasLostRevision && isRevisionMissing(error)) || watch.signal.aborted) throw error;
    // The method may still be running, and must not see the reads and writes of later ones.
    if (hasTimedOut) this.#endMs = Number.NEGATIVE_INFINITY;
    if (call.kind === 'call') {
      // The cell reports every error of a send, once it is stored.
      serving.reportBug(error, this.memory.keys.cell, call);
    } else if (
      run.outage !== undefined ||
      ((hasTimedOut || isTransient(error)) && !(await watch.isStoreResponsive()))
    ) {
      call.pardon();
      if (this.completed.length > 0) return undefined;
      throw new RunOutage(call, run.outage ?? error);
    }
    if (hasTimedOut) call.refuse(error);
    // The error may follow from a read that has not seen what the part of an earlier run writes.
    const isUnfounded = this.hasParts && needSeparateCommits(serving.connection, this.#parts, this);
    return isUnfounded ? undefined : failed(error);
  }

  #limitReserve(reserve: SpaceReserve): void {
    if (reserve < this.#reserve) this.#reserve = reserve;
  }
}
