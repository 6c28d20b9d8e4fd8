// A claimed job, as its worker sees it.

import type { CompareInit, RequestOpInit } from '../../../../proto/gen/rpc.js';
import { checkOptions, type Fields, flag, refuseOptions } from '../../base/arguments.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { checkAttempt, type StmAttempt } from '../../stm/stm.js';
import { delay } from '../shared/delays.js';
import { isPermanent } from '../shared/permanent-error.js';
import type { Claim, Interruption } from './claim.js';

export interface FailOptions extends CallOptions {
  /** How long the job waits before its next attempt. Default: 0. */
  readonly delayMs?: number;
  /** False makes the job a dead letter even if it has attempts left. Default: true, unless the error is a PermanentError. */
  readonly retry?: boolean;
}

const failOptions: Fields<FailOptions> = { ...callOptions, delayMs: delay, retry: flag };

/**
 * A job that no other worker gets until this one acknowledges, fails or releases it, or its session ends.
 *
 * `ack`, `fail` and `release` retry until they have a response. They reject with FAILED_PRECONDITION if the claim has
 * ended, and with the session's reason if the session has; a request that was already sent may still be applied then.
 */
export class Job<T = unknown> {
  readonly id: string;
  readonly value: T;
  /** 1 for the first attempt. */
  readonly attempt: number;
  /** Why the previous attempt failed. */
  readonly lastError: string | undefined;
  /** The fencing token. Each later claim of the job has a larger one. */
  readonly token: number;
  /** Aborts when the session ends, at the `timeoutMs` of a worker, or when a closing worker stops waiting. */
  readonly signal: AbortSignal;
  readonly #claim: Claim;

  /** @internal */
  constructor(claim: Claim, value: T, signal = claim.session.signal) {
    this.#claim = claim;
    this.id = claim.job.id;
    this.value = value;
    this.attempt = claim.job.state.attempts;
    this.lastError = claim.job.state.error;
    this.token = claim.job.token;
    this.signal = signal;
  }

  /** A comparison that is true only while this claim lasts. It is valid in every namespace. */
  guard(): CompareInit {
    return this.#claim.guard();
  }

  /** Says how this attempt is recorded if the worker closes before it has ended. @internal */
  ifInterrupted(interruption: Interruption): void {
    this.#claim.interruption = interruption;
  }

  /** Removes the finished job from the queue. */
  async ack(options: CallOptions = {}): Promise<void> {
    checkOptions(options, callOptions);
    await this.#claim.ack(options);
  }

  /**
   * The acknowledgement as an operation: `txn().if(job.guard()).do(job.ackOp(), …)`. It is valid in every namespace.
   * Outside a handler, the job's `keepIdMs` then counts from when the job was due.
   */
  ackOp(): RequestOpInit {
    return this.#claim.ackOp();
  }

  /** Acknowledges the job in the commit of `atomically`, which fails with FAILED_PRECONDITION if the claim has ended. */
  ackIn(attempt: StmAttempt): void {
    checkAttempt(attempt, this.#claim.space.connection);
    this.#claim.ackIn(attempt);
  }

  /** Ends this attempt. The job is retried, or becomes a dead letter if this was its last attempt. */
  async fail(error: unknown, options: FailOptions = {}): Promise<void> {
    checkOptions(options, failOptions);
    const { delayMs = 0, retry = !isPermanent(error), ...call } = options;
    await (retry ? this.#claim.fail(error, delayMs, call) : this.#claim.bury(error, call));
  }

  /** Returns the job to its place in the queue without counting this attempt, for example at shutdown. */
  async release(options: CallOptions = {}): Promise<void> {
    checkOptions(options, callOptions);
    await this.#claim.release(options);
  }
}

refuseOptions(Job.prototype, ['guard', 'ackOp', 'ackIn']);
