// Sends the calls of one process to the cells of a group through the store.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { SpaceReserve, type TxnRequestInit, type TxnResponse } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { Code, clientErrors, errors, RpcError } from '../../../../errors.js';
import { unlessAborted, withCancellation } from '../../../base/cancellation.js';
import { NESTED_PER_TXN_MAX } from '../../../base/limits.js';
import { randomId, uniqueId } from '../../../base/random.js';
import { hadNoEffect, isRefused, isTransient, persistently, untilWoken } from '../../../base/timing.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { backOff } from '../../shared/back-off.js';
import { commitTogether } from '../../shared/commits.js';
import type { Linger } from '../../shared/linger.js';
import type { UpgradeGate } from '../migration/upgrade.js';
import type { Expiry } from '../stored/expiry.js';
import { areOfOneInput, hashOfInput, isOfOtherInput } from '../stored/input-hash.js';
import { type CellKeys, generatedId, TAG_CHARS } from '../stored/keys.js';
import { LaneBatcher } from '../stored/lane-batcher.js';
import { encodeError, isFailure, objectOf, RESULT_SECONDS, type Request, type Result } from '../stored/results.js';
import { unsentError } from './request.js';
import { ResultWatches } from './result-watch.js';

const WAITING_CALLS_MAX = 10_000;
/** A waiting call repeats its request this often, in case the watch has failed or the call was lost in a restore. */
const REPEAT_MS = 2_000;
/** How long a call may exceed its deadline to learn its outcome. */
const SETTLE_MS = 1_000;

export interface Calling extends GroupAccess {
  readonly expiry: Expiry;
  readonly closed: AbortSignal;
  readonly upgrade: UpgradeGate;
  /** Lets calls and sends leave together. */
  readonly linger: Linger;
}

/** What is known of a call's key. The states follow each other in this order. */
type Delivery =
  /** No request of the call has taken effect, or can. */
  | { readonly state: 'unsent' }
  /** A full store has refused its request. etcd may have stored the call all the same, but does not do so later. */
  | { readonly state: 'refused' }
  /** A request may have stored the call, or may still do so. */
  | { readonly state: 'uncertain' }
  /** The call was waiting at `revision`, so a later result is its own. */
  | { readonly state: 'waiting'; readonly revision: number };

/** Why a call has stopped waiting. */
type Ending =
  | { readonly reason: 'cancelled' | 'timedOut' }
  /** The store has answered with an error that a repetition would not change. */
  | { readonly reason: 'failed'; readonly error: RpcError };

interface Pending {
  readonly keys: CellKeys;
  readonly request: Request;
  readonly callKey: string;
  readonly resultKey: string;
  delivery: Delivery;
  /** The stored error that the call replaces. Invariant: every request of the call compares its revision. */
  replaces: KeyValue | undefined;
  /** Why its last request has failed. */
  lastError: unknown;
}

/** A call with another input waits under the ID. The new call has stored nothing, and must not withdraw that one. */
class IdInUse extends Error {}

export class Caller {
  readonly #calling: Calling;
  readonly #results: ResultWatches;
  /** Stores and withdraws the calls. */
  readonly #submissions: LaneBatcher<TxnRequestInit, TxnResponse>;
  /** The number of waiting calls of each cell. None is 0. */
  readonly #waiting = new Map<string, number>();
  #tag: string | undefined;

  constructor(calling: Calling) {
    const { connection } = calling;
    this.#calling = calling;
    this.#results = new ResultWatches(calling);
    this.#submissions = new LaneBatcher(
      calling,
      (requests, options) => commitTogether(connection, requests, { ...options, isRaw: true }),
      NESTED_PER_TXN_MAX,
      calling,
    );
  }

  readonly newId = (): string => {
    const { environment } = this.#calling.connection;
    this.#tag ??= randomId(environment, TAG_CHARS);
    return generatedId(this.#tag, uniqueId(environment));
  };

  #countWaiting(cell: string, change: number): void {
    const waiting = (this.#waiting.get(cell) ?? 0) + change;
    if (waiting > 0) this.#waiting.set(cell, waiting);
    else this.#waiting.delete(cell);
  }

  /** Resolves to the stored result. */
  async call(keys: CellKeys, request: Request): Promise<Uint8Array> {
    const { connection, closed, upgrade } = this.#calling;
    const { cell } = keys;
    const { environment } = connection;
    const beganMs = environment.nowMs();
    const { timeoutMs, signal: ownSignal } = request;
    const passing = upgrade.pass({ timeoutMs, ...(ownSignal && { signal: ownSignal }) });
    if (passing !== undefined)
      await passing.catch((error: RpcError) => {
        // A refused login or permission says nothing about any call.
        throw isRefused(error) ? error : unsentError(cell, request, error, this.#beforeStore(cell, error));
      });
    if ((this.#waiting.get(cell) ?? 0) >= WAITING_CALLS_MAX)
      throw unsentError(cell, request, serviceErrors.backlogFull(cell, WAITING_CALLS_MAX));
    const pending: Pending = {
      keys,
      request,
      callKey: keys.calls + request.name,
      resultKey: keys.result(request.method, request.id),
      delivery: { state: 'unsent' },
      replaces: undefined,
      lastError: undefined,
    };
    const leftMs = passing === undefined ? timeoutMs : Math.max(0, beganMs + timeoutMs - environment.nowMs());
    let deadline: RpcError | undefined;
    const timedOut = (): RpcError => (deadline = serviceErrors.noResponse());
    this.#countWaiting(cell, 1);
    try {
      return await withCancellation(environment, [closed, ownSignal], leftMs, timedOut, (signal) =>
        this.#untilResult(pending, signal),
      );
    } catch (error) {
      if (error instanceof IdInUse) throw serviceErrors.idReused(request.name, cell);
      if (closed.aborted || ownSignal?.aborted === true)
        return await this.#settle(pending, { reason: 'cancelled' }, beganMs);
      if (error === deadline) return await this.#settle(pending, { reason: 'timedOut' }, beganMs);
      return await this.#settle(pending, { reason: 'failed', error: error as RpcError }, beganMs);
    } finally {
      this.#countWaiting(cell, -1);
    }
  }

  /** The error of a call with a generated ID whose first request, which only reads, has failed. */
  #beforeStore(cell: string, error: RpcError): RpcError {
    if (error.code === Code.canceled) return serviceErrors.cancelled(cell);
    return isTransient(error) ? serviceErrors.timedOut(cell, error.message, error) : error;
  }

  async #untilResult(pending: Pending, signal: AbortSignal): Promise<Uint8Array> {
    const { connection, expiry } = this.#calling;
    const sleeping = new Set<() => void>();
    let watched: KeyValue | undefined;
    const unsubscribe = this.#results.listen(
      pending.keys.resultsLike(pending.request.id),
      pending.resultKey,
      (result) => {
        watched = result;
        for (const wake of sleeping) wake();
      },
    );
    const own = (): KeyValue | undefined => (watched !== undefined && isOwn(pending, watched) ? watched : undefined);
    try {
      for (let failures = 0; ;) {
        signal.throwIfAborted();
        try {
          watched = undefined;
          let result = await this.#submit(pending, signal);
          if (result === undefined && own() === undefined && !signal.aborted)
            await untilWoken(connection.environment, sleeping, REPEAT_MS, signal);
          result ??= own();
          if (result !== undefined && isFinal(pending, result)) return result.value;
          pending.replaces = result;
        } catch (error) {
          if (error instanceof IdInUse) throw error;
          if (!signal.aborted && !isTransient(error) && !expiry.recoversFrom(error)) throw error;
          if (!signal.aborted) pending.lastError = error;
          await backOff(connection, failures++, signal);
        }
      }
    } finally {
      unsubscribe();
    }
  }

  /** Stores the call unless it is waiting or has another result than the one that it replaces. Resolves to that result. */
  async #submit(pending: Pending, signal: AbortSignal): Promise<KeyValue | undefined> {
    const { keys, request, callKey, resultKey, replaces, delivery } = pending;
    const lease = await unlessAborted(this.#calling.expiry.lease(request.timeoutMs / 1_000), signal);
    const txn = {
      compare: [when.modRevision(resultKey, '=', replaces?.modRevision ?? 0), when.missing(callKey)],
      success: [op.put(callKey, request.json, { lease }), ...(replaces === undefined ? [] : [op.delete(resultKey)])],
      failure: [op.get(resultKey), ...(request.inputHash === undefined ? [] : [op.get(callKey)])],
      // Only the owner can tell whether the method frees space.
      reserve: SpaceReserve.HALF_RESERVE,
    };
    if (delivery.state === 'unsent') pending.delivery = { state: 'uncertain' };
    const { succeeded, responses, header } = await this.#commit(keys, txn, lease, signal).catch((error: unknown) => {
      if (hadNoEffect(error)) pending.delivery = delivery;
      else if (delivery.state === 'unsent' && errors.noSpace.is(error)) pending.delivery = { state: 'refused' };
      throw error;
    });
    pending.lastError = undefined;
    const result = succeeded ? undefined : responses[0]?.responseRange?.kvs[0];
    if (result !== undefined && result.modRevision !== replaces?.modRevision) return result;
    const waiting = succeeded ? undefined : responses[1]?.responseRange?.kvs[0];
    // If an earlier request of this call may still be applied, only the other call's result can end it.
    if (
      waiting !== undefined &&
      delivery.state === 'unsent' &&
      !areOfOneInput(hashOfInput(waiting.value), request.inputHash)
    )
      throw new IdInUse();
    const revision = header?.revision ?? 0;
    pending.delivery = { state: 'waiting', revision };
    this.#results.followFrom(keys.resultsLike(request.id), revision);
    return undefined;
  }

  /** A request gets the highest reserve of its transactions, and fails for all of them if it has lost a lease. */
  #commit({ lane }: CellKeys, txn: TxnRequestInit, lease: bigint, signal: AbortSignal): Promise<TxnResponse> {
    return this.#submissions.add(lane, txn, { signal }, `${txn.reserve} ${lease}`);
  }

  /** Ends a call that has stopped waiting. Resolves to its result if it has one after all, and otherwise rejects. */
  async #settle(pending: Pending, ending: Ending, beganMs: number): Promise<Uint8Array> {
    const { connection, closed } = this.#calling;
    const { environment } = connection;
    const { request, delivery } = pending;
    if (delivery.state === 'unsent' && !request.isIdChosen) throw this.#errorOf(pending, ending);

    // A store that has refused the call may be full, and a withdrawal for each refusal would use up its reserve.
    const isLookUpEnough = (delivery.state === 'unsent' || delivery.state === 'refused') && ending.reason === 'failed';
    const ask = (signal: AbortSignal): Promise<Uint8Array | RpcError> =>
      isLookUpEnough ? this.#lookUp(pending, ending.error, signal) : this.#withdraw(pending, ending, signal);
    let answer: Uint8Array | RpcError;
    try {
      answer = await withCancellation(
        environment,
        [closed],
        SETTLE_MS,
        () => serviceErrors.noResponse(),
        (signal) => persistently(environment, signal, () => ask(signal)),
      );
    } catch (error) {
      throw this.#unknown(pending, ending, error as RpcError);
    }
    // The result of a process that was paused for so long may have expired.
    if (environment.nowMs() - beganMs >= RESULT_SECONDS * 1_000) throw this.#unknown(pending, ending, undefined);
    if (Error.isError(answer)) throw answer;
    return answer;
  }

  /** Resolves to the result of an earlier call with the ID, or else to `refusal`. Rejects if such a call is waiting. */
  async #lookUp(
    { callKey, resultKey }: Pending,
    refusal: RpcError,
    signal: AbortSignal,
  ): Promise<Uint8Array | RpcError> {
    const read = this.#calling.kv.txn().do(op.get(resultKey), op.get(callKey)).commit({ signal });
    const response = await read.catch((error: unknown) => {
      // The error of a user who may not read the cell says nothing about any call.
      if (!isRefused(error)) throw error;
    });
    const [result, call] = (response?.responses ?? []).map(({ responseRange }) => responseRange?.kvs[0]);
    if (result !== undefined && !isFailure(result.value)) return result.value;
    if (call !== undefined) throw refusal;
    return refusal;
  }

  /** Replaces the call with an error, unless it has a result. No earlier request with its ID can succeed afterwards. */
  async #withdraw(pending: Pending, ending: Ending, signal: AbortSignal): Promise<Uint8Array | RpcError> {
    const { keys, callKey, resultKey, replaces } = pending;
    const { cell } = keys;
    const lease = await unlessAborted(this.#calling.expiry.lease(RESULT_SECONDS), signal);
    const withdrawn = encodeError(serviceErrors.cancelled(cell), true);
    const txn = {
      compare: [when.modRevision(resultKey, '=', replaces?.modRevision ?? 0)],
      success: [op.delete(callKey), op.put(resultKey, withdrawn, { lease })],
      failure: [op.get(resultKey)],
      reserve: SpaceReserve.FULL_RESERVE,
    };
    const response = await this.#commit(keys, txn, lease, signal).catch((refusal: unknown) => {
      if (!this.#calling.expiry.recoversFrom(refusal)) throw refusal;
    });
    if (response?.succeeded) return this.#explain(pending, ending, signal);
    const found = response?.responses[0]?.responseRange?.kvs[0];
    if (found !== undefined && isFinal(pending, found)) return found.value;
    pending.replaces = found;
    return this.#withdraw(pending, ending, signal);
  }

  /** The error of a call that is known to have had no effect. */
  #errorOf({ keys: { cell }, delivery, lastError }: Pending, ending: Ending): RpcError {
    if (ending.reason === 'failed') return ending.error;
    if (ending.reason === 'cancelled') return serviceErrors.cancelled(cell);
    if (delivery.state === 'waiting') return serviceErrors.timedOut(cell, 'no owner has completed it');
    const cause = withoutOutcome(lastError);
    return serviceErrors.timedOut(cell, serviceErrors.noResponse(cause).message, cause);
  }

  /** Like `#errorOf`, but for a call that has waited in vain, it finds out whether the cell has an owner. It never rejects. */
  async #explain(pending: Pending, ending: Ending, signal: AbortSignal): Promise<RpcError> {
    const { cell, lane } = pending.keys;
    if (ending.reason !== 'timedOut' || pending.delivery.state !== 'waiting') return this.#errorOf(pending, ending);
    let owner: string | undefined;
    try {
      owner = await this.#calling.kv.getText(lane.owner, { signal });
    } catch {
      return this.#errorOf(pending, ending);
    }
    if (owner !== undefined)
      return serviceErrors.timedOut(
        cell,
        `its owner ${JSON.stringify(owner)} is overloaded or stalled, or has just ended`,
      );
    return serviceErrors.timedOut(cell, 'the cell has no owner, so check that a process serves it');
  }

  /** `failure` says why the outcome could not be learned. */
  #unknown({ keys, request, lastError }: Pending, ending: Ending, failure: RpcError | undefined): RpcError {
    const unknown = (code: Code, cause: RpcError): RpcError =>
      serviceErrors.outcomeUnknown(code, keys.cell, request.id, cause);
    // The code of a refusal would deny an effect.
    if (ending.reason === 'failed')
      return unknown(isRefused(ending.error) ? Code.unavailable : ending.error.code, ending.error);
    if (ending.reason === 'cancelled') return unknown(Code.canceled, clientErrors.canceled());
    const isExplained = isRefused(failure) || failure?.code === Code.resourceExhausted;
    return unknown(Code.deadlineExceeded, serviceErrors.noResponse(isExplained ? failure : lastError));
  }
}

/**
 * Why a request has failed, without what its error says about the request's effect. That would contradict the error of a
 * withdrawn call, which has had no effect whatever became of its requests.
 */
function withoutOutcome(error: unknown): unknown {
  if (error instanceof RpcError && !error.retryable && error.cause instanceof RpcError)
    return withoutOutcome(error.cause);
  return errors.responseNotKept.is(error) ? undefined : error;
}

const isOwn = ({ delivery }: Pending, { modRevision }: KeyValue): boolean =>
  delivery.state === 'waiting' && modRevision > delivery.revision;

/** A failure ends only the calls with its input that were waiting for it, because it has changed nothing. */
function isFinal(pending: Pending, result: KeyValue): boolean {
  const { error, withdrawn } = objectOf<Result>(result.value) ?? {};
  if (!error) return true;
  return isOwn(pending, result) && withdrawn !== true && !isOfOtherInput(result.value, pending.request.inputHash);
}
