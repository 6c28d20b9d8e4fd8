// Sagas: sequences of steps whose progress is stored, and which are undone in reverse order if a step fails.
//
// Invariant: a saga that is running or compensating has exactly one job in the work queue of the same name, and any
// other saga has none. The queue hands the job to another process after a crash, and counts the attempts.

import type { RequestOpInit } from '../../../../proto/gen/rpc.js';
import {
  callback,
  check,
  checkOptions,
  type Fields,
  flag,
  nonEmptyText,
  protective,
  refuseOptions,
  signal,
} from '../../base/arguments.js';
import { callSafely, reporterOf } from '../../base/callbacks.js';
import { carrying, withChosenId } from '../../base/chosen-ids.js';
import { sharingTimeout } from '../../base/serial.js';
import { jsonCopy } from '../../base/storable.js';
import type { SyncOptions } from '../../base/sync.js';
import type { Connection } from '../../connection/connection.js';
import { admitDirectWrite } from '../../connection/direct-writes.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import type { Session } from '../../lease/session.js';
import { checkAttempt, type StmAttempt } from '../../stm/stm.js';
import type { Watches } from '../../watch/watch.js';
import type { Job } from '../queue/job.js';
import { Queue } from '../queue/queue.js';
import { ATTEMPTS_MAX_DEFAULT } from '../queue/stored.js';
import { type RetryOptions, retryOptions, retryPolicyOf } from '../shared/retry-policy.js';
import { Space } from '../shared/space.js';
import {
  concurrency,
  HANDLER_MS_DEFAULT,
  type RecipeWorker,
  type WorkerOptions,
  workerOptions,
} from '../shared/worker.js';
import { noteStart, takeFreeId } from './free-id.js';
import { recordKey, runOps, SagaRecords } from './records.js';
import { type Definition, Runner, type SagaStep } from './runner.js';

/** They apply to each step and each compensation. A lost session counts as an attempt. */
export interface SagaOptions extends RetryOptions {}

export interface SagaWorkOptions extends SyncOptions {
  /** Stops the worker after its current step. Another worker continues the saga. */
  readonly signal?: AbortSignal;
  /** Called with the error of each failed attempt, and the saga's ID. Default: a process warning. */
  readonly onError?: (error: unknown, id: string) => void;
}

export interface SagaWorkerOptions extends WorkerOptions {
  /** How many sagas the worker runs at once. Default: 1. */
  readonly concurrency?: number;
  /** Called with each error, and with the saga's ID if an attempt has failed. Default: a process warning. */
  readonly onError?: (error: unknown, id?: string) => void;
}

const stepFields: Fields<SagaStep> = {
  name: nonEmptyText,
  run: callback,
  compensate: protective(callback, 'the step is not undone'),
  compensateOnFailure: flag,
};

export class Sagas {
  readonly #connection: Connection;
  readonly #watch: Watches;

  /** @internal */
  constructor(connection: Connection, watch: Watches) {
    this.#connection = connection;
    this.#watch = watch;
  }

  /** A kind of saga, whose keys are under `<name>/`. It sends no request. Throws TypeError for invalid steps. */
  define<Input = unknown>(name: string, steps: readonly SagaStep<Input>[], options: SagaOptions = {}): Saga<Input> {
    const space = new Space(this.#connection, this.#watch, name);
    check('steps', steps, { takes: 'an array of steps', accepts: (value) => Array.isArray(value) && value.length > 0 });
    checkOptions(options, retryOptions);
    const byName = new Map<string, SagaStep<Input>>();
    for (const [i, step] of steps.entries()) {
      checkOptions(step, stepFields, `steps[${i}]`);
      check(`steps[${i}].run`, step.run, callback);
      const isNew = (value: unknown): boolean => value !== undefined && !byName.has(value as string);
      check(`steps[${i}].name`, step.name, { takes: 'a name that no other step has', accepts: isNew });
      byName.set(step.name, step);
    }
    return new Saga(space, { steps: byName, ...retryPolicyOf(options, { attemptsMax: ATTEMPTS_MAX_DEFAULT }) });
  }

  /** The sagas under `<name>/`, for a program that does not start or run them. It sends no request. */
  open<Input = unknown>(name: string): SagaRecords<Input> {
    return new SagaRecords(new Space(this.#connection, this.#watch, name));
  }
}

refuseOptions(Sagas.prototype, ['open']);

export class Saga<Input = unknown> extends SagaRecords<Input> {
  readonly #space: Space;
  readonly #definition: Definition<Input>;
  readonly #queue: Queue<string>;

  /** @internal */
  constructor(space: Space, definition: Definition<Input>) {
    super(space);
    this.#space = space;
    this.#definition = definition;
    this.#queue = new Queue(space, definition.attemptsMax);
  }

  #prepare(id: string, input: Input): (options: CallOptions) => Promise<RequestOpInit> {
    const key = recordKey(this.#space, id);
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
      op.txn({ compare: [when.missing(key)], success: await runOps(this.#space, id, progress, options) });
  }

  /** Starts a saga. Resolves to false, and changes nothing, if one with this ID exists; so it is safe to repeat. */
  async start(id: string, input: Input, options: CallOptions = {}): Promise<boolean> {
    checkOptions(options, callOptions);
    admitDirectWrite();
    const remaining = sharingTimeout(this.#space.environment, options);
    const { responses } = await this.#space.kv
      .txn()
      .do(await this.startOp(id, input, options))
      .commit(remaining());
    return responses[0]?.responseTxn?.succeeded === true;
  }

  /** Like `start`, as an operation for the caller's transaction. It is valid in every namespace. */
  async startOp(id: string, input: Input, options: CallOptions = {}): Promise<RequestOpInit> {
    checkOptions(options, callOptions);
    return carrying(id, await withChosenId(id, this.#prepare(id, input)(options)));
  }

  /** Like `start`, in the commit of `atomically`. */
  startIn(attempt: StmAttempt, id: string, input: Input): void {
    checkAttempt(attempt, this.#space.connection);
    const startOp = this.#prepare(id, input);
    if (!noteStart(attempt, this.#space, id)) return;
    carrying(id, attempt).include(async (options) => ({ op: await startOp(options) }));
  }

  /**
   * Like `startIn`, but resolves to false if a saga with this ID exists. Await it like a read of the attempt, whose other writes
   * may then depend on it.
   */
  async tryStartIn(attempt: StmAttempt, id: string, input: Input): Promise<boolean> {
    checkAttempt(attempt, this.#space.connection);
    const startOp = this.#prepare(id, input);
    if (!(await takeFreeId(carrying(id, attempt), this.#space, id))) return false;
    attempt.include(async (options) => ({ op: await startOp(options) }));
    return true;
  }

  /**
   * Runs sagas, including those of crashed workers. `timeoutMs` applies to each step and compensation. When the worker
   * closes, it finishes its current steps, and other workers continue the sagas.
   */
  worker(options: SagaWorkerOptions = {}): RecipeWorker {
    checkOptions(options, { ...workerOptions, concurrency, onError: callback });
    const { timeoutMs = HANDLER_MS_DEFAULT, onError = this.#warning(), ...rest } = options;
    const report = (error: unknown, id?: string): void => void callSafely('onError', () => onError(error, id));
    const definition = { ...this.#definition, timeoutMs };
    const run = (job: Job<string>): Promise<void> =>
      new Runner(this.#space, definition, job).run(worker.stopping, report);
    const worker = this.#queue.worker(run, { ...rest, onError: (error, job) => report(error, job?.value) });
    return worker;
  }

  #warning(): (error: unknown, id?: string) => void {
    return reporterOf(`a step of the saga ${JSON.stringify(this.#space.name)}`);
  }

  /** Runs one saga after another under the caller's session. Resolves after `signal` aborts, and rejects when the session ends. */
  async work(session: Session, options: SagaWorkOptions = {}): Promise<void> {
    checkOptions(options, { signal, onError: callback, onSync: callback });
    const { signal: stop, onSync, onError = this.#warning() } = options;
    const run = (job: Job<string>): Promise<void> => new Runner(this.#space, this.#definition, job).run(stop, onError);
    await this.#queue.work(session, run, {
      ...(stop !== undefined && { signal: stop }),
      ...(onSync !== undefined && { onSync }),
      onError: (error, job) => onError(error, job.value),
    });
  }
}
