// Transactional outboxes: a message is committed together with the change that it reports, and one consumer at a time
// delivers the messages in commit order. Deleting a message is the consumer's record of progress.

import type { RequestOpInit } from '../../../../proto/gen/rpc.js';
import {
  callback,
  check,
  checkOptions,
  type Fields,
  type Kind,
  nonEmptyText,
  refuseOptions,
  session as sessionKind,
  signal,
} from '../../base/arguments.js';
import { callSafely, reporterOf } from '../../base/callbacks.js';
import { withEither, within } from '../../base/cancellation.js';
import { skippable } from '../../base/environment.js';
import { sharingTimeout } from '../../base/serial.js';
import { jsonText } from '../../base/storable.js';
import { quoted, type SyncOptions, withSync } from '../../base/sync.js';
import { pause, persistently } from '../../base/timing.js';
import type { Connection } from '../../connection/connection.js';
import { admitDirectWrite } from '../../connection/direct-writes.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { op } from '../../kv/txn.js';
import type { Session } from '../../lease/session.js';
import { type HeldLock, Locks } from '../../locks/lock.js';
import { checkAttempt, type StmAttempt } from '../../stm/stm.js';
import type { Watches } from '../../watch/watch.js';
import { readerOf } from '../shared/connection-reader.js';
import { needsSpace, waitForSpace } from '../shared/full-store.js';
import { delayAfter, type RetryDelayOptions, retryDelayOptions, retryDelaysOf } from '../shared/retry-policy.js';
import { Space } from '../shared/space.js';
import { HANDLER_MS_DEFAULT, RecipeWorker, type WorkerOptions, workerOptions } from '../shared/worker.js';
import { BATCH_MESSAGES_MAX, Consumer, type Receiver } from './consumer.js';
import type { OutboxBatch, OutboxMessage } from './message.js';
import { CONSUMER, MESSAGES, type OutboxStatus, readOutbox } from './status.js';

export interface OutboxWorkerOptions extends WorkerOptions, RetryDelayOptions {
  /** The most messages that are acknowledged together, and so may be repeated after a crash. Default and maximum: 64. */
  readonly batchMax?: number;
  /** Called with each error, and with the message's ID if a single message has failed. Default: a process warning. */
  readonly onError?: (error: unknown, id?: string) => void;
}

const batchLimit: Kind = {
  takes: `a whole number from 1 to ${BATCH_MESSAGES_MAX}`,
  accepts: (value) => Number.isInteger(value) && (value as number) >= 1 && (value as number) <= BATCH_MESSAGES_MAX,
};
const outboxWorkerOptions: Fields<OutboxWorkerOptions> = {
  ...workerOptions,
  batchMax: batchLimit,
  ...retryDelayOptions,
  onError: callback,
};

type Handler<T> = Pick<Receiver<T>, 'handler' | 'takesBatches'>;

function oneByOne<T>(handler: (message: OutboxMessage<T>) => unknown): Handler<T> {
  check('handler', handler, callback);
  return {
    handler: ({ messages, ...rest }) => handler({ ...messages[0], ...rest } as OutboxMessage<T>),
    takesBatches: false,
  };
}

export class Outboxes {
  readonly #connection: Connection;
  readonly #watch: Watches;
  readonly #locks: Locks;

  /** @internal */
  constructor(connection: Connection, watch: Watches, locks: Locks) {
    this.#connection = connection;
    this.#watch = watch;
    this.#locks = locks;
  }

  /** The outbox whose keys are under `<name>/`. It sends no request. Values are JSON, and are not validated against `T`. */
  open<T = unknown>(name: string): Outbox<T> {
    return new Outbox(new Space(this.#connection, this.#watch, name), this.#locks);
  }
}

refuseOptions(Outboxes.prototype, ['open']);

export class Outbox<T = unknown> {
  readonly #space: Space;
  readonly #locks: Locks;

  /** @internal */
  constructor(space: Space, locks: Locks) {
    this.#space = space;
    this.#locks = locks;
  }

  async #putOp(json: string, options: CallOptions, isPaced = false): Promise<RequestOpInit> {
    return op.put(this.#space.key(MESSAGES, await this.#space.newId(options, isPaced)), json);
  }

  /** An operation that adds one message in the caller's transaction. It is valid in every namespace. */
  async addOp(value: T, options: CallOptions = {}): Promise<RequestOpInit> {
    checkOptions(options, callOptions);
    return this.#putOp(jsonText('value', value), options);
  }

  /** Adds a message in the commit of `atomically`. */
  addIn(attempt: StmAttempt, value: T): void {
    checkAttempt(attempt, this.#space.connection);
    const json = jsonText('value', value);
    attempt.include(async (options) => ({ op: await this.#putOp(json, options) }));
  }

  /** Adds a message in a transaction of its own. */
  async add(value: T, options: CallOptions = {}): Promise<void> {
    checkOptions(options, callOptions);
    admitDirectWrite();
    const remaining = sharingTimeout(this.#space.environment, options);
    await this.#space.kv
      .txn()
      .do(await this.#putOp(jsonText('value', value), options, true))
      .commit(remaining());
  }

  /** The number of messages that are not acknowledged yet. */
  async count(options: CallOptions = {}): Promise<number> {
    checkOptions(options, callOptions);
    return (await this.#space.kv.prefix(this.#space.prefix(MESSAGES), { ...options, countOnly: true })).count;
  }

  /** The number of messages, the age of the oldest, and the number of consumers. */
  async status(options: CallOptions = {}): Promise<OutboxStatus> {
    checkOptions(options, callOptions);
    return readOutbox(readerOf(this.#space.connection, options), this.#space.name);
  }

  /** Deletes a message that cannot be delivered. Resolves to false if there is none. */
  async discard(id: string, options: CallOptions = {}): Promise<boolean> {
    check('id', id, nonEmptyText);
    checkOptions(options, callOptions);
    return (await this.#space.kv.delete(this.#space.key(MESSAGES, id), options)).deleted > 0;
  }

  /**
   * Calls `handler` for each message in commit order, while this worker is the outbox's only consumer. A message is deleted
   * after the handler has returned. If it throws, the message is retried with backoff until it succeeds or is discarded.
   */
  worker(handler: (message: OutboxMessage<T>) => unknown, options: OutboxWorkerOptions = {}): RecipeWorker {
    return this.#worker(oneByOne(handler), options);
  }

  /** Like `worker`, but a call gets several messages if several wait. After a failure, the batches start again with one. */
  batchWorker(handler: (batch: OutboxBatch<T>) => unknown, options: OutboxWorkerOptions = {}): RecipeWorker {
    check('handler', handler, callback);
    return this.#worker({ handler, takesBatches: true }, options);
  }

  #worker(handler: Handler<T>, options: OutboxWorkerOptions): RecipeWorker {
    checkOptions(options, outboxWorkerOptions);
    const space = this.#space;
    const { batchMax = BATCH_MESSAGES_MAX, timeoutMs = HANDLER_MS_DEFAULT } = options;
    const delays = retryDelaysOf(options);
    const onError = options.onError ?? reporterOf(`a message of the outbox ${quoted(space.name)}`);
    let failing: { readonly id: string | undefined; readonly attempts: number } | undefined;
    const deliver = async (session: Session, lock: HeldLock, stop: AbortSignal): Promise<void> => {
      const receiver = { ...handler, batchMax, timeoutMs, session: session.signal };
      const failure = await new Consumer(space, lock, receiver, stop).run();
      // A handler that has lost its lock says nothing about its message, which `onError` might discard.
      if (failure === undefined || !lock.held) return;
      const { error, id } = failure;
      failing = { id, attempts: id !== undefined && id === failing?.id ? failing.attempts + 1 : 1 };
      callSafely('onError', () => onError(error, id));
      if (needsSpace(error)) await waitForSpace(space, lock.signal, stop);
      // The lock makes all workers wait. Its release then fences a handler that has timed out, and lets another worker try.
      const delayMs = delayAfter(delays, failing.attempts, space.environment.random());
      await withEither(stop, lock.signal, (signal) => pause(skippable(space.environment), delayMs, signal)).catch(
        () => {},
      );
      // The session cannot ask for the lock again until the release is confirmed, which an outage delays.
      await within(space.environment, session.signal, { signal: stop }, (signal) =>
        persistently(space.environment, signal, (call) => lock.release(call)),
      );
    };
    return new RecipeWorker(space, options, async (session, stop) => {
      while (!stop.aborted) await this.#withLock(session, stop, (lock) => deliver(session, lock, stop));
    });
  }

  /**
   * Like `worker`, under the caller's session and without retries. Resolves after `signal` aborts and the current message
   * is done. Rejects when the session ends, or with the error that the handler throws; the next consumer then starts with
   * that message. `batchMax` is 1 by default, so that a crash repeats only the message in progress.
   */
  async consume(
    session: Session,
    handler: (message: OutboxMessage<T>) => unknown,
    options: { readonly signal?: AbortSignal; readonly batchMax?: number } & SyncOptions = {},
  ): Promise<void> {
    check('session', session, sessionKind);
    checkOptions(options, { signal, batchMax: batchLimit, onSync: callback });
    const { signal: stop, batchMax = 1 } = options;
    const receiver = { ...oneByOne(handler), batchMax, timeoutMs: undefined };
    const deliver = async (lock: HeldLock): Promise<void> => {
      const failure = await new Consumer(this.#space, lock, receiver, stop).run();
      if (failure !== undefined) throw failure.error;
    };
    const { name, watch } = this.#space;
    const resource = `a consumer of ${quoted(name)}`;
    await withSync(resource, [session.sync, watch.sync], options, () => this.#withLock(session, stop, deliver));
  }

  async #withLock(
    session: Session,
    stop: AbortSignal | undefined,
    action: (lock: HeldLock) => Promise<void>,
  ): Promise<void> {
    const options = stop === undefined ? {} : { signal: stop };
    const lock = await Locks.acquireWithReserve(this.#locks, `${this.#space.name}/${CONSUMER}`, session, options).catch(
      (error) => {
        if (stop?.aborted !== true) throw error;
      },
    );
    // An error of the release would hide the reason for stopping. The lock ends with the session at the latest.
    if (lock !== undefined) await action(lock).finally(() => lock.release().catch(() => {}));
  }
}
