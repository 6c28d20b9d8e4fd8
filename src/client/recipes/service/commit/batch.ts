// One commit of a cell: it runs calls one after another in nested attempts, and stores their effects with their results.

import { type CompareInit, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import type { RpcError } from '../../../../errors.js';
import { nameOf } from '../../../base/bytes.js';
import { unlessAborted, withCancellation } from '../../../base/cancellation.js';
import { type CallMetadata, wallMs } from '../../../base/environment.js';
import { NESTED_PER_TXN_MAX, WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import { asLibraryRead } from '../../../connection/direct-reads.js';
import { internalsOf } from '../../../stm/internals.js';
import { isRevisionMissing } from '../../../stm/misuse.js';
import { assume } from '../method/cached-reads.js';
import { deletesKey, recreatesKey, SharedAttempt } from '../../../stm/services/shared-attempt.js';
import type { StmAttempt } from '../../../stm/stm.js';
import type { Included, StmPart, Write } from '../../../stm/write-set.js';
import type { OwnedResource } from '../../ownership/owned.js';
import { takeTurn } from '../../shared/turns.js';
import type { Answer, Call } from '../cell/call.js';
import { carriedHash, isOfOtherInput } from '../stored/input-hash.js';
import type { Memory } from '../reads/memory.js';
import { MethodContexts } from '../method/context.js';
import { withoutDirectWrites } from '../method/scope.js';
import { encodeError, encodeValue, isCrashError, isFailure, objectOf, withFields } from '../stored/results.js';
import { Outgoing, type Run } from '../method/outgoing.js';
import { afterFailure, encodeSend, type StoredSend } from '../stored/sends.js';
import type { Target } from '../sends/waking.js';
import { resultLease, type Serving } from '../worker/serving.js';
import { traceRun } from '../spans.js';
import { stateUseOf } from '../method/state-use.js';

/** A commit takes no more calls beyond this size or age. The default limit of a request is 1.5 MiB. */
const BATCH_BYTES_MAX = 512 * 1024;
const BATCH_MS_MAX = 50;
/** A larger commit has a request of its own. */
const SHARED_BYTES_MAX = 8 * 1024;
/** The deletion of a value takes two writes, so a small call adds at most one key more than it deletes. */
const SMALL_CALL_WRITES_MAX = 4;
const SMALL_CALL_BYTES_MAX = 2_048;

/**
 * At a full quota, a method may write only if it also deletes. Stored calls can fill the first half of the reserve, and none
 * of them could commit without the second. They get it if they add little, because their result replaces them.
 */
function reserveFor(tx: StmAttempt, result: Uint8Array, outgoing: Outgoing): SpaceReserve {
  const { operations, bytes, latest, included } = internalsOf(tx).writes;
  const puts = [...latest.values()].some(({ value }) => value !== undefined) || included.length > 0;
  if (puts && !deletesKey(tx, (name) => outgoing.isMissingTimer(name))) return SpaceReserve.NO_RESERVE;
  const isSmall = operations <= SMALL_CALL_WRITES_MAX && bytes + result.length <= SMALL_CALL_BYTES_MAX;
  return isSmall ? SpaceReserve.FULL_RESERVE : SpaceReserve.HALF_RESERVE;
}

/** Discards the writes of a call that has to wait for the next commit. */
const POSTPONED = Symbol('postponed');

/** A method may throw any value, also undefined. */
const failed = (error: unknown): Answer => ({ result: encodeError(error), error: error ?? new Error(String(error)) });

/** The result of a call as it is stored, with the hash of the call's input. */
function storedResult({ json }: Call, { result }: Answer): Uint8Array {
  const inputHash = carriedHash(json);
  return inputHash === undefined ? result : withFields(result, { inputHash });
}

/** A run whose method has returned. */
interface Success {
  readonly result: Uint8Array;
  /** To be called when its writes have joined the commit. */
  readonly keep: () => void;
}

export class Batch {
  /** The commit was not sent because of a call, whose `failure` is now set. */
  hasFailedPart = false;
  /** The calls so far, and an answer for each. Invariant: no answer is used unless `commit` has succeeded. */
  readonly calls: Call[] = [];
  readonly answers: Answer[] = [];
  /** The cells that the commit adds to the group. */
  #woken: readonly Target[] = [];
  readonly #serving: Serving;
  readonly #memory: Memory;
  readonly #resource: OwnedResource;
  readonly #attempt: SharedAttempt;
  /** The batch then takes no more calls, because the timeout may have cancelled a read that `#contexts` shares. */
  #hasTimedOut = false;
  /** Set when the first method starts, because the wait for a turn must not make the batch smaller. */
  #endMs: number | undefined;
  readonly #contexts: MethodContexts;
  readonly #outgoing: Outgoing;

  /** `memory` must not change until `commit` has ended. */
  constructor(serving: Serving, memory: Memory, resource: OwnedResource) {
    this.#serving = serving;
    this.#memory = memory;
    this.#resource = resource;
    this.#contexts = new MethodContexts(serving, memory, resource.token);
    this.#outgoing = new Outgoing(serving, memory);
    this.#attempt = new SharedAttempt(serving.connection, serving.kv, [resource.guard()]);
    this.#attempt.internals.committer.reserve = SpaceReserve.FULL_RESERVE;
  }

  /** Runs as many calls as fit, and commits them. `otherKeysMs` replaces the timeout if it `needsOtherKeysForSend`. */
  async commit(
    waiting: Iterable<Call>,
    callsMax: number,
    otherKeysMs: number | undefined,
  ): Promise<'committed' | 'conflict'> {
    this.#attempt.internals.committer.recoversFrom = (error) => this.#recoversFrom(error, otherKeysMs);
    const prepare = async (): Promise<void> => {
      await this.#contexts.checkPlaces(this.#resource.signal);
      await this.#fill(waiting, callsMax);
      this.#woken = this.#outgoing.cellsToWake(this.#attempt.tx, this.calls);
      await this.#prepareRequest(otherKeysMs);
    };
    // Only a method reads directly, and its nested attempt verifies that.
    const done = await this.#attempt.internals.run(this.#serving.connection, () => asLibraryRead(prepare));
    return done === undefined ? 'conflict' : 'committed';
  }

  /** After the commit, the revision that memory must reach. It is 0 if no key in memory has changed. */
  get revision(): number {
    const { writes, committer } = this.#attempt.internals;
    const watched = nameOf(Buffer.from(this.#memory.keys.owner));
    const hasEvent = ([name, { value }]: [string, Write]): boolean =>
      name.startsWith(watched) && (value !== undefined || !this.#outgoing.isMissingTimer(name));
    return [...writes.latest].some(hasEvent) ? committer.revision : 0;
  }

  /** Whether the commit uses only keys of its cell. */
  get staysInCell(): boolean {
    return this.#attempt.staysUnder(this.#serving.layout.prefix(this.#memory.keys.cell));
  }

  /** Whether the commit has a send or a timer, and uses keys outside its cell. */
  get needsOtherKeysForSend(): boolean {
    return this.calls.some(({ send }) => send !== undefined) && !this.staysInCell;
  }

  get hasParts(): boolean {
    return this.#attempt.internals.writes.included.length > 0;
  }

  /** What the commit requires of the keys that it has read. */
  get comparisons(): CompareInit[] {
    const { reads } = this.#attempt.internals;
    return [...reads.unchanged(), ...reads.expected.values()];
  }

  async #prepareRequest(otherKeysMs: number | undefined): Promise<void> {
    const { signal } = this.#resource;
    if (this.#woken.length > 0)
      this.#attempt.conditionalWrites = await this.#serving.waking.prepare(this.#woken, { signal });
    this.#shareRequest();
    this.#attempt.internals.committer.timeoutMs = this.needsOtherKeysForSend ? otherKeysMs : undefined;
  }

  /** If the addition of a cell may have been refused, the commit is sent again without it. The method does not run again. */
  async #recoversFrom(error: unknown, otherKeysMs: number | undefined): Promise<boolean> {
    // Among several calls, one may be refused for its own keys. That must not make the cells of the others permanent.
    if (this.calls.length !== 1 || this.#attempt.conditionalWrites.length === 0) return false;
    if (!this.#serving.waking.recoversFrom(error, this.#woken)) return false;
    await this.#prepareRequest(otherKeysMs);
    return true;
  }

  /**
   * A small commit that stays in its cell shares a request with those of other cells. Any other could depend on one of them, and
   * its comparisons would not see that one's writes.
   */
  #shareRequest(): void {
    const { commits } = this.#serving;
    const { cell } = this.#memory.keys;
    const { operations, bytes } = this.#attempt.size;
    if (operations > NESTED_PER_TXN_MAX || bytes > SHARED_BYTES_MAX || !this.staysInCell) return;
    // A request gets the highest reserve of its transactions.
    this.#attempt.internals.committer.sendInstead = (txn) => commits.add(cell, txn, {}, `${txn.reserve}`);
  }

  async #fill(waiting: Iterable<Call>, callsMax: number): Promise<void> {
    const { environment } = this.#serving.connection;
    let operationsBefore = 0;
    let growthMax = 0;
    for (const call of waiting) {
      const fits = await (call.send === undefined ? this.#add(call) : this.#addSend(call, call.send));
      this.#resource.signal.throwIfAborted();
      if (!fits) return;
      const { operations, bytes } = this.#attempt.size;
      growthMax = Math.max(growthMax, operations - operationsBefore);
      operationsBefore = operations;
      if (operations + growthMax > WRITES_PER_TXN_MAX || bytes > BATCH_BYTES_MAX) return;
      const isLate = this.#endMs !== undefined && environment.nowMs() >= this.#endMs;
      if (this.calls.length >= callsMax || this.#hasTimedOut || isLate) return;
    }
  }

  /** Resolves to false if the call has to wait for the next commit. */
  async #add(call: Call): Promise<boolean> {
    const attempt = this.#attempt.tx;
    const { keys, calls } = this.#memory;
    const callKey = call.keyUnder(keys.calls);
    const resultKey = call.keyUnder(keys.results);
    const callName = nameOf(callKey);
    // A direct call also answers a stored one with the same ID.
    const isStored = assume(attempt, callName, calls.get(callName)) !== undefined;
    this.calls.push(call);
    const isNeededError = call.needsStoredError && call.failure !== undefined;
    if (!isStored && call.origin.kind === 'direct' && !isNeededError) this.#limitReserve(SpaceReserve.HALF_RESERVE);
    const earlier = assume(attempt, nameOf(resultKey), call.earlier);
    // After an error a call runs again, unless that error is from this commit and has replaced the stored call.
    const isAnswered = earlier !== undefined && (!isFailure(earlier) || (!isStored && call.origin.kind === 'stored'));
    const answer = isAnswered ? this.#repeated(call, earlier) : await this.#runAndStore(call, resultKey);
    if (answer === undefined) {
      this.calls.pop();
      return false;
    }
    if (isStored) attempt.delete(callKey);
    this.answers.push(answer);
    return true;
  }

  /** Like `#add`. A send or a timer is deleted by its success, and rewritten by its failure. */
  async #addSend(call: Call, { kv, record }: StoredSend): Promise<boolean> {
    const { tx, internals } = this.#attempt;
    const name = nameOf(kv.key);
    // An earlier call of this commit has replaced or cancelled the timer.
    if (internals.writes.latest.has(name)) return true;
    assume(tx, name, kv);
    this.calls.push(call);
    const resultKey = record.keepsResult === true ? call.keyUnder(this.#memory.keys.results) : undefined;
    const earlier = resultKey && assume(tx, nameOf(resultKey), call.earlier);
    const isRepeated = earlier !== undefined && !isFailure(earlier);
    const lease = resultKey === undefined || isRepeated ? undefined : await resultLease(this.#serving);
    // A call with another input has taken the ID at the same time. The sender cannot be told any more, so it leaves a dead letter.
    const isIdTaken = isRepeated && isOfOtherInput(earlier, carriedHash(call.json));
    let answer: Answer | undefined;
    if (isIdTaken) answer = failed(serviceErrors.idReused(call.name.toString(), this.#memory.keys.cell));
    else answer = isRepeated ? { result: earlier } : await this.#run(call);
    if (answer === undefined) {
      this.calls.pop();
      return false;
    }
    if (answer.error !== undefined) {
      const mayRetry = !isIdTaken && record.malformed === undefined && !isCrashError(answer.error);
      const next = afterFailure(this.#serving.connection.environment, record, answer.error, mayRetry);
      tx.put(kv.key, encodeSend(next));
      this.answers.push({ ...answer, isDeadLetter: next.failed === true });
      return true;
    }
    this.answers.push(answer);
    // The method of a timer may have set it again.
    if (!internals.writes.latest.has(name)) tx.delete(kv.key);
    if (resultKey !== undefined && lease !== undefined) tx.put(resultKey, storedResult(call, answer), { lease });
    return true;
  }

  /** The answer of a call whose ID has `result` already. If that is an error, an earlier call of this commit has it. */
  #repeated({ name }: Call, result: Uint8Array): Answer {
    if (!isFailure(result)) return { result };
    return this.answers.findLast((_, i) => this.calls[i]?.name.equals(name)) ?? { result };
  }

  async #runAndStore(call: Call, resultKey: Uint8Array): Promise<Answer | undefined> {
    const lease = await resultLease(this.#serving);
    const answer = await this.#run(call);
    if (answer !== undefined) this.#attempt.tx.put(resultKey, storedResult(call, answer), { lease });
    return answer;
  }

  /** Resolves to undefined if the call is postponed. */
  async #run(call: Call): Promise<Answer | undefined> {
    const { methods, queries, connection, timeoutMs } = this.#serving;
    const { environment } = connection;
    const { cell, calls } = this.#memory.keys;
    if (call.failure !== undefined) return failed(call.failure);
    const { send } = call;
    if (send?.record.malformed !== undefined)
      return failed(serviceErrors.malformedCall(Buffer.from(send.kv.key).toString()));
    const method = methods.get(call.method);
    if (queries.has(call.method)) return failed(serviceErrors.queryCalledAsMethod(call.method, cell));
    if (method === undefined) return failed(serviceErrors.unknownMethod(call.method, cell));
    const request = objectOf<{ input?: unknown }>(call.json);
    if (request === undefined) return failed(serviceErrors.malformedCall(call.keyUnder(calls).toString()));
    if (this.#endMs === undefined) {
      await takeTurn(environment);
      this.#endMs = environment.nowMs() + BATCH_MS_MAX;
    }

    // The cell may have been lost during the waits for a lease and a turn. The method then does not run.
    this.#resource.signal.throwIfAborted();
    const beganMs = environment.nowMs();
    call.firstRunMs ??= beganMs;
    call.runs++;
    const prepare = (part: Included): Promise<StmPart> => this.#prepare(call, part);
    // The clock may have been set back since the timer was found due.
    const now = Math.max(wallMs(environment), send?.record.dueMs ?? 0);
    const run = (trace: CallMetadata): Promise<Success> =>
      this.#within(call, Math.max(0, timeoutMs - call.runMs), (signal) =>
        this.#attempt.nest(signal, prepare, (tx) =>
          this.#act({ call, tx, now, trace }, signal, (context) => method(context, request.input)),
        ),
      );
    try {
      const { result, keep } = await traceRun(
        this.#serving,
        { cell, call, stored: request, notAnError: POSTPONED },
        run,
      );
      keep();
      return { result };
    } catch (error) {
      if (isRevisionMissing(error)) throw error;
      // The cell reports every error of a send, once it is stored.
      if (send === undefined) this.#serving.reportBug(error, cell, call.method);
      return error === POSTPONED ? undefined : failed(error);
    } finally {
      call.runMs += environment.nowMs() - beganMs;
    }
  }

  /** One run of a method, in its nested attempt. */
  async #act(run: Run, signal: AbortSignal, method: (context: object) => unknown): Promise<Success> {
    const { call, tx } = run;
    const output = this.#outgoing.open(run);
    const context = this.#contexts.of(run, output, signal);
    const value = await withoutDirectWrites('method', call.laterWrites.nextRun(), () => method(context));
    if (recreatesKey(tx)) throw POSTPONED;
    const result = encodeValue(value);
    this.#limitReserve(reserveFor(tx, result, this.#outgoing));
    const keep = (): void => {
      stateUseOf(tx).keep();
      output.keep();
    };
    return { result, keep };
  }

  /** A commit gets the smallest reserve of its calls. If it is refused, the cell commits them separately. */
  #limitReserve(reserve: SpaceReserve): void {
    const { committer } = this.#attempt.internals;
    if (reserve < committer.reserve) committer.reserve = reserve;
  }

  /** The parts of all calls are prepared together, just before the commit, so that they can share requests. */
  async #prepare(call: Call, part: Included): Promise<StmPart> {
    try {
      return await this.#within(call, this.#serving.timeoutMs, (signal) =>
        unlessAborted(
          withoutDirectWrites('method', call.laterWrites.nextRun(), () => part({ signal })),
          signal,
        ),
      );
    } catch (error) {
      this.hasFailedPart = true;
      call.failure = error ?? 'a part has failed';
      throw error;
    }
  }

  /** Runs `action` with a signal of its own, which aborts if the cell is lost or `leftMs` pass before it has ended. */
  #within<T>(call: Call, leftMs: number, action: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { connection, timeoutMs } = this.#serving;
    const timedOut = (): RpcError => {
      const error = serviceErrors.methodTimedOut(call.method, timeoutMs);
      call.failure = error;
      this.#hasTimedOut = true;
      return error;
    };
    return withCancellation(connection.environment, [this.#resource.signal], leftMs, timedOut, action);
  }
}
