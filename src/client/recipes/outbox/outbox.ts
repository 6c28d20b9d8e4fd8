// Transactional outboxes: a message is committed together with the change that it reports, and one consumer at a time
// delivers the messages in commit order. Deleting a message is the consumer's record of progress.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import type { CompareInit, RequestOpInit } from '../../../../proto/gen/rpc.js';
import { queueErrors } from '../../../errors/queue-errors.js';
import {
  callback,
  check,
  checkOptions,
  nonEmptyText,
  refuseOptions,
  session as sessionKind,
  signal,
} from '../../arguments.js';
import { jsonText } from '../../bytes.js';
import type { Connection } from '../../connection/connection.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { sharingTimeout } from '../../connection/serial.js';
import { persistently } from '../../connection/timing.js';
import type { Session } from '../../lease/session.js';
import type { HeldLock, Locks } from '../../locks/lock.js';
import { checkAttempt, type StmAttempt } from '../../stm.js';
import { quoted, type SyncOptions, withSync } from '../../sync.js';
import { op, when } from '../../txn.js';
import type { Watches } from '../../watch/watch.js';
import { firstEvent } from '../../watch/watcher.js';
import { recordOf, Space } from '../queue/space.js';
import { within } from '../queue/waiting.js';
import { readerOf } from '../status/connection-reader.js';
import { oldestMessages } from './commit-order.js';
import { CONSUMER, MESSAGES, type OutboxStatus, readOutbox } from './status.js';

/** A message that is being delivered. */
export interface OutboxMessage<T = unknown> {
  /** The same in every delivery, so that a receiver can drop duplicates. */
  readonly id: string;
  readonly value: T;
  /** The revision of the transaction that added the message. */
  readonly revision: number;
  /** The consumer's fencing token. Each later consumer has a larger one. */
  readonly token: number;
  /** Aborts when this process stops being the consumer. */
  readonly signal: AbortSignal;
  /** Comparisons that hold only while this process is the consumer and the message is not acknowledged. */
  guards(): CompareInit[];
  /** The acknowledgement as an operation: `txn().if(...message.guards()).do(message.ackOp(), …)`. */
  ackOp(): RequestOpInit;
  /** Acknowledges the message in the commit of `atomically`, which fails with FAILED_PRECONDITION unless `guards` hold. */
  ackIn(attempt: StmAttempt): void;
}

export class Outboxes {
  readonly #connection: Connection;
  readonly #watch: Watches;
  readonly #locks: Locks;

  /** @deprecated Not part of the public API. */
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

  /** @deprecated Not part of the public API. */
  constructor(space: Space, locks: Locks) {
    this.#space = space;
    this.#locks = locks;
  }

  async #putOp(json: string, options: CallOptions): Promise<RequestOpInit> {
    return op.put(this.#space.key(MESSAGES, await this.#space.newId(options)), json);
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
    const remaining = sharingTimeout(this.#space.environment, options);
    await this.#space.kv
      .txn()
      .do(await this.addOp(value, options))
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
   * Waits until this session is the outbox's only consumer, and then calls `handler` for each message in commit order. A
   * message is deleted when the handler returns. Resolves after `signal` aborts and the current message is done. Rejects
   * when the session ends, or with the error that the handler throws; the next consumer then starts with that message.
   */
  async consume(
    session: Session,
    handler: (message: OutboxMessage<T>) => unknown,
    options: { readonly signal?: AbortSignal } & SyncOptions = {},
  ): Promise<void> {
    check('session', session, sessionKind);
    check('handler', handler, callback);
    checkOptions(options, { signal, onSync: callback });
    const { name, watch } = this.#space;
    const stop = options.signal === undefined ? {} : { signal: options.signal };
    const resource = `a consumer of ${quoted(name)}`;
    await withSync(resource, [session.sync, watch.sync], options, () => this.#consume(session, handler, stop));
  }

  async #consume(
    session: Session,
    handler: (message: OutboxMessage<T>) => unknown,
    options: { readonly signal?: AbortSignal },
  ): Promise<void> {
    const unlessStopped = (error: unknown): undefined => {
      if (options.signal?.aborted !== true) throw error;
    };
    const lock = await this.#locks.acquire(`${this.#space.name}/${CONSUMER}`, session, options).catch(unlessStopped);
    if (lock === undefined) return;
    const read = <R>(action: (stop: AbortSignal) => Promise<R>): Promise<R | undefined> =>
      within(this.#space.environment, lock.signal, options, action).catch(unlessStopped);
    try {
      while (options.signal?.aborted !== true) {
        for (const { key } of (await read((stop) => this.#waitForMessages(stop))) ?? []) {
          const kv = await read((stop) => this.#fetch(key, lock, stop));
          if (kv !== undefined) await this.#deliver(kv, lock, handler);
        }
      }
    } finally {
      // An error here would hide the reason for stopping. The lock ends with the session at the latest.
      await lock.release().catch(() => {});
    }
  }

  async #waitForMessages(stop: AbortSignal): Promise<readonly KeyValue[]> {
    const space = this.#space;
    for (;;) {
      const { kvs, revision } = await persistently(space.environment, stop, (call) => oldestMessages(space, call));
      if (kvs.length > 0) return kvs;
      const from = { startRevision: revision + 1, ignoreDeletes: true, signal: stop };
      await firstEvent(space.watch.prefix(space.prefix(MESSAGES), from));
    }
  }

  /** Reads one value at a time, which bounds memory. The guard keeps a replaced consumer from starting a delivery. */
  async #fetch(key: Uint8Array, lock: HeldLock, stop: AbortSignal): Promise<KeyValue | undefined> {
    const { environment, kv, name } = this.#space;
    const txn = kv.txn().if(lock.guard()).do(op.get(key));
    const { succeeded, responses } = await persistently(environment, stop, (call) => txn.commit(call));
    if (!succeeded) throw queueErrors.consumerReplaced(name);
    return responses[0]?.responseRange?.kvs[0];
  }

  async #deliver(kv: KeyValue, lock: HeldLock, handler: (message: OutboxMessage<T>) => unknown): Promise<void> {
    const space = this.#space;
    const id = space.idOf(MESSAGES, kv);
    const key = space.key(MESSAGES, id);
    const guards = (): CompareInit[] => [lock.guard(), when.createRevision(key, '=', kv.createRevision)];
    const ackOp = (): RequestOpInit => op.txn({ compare: guards(), success: [op.delete(key)] });
    let isAcknowledged = false;
    const onCommit = (): void => {
      isAcknowledged = true;
    };
    const ackIn = (attempt: StmAttempt): void => {
      checkAttempt(attempt, this.#space.connection);
      attempt.include(() => ({ guard: guards(), op: ackOp(), onCommit }));
    };
    const { token, signal: lifetime } = lock;
    await handler({
      id,
      value: recordOf<T>(kv),
      revision: kv.createRevision,
      token,
      signal: lifetime,
      guards,
      ackOp,
      ackIn,
    });
    if (isAcknowledged) return;
    const txn = space.kv.txn().if(lock.guard()).do(op.delete(key));
    const { succeeded } = await within(space.environment, lifetime, {}, (stop) =>
      persistently(space.environment, stop, (call) => txn.commit(call)),
    );
    if (!succeeded) throw queueErrors.consumerReplaced(space.name);
  }
}
