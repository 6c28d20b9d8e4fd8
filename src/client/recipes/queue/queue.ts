// Work queues: each job goes to one worker at a time, until it is acknowledged or has used up its attempts.

import type { RequestOpInit } from '../../../../proto/gen/rpc.js';
import { ClaimLostError } from '../../../errors/queue-errors.js';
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
} from '../../arguments.js';
import { jsonText } from '../../bytes.js';
import { reporterOf, warnIfRejected } from '../../callbacks.js';
import type { Connection } from '../../connection/connection.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { sharingTimeout } from '../../connection/serial.js';
import { backoffMs } from '../../connection/timing.js';
import type { Session } from '../../lease/session.js';
import { checkAttempt, type StmAttempt } from '../../stm.js';
import { quoted, type SyncOptions, withSync } from '../../sync.js';
import { op, when } from '../../txn.js';
import type { Watches } from '../../watch/watch.js';
import { readerOf } from '../status/connection-reader.js';
import { parsed } from '../status/reader.js';
import type { Claim } from './claim.js';
import { Job } from './job.js';
import { attemptLimit, createOps, delay, offerOp, stateOf } from './layout.js';
import { Line } from './line.js';
import { Space } from './space.js';
import {
  type DeadLetter,
  type QueueCounts,
  type QueueStatus,
  readCounts,
  readDeadLetters,
  readQueue,
} from './status.js';
import { ATTEMPTS_MAX_DEFAULT, DATA, DEAD } from './stored.js';
import { within } from './waiting.js';

export interface EnqueueOptions extends CallOptions {
  /** The job is not claimed before this time has passed, by the wall clocks of the producer and the workers. */
  readonly delayMs?: number;
  /**
   * The job becomes a dead letter after this many failed attempts. A lost session counts as one. Default: 5.
   *
   * The other jobs of a crashing process do not become dead letters with the one that crashes it, because a process
   * runs such jobs one at a time, or five minutes apart. A last attempt that is lost is repeated once, unless the one
   * before it was lost too. With 1, nothing is repeated.
   */
  readonly attemptsMax?: number;
}

export interface WorkOptions<T = unknown> extends SyncOptions {
  /** Stops the worker after its current job. */
  readonly signal?: AbortSignal;
  /** The longest delay before the first retry. It doubles with each attempt, up to 64 times as much. Default: 1,000. */
  readonly retryDelayMs?: number;
  /** Called with each error that the handler throws. If it throws itself, `work` rejects. Default: a process warning. */
  readonly onError?: (error: unknown, job: Job<T>) => void;
}

const jobOptions = { delayMs: delay, attemptsMax: protective(attemptLimit) };
const enqueueOptions: Fields<EnqueueOptions> = { ...callOptions, ...jobOptions };
const workOptions: Fields<WorkOptions> = { signal, retryDelayMs: delay, onError: callback, onSync: callback };

export const RETRY_DELAY_MS_DEFAULT = 1_000;
const RETRY_DELAY_FACTOR_MAX = 64;

export const retryDelayOf = ({ environment }: Space, attempt: number, firstMs: number): number =>
  backoffMs(environment, attempt - 1, firstMs, firstMs * RETRY_DELAY_FACTOR_MAX);

export class Queues {
  readonly #connection: Connection;
  readonly #watch: Watches;

  /** @deprecated Not part of the public API. */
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

  /**
   * `attemptsMax` is a limit that the caller enforces itself, as a saga does for each step.
   *
   * @deprecated Not part of the public API.
   */
  constructor(space: Space, attemptsMax = Number.POSITIVE_INFINITY) {
    this.#space = space;
    this.#line = new Line(space, attemptsMax);
  }

  async #create(value: T, options: EnqueueOptions): Promise<{ id: string; create: RequestOpInit; call: CallOptions }> {
    checkOptions(options, enqueueOptions);
    const { attemptsMax = ATTEMPTS_MAX_DEFAULT, delayMs = 0, ...call } = options;
    const space = this.#space;
    const json = jsonText('value', value);
    const remaining = sharingTimeout(space.environment, call);
    const id = await space.newId(call);
    // Without the comparison, an operation that is sent twice could make a claimed job ready.
    const compare = [when.missing(space.key(DATA, id))];
    return {
      id,
      create: op.txn({ compare, success: createOps(space, id, json, attemptsMax, delayMs) }),
      call: remaining(),
    };
  }

  /** Adds a job, and resolves to its ID. As with a put, the job may exist although the call timed out. */
  async enqueue(value: T, options: EnqueueOptions = {}): Promise<string> {
    const { id, create, call } = await this.#create(value, options);
    await this.#space.kv.txn().do(create).commit(call);
    return id;
  }

  /** An operation that adds one job in the caller's transaction. The job's place and delay count from this call. */
  async enqueueOp(value: T, options: EnqueueOptions = {}): Promise<RequestOpInit> {
    return (await this.#create(value, options)).create;
  }

  /** Adds a job in the commit of `atomically`. */
  enqueueIn(attempt: StmAttempt, value: T, options: Omit<EnqueueOptions, keyof CallOptions> = {}): void {
    checkAttempt(attempt, this.#space.connection);
    checkOptions(options, jobOptions);
    const copy = JSON.parse(jsonText('value', value)) as T;
    attempt.include(async (call) => ({ op: await this.enqueueOp(copy, { ...options, ...call }) }));
  }

  /**
   * Waits for a job and claims it under the session's lease. Rejects with the session's reason if the session ends,
   * with DEADLINE_EXCEEDED after `timeoutMs` (by default there is no limit), and with CANCELLED if `signal` aborts.
   *
   * A retried or delayed job returns to its original place. A worker that dies while it waits delays one job by about a
   * second.
   */
  async claim(session: Session, options: CallOptions = {}): Promise<Job<T>> {
    return (await this.#next(session, options, true))?.job as Job<T>;
  }

  /** Like `claim`, but resolves to undefined if no job is ready. */
  async tryClaim(session: Session, options: CallOptions = {}): Promise<Job<T> | undefined> {
    return (await this.#next(session, options, false))?.job;
  }

  #next(session: Session, options: CallOptions, mayWait: boolean): Promise<{ job: Job<T>; claim: Claim } | undefined> {
    check('session', session, sessionKind);
    checkOptions(options, callOptions);
    return within(this.#space.environment, session.signal, options, async (stop) => {
      for (;;) {
        const claim = await this.#line.claim(session, stop, mayWait);
        if (claim === undefined) return undefined;
        const value = parsed<T>(claim.job.data);
        if (value !== undefined) return { job: new Job(claim, value), claim };
        await claim.bury('the value of the job is missing or is not JSON', {});
      }
    });
  }

  /**
   * Runs `handler` for one job after another. Unless the handler has called `ack`, `fail` or `release`, the job is
   * acknowledged when it returns, and fails when it throws. Resolves after `signal` aborts, and rejects when the session ends or the
   * server refuses a request. To handle several jobs at once, call it several times.
   */
  async work(session: Session, handler: (job: Job<T>) => unknown, options: WorkOptions<T> = {}): Promise<void> {
    check('handler', handler, callback);
    check('session', session, sessionKind);
    checkOptions(options, workOptions);
    const { name, watch } = this.#space;
    const resource = `a worker of ${quoted(name)}`;
    await withSync(resource, [session.sync, watch.sync], options, () => this.#work(session, handler, options));
  }

  async #work(session: Session, handler: (job: Job<T>) => unknown, options: WorkOptions<T>): Promise<void> {
    const { signal: stop, retryDelayMs = RETRY_DELAY_MS_DEFAULT } = options;
    const onError = options.onError ?? reporterOf(`a job of the queue ${JSON.stringify(this.#space.name)}`);
    for (;;) {
      const next = await this.#next(session, stop === undefined ? {} : { signal: stop }, true).catch((error) => {
        if (stop?.aborted !== true) throw error;
      });
      if (next === undefined) return this.#line.released();
      const { job, claim } = next;
      let failure: { readonly error: unknown } | undefined;
      try {
        await handler(job);
      } catch (error) {
        failure = { error };
      }
      try {
        if (claim.outcome !== undefined) continue;
        // A call that the handler has not awaited, or that has timed out, still says what became of the job.
        if (claim.endAsRequested !== undefined) await claim.endAsRequested();
        else if (failure === undefined) await claim.ack({});
        else await claim.fail(failure.error, retryDelayOf(this.#space, job.attempt, retryDelayMs), {});
      } catch (error) {
        // The handler's own transaction has acknowledged the job, or the session is about to report its loss.
        if (!(error instanceof ClaimLostError)) throw error;
      } finally {
        if (failure !== undefined) warnIfRejected('onError', onError(failure.error, job));
      }
    }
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
    const txn = space.kv.txn().if(when.modRevision(dead.key, '=', dead.modRevision));
    txn.do(op.delete(dead.key), offerOp(space, id, { ...stateOf(dead), attempts: 0 }));
    return (await txn.commit(remaining())).succeeded;
  }

  /** Deletes a dead letter. Resolves to false if there is none. */
  async discard(id: string, options: CallOptions = {}): Promise<boolean> {
    check('id', id, nonEmptyText);
    checkOptions(options, callOptions);
    const space = this.#space;
    const txn = space.kv.txn().if(when.exists(space.key(DEAD, id)));
    return (await txn.do(op.delete(space.key(DEAD, id)), op.delete(space.key(DATA, id))).commit(options)).succeeded;
  }
}
