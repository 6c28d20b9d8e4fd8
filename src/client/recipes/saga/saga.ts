// Sagas: sequences of steps whose progress is stored, and which are undone in reverse order if a step fails.
//
// Invariant: a saga that is running or compensating has exactly one job in the work queue of the same name, and any
// other saga has none. The queue hands the job to another process after a crash, and counts the attempts.

import type { RequestOpInit } from '../../../../proto/gen/rpc.js';
import { queueErrors } from '../../../errors/queue-errors.js';
import { callback, check, checkOptions, type Fields, flag, nonEmptyText, signal } from '../../arguments.js';
import { jsonCopy } from '../../bytes.js';
import { reporterOf } from '../../callbacks.js';
import type { Connection } from '../../connection/connection.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { persistently } from '../../connection/timing.js';
import type { Session } from '../../lease/session.js';
import { type StmAttempt, stmAttempt } from '../../stm.js';
import { op, when } from '../../txn.js';
import type { Watches } from '../../watch/watch.js';
import { firstEvent } from '../../watch/watcher.js';
import type { Job } from '../queue/job.js';
import { attemptLimit, createOps, delay } from '../queue/layout.js';
import { Queue, RETRY_DELAY_MS_DEFAULT } from '../queue/queue.js';
import { recordOf, Space } from '../queue/space.js';
import { ATTEMPTS_MAX_DEFAULT } from '../queue/stored.js';
import { within } from '../queue/waiting.js';
import { isActive, type Progress, RECORDS, type SagaStatus, STUCK, statusOf } from './progress.js';
import { type Definition, Runner, type SagaStep } from './runner.js';
import { tombstoneOp } from './runs.js';

export interface SagaOptions {
  /** How often each step and each compensation is tried. A lost session counts as an attempt. Default: 5. */
  readonly attemptsMax?: number;
  /** The longest delay before the first retry. It doubles with each attempt, up to 64 times as much. Default: 1,000. */
  readonly retryDelayMs?: number;
}

export interface SagaWorkOptions {
  /** Stops the worker after its current step. Another worker continues the saga. */
  readonly signal?: AbortSignal;
  /** Called with the error of each failed attempt, and the saga's ID. Default: a process warning. */
  readonly onError?: (error: unknown, id: string) => void;
}

const stepFields: Fields<SagaStep> = {
  name: nonEmptyText,
  run: callback,
  compensate: callback,
  compensateOnFailure: flag,
};

export class Sagas {
  readonly #connection: Connection;
  readonly #watch: Watches;

  constructor(connection: Connection, watch: Watches) {
    this.#connection = connection;
    this.#watch = watch;
  }

  /** A kind of saga, whose keys are under `<name>/`. It sends no request. Throws TypeError for invalid steps. */
  define<Input = unknown>(name: string, steps: readonly SagaStep<Input>[], options: SagaOptions = {}): Saga<Input> {
    const space = new Space(this.#connection, this.#watch, name);
    check('steps', steps, { takes: 'an array of steps', accepts: (value) => Array.isArray(value) && value.length > 0 });
    checkOptions(options, { attemptsMax: attemptLimit, retryDelayMs: delay });
    const byName = new Map<string, SagaStep<Input>>();
    for (const [i, step] of steps.entries()) {
      checkOptions(step, stepFields, `steps[${i}]`);
      check(`steps[${i}].run`, step.run, callback);
      const isNew = (value: unknown): boolean => value !== undefined && !byName.has(value as string);
      check(`steps[${i}].name`, step.name, { takes: 'a name that no other step has', accepts: isNew });
      byName.set(step.name, step);
    }
    const { attemptsMax = ATTEMPTS_MAX_DEFAULT, retryDelayMs = RETRY_DELAY_MS_DEFAULT } = options;
    return new Saga(space, { steps: byName, attemptsMax, retryDelayMs });
  }
}

export class Saga<Input = unknown> {
  readonly #space: Space;
  readonly #definition: Definition<Input>;
  readonly #queue: Queue<string>;

  constructor(space: Space, definition: Definition<Input>) {
    this.#space = space;
    this.#definition = definition;
    this.#queue = new Queue(space, definition.attemptsMax);
  }

  #key(id: string): Uint8Array {
    check('id', id, nonEmptyText);
    return this.#space.key(RECORDS, id);
  }

  /** Stores `progress` with a new job. The job has no limit of its own, because the runner limits the attempts of each step. */
  async #runOps(id: string, progress: Omit<Progress<Input>, 'job'>, options: CallOptions): Promise<RequestOpInit[]> {
    const job = await this.#space.newId(options);
    const put = op.put(this.#key(id), JSON.stringify({ ...progress, job }));
    return [put, ...createOps(this.#space, job, JSON.stringify(id), Number.MAX_SAFE_INTEGER)];
  }

  #prepare(id: string, input: Input): (options: CallOptions) => Promise<RequestOpInit> {
    const key = this.#key(id);
    const steps = [...this.#definition.steps.keys()];
    const progress = {
      state: 'running',
      input: jsonCopy('input', input),
      steps,
      at: 0,
      results: {},
      spent: 0,
    } as const;
    return async (options) =>
      op.txn({ compare: [when.missing(key)], success: await this.#runOps(id, progress, options) });
  }

  /** Starts a saga. Resolves to false, and changes nothing, if one with this ID exists; so it is safe to repeat. */
  async start(id: string, input: Input, options: CallOptions = {}): Promise<boolean> {
    const { responses } = await this.#space.kv
      .txn()
      .do(await this.startOp(id, input, options))
      .commit(options);
    return responses[0]?.responseTxn?.succeeded === true;
  }

  /** Like `start`, as an operation for the caller's transaction. It is valid in every namespace. */
  async startOp(id: string, input: Input, options: CallOptions = {}): Promise<RequestOpInit> {
    checkOptions(options, callOptions);
    return this.#prepare(id, input)(options);
  }

  /** Like `start`, in the commit of `atomically`. */
  startIn(attempt: StmAttempt, id: string, input: Input): void {
    check('attempt', attempt, stmAttempt);
    const startOp = this.#prepare(id, input);
    attempt.include(async (options) => ({ op: await startOp(options) }));
  }

  /**
   * Runs one saga after another, including those of crashed workers. Resolves after `signal` aborts, and rejects when the
   * session ends. To run several sagas at once, call it several times.
   */
  async work(session: Session, options: SagaWorkOptions = {}): Promise<void> {
    checkOptions(options, { signal, onError: callback });
    const { signal: stop } = options;
    const onError = options.onError ?? reporterOf(`a step of the saga ${JSON.stringify(this.#space.name)}`);
    const run = (job: Job<string>): Promise<void> => new Runner(this.#space, this.#definition, job).run(stop, onError);
    await this.#queue.work(session, run, {
      ...(stop !== undefined && { signal: stop }),
      onError: (error, job) => onError(error, job.value),
    });
  }

  /** Resolves to undefined if there is no such saga. */
  async status(id: string, options: CallOptions = {}): Promise<SagaStatus<Input> | undefined> {
    checkOptions(options, callOptions);
    const kv = await this.#space.kv.get(this.#key(id), options);
    return kv && statusOf(id, recordOf<Progress<Input>>(kv));
  }

  /** Waits until the saga is completed, compensated or stuck. By default there is no timeout. Rejects with NOT_FOUND. */
  async wait(id: string, options: CallOptions = {}): Promise<SagaStatus<Input>> {
    check('id', id, nonEmptyText);
    checkOptions(options, callOptions);
    const { environment, kv, watch } = this.#space;
    const key = this.#space.prefix(RECORDS) + id;
    return within(environment, undefined, options, async (stop) => {
      for (;;) {
        const { kvs, header } = await persistently(environment, stop, (call) => kv.range(key, `${key}\0`, call));
        if (kvs[0] === undefined) throw queueErrors.sagaNotFound(id);
        const progress = recordOf<Progress<Input>>(kvs[0]);
        if (!isActive(progress)) return statusOf(id, progress);
        await firstEvent(watch.key(key, { startRevision: (header?.revision ?? 0) + 1, signal: stop }));
      }
    });
  }

  /** Lists the sagas by ID. It is not a snapshot, so the loop may retry and forget them. */
  async *list(options: CallOptions = {}): AsyncGenerator<SagaStatus<Input>> {
    checkOptions(options, callOptions);
    const space = this.#space;
    for await (const kv of space.entries(RECORDS, options))
      yield statusOf(space.idOf(RECORDS, kv), recordOf<Progress<Input>>(kv));
  }

  /** Resumes the compensation of a stuck saga, with new attempts. Resolves to false if the saga is not stuck. */
  retry(id: string, options: CallOptions = {}): Promise<boolean> {
    return this.#change(id, options, async (progress) => {
      if (progress.state !== 'stuck') return undefined;
      return this.#runOps(id, { ...progress, state: 'compensating', spent: 0, compensationError: undefined }, options);
    });
  }

  /** Deletes the record of a saga, which frees its ID. Resolves to false if there is none, or it is still in progress. */
  forget(id: string, options: CallOptions = {}): Promise<boolean> {
    return this.#change(id, options, async (progress, key) =>
      isActive(progress) ? undefined : [op.delete(key), tombstoneOp(this.#space, id)],
    );
  }

  async #change(
    id: string,
    options: CallOptions,
    opsOf: (progress: Progress<Input>, key: Uint8Array) => Promise<RequestOpInit[] | undefined>,
  ): Promise<boolean> {
    checkOptions(options, callOptions);
    const key = this.#key(id);
    const stored = await this.#space.kv.get(key, options);
    const ops = stored && (await opsOf(recordOf(stored), key));
    if (stored === undefined || ops === undefined) return false;
    const txn = this.#space.kv.txn().if(when.modRevision(key, '=', stored.modRevision));
    return (await txn.do(...ops, op.delete(this.#space.key(STUCK, id))).commit(options)).succeeded;
  }
}
