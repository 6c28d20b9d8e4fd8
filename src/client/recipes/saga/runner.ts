// Runs one saga while its job is claimed. Each step commits with the saga's record, fenced by the claim.

import { ClaimLostError, queueErrors } from '../../../errors/queue-errors.js';
import { jsonCopy, nameOf } from '../../bytes.js';
import { persistently } from '../../connection/timing.js';
import { atomically, type StmAttempt } from '../../stm.js';
import { op, when } from '../../txn.js';
import type { Job } from '../queue/job.js';
import { describeError } from '../queue/layout.js';
import { retryDelayOf } from '../queue/queue.js';
import { recordOf, type Space } from '../queue/space.js';
import { repeatsLastAttempt } from '../queue/suspects.js';
import { afterFailure, afterSuccess, isActive, type Progress, RECORDS, STUCK } from './progress.js';
import { readRun } from './runs.js';

/** What a step or a compensation is called with. */
export interface SagaContext<Input = unknown> {
  readonly id: string;
  readonly input: Input;
  /** The results of the completed steps, by name. */
  readonly results: Readonly<Record<string, unknown>>;
  /** 1 for the first attempt of this step or compensation. */
  readonly attempt: number;
  /** The same in every attempt of this step or compensation, and different in a later run of the ID. Pass it to external services. */
  readonly idempotencyKey: string;
  /** Aborts when the session ends. */
  readonly signal: AbortSignal;
  /** Its writes commit exactly once, together with the saga's progress. A conflict runs the function again. */
  readonly tx: StmAttempt;
  /** Fails without further attempts, by throwing. */
  abort(reason: string): never;
}

export interface SagaStep<Input = unknown> {
  readonly name: string;
  /** Its result, which must be JSON or undefined, is stored under the step's name. If it throws, it is retried. */
  readonly run: (step: SagaContext<Input>) => unknown;
  /** Undoes the step after a later one has failed. */
  readonly compensate?: (step: SagaContext<Input>) => unknown;
  /** Also compensates this step if it fails itself, because an external effect may precede a failure. Default: false. */
  readonly compensateOnFailure?: boolean;
}

export interface Definition<Input> {
  readonly steps: ReadonlyMap<string, SagaStep<Input>>;
  readonly attemptsMax: number;
  readonly retryDelayMs: number;
}

class Aborted extends Error {}

const abort = (reason: string): never => {
  throw new Aborted(reason);
};

/** A copy of a step's result. If it is not JSON, the step fails at once, because another attempt would end the same way. */
function storable(result: unknown): unknown {
  try {
    return jsonCopy('the result of the step', result);
  } catch (error) {
    return abort(describeError(error));
  }
}

/** Like `encodeURIComponent`, for bytes that need not be text. */
const percentEncoded = (bytes: Uint8Array): string =>
  nameOf(bytes).replace(/[^\w.!~*'()-]/g, (byte) => `%${Buffer.from(byte, 'latin1').toString('hex').toUpperCase()}`);

export class Runner<Input> {
  readonly #space: Space;
  readonly #definition: Definition<Input>;
  /** Its value is the saga's ID. */
  readonly #job: Job<string>;
  /** The create revision of the saga's record. */
  #createdAt = 0;
  #keySuffix = '';

  constructor(space: Space, definition: Definition<Input>, job: Job<string>) {
    this.#space = space;
    this.#definition = definition;
    this.#job = job;
  }

  /** Advances the saga until it ends, a step fails or `stop` aborts. */
  async run(stop: AbortSignal | undefined, onError: (error: unknown, id: string) => void): Promise<void> {
    const [space, job] = [this.#space, this.#job];
    const { attemptsMax, retryDelayMs } = this.#definition;
    const run = await persistently(space.environment, job.signal, (options) => readRun(space, job.value, options));
    if (run === undefined) return;
    this.#createdAt = run.record.createRevision;
    this.#keySuffix = run.suffix;
    let progress = recordOf<Progress<Input>>(run.record);
    while (isActive(progress) && progress.job === job.id) {
      if (stop?.aborted === true) return job.release();
      const attempt = job.attempt - progress.spent;
      try {
        progress = await this.#advance(progress, attempt);
      } catch (error) {
        // A commit that timed out may still be applied. Ending the claim fences it, and the next claim reads the record.
        const delayMs = attempt === attemptsMax ? 0 : retryDelayOf(space, attempt, retryDelayMs);
        await job.fail(error, { delayMs }).catch((failure) => {
          if (!(failure instanceof ClaimLostError)) throw failure;
        });
        return onError(error, job.value);
      }
    }
  }

  async #advance(progress: Progress<Input>, attempt: number): Promise<Progress<Input>> {
    const job = this.#job;
    const name = progress.steps[progress.at] as string;
    const step = this.#definition.steps.get(name);
    // Without the step's definition, nothing shows that its compensation can be skipped.
    const includesStep = step === undefined || step.compensateOnFailure === true;
    const giveUp = (error: string) => this.#commit(async () => afterFailure(progress, error, includesStep));
    const { attemptsMax } = this.#definition;
    if (attempt > attemptsMax + (repeatsLastAttempt(job.lastError, attemptsMax) ? 1 : 0))
      return giveUp(job.lastError ?? 'no attempts are left');
    if (step === undefined) throw queueErrors.unknownStep(name);
    const action = progress.state === 'running' ? 'run' : 'compensate';
    // Sagas of different namespaces may have the same name and ID.
    const { connection, name: kind } = this.#space;
    const namespace = percentEncoded(connection.namespace?.prefix ?? Buffer.of());
    const idempotencyKey =
      namespace + [kind, job.value, name, action].map(encodeURIComponent).join('/') + this.#keySuffix;
    try {
      return await this.#commit(async (tx) => {
        // The step gets a copy, so that it sees the same data whether or not the saga was resumed.
        const { input, results } = JSON.parse(JSON.stringify(progress)) as Progress<Input>;
        const context = { id: job.value, input, results, attempt, idempotencyKey, signal: job.signal, tx, abort };
        const result = await step[action]?.(context);
        return afterSuccess(progress, action === 'run' ? storable(result) : undefined);
      });
    } catch (error) {
      if (error instanceof Aborted) return giveUp(describeError(error));
      throw error;
    }
  }

  #commit(next: (tx: StmAttempt) => Promise<Progress<Input>>): Promise<Progress<Input>> {
    const [space, job] = [this.#space, this.#job];
    const action = async (tx: StmAttempt): Promise<Progress<Input>> => {
      job.signal.throwIfAborted();
      const progress = { ...(await next(tx)), spent: job.attempt - 1 };
      const key = space.key(RECORDS, job.value);
      const isSameSaga = when.createRevision(key, '=', this.#createdAt);
      const put = op.put(key, JSON.stringify(progress));
      tx.include(() => ({ guard: [job.guard(), isSameSaga], op: put }));
      if (progress.state === 'stuck') tx.include(() => ({ op: op.put(space.key(STUCK, job.value), '') }));
      if (!isActive(progress)) job.ackIn(tx);
      return progress;
    };
    return atomically(space.connection, space.kv, action, { signal: job.signal });
  }
}
