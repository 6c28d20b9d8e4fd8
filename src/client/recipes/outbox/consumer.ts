// Delivers an outbox's messages while its lock is held. Messages that already wait are read and deleted in batches.
//
// Invariant: a message is deleted only after or with all earlier ones, so the next consumer repeats no message that
// precedes an acknowledged one.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { type CompareInit, type RequestOpInit, type ResponseOp, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { queueErrors } from '../../../errors/queue-errors.js';
import { Code, clientErrors, errors, type RpcError } from '../../../errors.js';
import { within } from '../../base/cancellation.js';
import { TXN_OPERATIONS_MAX } from '../../base/limits.js';
import { pause, persistently } from '../../base/timing.js';
import { op, when } from '../../kv/txn.js';
import type { HeldLock } from '../../locks/lock.js';
import { checkAttempt } from '../../stm/stm.js';
import { runHandler } from '../shared/full-store.js';
import { Pacer } from '../shared/pacer.js';
import { recordOf, type Space } from '../shared/space.js';
import { takeTurn } from '../shared/turns.js';
import { startHandler } from '../shared/worker.js';
import { Arrivals } from './arrivals.js';
import { oldestMessages } from './commit-order.js';
import type { OutboxBatch } from './message.js';
import { MESSAGES } from './status.js';

/** With more messages in a round, a watch would only fetch each of them a second time. */
const WATCHED_MESSAGES_MAX = 8;
export const BATCH_MESSAGES_MAX = TXN_OPERATIONS_MAX / 2;
/** The size of a batch whose messages are as large as the largest of the previous batch. */
const BATCH_BYTES = 1024 * 1024;
/** A delivery starts within this time after the store has confirmed the lock, and its acknowledgement waits no longer. */
const BATCH_MS_MAX = 100;
const DELETES_PER_LIST_MAX = 8;
/** Under load, the consumer rests after a round of deliveries until this long after the round's start. */
const ROUND_MS = 50;

export interface Receiver<T> {
  readonly handler: (batch: OutboxBatch<T>) => unknown;
  /** Otherwise each call gets one message. */
  readonly takesBatches: boolean;
  readonly batchMax: number;
  readonly timeoutMs: number | undefined;
  /** Aborts with the session of the lock, and ends the timeout. */
  readonly session?: AbortSignal;
}

/** The handler has thrown or timed out, or a value is malformed. */
export interface Failure {
  readonly error: unknown;
  /** Undefined if the call had several messages. */
  readonly id: string | undefined;
}

/** A server adds up the lengths of nested lists, so a full batch takes only 16 of the operations of the caller's transaction. */
function nested(ops: readonly RequestOpInit[]): readonly RequestOpInit[] {
  if (ops.length <= DELETES_PER_LIST_MAX) return ops;
  return Array.from({ length: Math.ceil(ops.length / DELETES_PER_LIST_MAX) }, (_, i) =>
    op.txn({ success: ops.slice(i * DELETES_PER_LIST_MAX, (i + 1) * DELETES_PER_LIST_MAX) }),
  );
}

export class Consumer<T> {
  readonly #space: Space;
  readonly #lock: HeldLock;
  readonly #receiver: Receiver<T>;
  readonly #stop: AbortSignal | undefined;
  readonly #pacer: Pacer;
  readonly #arrivals: Arrivals;
  /** Messages that the handler has accepted, and that may still exist. Empty when the deliveries of a batch begin. */
  readonly #unacknowledged = new Set<KeyValue>();
  /** It starts at 1, so that a message which makes its batch fail ends up alone. */
  #batchSize = 1;
  /** How many messages of the current batch the handler has accepted. */
  #delivered = 0;

  constructor(space: Space, lock: HeldLock, receiver: Receiver<T>, stop: AbortSignal | undefined) {
    this.#space = space;
    this.#lock = lock;
    this.#receiver = receiver;
    this.#stop = stop;
    this.#pacer = new Pacer(space.environment);
    this.#arrivals = new Arrivals(space);
  }

  /** Resolves when it is stopped, or at the first failure. Rejects if the lock is lost or a request is refused. */
  run(): Promise<Failure | undefined> {
    return this.#consume().finally(() => this.#arrivals.close());
  }

  async #consume(): Promise<Failure | undefined> {
    const { environment } = this.#space;
    let restMs = 0;
    while (!this.#isStopped) {
      const waiting = [...(await this.#read((stop) => this.#waitForMessages(restMs, stop)))];
      // A full batch gains nothing from a rest, and may be part of a backlog.
      const restEndMs = environment.nowMs() + (waiting.length < BATCH_MESSAGES_MAX ? ROUND_MS : 0);
      while (waiting.length > 0 && !this.#isStopped) {
        const [batch] = await Promise.all([this.#read((stop) => this.#take(waiting, stop)), this.#acknowledge()]);
        this.#delivered = 0;
        const failure = await this.#deliverBatch(batch);
        if (failure !== undefined) {
          // An error here would hide that of the handler.
          await this.#acknowledge().catch(() => {});
          return failure;
        }
        waiting.unshift(...batch.slice(this.#delivered));
        this.#resize(batch, this.#delivered);
      }
      await this.#acknowledge();
      restMs = restEndMs - environment.nowMs();
    }
    return undefined;
  }

  get #isStopped(): boolean {
    return this.#stop?.aborted === true;
  }

  /** Resolves to no messages once the consumer is stopped. */
  #read(action: (stop: AbortSignal) => Promise<readonly KeyValue[]>): Promise<readonly KeyValue[]> {
    const options = this.#stop === undefined ? {} : { signal: this.#stop };
    return within(this.#space.environment, this.#lock.signal, options, action).catch((error: unknown) => {
      if (!this.#isStopped) throw error;
      return [];
    });
  }

  /** Under load, it first rests for `restMs`, so that it finds more messages. */
  async #waitForMessages(restMs: number, stop: AbortSignal): Promise<readonly KeyValue[]> {
    const [space, pacer] = [this.#space, this.#pacer];
    const rests = restMs > 0 && pacer.mayWait();
    if (rests) await pause(space.environment, restMs, stop);
    for (let isFirstRead = true; ; isFirstRead = false) {
      const { kvs, revision } = await persistently(space.environment, stop, (call) => oldestMessages(space, call));
      // The first read finds the messages that have arrived during the previous round.
      if (kvs.length > 0) pacer.arrive(kvs.length, isFirstRead);
      if (rests && isFirstRead) pacer.waited(kvs.length);
      if (kvs.length > WATCHED_MESSAGES_MAX) this.#arrivals.close();
      if (kvs.length > 0) return kvs;
      await this.#arrivals.after(revision, stop);
    }
  }

  async #commit(ops: readonly RequestOpInit[], stop: AbortSignal): Promise<ResponseOp[]> {
    const { environment, kv, name } = this.#space;
    const txn = kv.txn().if(this.#lock.guard());
    txn.do(...ops);
    const { succeeded, responses } = await persistently(environment, stop, (call) => txn.commit(call));
    if (!succeeded) throw queueErrors.consumerReplaced(name);
    return responses;
  }

  /** Removes a batch from `waiting`, and reads those of its messages that have not been discarded. */
  async #take(waiting: KeyValue[], stop: AbortSignal): Promise<KeyValue[]> {
    const gets = waiting.slice(0, this.#batchSize).map(({ key }) => op.get(key));
    try {
      const responses = await this.#commit(gets, stop);
      waiting.splice(0, gets.length);
      return responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []);
    } catch (error) {
      const isTooLarge = errors.tooManyOps.is(error) || (error as RpcError).code === Code.resourceExhausted;
      if (gets.length === 1 || !isTooLarge) throw error;
      this.#batchSize = gets.length >> 1;
      return this.#take(waiting, stop);
    }
  }

  #resize(batch: readonly KeyValue[], delivered: number): void {
    const inTime = delivered < batch.length ? delivered : Math.max(this.#batchSize, 2 * delivered);
    const fitting = Math.floor(BATCH_BYTES / Math.max(1, ...batch.map(({ value }) => value.length)));
    this.#batchSize = Math.max(1, Math.min(inTime, fitting, this.#receiver.batchMax));
  }

  async #acknowledge(): Promise<void> {
    const kvs = [...this.#unacknowledged];
    if (kvs.length === 0) return;
    const deletes = kvs.map(({ key }) => op.delete(key));
    await within(this.#space.environment, this.#lock.signal, {}, (stop) => this.#commit(deletes, stop));
    for (const kv of kvs) this.#unacknowledged.delete(kv);
  }

  /** Delivers the first messages of `batch`, until its time is up. */
  async #deliverBatch(batch: readonly KeyValue[]): Promise<Failure | undefined> {
    if (batch.length === 0) return undefined;
    const { environment } = this.#space;
    const endMs = environment.nowMs() + BATCH_MS_MAX;
    await takeTurn(environment);
    if (this.#isStopped) return undefined;
    if (!this.#lock.held) throw this.#lock.signal.reason ?? clientErrors.sessionTimedOut();
    if (this.#receiver.takesBatches || batch.length === 1) return this.#deliver(batch);
    // If this fails, the acknowledgement after the batch repeats it.
    const timer = environment.after(BATCH_MS_MAX, () => void this.#acknowledge().catch(() => {}));
    let failure: Failure | undefined;
    for (const kv of batch) {
      failure = await this.#deliver([kv]);
      if (failure !== undefined || this.#isStopped || !this.#lock.held || environment.nowMs() >= endMs) break;
    }
    timer.cancel();
    return failure;
  }

  async #deliver(kvs: readonly KeyValue[]): Promise<Failure | undefined> {
    const [space, lock] = [this.#space, this.#lock];
    const { handler, timeoutMs, session } = this.#receiver;
    const idOf = (kv: KeyValue): string => space.idOf(MESSAGES, kv);
    const keyOf = (kv: KeyValue): Uint8Array => space.key(MESSAGES, idOf(kv));
    const first = kvs[0] as KeyValue;
    const covered = [...this.#unacknowledged, ...kvs];
    // By the invariant, no message of the call is acknowledged while its first one exists.
    const guards = (): CompareInit[] => [lock.guard(), when.createRevision(keyOf(first), '=', first.createRevision)];
    const ackOp = (): RequestOpInit =>
      op.txn({
        compare: guards(),
        success: nested(covered.map((kv) => op.delete(keyOf(kv)))),
        reserve: SpaceReserve.HALF_RESERVE,
      });
    let isAcknowledged = false;
    const onCommit = (): void => {
      isAcknowledged = true;
    };
    const ackIn: OutboxBatch['ackIn'] = (attempt) => {
      checkAttempt(attempt, space.connection);
      attempt.include(() => ({ guard: guards(), op: ackOp(), onCommit }));
    };
    try {
      const messages = kvs.map((kv) => ({ id: idOf(kv), value: recordOf<T>(kv), revision: kv.createRevision }));
      const call = (signal: AbortSignal) => handler({ messages, token: lock.token, signal, guards, ackOp, ackIn });
      const run = (signal: AbortSignal): Promise<unknown> => runHandler(space, lock.signal, () => call(signal));
      await startHandler(space.environment, lock.signal, timeoutMs, run, session);
    } catch (error) {
      return { error, id: kvs.length === 1 ? idOf(first) : undefined };
    }
    this.#delivered += kvs.length;
    if (isAcknowledged) this.#unacknowledged.clear();
    else for (const kv of kvs) this.#unacknowledged.add(kv);
    return undefined;
  }
}
