// Adds to an integer key with the server's atomic add, or with compare-and-set on a server that has none.

import { KVService, type TxnRequestInit, type TxnResponse } from '../../../../proto/gen/rpc.js';
import { decodeInteger, encodeInteger } from '../../../../proto/integers.js';
import { clientErrors, errors } from '../../../errors.js';
import { nameOf } from '../../base/bytes.js';
import { withCallerStack } from '../../base/caller-stack.js';
import { Serial } from '../../base/serial.js';
import { backoffMs, pause } from '../../base/timing.js';
import type { Connection } from '../../connection/connection.js';
import type { CallOptions, WriteOptions } from '../../connection/options.js';
import { Kv } from '../../kv/kv.js';
import { op, when } from '../../kv/txn.js';

/** After a server has refused an add, compare-and-set is used for this long. Hexkeep may have replaced etcd by then. */
const FALLBACK_MS = 60_000;
/** How long an operation without `timeoutMs` retries after conflicts. */
const OPERATION_MS = 10_000;
const CONFLICT_PAUSE_MS_MIN = 2;
const CONFLICT_PAUSE_MS_MAX = 200;

export interface Addition {
  readonly key: Uint8Array;
  readonly delta: number;
  /** Inclusive bounds for the sum. They are safe integers, so the sum is one too. */
  readonly min: number;
  readonly max: number;
  /** If set, the addition happens only while the key is attached to this lease. */
  readonly lease?: bigint;
}

/** Shares one timeout among the requests of an operation. */
export class Deadline {
  readonly #connection: Connection;
  readonly #options: CallOptions;
  readonly #atMs: number;

  constructor(connection: Connection, options: CallOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#atMs = connection.environment.nowMs() + (options.timeoutMs ?? OPERATION_MS);
  }

  /** The options of the next request. */
  get options(): CallOptions {
    return this.#options.timeoutMs === undefined ? this.#options : this.waitOptions;
  }

  /** The options of a wait, which has a timeout even if the caller gave none. */
  get waitOptions(): CallOptions {
    return { ...this.#options, timeoutMs: this.#atMs - this.#connection.environment.nowMs() };
  }

  /** Waits after a conflict. Rejects with ABORTED if little time is left, because a write that times out may be applied. */
  async backOff(attempts: number): Promise<void> {
    const { environment } = this.#connection;
    const pauseMs = backoffMs(environment, attempts, CONFLICT_PAUSE_MS_MIN, CONFLICT_PAUSE_MS_MAX);
    if (environment.nowMs() + 2 * pauseMs >= this.#atMs) throw withCallerStack(clientErrors.tooManyConflicts(attempts));
    await pause(environment, pauseMs, this.#options.signal);
  }
}

export class Adder {
  readonly connection: Connection;
  readonly kv: Kv;
  /** Callbacks that end the pauses of waiting rate limiters. */
  readonly waiting = new Set<() => void>();
  /** The compare-and-set loops in progress, by key. */
  readonly #loops = new Map<string, Serial>();
  #fallbackUntilMs = Number.NEGATIVE_INFINITY;

  constructor(connection: Connection) {
    this.connection = connection;
    this.kv = new Kv(connection);
  }

  /** Returns the sum, or undefined if the key is not attached to `addition.lease`. Rejects as `Kv.add` does. */
  async add(addition: Addition, options: WriteOptions): Promise<number | undefined> {
    const { environment } = this.connection;
    // An idempotency key identifies one request, and the requests of a compare-and-set loop differ.
    const mayFallBack = options.idempotencyKey === undefined;
    const deadline = new Deadline(this.connection, options);
    if (!mayFallBack || environment.nowMs() >= this.#fallbackUntilMs) {
      try {
        return await this.#addOnServer(addition, options);
      } catch (error) {
        // etcd rejects an operation that it does not know with keyNotFound. That error never follows an attempt with an
        // unknown outcome, so nothing was added.
        if (!errors.keyNotFound.is(error)) throw error;
        if (!mayFallBack) throw withCallerStack(clientErrors.addUnknown());
        this.#fallbackUntilMs = environment.nowMs() + FALLBACK_MS;
      }
    }
    return this.#inTurn(addition, deadline);
  }

  /** Runs one compare-and-set loop at a time for each key, so that the calls of one process do not conflict. */
  #inTurn(addition: Addition, deadline: Deadline): Promise<number | undefined> {
    const name = nameOf(addition.key);
    const loops =
      this.#loops.get(name) ?? new Serial(this.connection.environment, 'earlier adds to the key are still in progress');
    this.#loops.set(name, loops);
    return loops
      .run(deadline.waitOptions, () => this.#compareAndSet(addition, deadline))
      .finally(() => {
        if (this.#loops.get(name)?.isIdle === true) this.#loops.delete(name);
      });
  }

  #commit(request: TxnRequestInit, options: WriteOptions): Promise<TxnResponse> {
    return this.connection.unary(KVService.txn, request, 'once', options);
  }

  async #addOnServer({ key, delta, min, max, lease }: Addition, options: WriteOptions): Promise<number | undefined> {
    const compare = lease === undefined ? [] : [when.lease(key, '=', lease)];
    const { responses } = await this.#commit({ compare, success: [op.add(key, delta, { min, max })] }, options);
    const sum = responses[0]?.responseAdd?.sum;
    return sum === undefined ? undefined : Number(sum);
  }

  async #compareAndSet({ key, delta, min, max, lease }: Addition, deadline: Deadline): Promise<number | undefined> {
    for (let attempts = 1; ; attempts++) {
      const found = await this.kv.get(key, deadline.options);
      if (lease !== undefined && found?.lease !== lease) return undefined;
      const current = found === undefined ? 0n : decodeInteger(found.value);
      if (current === undefined) throw errors.notAnInteger();
      const sum = current + BigInt(delta);
      if (sum < min || sum > max) throw errors.sumOutOfBounds();
      const compare = [when.modRevision(key, '=', found?.modRevision ?? 0)];
      const success = [op.put(key, encodeInteger(sum), found?.lease ? { lease: found.lease } : {})];
      if ((await this.#commit({ compare, success }, deadline.options)).succeeded) return Number(sum);
      await deadline.backOff(attempts);
    }
  }
}
