// Runs one saga while its job is claimed. Each step commits with the saga's record, fenced by the claim.

import { ClaimLostError, queueErrors } from '../../../errors/queue-errors.js';
import { errors, RpcError } from '../../../errors.js';
import { atomically } from '../../atomically.js';
import { nameOf } from '../../bytes.js';
import { warnIfRejected } from '../../callbacks.js';
import { isTransient, persistently } from '../../connection/timing.js';
import type { StmAttempt } from '../../stm.js';
import { op, when } from '../../txn.js';
import type { Job } from '../queue/job.js';
import { describeError } from '../queue/layout.js';
import { retryDelayOf } from '../queue/queue.js';
import { recordOf, type Space } from '../queue/space.js';
import { repeatsLastAttempt } from '../queue/suspects.js';
import { callHandler } from '../worker/worker.js';
import { doubtPrefix, hasUnknownOutcome, leftInDoubt } from './doubt.js';
import { afterDoubt, afterFailure, afterSuccess, isActive, type Progress, RECORDS, STUCK } from './progress.js';
import { type StorableResult, storable } from './result.js';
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
  /** Aborts when the session ends, or the step times out. */
  readonly signal: AbortSignal;
  /** Its writes commit exactly once, together with the saga's progress. A conflict runs the function again. */
  readonly tx: StmAttempt;
  /** Fails without further attempts, by throwing. It declares that no attempt has left the step in doubt. */
  abort(reason: string): never;
}

export interface SagaStep<Input = unknown> {
  readonly name: string;
  /**
   * If it throws, it is retried. Its result is stored as JSON under the step's name. Properties that JSON cannot hold,
   * such as the socket of an HTTP response, are left out with the process warning HEXKEEP_INCOMPLETE_RESULT.
   */
  readonly run: (step: SagaContext<Input>) => unknown;
  /** Undoes the step after a later one has failed. */
  readonly compensate?: (step: SagaContext<Input>) => unknown;
  /**
   * Whether this step is compensated if it fails itself, because an external effect may precede a failure. By default
   * it is not, but if an attempt timed out, lost its session or could not be recorded, the saga is stuck.
   */
  readonly compensateOnFailure?: boolean;
}

export interface Definition<Input> {
  readonly steps: ReadonlyMap<string, SagaStep<Input>>;
  readonly attemptsMax: number;
  readonly retryDelayMs: number;
  /** The worker's limit for each call of a step or a compensation. */
  readonly timeoutMs?: number | undefined;
}

class Aborted extends Error {}
/** The step has done its work, and only its record is missing. */
class EarlyCommit extends TypeError {}

const abort = (reason: string): never => {
  throw new Aborted(reason);
};

/** What is known about the latest call of a step's function. */
interface Call {
  /** Set once the function has returned. */
  returned?: StorableResult;
  /** Stays set if a conflict of `tx` runs the function again. */
  hasReturned?: boolean;
  usesTx: boolean;
}

const warnedSteps = new WeakSet<object>();

function warnOfResult(step: { readonly name: string }, problem: string): void {
  if (warnedSteps.has(step)) return;
  warnedSteps.add(step);
  const message = `the result of the saga's step ${JSON.stringify(step.name)} ${problem}: return only what later steps and compensations need`;
  process.emitWarning(message, { code: 'HEXKEEP_INCOMPLETE_RESULT' });
}

/** The server's limit on a request, or that of gRPC on a message. */
const isTooLarge = (error: unknown): boolean =>
  errors.requestTooLarge.is(error) || (error instanceof RpcError && error.message.includes('message larger than max'));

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
  /** The version of the record, as far as this claim knows. */
  #version = 0;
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
    this.#version = run.record.version;
    this.#keySuffix = run.suffix;
    let progress = recordOf<Progress<Input>>(run.record);
    while (isActive(progress) && progress.job === job.id) {
      if (stop?.aborted === true) return job.release();
      const attempt = job.attempt - progress.spent;
      const wasInDoubt = attempt > 1 && leftInDoubt(progress.at, job.lastError);
      const call: Call = { usesTx: false };
      try {
        progress = await this.#advance(progress, attempt, wasInDoubt, call);
      } catch (error) {
        const isInDoubt =
          wasInDoubt || call.hasReturned === true || error instanceof EarlyCommit || hasUnknownOutcome(error);
        const prefix = isInDoubt && progress.state === 'running' ? doubtPrefix(progress.at) : '';
        // A commit that timed out may still be applied. Ending the claim fences it, and the next claim reads the record.
        const delayMs = attempt === attemptsMax ? 0 : retryDelayOf(space, attempt, retryDelayMs);
        await job.fail(prefix + describeError(error), { delayMs }).catch((failure) => {
          if (!(failure instanceof ClaimLostError)) throw failure;
        });
        return warnIfRejected('onError', onError(error, job.value));
      }
    }
  }

  async #advance(progress: Progress<Input>, attempt: number, isInDoubt: boolean, call: Call): Promise<Progress<Input>> {
    const job = this.#job;
    // The saga was stuck at its first step, and has been retried.
    if (progress.at < 0) return this.#record({ ...progress, state: 'compensated' });
    const name = progress.steps[progress.at] as string;
    const step = this.#definition.steps.get(name);
    // Without the step's definition, nothing shows that its compensation can be skipped.
    const includesStep = step === undefined || step.compensateOnFailure === true;
    const { attemptsMax } = this.#definition;
    if (attempt > attemptsMax + (repeatsLastAttempt(job.lastError, attemptsMax) ? 1 : 0)) {
      const error = job.lastError?.replace(doubtPrefix(progress.at), '') ?? 'no attempts are left';
      // Its compensation could undo what has not happened, and the others could undo what its effect depends on.
      const needsDecision = isInDoubt && step !== undefined && step.compensateOnFailure === undefined;
      return this.#record(needsDecision ? afterDoubt(progress, error) : afterFailure(progress, error, includesStep));
    }
    if (step === undefined) throw queueErrors.unknownStep(name);
    try {
      return await this.#commit(async (tx) => {
        delete call.returned;
        call.returned = await this.#call(step, progress, attempt, () => {
          call.usesTx = true;
          return tx;
        });
        call.hasReturned = true;
        return afterSuccess(progress, call.returned.value);
      });
    } catch (error) {
      if (error instanceof Aborted) return this.#record(afterFailure(progress, describeError(error), includesStep));
      if (call.returned === undefined || call.usesTx) throw error;
      // Only the record is missing, so the function need not run again.
      if (isTransient(error)) return this.#record(afterSuccess(progress, call.returned.value));
      if (!isTooLarge(error)) throw error;
      warnOfResult(step, 'is too large, and was not stored');
      return this.#record(afterSuccess(progress, undefined));
    }
  }

  /** Calls a step's function, or its compensation. */
  async #call(
    step: SagaStep<Input>,
    progress: Progress<Input>,
    attempt: number,
    useTx: () => StmAttempt,
  ): Promise<StorableResult> {
    const { value: id, signal: lifetime } = this.#job;
    const action = progress.state === 'running' ? 'run' : 'compensate';
    // Sagas of different namespaces may have the same name and ID.
    const { connection, environment, name: kind } = this.#space;
    const namespace = percentEncoded(connection.namespace?.prefix ?? Buffer.of());
    const idempotencyKey =
      namespace + [kind, id, step.name, action].map(encodeURIComponent).join('/') + this.#keySuffix;
    // The step gets a copy, so that it sees the same data whether or not the saga was resumed.
    const { input, results } = JSON.parse(JSON.stringify(progress)) as Progress<Input>;
    const contextOf = (signal: AbortSignal): SagaContext<Input> => ({
      id,
      input,
      results,
      attempt,
      idempotencyKey,
      signal,
      abort,
      get tx() {
        return useTx();
      },
    });
    const { timeoutMs } = this.#definition;
    const result = await callHandler(environment, lifetime, timeoutMs, (signal) => step[action]?.(contextOf(signal)));
    const stored = storable(action === 'run' ? result : undefined);
    if (!stored.isComplete) warnOfResult(step, 'was stored without the parts that JSON cannot hold');
    return stored;
  }

  /** Stores `next`, and retries until the outcome is known. */
  #record(next: Progress<Input>): Promise<Progress<Input>> {
    const [space, job] = [this.#space, this.#job];
    return persistently(space.environment, job.signal, async (options) => {
      const kv = await space.kv.get(space.key(RECORDS, job.value), options);
      if (kv?.createRevision !== this.#createdAt || kv.version === this.#version) return this.#commit(async () => next);
      // Only this claim's own commit lets it continue. Another worker's record may say the same.
      const stored = recordOf<Progress<Input>>(kv);
      if (stored.job !== job.id || stored.spent !== job.attempt - 1) throw queueErrors.claimLost(job.id);
      this.#version = kv.version;
      return stored;
    });
  }

  async #commit(next: (tx: StmAttempt) => Promise<Progress<Input>>): Promise<Progress<Input>> {
    const [space, job] = [this.#space, this.#job];
    const key = space.key(RECORDS, job.value);
    const isSameSaga = when.createRevision(key, '=', this.#createdAt);
    // A commit that is applied late must not take the saga back.
    const isUnchanged = when.version(key, '=', this.#version);
    const action = async (tx: StmAttempt): Promise<Progress<Input>> => {
      job.signal.throwIfAborted();
      let progress: Progress<Input> | undefined;
      // Included before the step runs, so that its writes cannot commit without the record.
      tx.include(() => {
        if (progress === undefined)
          throw new EarlyCommit('a step must not call tx.commit(): it commits when it returns');
        return { guard: [job.guard(), isSameSaga, isUnchanged], op: op.put(key, JSON.stringify(progress)) };
      });
      progress = { ...(await next(tx)), spent: job.attempt - 1 };
      if (progress.state === 'stuck') tx.include(() => ({ op: op.put(space.key(STUCK, job.value), '') }));
      if (!isActive(progress)) job.ackIn(tx);
      return progress;
    };
    const progress = await atomically(space.connection, space.kv, action, { signal: job.signal });
    this.#version++;
    return progress;
  }
}
