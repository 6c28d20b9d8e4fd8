// Runs one saga while its job is claimed. Each step commits with the saga's record, fenced by the claim.

import { types } from 'node:util';
import { SpaceReserve } from '../../../../proto/gen/rpc.js';
import { WroteBesideError } from '../../../errors/client.js';
import { ClaimLostError, queueErrors } from '../../../errors/queue-errors.js';
import { errors, RpcError } from '../../../errors.js';
import { nameOf } from '../../base/bytes.js';
import { warnIfRejected } from '../../base/callbacks.js';
import { withEither } from '../../base/cancellation.js';
import { wallMs } from '../../base/environment.js';
import { isTransient, persistently } from '../../base/timing.js';
import type { CallOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import { atomically } from '../../stm/atomically.js';
import { internalsOf } from '../../stm/internals.js';
import type { StmAttempt } from '../../stm/stm.js';
import { NoSelfConflict } from '../../stm/writes-beside.js';
import type { Job } from '../queue/job.js';
import { repeatsLastAttempt } from '../queue/suspects.js';
import { needsSpace, runHandler, waitForSpace } from '../shared/full-store.js';
import { isPermanent } from '../shared/permanent-error.js';
import { delayAfter, type RetryPolicy } from '../shared/retry-policy.js';
import { recordOf, type Space } from '../shared/space.js';
import { describeError, ERROR_CHARS_MAX } from '../shared/stored-error.js';
import { takeTurn } from '../shared/turns.js';
import { startHandler } from '../shared/worker.js';
import { doubtPrefix, interruptionOf, leftInDoubt, NO_DOUBT_PREFIX, withoutPrefix } from './doubt.js';
import {
  afterDoubt,
  afterFailure,
  afterSuccess,
  afterWaiting,
  isActive,
  type Progress,
  RECORDS,
  STUCK,
  type StoredResult,
} from './progress.js';
import { readableResults, storedResult } from './result.js';
import { fittedBesideWrites, withSmallerResult } from './result-size.js';
import { forgetOverdueOp, RunningCalls } from './running-calls.js';
import { readRun } from './runs.js';

/** What a step or a compensation is called with. */
export interface SagaContext<Input = unknown> {
  readonly id: string;
  readonly input: Input;
  /** The results of the completed steps, by name. Reading a part that could not be stored throws TypeError. */
  readonly results: Readonly<Record<string, unknown>>;
  /** 1 for the first attempt of this step or compensation. */
  readonly attempt: number;
  /** The same in every attempt of this step or compensation, and different in a later run of the ID. Pass it to external services. */
  readonly idempotencyKey: string;
  /** Aborts when the session ends, or this call times out or fails. */
  readonly signal: AbortSignal;
  /** Its writes commit exactly once, together with the saga's progress. A conflict runs the function again. */
  readonly tx: StmAttempt;
  /**
   * Fails without further attempts, by throwing. It declares that this call has had no effect, but says nothing of earlier calls.
   * If the function catches the error, it still fails, and may have had an effect.
   */
  abort(reason: string): never;
}

export interface SagaStep<Input = unknown> {
  readonly name: string;
  /**
   * If it throws, it is retried, except after a PermanentError. Its result is stored as JSON under the step's name. Parts that
   * cannot be stored, such as bytes, a Date or an HTTP response, are dropped, and later steps and compensations that read them throw.
   */
  readonly run: (step: SagaContext<Input>) => unknown;
  /** Undoes the step after a later one has failed. */
  readonly compensate?: (step: SagaContext<Input>) => unknown;
  /**
   * Declares what a failure of this step means. True: an external effect may precede it, so the step is compensated too.
   * False: nothing needs to be undone, as in a step that writes only through `tx`.
   *
   * Without it, a step that fails leaves the saga stuck, unless its first call ends with `abort`.
   */
  readonly compensateOnFailure?: boolean;
}

export interface Definition<Input> extends RetryPolicy {
  readonly steps: ReadonlyMap<string, SagaStep<Input>>;
  /** The worker's limit for each call of a step or a compensation. */
  readonly timeoutMs?: number | undefined;
}

/** How long a compensation waits for a running call of its step, before the saga is stuck. */
const WAIT_MS_MAX = 30_000;
const WAIT_STEP_MS_MIN = 100;
const WAIT_STEP_MS_MAX = 2_000;
/** A step starts only this soon after the store has confirmed the claim. It is well below a default session's TTL. */
const CONFIRMED_MS_MAX = 2_000;

class Aborted extends Error {}

/**
 * Calls a step's function or its compensation, and notes in `call` whether that may have had an effect. A function that has called
 * `abort` fails with its first reason, whatever it does afterwards.
 */
async function callAbortable(call: Call, action: (abort: SagaContext['abort']) => unknown): Promise<unknown> {
  let aborted: Aborted | undefined;
  const abort = (reason: string): never => {
    // Parallel tasks may each call it, and `Promise.all` passes on only the first error.
    aborted ??= new Aborted(types.isPromise(reason) ? 'the reason is a promise: is an await missing?' : reason);
    throw aborted;
  };
  call.mayHaveEffect = true;
  try {
    const result = await action(abort);
    if (aborted === undefined) return result;
  } catch (error) {
    if (aborted === undefined) throw error;
    call.mayHaveEffect = error !== aborted;
  }
  throw aborted;
}

/** Gives `action` a signal that also aborts when it rejects. Its other tasks must not take effect after the compensation. */
function abortingOnFailure<T>(signal: AbortSignal, action: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const failure = new AbortController();
  return withEither(signal, failure.signal, (either) =>
    action(either).catch((error: unknown) => {
      failure.abort(error);
      throw error;
    }),
  );
}

/** The error of a job. It fits the queue's limit, which would otherwise cut off the last cause. */
const prefixed = (prefix: string, error: unknown): string =>
  prefix + describeError(error, ERROR_CHARS_MAX - prefix.length);

function ignoreLostClaim(error: unknown): void {
  if (!(error instanceof ClaimLostError)) throw error;
}

/** After a step or a compensation has failed for good. `step` is undefined if this process lacks its definition. */
function afterLastAttempt<Input>(
  progress: Progress<Input>,
  step: SagaStep<Input> | undefined,
  error: string,
  isInDoubt: boolean,
): Progress<Input> {
  // Without the step's definition, nothing shows that its compensation can be skipped, or that it would end a doubt.
  if (step === undefined) return isInDoubt ? afterDoubt(progress, error) : afterFailure(progress, error, true);
  const { compensate, compensateOnFailure } = step;
  const endsDoubt = compensateOnFailure === false || (compensateOnFailure === true && compensate !== undefined);
  // Its compensation could undo what has not happened, and the others could undo what its effect depends on.
  if (isInDoubt && !endsDoubt) return afterDoubt(progress, error);
  return afterFailure(progress, error, compensateOnFailure === true);
}

/** What is known about the latest call of a step's function. */
interface Call {
  /** Whether an earlier call may have taken effect. */
  isInDoubt: boolean;
  /** True from the start of the function, unless it ends with `abort`. */
  mayHaveEffect: boolean;
  /** Set once the function has returned. */
  returned?: StoredResult;
  usesTx: boolean;
}

interface FailedAttempt<Input> {
  readonly progress: Progress<Input>;
  readonly attempt: number;
  /** Whether the job's error already held a doubt about this step. */
  readonly wasInDoubt: boolean;
  readonly call: Call;
  readonly error: unknown;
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
  /** The claim was still held at this time or later. */
  #confirmedAtMs = 0;
  /** Set with the fields above, when the record has been read. */
  #calls!: RunningCalls;

  constructor(space: Space, definition: Definition<Input>, job: Job<string>) {
    this.#space = space;
    this.#definition = definition;
    this.#job = job;
  }

  /** Advances the saga until it ends, a step fails, a compensation must wait or `stop` aborts. */
  async run(stop: AbortSignal | undefined, onError: (error: unknown, id: string) => void): Promise<void> {
    const job = this.#job;
    const report = (error: unknown): void => warnIfRejected('onError', onError(error, job.value));
    const betweenCalls = { error: job.lastError, isCounted: false };
    job.ifInterrupted(betweenCalls);
    let progress: Progress<Input> | undefined;
    try {
      progress = await this.#load();
    } catch (error) {
      // The job keeps its error, which may hold the doubt of a step.
      await this.#fail(job.lastError ?? prefixed(NO_DOUBT_PREFIX, error), this.#delayAfter(job.attempt));
      return report(error);
    }
    while (progress !== undefined && isActive(progress) && progress.job === job.id) {
      if (stop?.aborted === true) return job.release();
      job.ifInterrupted(betweenCalls);
      const attempt = Math.max(1, job.attempt - progress.spent);
      const wasInDoubt = attempt > 1 && leftInDoubt(progress.at, job.lastError);
      const call: Call = { isInDoubt: wasInDoubt, mayHaveEffect: false, usesTx: false };
      try {
        const running: number | undefined =
          progress.state === 'compensating' ? await this.#calls.find(progress.at) : undefined;
        progress = await (running === undefined
          ? this.#advance(progress, attempt, call, report)
          : this.#waitFor(progress, running));
      } catch (error) {
        return this.#endAttempt(
          { progress: progress as Progress<Input>, attempt, wasInDoubt, call, error },
          stop,
          report,
        );
      }
    }
  }

  /** Returns the job to the queue, with what is known about the effect of the call. */
  async #endAttempt(
    { progress, attempt, wasInDoubt, call, error }: FailedAttempt<Input>,
    stop: AbortSignal | undefined,
    report: (error: unknown) => void,
  ): Promise<void> {
    const job = this.#job;
    const isRunning = progress.state === 'running';
    const storesDoubt = isRunning && (call.isInDoubt || call.mayHaveEffect);
    const prefix = storesDoubt ? doubtPrefix(progress.at) : isRunning ? NO_DOUBT_PREFIX : '';
    const waitsForSpace = needsSpace(error);
    // A release keeps the job's earlier error, so it cannot store a new doubt. A limit of 1 means at most once.
    const mayRelease = waitsForSpace && (!storesDoubt || wasInDoubt) && this.#definition.attemptsMax > 1;
    try {
      await this.#calls.announce().catch((failure) => job.signal.aborted || report(failure));
      if (waitsForSpace) {
        report(error);
        await waitForSpace(this.#space, job.signal, stop);
      }
    } finally {
      // A commit that timed out may still be applied. Ending the claim fences it, and the next claim reads the record.
      // If `onError` has thrown, the queue would end the claim with that error, which drops the doubt.
      if (mayRelease && stop?.aborted) await job.release().catch(ignoreLostClaim);
      else await this.#fail(prefixed(prefix, error), this.#delayAfter(attempt));
    }
    if (!waitsForSpace) report(error);
  }

  async #load(): Promise<Progress<Input> | undefined> {
    const space = this.#space;
    const job = this.#job;
    this.#confirmedAtMs = space.environment.nowMs();
    const read = (options: CallOptions) => readRun(space, job.value, options, { guard: job.guard() });
    const run = await persistently(space.environment, job.signal, read);
    if (run === undefined) return undefined;
    this.#createdAt = run.record.createRevision;
    this.#version = run.record.version;
    this.#keySuffix = run.suffix;
    const saga = `${run.clusterId} ${this.#createdAt} ${nameOf(space.key(RECORDS, job.value))}`;
    this.#calls = new RunningCalls(space, job, saga);
    return recordOf<Progress<Input>>(run.record);
  }

  #delayAfter(attempt: number): number {
    const policy = this.#definition;
    return attempt === policy.attemptsMax ? 0 : delayAfter(policy, attempt, this.#space.environment.random());
  }

  async #fail(error: string, delayMs: number): Promise<void> {
    await this.#job.fail(error, { delayMs }).catch(ignoreLostClaim);
  }

  /**
   * Delays the next compensation, because a call of the step at `index` is still running. The job returns to the queue
   * meanwhile, so the wait holds up neither other sagas nor the worker's `close`. Resolves to undefined if it has.
   */
  async #waitFor(progress: Progress<Input>, index: number): Promise<Progress<Input> | undefined> {
    const nowMs = wallMs(this.#space.environment);
    const { waitingSinceMs = nowMs } = progress;
    const waitedMs = Math.abs(nowMs - waitingSinceMs);
    if (waitedMs >= WAIT_MS_MAX) return this.#record(afterWaiting(progress, index));
    // This claim uses up none of the compensation's attempts.
    await this.#commit(async () => progress, { waitingSinceMs, spent: this.#job.attempt });
    const delayMs = Math.min(WAIT_STEP_MS_MAX, WAIT_STEP_MS_MIN + waitedMs / 2);
    await this.#fail(`a call of step ${index + 1} is still running`, delayMs);
    return undefined;
  }

  async #advance(
    progress: Progress<Input>,
    attempt: number,
    call: Call,
    report: (error: unknown) => void,
  ): Promise<Progress<Input>> {
    const job = this.#job;
    // The saga was stuck at its first step, and has been retried.
    if (progress.at < 0) return this.#record({ ...progress, state: 'compensated' });
    const name = progress.steps[progress.at] as string;
    const step = this.#definition.steps.get(name);
    const giveUp = (error: string, isInDoubt: boolean): Promise<Progress<Input>> =>
      this.#record(afterLastAttempt(progress, step, error, isInDoubt));
    const { attemptsMax } = this.#definition;
    if (attempt > attemptsMax + (repeatsLastAttempt(job.lastError, attemptsMax) ? 1 : 0))
      return giveUp(withoutPrefix(job.lastError ?? 'no attempts are left'), call.isInDoubt);
    if (step === undefined) throw queueErrors.unknownStep(name);
    try {
      return await this.#commit(async (tx) => {
        delete call.returned;
        // After a conflict, the writes through `tx` are gone, but not what the function has asked of an external service.
        call.isInDoubt ||= call.mayHaveEffect;
        call.returned = await this.#call(step, progress, attempt, tx, call);
        return afterSuccess(progress, call.returned);
      });
    } catch (error) {
      if (error instanceof Aborted) return giveUp(describeError(error), call.isInDoubt || call.mayHaveEffect);
      if (isPermanent(error)) {
        // Unlike `abort`, it does not say that the call has had no effect.
        const next = await giveUp(describeError(error), true);
        report(error);
        return next;
      }
      if (error instanceof WroteBesideError) {
        // Each further attempt would repeat the write.
        call.isInDoubt = true;
        // That write has taken effect, whatever the step declares of its failures. Only a compensation can undo it.
        const declared = step.compensateOnFailure === true ? step : { name, run: step.run };
        const next = await this.#record(afterLastAttempt(progress, declared, describeError(error), true));
        report(error);
        return next;
      }
      if (call.returned === undefined || call.usesTx) throw error;
      // Only the record is missing, so the function need not run again.
      if (!isTransient(error) && !isTooLarge(error)) throw error;
      return this.#record(afterSuccess(progress, call.returned));
    }
  }

  /** Calls a step's function, or its compensation. */
  async #call(
    step: SagaStep<Input>,
    progress: Progress<Input>,
    attempt: number,
    tx: StmAttempt,
    call: Call,
  ): Promise<StoredResult> {
    const { value: id, signal: lifetime } = this.#job;
    const action = progress.state === 'running' ? 'run' : 'compensate';
    // Sagas of different namespaces may have the same name and ID.
    const { connection, environment, name: kind } = this.#space;
    const namespace = percentEncoded(connection.namespace?.prefix ?? Buffer.of());
    const idempotencyKey =
      namespace + [kind, id, step.name, action].map(encodeURIComponent).join('/') + this.#keySuffix;
    // The step gets a copy, so that it sees the same data whether or not the saga was resumed.
    const { input }: { input: Input } = JSON.parse(JSON.stringify({ input: progress.input }));
    const results = readableResults(progress);
    const contextOf = (signal: AbortSignal, abort: SagaContext['abort']): SagaContext<Input> => ({
      id,
      input,
      results,
      attempt,
      idempotencyKey,
      signal,
      abort,
      get tx() {
        call.usesTx = true;
        return tx;
      },
    });
    const { timeoutMs, attemptsMax } = this.#definition;
    const mayBeOvertaken = action === 'run' && step.compensate !== undefined && step.compensateOnFailure !== false;
    await this.#awaitTurn();
    const result = await startHandler(environment, lifetime, timeoutMs, (signal) => {
      this.#job.ifInterrupted(interruptionOf(progress, attempt, attemptsMax));
      // The queue's own `runHandler` never sees the error of a step, and does not notice a shortage that begins between steps.
      const running = runHandler(this.#space, lifetime, () =>
        abortingOnFailure(signal, (own) => callAbortable(call, (abort) => step[action]?.(contextOf(own, abort)))),
      );
      if (mayBeOvertaken) this.#calls.track(progress.at, running);
      return running;
    });
    const stored = storedResult(step.name, action === 'run' ? result : undefined);
    return call.usesTx && stored.value !== undefined ? fittedBesideWrites(progress, step.name, stored) : stored;
  }

  /**
   * A process that was blocked or paused may have lost its claim without knowing it. Another worker may have compensated the saga
   * since, so a step that started now would leave its effect.
   */
  async #awaitTurn(): Promise<void> {
    const { environment, kv } = this.#space;
    const job = this.#job;
    await takeTurn(environment);
    if (environment.nowMs() - this.#confirmedAtMs > CONFIRMED_MS_MAX) {
      this.#confirmedAtMs = environment.nowMs();
      const confirm = (options: CallOptions) => kv.txn().if(job.guard()).commit(options);
      if (!(await persistently(environment, job.signal, confirm)).succeeded) throw queueErrors.claimLost(job.id);
      await takeTurn(environment);
    }
    job.signal.throwIfAborted();
  }

  /** Stores `next`, without the largest parts of its results if the server refuses its size. */
  async #record(next: Progress<Input>): Promise<Progress<Input>> {
    try {
      return await this.#recordAsItIs(next);
    } catch (error) {
      const smaller = isTooLarge(error) ? withSmallerResult(next) : undefined;
      if (smaller === undefined) throw error;
      return this.#record(smaller);
    }
  }

  /** Stores `next`, and retries until the outcome is known. */
  #recordAsItIs(next: Progress<Input>): Promise<Progress<Input>> {
    const space = this.#space;
    const job = this.#job;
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

  async #commit(
    next: (tx: StmAttempt) => Promise<Progress<Input>>,
    counts: Pick<Progress<Input>, 'spent' | 'waitingSinceMs'> = {
      spent: this.#job.attempt - 1,
      waitingSinceMs: undefined,
    },
  ): Promise<Progress<Input>> {
    const space = this.#space;
    const job = this.#job;
    const key = space.key(RECORDS, job.value);
    const isSameSaga = when.createRevision(key, '=', this.#createdAt);
    // A commit that is applied late must not take the saga back.
    const isUnchanged = when.version(key, '=', this.#version);
    const beganMs = space.environment.nowMs();
    const action = async (tx: StmAttempt): Promise<Progress<Input>> => {
      job.signal.throwIfAborted();
      internalsOf(tx).committer.reserve = SpaceReserve.HALF_RESERVE;
      const progress: Progress<Input> = { ...(await next(tx)), ...counts };
      tx.include(() => ({ guard: [job.guard(), isSameSaga, isUnchanged], op: op.put(key, JSON.stringify(progress)) }));
      if (progress.state === 'stuck') tx.include(() => ({ op: op.put(space.key(STUCK, job.value), '') }));
      if (!isActive(progress)) job.ackIn(tx);
      // Only an earlier claim can have left such keys.
      if (!isActive(progress) && job.attempt > 1) tx.include(() => ({ op: forgetOverdueOp(space, job.id) }));
      return progress;
    };
    const rule = new NoSelfConflict(space.connection);
    const progress = await atomically(space.connection, space.kv, action, { signal: job.signal }, rule);
    this.#version++;
    this.#confirmedAtMs = beganMs;
    return progress;
  }
}
