// Work queues: each job goes to one worker at a time, until it is acknowledged or has used up its attempts.

import { type RequestOpInit, SpaceReserve } from '../../../../proto/gen/rpc.js';
import {
  callback,
  check,
  checkOptions,
  type Fields,
  nonEmptyText,
  protective,
  refuseOptions,
  session as sessionKind,
  signal,
} from '../../base/arguments.js';
import { callSafely, reporterOf } from '../../base/callbacks.js';
import { within } from '../../base/cancellation.js';
import { carrying, withChosenId } from '../../base/chosen-ids.js';
import { sharingTimeout } from '../../base/serial.js';
import { jsonText } from '../../base/storable.js';
import { quoted, type SyncOptions, withSync } from '../../base/sync.js';
import type { Connection } from '../../connection/connection.js';
import { inBackground } from '../../connection/direct-writes.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import type { Session } from '../../lease/session.js';
import { checkAttempt, type StmAttempt } from '../../stm/stm.js';
import type { Watches } from '../../watch/watch.js';
import { readerOf } from '../shared/connection-reader.js';
import { delay } from '../shared/delays.js';
import { attemptLimit, type RetryDelayOptions, retryDelayOptions } from '../shared/retry-policy.js';
import { Space } from '../shared/space.js';
import { Throttle } from '../shared/throttle.js';
import { concurrency, HANDLER_MS_DEFAULT, RecipeWorker, type WorkerOptions, workerOptions } from '../shared/worker.js';
import { sweepRegularly } from './id-sweep.js';
import { Ids } from './ids.js';
import { Job } from './job.js';
import { offerOp, stateOf } from './layout.js';
import { Line } from './line.js';
import { type EnqueueOptions, Producer } from './producer.js';
import {
  type DeadLetter,
  type QueueCounts,
  type QueueStatus,
  readCounts,
  readDeadLetters,
  readQueue,
} from './status.js';
import { DATA, DEAD } from './stored.js';
import { claimValue, type Handling, runLoops, type Taken, work } from './work.js';

export type { EnqueueOptions } from './producer.js';

export interface WorkOptions<T = unknown> extends SyncOptions, RetryDelayOptions {
  /** Stops the worker after its current job. */
  readonly signal?: AbortSignal;
  /** Called with each error that the handler throws. If it throws itself, `work` rejects. Default: a process warning. */
  readonly onError?: (error: unknown, job: Job<T>) => void;
}

export interface QueueWorkerOptions<T = unknown> extends WorkerOptions, Pick<WorkOptions, keyof RetryDelayOptions> {
  /** How many jobs the worker handles at once. A handler that has timed out no longer counts. Default: 1. */
  readonly concurrency?: number;
  /** Called with each error of the handler, and without a job for each that interrupts the worker. Default: a process warning. */
  readonly onError?: (error: unknown, job?: Job<T>) => void;
}

const jobOptions = {
  id: protective(nonEmptyText, 'a repeated call adds another job'),
  keepIdMs: delay,
  delayMs: delay,
  attemptsMax: protective(attemptLimit, 'a job that fails runs several times'),
};
const enqueueOptions: Fields<EnqueueOptions> = { ...callOptions, ...jobOptions };
const workOptions: Fields<WorkOptions> = { signal, ...retryDelayOptions, onError: callback, onSync: callback };
const queueWorkerOptions: Fields<QueueWorkerOptions> = {
  ...workerOptions,
  concurrency,
  ...retryDelayOptions,
  onError: callback,
};

function checked(options: EnqueueOptions): EnqueueOptions {
  checkOptions(options, enqueueOptions);
  return { ...options };
}

export class Queues {
  readonly #connection: Connection;
  readonly #watch: Watches;

  /** @internal */
  constructor(connection: Connection, watch: Watches) {
    this.#connection = connection;
    this.#watch = watch;
  }

  /** The queue whose keys are under `<name>/`. It sends no request. Values are JSON, and are not validated against `T`. */
  open<T = unknown>(name: string): Queue<T> {
    return new Queue(new Space(this.#connection, this.#watch, name));
  }
}

refuseOptions(Queues.prototype, ['open']);

export class Queue<T = unknown> {
  readonly #space: Space;
  readonly #line: Line;
  readonly #ids: Ids;
  readonly #producer: Producer;

  /**
   * `attemptsMax` is a limit that the caller enforces itself, as a saga does for each step.
   *
   * @internal
   */
  constructor(space: Space, attemptsMax = Number.POSITIVE_INFINITY) {
    this.#space = space;
    this.#ids = new Ids(space);
    this.#line = new Line(space, this.#ids, attemptsMax);
    this.#producer = new Producer(space, this.#ids);
  }

  /**
   * Adds a job, and resolves to its ID, or to that of the earlier job with the same `options.id`. As with a put, the job
   * may exist although the call timed out. Concurrent calls on one object share their requests.
   */
  async enqueue(value: T, options: EnqueueOptions = {}): Promise<string> {
    return (await this.#add(value, options)).job;
  }

  /** Like `enqueue`, but resolves to whether this call has added the job. It is false if `options.id` is taken. */
  async tryEnqueue(value: T, options: EnqueueOptions = {}): Promise<boolean> {
    return (await this.#add(value, options)).isAdded;
  }

  #add(value: T, options: EnqueueOptions): ReturnType<Producer['add']> {
    const adding = this.#producer.add(jsonText('value', value), checked(options));
    return withChosenId(options.id, adding);
  }

  /**
   * An operation that adds one job in the caller's transaction. The job's place and its delay count from this call. Its
   * response has `succeeded` unless `id` is taken. The server refuses a transaction with two operations for one `id`.
   */
  async enqueueOp(value: T, options: EnqueueOptions = {}): Promise<RequestOpInit> {
    const preparing = this.#producer.addOp(jsonText('value', value), checked(options));
    const { id } = options;
    return carrying(id, await withChosenId(id, preparing));
  }

  /**
   * Adds a job in the commit of `atomically`. If its `id` is a duplicate, the other writes still commit. It may have the
   * ID of a job that the attempt acknowledges, if that one's `keepIdMs` is 0.
   */
  enqueueIn(attempt: StmAttempt, value: T, options: Omit<EnqueueOptions, keyof CallOptions> = {}): void {
    checkAttempt(attempt, this.#space.connection);
    checkOptions(options, jobOptions);
    this.#producer.addIn(carrying(options.id, attempt), jsonText('value', value), { ...options });
  }

  /**
   * Like `enqueueIn`, but it reads `options.id`, and resolves to whether the commit adds the job. Await it like any read
   * of the attempt: if the ID is taken or freed before the commit, the function runs again.
   */
  async tryEnqueueIn(
    attempt: StmAttempt,
    value: T,
    options: Omit<EnqueueOptions, keyof CallOptions> = {},
  ): Promise<boolean> {
    checkAttempt(attempt, this.#space.connection);
    checkOptions(options, jobOptions);
    return this.#producer.tryAddIn(carrying(options.id, attempt), jsonText('value', value), { ...options });
  }

  /**
   * Frees an ID that was passed as `options.id`, so that the next job with it is added. A job that has the ID stays in
   * the queue. Resolves to false if the ID was free.
   */
  async freeId(id: string, options: CallOptions = {}): Promise<boolean> {
    check('id', id, nonEmptyText);
    checkOptions(options, callOptions);
    return this.#ids.free(id, options);
  }

  /**
   * Waits for a job and claims it under the session's lease. Rejects with the session's reason if the session ends,
   * with DEADLINE_EXCEEDED after `timeoutMs` (by default there is no limit), and with CANCELLED if `signal` aborts.
   *
   * A retried or delayed job returns to its original place. A worker that dies while it waits delays one job by about a
   * second.
   */
  async claim(session: Session, options: CallOptions = {}): Promise<Job<T>> {
    const next = await this.#next(session, options, true);
    return (next && new Job(next.claim, next.value)) as Job<T>;
  }

  /** Like `claim`, but resolves to undefined if no job is ready. */
  async tryClaim(session: Session, options: CallOptions = {}): Promise<Job<T> | undefined> {
    const next = await this.#next(session, options, false);
    return next && new Job(next.claim, next.value);
  }

  #next(session: Session, options: CallOptions, mayWait: boolean): Promise<Taken<T> | undefined> {
    check('session', session, sessionKind);
    checkOptions(options, callOptions);
    return within(this.#space.environment, session.signal, options, (stop) =>
      claimValue<T>(this.#line, session, stop, mayWait),
    );
  }

  /**
   * Runs `handler` for one job after another. Unless the handler has called `ack`, `fail` or `release`, the job is
   * acknowledged when it returns, and fails when it throws. Resolves after `signal` aborts, and rejects when the session ends or the
   * server refuses a request. `worker` recovers from both.
   */
  async work(session: Session, handler: (job: Job<T>) => unknown, options: WorkOptions<T> = {}): Promise<void> {
    check('handler', handler, callback);
    check('session', session, sessionKind);
    checkOptions(options, workOptions);
    const { name, watch } = this.#space;
    const resource = `a worker of ${quoted(name)}`;
    const handling = { ...options, handler, onError: options.onError ?? this.#warning() };
    await withSync(resource, [session.sync, watch.sync], options, () =>
      work(this.#line, session, options.signal, handling),
    );
  }

  /** Handles jobs as `work` does, under sessions of its own, until the worker or the client is closed. */
  worker(handler: (job: Job<T>) => unknown, options: QueueWorkerOptions<T> = {}): RecipeWorker {
    check('handler', handler, callback);
    checkOptions(options, queueWorkerOptions);
    const { concurrency: loops = 1, onError: report = this.#warning() } = options;
    const onError = (error: unknown, job: Job<T>): void => callSafely('onError', () => report(error, job));
    const handling = { ...options, handler, onError, timeoutMs: options.timeoutMs ?? HANDLER_MS_DEFAULT };
    const { environment, name } = this.#space;
    const throttle = new Throttle(environment, loops, reporterOf(`a worker of ${quoted(name)}`, options.onError));
    const worker = new RecipeWorker(this.#space, options, (session, closing, cutOff) => {
      throttle.observe(session, closing);
      return runLoops(environment, loops, closing, cutOff, (stop, place, index) =>
        throttle.admit(index, session, stop, () => work(this.#line, session, stop, { ...handling, cutOff }, place)),
      );
    });
    void inBackground(() => sweepRegularly(this.#space, this.#ids, worker.stopping));
    return worker;
  }

  #warning(): Handling<T>['onError'] {
    return reporterOf(`a job of the queue ${JSON.stringify(this.#space.name)}`);
  }

  async counts(options: CallOptions = {}): Promise<QueueCounts> {
    checkOptions(options, callOptions);
    return readCounts(readerOf(this.#space.connection, options), this.#space.name);
  }

  /** The counts, the idle workers, and how long the oldest job has waited. */
  async status(options: CallOptions = {}): Promise<QueueStatus> {
    checkOptions(options, callOptions);
    return readQueue(readerOf(this.#space.connection, options), this.#space.name);
  }

  /** Lists the dead letters in queue order. It is not a snapshot, so the loop may requeue and discard them. */
  async *deadLetters(options: CallOptions = {}): AsyncGenerator<DeadLetter<T>> {
    checkOptions(options, callOptions);
    yield* readDeadLetters<T>(readerOf(this.#space.connection, options), this.#space.name);
  }

  /** Returns a dead letter to its place in the queue, with all its attempts. Resolves to false if there is none. */
  async requeue(id: string, options: CallOptions = {}): Promise<boolean> {
    check('id', id, nonEmptyText);
    checkOptions(options, callOptions);
    const space = this.#space;
    const remaining = sharingTimeout(space.environment, options);
    const dead = await space.kv.get(space.key(DEAD, id), options);
    if (dead === undefined) return false;
    const txn = space.txn(SpaceReserve.FULL_RESERVE).if(when.modRevision(dead.key, '=', dead.modRevision));
    txn.do(op.delete(dead.key), offerOp(space, id, { ...stateOf(dead), attempts: 0 }));
    return (await txn.commit(remaining())).succeeded;
  }

  /** Deletes a dead letter, and frees the ID that its producer has chosen. Resolves to false if there is none. */
  async discard(id: string, options: CallOptions = {}): Promise<boolean> {
    check('id', id, nonEmptyText);
    checkOptions(options, callOptions);
    const space = this.#space;
    const remaining = sharingTimeout(space.environment, options);
    const freeing = await this.#ids.discardOps(id, options);
    const txn = space.kv.txn().if(when.exists(space.key(DEAD, id)));
    txn.do(op.delete(space.key(DEAD, id)), op.delete(space.key(DATA, id)), ...freeing);
    return (await txn.commit(remaining())).succeeded;
  }
}
