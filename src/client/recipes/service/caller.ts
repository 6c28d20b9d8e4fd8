// Sends the calls of one process to one cell through the store.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { SpaceReserve } from '../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../errors/service.js';
import { Code, type RpcError } from '../../../errors.js';
import { unlessAborted, whenAborted, withCancellation } from '../../base/cancellation.js';
import type { ClientTimer } from '../../base/environment.js';
import { hadNoEffect, isRefused, isTransient, persistently, untilWoken } from '../../base/timing.js';
import { op, when } from '../../kv/txn.js';
import type { GroupAccess } from '../ownership/context.js';
import { backOff } from '../shared/back-off.js';
import { type Commits, commitRepeatable, sharedCommits } from '../shared/commits.js';
import type { Expiry } from './expiry.js';
import { type CellKeys, encodeError, objectOf, RESULT_SECONDS, type Request, type Result } from './protocol.js';
import { Results } from './results.js';

const WAITING_CALLS_MAX = 10_000;
/** A waiting call repeats its request this often, in case the watch has failed or the call was lost in a restore. */
const REPEAT_MS = 2_000;
/** How long a call may exceed its deadline to learn its outcome. */
const WITHDRAW_MS = 1_000;
/** How long the watch stays open without calls. */
const IDLE_MS = 10_000;

export interface Calling extends GroupAccess {
  readonly expiry: Expiry;
  readonly closed: AbortSignal;
}

interface Pending {
  readonly request: Request;
  readonly callKey: string;
  readonly resultKey: string;
  /** The revision of the failure that the call replaces, or 0. Invariant: every request of the call compares it. */
  replaces: number;
  /** A revision at which the call was waiting. A later result is its own. */
  waitedAt: number;
  mayBeStored: boolean;
}

export class Caller {
  readonly #calling: Calling;
  readonly #keys: CellKeys;
  readonly #commits: Commits;
  readonly #results: Results;
  readonly #close: () => void;
  #idle: ClientTimer | undefined;
  #waiting = 0;
  #addedAtMs: number | undefined;

  /** It closes by itself when it is idle, and then calls `onClose`. */
  constructor(calling: Calling, keys: CellKeys, onClose: () => void) {
    this.#calling = calling;
    this.#keys = keys;
    this.#commits = sharedCommits(calling.connection);
    this.#results = new Results(calling.watches, keys.results);
    this.#close = () => {
      stopListening();
      this.#idle?.cancel();
      this.#results.close();
      onClose();
    };
    const stopListening = whenAborted(calling.closed, this.#close);
  }

  /** Resolves to the stored result. */
  async call(request: Request): Promise<Uint8Array> {
    const [{ connection, closed }, { cell, calls, results }] = [this.#calling, this.#keys];
    const { environment } = connection;
    if (this.#waiting >= WAITING_CALLS_MAX) throw serviceErrors.backlogFull(cell, WAITING_CALLS_MAX);
    const [callKey, resultKey] = [calls + request.name, results + request.name];
    const pending = {
      request,
      callKey,
      resultKey,
      replaces: 0,
      waitedAt: Number.POSITIVE_INFINITY,
      mayBeStored: false,
    };
    const beganMs = environment.nowMs();
    const timedOut = (): RpcError => serviceErrors.notRun(Code.deadlineExceeded, cell);
    this.#waiting++;
    this.#idle?.cancel();
    try {
      return await withCancellation(environment, [closed, request.signal], request.timeoutMs, timedOut, (signal) =>
        this.#untilResult(pending, signal),
      );
    } catch (thrown) {
      const isCancelled = closed.aborted || request.signal?.aborted === true;
      const error = isCancelled ? serviceErrors.notRun(Code.canceled, cell) : (thrown as RpcError);
      if (!pending.mayBeStored) throw error;
      const result = await withCancellation(environment, [closed], WITHDRAW_MS, timedOut, (signal) =>
        persistently(environment, signal, () => this.#withdraw(pending, error, signal)),
      ).catch(() => undefined);
      // The result of a process that was paused for so long may have expired.
      const isLate = environment.nowMs() - beganMs >= RESULT_SECONDS * 1_000;
      if (result !== undefined && !isLate) return result;
      throw serviceErrors.outcomeUnknown(isRefused(error) ? Code.unavailable : error.code, cell, request.id);
    } finally {
      if (--this.#waiting === 0 && !closed.aborted) this.#idle = environment.after(IDLE_MS, this.#close);
    }
  }

  async #untilResult(pending: Pending, signal: AbortSignal): Promise<Uint8Array> {
    const { connection, expiry } = this.#calling;
    const sleeping = new Set<() => void>();
    let watched: KeyValue | undefined;
    const unsubscribe = this.#results.listen(pending.resultKey, (result) => {
      watched = result;
      for (const wake of sleeping) wake();
    });
    const own = (): KeyValue | undefined => ((watched?.modRevision ?? 0) > pending.waitedAt ? watched : undefined);
    try {
      for (let round = 0, failures = 0; ; round++) {
        signal.throwIfAborted();
        try {
          watched = undefined;
          this.#addCell(round > 0);
          let result = await this.#submit(pending, signal);
          if (result === undefined && own() === undefined && !signal.aborted)
            await untilWoken(connection.environment, sleeping, REPEAT_MS, signal);
          result ??= own();
          if (result !== undefined && isFinal(pending, result)) return result.value;
          pending.replaces = result?.modRevision ?? 0;
        } catch (error) {
          if (!signal.aborted && !isTransient(error) && !expiry.recoversFrom(error)) throw error;
          await backOff(connection, failures++, signal);
        }
      }
    } finally {
      unsubscribe();
    }
  }

  /** Stores the call unless it is waiting or has another result than the one that it replaces. Resolves to that result. */
  async #submit(pending: Pending, signal: AbortSignal): Promise<KeyValue | undefined> {
    const { request, callKey, resultKey, replaces, mayBeStored } = pending;
    const lease = await unlessAborted(this.#calling.expiry.lease(request.timeoutMs / 1_000), signal);
    const txn = {
      compare: [when.modRevision(resultKey, '=', replaces), when.missing(callKey)],
      success: [op.put(callKey, request.json, { lease }), ...(replaces > 0 ? [op.delete(resultKey)] : [])],
      failure: [op.get(resultKey)],
      // Only the owner can tell whether the method frees space.
      reserve: SpaceReserve.HALF_RESERVE,
    };
    pending.mayBeStored = true;
    const { succeeded, responses, header } = await this.#commits.add(txn, { signal }, lease).catch((error: unknown) => {
      if (hadNoEffect(error)) pending.mayBeStored = mayBeStored;
      throw error;
    });
    const result = succeeded ? undefined : responses[0]?.responseRange?.kvs[0];
    if (result !== undefined && result.modRevision !== replaces) return result;
    pending.waitedAt = header?.revision ?? 0;
    this.#results.followFrom(pending.waitedAt);
    return undefined;
  }

  /** Replaces the call with `error`, unless it has a result. No earlier request of the call can succeed afterwards. */
  async #withdraw(pending: Pending, error: RpcError, signal: AbortSignal): Promise<Uint8Array> {
    const { callKey, resultKey, replaces } = pending;
    const lease = await unlessAborted(this.#calling.expiry.lease(RESULT_SECONDS), signal);
    const withdrawn = encodeError(error, true);
    const txn = {
      compare: [when.modRevision(resultKey, '=', replaces)],
      success: [op.delete(callKey), op.put(resultKey, withdrawn, { lease })],
      failure: [op.get(resultKey)],
      reserve: SpaceReserve.FULL_RESERVE,
    };
    const response = await this.#commits.add(txn, { signal }, lease).catch((refusal: unknown) => {
      if (!this.#calling.expiry.recoversFrom(refusal)) throw refusal;
    });
    if (response?.succeeded) return withdrawn;
    const result = response?.responses[0]?.responseRange?.kvs[0];
    if (result !== undefined && isFinal(pending, result)) return result.value;
    pending.replaces = result?.modRevision ?? 0;
    return this.#withdraw(pending, error, signal);
  }

  /** Adds the cell to its group, with the first call and again if calls wait in vain. */
  #addCell(isWaiting: boolean): void {
    const { connection, kv, layout, closed: signal } = this.#calling;
    const nowMs = connection.environment.nowMs();
    if (this.#addedAtMs !== undefined && !(isWaiting && nowMs - this.#addedAtMs >= REPEAT_MS / 2)) return;
    this.#addedAtMs = nowMs;
    const key = layout.resource(this.#keys.cell);
    const add = { compare: [when.missing(key)], success: [op.put(key, JSON.stringify({ weight: 1, zone: '' }))] };
    // A user may be allowed to call cells without being allowed to add any.
    kv.get(key, { signal })
      .then(async (existing) => existing ?? commitRepeatable(connection, add, signal))
      .catch(() => {});
  }
}

/** A failure ends only the calls that were waiting for it, because it has changed nothing. */
function isFinal({ waitedAt }: Pending, { value, modRevision }: KeyValue): boolean {
  const { error, withdrawn } = objectOf<Result>(value) ?? {};
  return !error || (modRevision > waitedAt && withdrawn !== true);
}
