// One commit of a cell: it runs calls one after another in nested attempts, and stores their effects with their results.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { SpaceReserve } from '../../../../proto/gen/rpc.js';
import { getOrAdd } from '../../../collections.js';
import { serviceErrors } from '../../../errors/service.js';
import type { RpcError } from '../../../errors.js';
import { isErrorOf } from '../../../value-kinds.js';
import { check } from '../../base/arguments.js';
import { nameOf } from '../../base/bytes.js';
import { unlessAborted, withCancellation } from '../../base/cancellation.js';
import { WRITES_PER_TXN_MAX } from '../../base/limits.js';
import { AttemptCollection } from '../../collection/attempt.js';
import { Codec } from '../../collection/codec.js';
import { isRevisionMissing } from '../../stm/atomically.js';
import { internalsOf } from '../../stm/internals.js';
import { assume, writtenNames } from '../../stm/services/cached-reads.js';
import { deletesKey, recreatesKey, SharedAttempt } from '../../stm/services/shared-attempt.js';
import type { StmAttempt } from '../../stm/stm.js';
import type { Included, StmPart } from '../../stm/write-set.js';
import { type GroupAccess, resourceId } from '../ownership/context.js';
import type { OwnedResource } from '../ownership/owned.js';
import { takeTurn } from '../shared/turns.js';
import type { Definition } from './definition.js';
import type { Expiry } from './expiry.js';
import { Memory } from './memory.js';
import { encodeError, encodeValue, isFailure, keysOf, objectOf, RESULT_SECONDS } from './protocol.js';
import { refusingCalls } from './request.js';
import { CellCollection } from './state.js';

/** A commit takes no more calls beyond this size or age. The default limit of a request is 1.5 MiB. */
const BATCH_BYTES_MAX = 512 * 1024;
const BATCH_MS_MAX = 50;
/** The deletion of a value takes two writes, so a small call adds at most one key more than it deletes. */
const SMALL_CALL_WRITES_MAX = 4;
const SMALL_CALL_BYTES_MAX = 2_048;

/** What the cells of one worker share. */
export interface Serving extends GroupAccess, Definition {
  readonly expiry: Expiry;
  readonly timeoutMs: number;
  readonly report: (error: unknown) => void;
}

export interface Call {
  /** `METHOD/ID` */
  readonly name: Uint8Array;
  readonly json: Uint8Array;
  /** Set for a call that has not come through the store. */
  readonly resolve?: (result: Uint8Array) => void;
  /** The call's result as it was last read. The commit verifies it, and also that there is none. */
  earlier?: KeyValue | undefined;
  /** The method does not run again, and this becomes the result. */
  failure?: unknown;
  /** The failed commits that had only this call. */
  failedAlone?: number;
  hasRun?: boolean;
  /** The duration of all its runs so far, during which other calls had to wait. */
  ranMs?: number;
}

export const keyOf = (prefix: string, { name }: Call): Uint8Array => Buffer.concat([Buffer.from(prefix), name]);

const methodOf = ({ name }: Call): string => Buffer.from(name).toString().split('/', 1)[0] as string;

/**
 * At a full quota, a method may write only if it also deletes. Stored calls can fill the first half of the reserve, and none
 * of them could commit without the second. They get it if they add little, because their result replaces them.
 */
function reserveFor(tx: StmAttempt, result: Uint8Array): SpaceReserve {
  const { operations, bytes } = internalsOf(tx).writes;
  if (operations > 0 && !deletesKey(tx)) return SpaceReserve.NO_RESERVE;
  const isSmall = operations <= SMALL_CALL_WRITES_MAX && bytes + result.length <= SMALL_CALL_BYTES_MAX;
  return isSmall ? SpaceReserve.FULL_RESERVE : SpaceReserve.HALF_RESERVE;
}

/** Discards the writes of a call that has to wait for the next commit. */
const POSTPONED = Symbol('postponed');

export class Batch {
  /** The commit was not sent because of a call, whose `failure` is now set. */
  hasFailedPart = false;
  /** The calls so far. Invariant: no result is used unless `commit` has succeeded. */
  readonly calls: Call[] = [];
  readonly results: Uint8Array[] = [];
  readonly #serving: Serving;
  readonly #memory: Memory;
  readonly #resource: OwnedResource;
  readonly #attempt: SharedAttempt;
  /** The batch then takes no more calls, because the timeout may have cancelled a read in `#neighbours`. */
  #hasTimedOut = false;
  /** Set when the first method starts, because the wait for a turn must not make the batch smaller. */
  #endMs: number | undefined;
  readonly #neighbours = new Map<string, Promise<Memory>>();

  /** `memory` must not change until `commit` has ended. */
  constructor(serving: Serving, memory: Memory, resource: OwnedResource) {
    this.#serving = serving;
    this.#memory = memory;
    this.#resource = resource;
    this.#attempt = new SharedAttempt(serving.connection, serving.kv, [resource.guard()]);
    this.#attempt.internals.committer.reserve = SpaceReserve.FULL_RESERVE;
  }

  /** Runs as many calls as fit. Resolves to the revision that memory must reach, or to undefined after a conflict. */
  async commit(waiting: Iterable<Call>, callsMax: number): Promise<number | undefined> {
    const fill = (): Promise<void> => this.#fill(waiting, callsMax);
    const { tx, internals } = this.#attempt;
    if ((await internals.run(this.#serving.connection, fill)) === undefined) return undefined;
    const watched = nameOf(Buffer.from(this.#memory.keys.owner));
    return [...writtenNames(tx)].some((name) => name.startsWith(watched)) ? internals.committer.revision : 0;
  }

  async #fill(waiting: Iterable<Call>, callsMax: number): Promise<void> {
    const { environment } = this.#serving.connection;
    let [before, growthMax] = [0, 0];
    for (const call of waiting) {
      const fits = await this.#add(call);
      this.#resource.signal.throwIfAborted();
      if (!fits) return;
      const { operations, bytes } = this.#attempt.size;
      [before, growthMax] = [operations, Math.max(growthMax, operations - before)];
      if (operations + growthMax > WRITES_PER_TXN_MAX || bytes > BATCH_BYTES_MAX) return;
      const isLate = this.#endMs !== undefined && environment.nowMs() >= this.#endMs;
      if (this.calls.length >= callsMax || this.#hasTimedOut || isLate) return;
    }
  }

  /** Resolves to false if the call has to wait for the next commit. */
  async #add(call: Call): Promise<boolean> {
    const attempt = this.#attempt.tx;
    const { keys, calls } = this.#memory;
    const [callKey, resultKey] = [keyOf(keys.calls, call), keyOf(keys.results, call)];
    const callName = nameOf(callKey);
    // A direct call also answers a stored one with the same ID.
    const isStored = assume(attempt, callName, calls.get(callName)) !== undefined;
    if (!isStored && call.resolve === undefined) return true;
    call.hasRun = true;
    this.calls.push(call);
    if (!isStored) this.#limitReserve(SpaceReserve.HALF_RESERVE);
    let result = assume(attempt, nameOf(resultKey), call.earlier);
    if (result === undefined || isFailure(result)) {
      const lease = await this.#serving.expiry.lease(RESULT_SECONDS);
      result = call.failure === undefined ? await this.#run(call) : encodeError(call.failure);
      if (result === undefined) {
        this.calls.pop();
        return false;
      }
      attempt.put(resultKey, result, { lease });
    }
    if (isStored) attempt.delete(callKey);
    this.results.push(result);
    return true;
  }

  async #run(call: Call): Promise<Uint8Array | undefined> {
    const { methods, connection, timeoutMs } = this.#serving;
    const { cell, calls } = this.#memory.keys;
    const name = methodOf(call);
    const [method, request] = [methods.get(name), objectOf<{ input?: unknown }>(call.json)];
    if (method === undefined) return encodeError(serviceErrors.unknownMethod(name, cell));
    if (request === undefined) return encodeError(serviceErrors.malformedCall(keyOf(calls, call).toString()));
    if (this.#endMs === undefined) {
      await takeTurn(connection.environment);
      this.#endMs = connection.environment.nowMs() + BATCH_MS_MAX;
    }
    const [{ ranMs = 0 }, beganMs] = [call, connection.environment.nowMs()];
    const prepare = (part: Included): Promise<StmPart> => this.#prepare(call, part);
    const act = async (tx: StmAttempt, signal: AbortSignal): Promise<Uint8Array> => {
      const neighbour = (id: string): Promise<object> => internalsOf(tx).misuse.asRead(this.#neighbour(tx, id, signal));
      const context = {
        ...this.#collections(tx, this.#memory),
        cell,
        token: this.#resource.token,
        tx,
        neighbour,
        signal,
      };
      const value = await refusingCalls(() => method(context, request.input));
      if (recreatesKey(tx)) throw POSTPONED;
      const result = encodeValue(value);
      this.#limitReserve(reserveFor(tx, result));
      return result;
    };
    try {
      return await this.#within(call, Math.max(0, timeoutMs - ranMs), (signal) =>
        this.#attempt.nest(signal, prepare, (tx) => act(tx, signal)),
      );
    } catch (error) {
      if (isRevisionMissing(error)) throw error;
      // These are usually bugs, and the caller does not get their stack.
      if (isErrorOf(TypeError, error) || isErrorOf(ReferenceError, error)) this.#serving.report(error);
      return error === POSTPONED ? undefined : encodeError(error);
    } finally {
      call.ranMs = ranMs + connection.environment.nowMs() - beganMs;
    }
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
        unlessAborted(Promise.resolve(part({ signal })), signal),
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
      const error = serviceErrors.methodTimedOut(methodOf(call), timeoutMs);
      [call.failure, this.#hasTimedOut] = [error, true];
      return error;
    };
    return withCancellation(connection.environment, [this.#resource.signal], leftMs, timedOut, action);
  }

  #collections(tx: StmAttempt, memory: Memory): object {
    const { state, stored, connection } = this.#serving;
    const all: Record<string, unknown> = {};
    for (const [name, schema] of state)
      all[name] = new CellCollection(tx, memory, new Codec(`${memory.keys.state}${name}/`, schema));
    for (const [name, schema] of stored)
      all[name] = new AttemptCollection(tx, connection, new Codec(`${memory.keys.stored}${name}/`, schema));
    return all;
  }

  async #neighbour(tx: StmAttempt, cell: string, signal: AbortSignal): Promise<object> {
    check('cell', cell, resourceId);
    const load = async (): Promise<Memory> => {
      if (cell === this.#memory.keys.cell) return this.#memory;
      const keys = keysOf(this.#serving.layout, cell);
      const { kvs, header } = await this.#serving.kv.prefix(keys.state, { signal });
      return new Memory(keys, kvs, header?.revision ?? 0);
    };
    return this.#collections(tx, await getOrAdd(this.#neighbours, cell, load));
  }
}
