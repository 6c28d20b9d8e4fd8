// The errors of the client library's work queues, outboxes, sagas and other recipes. No member sends them.

import { Code, RpcError, withRetryDelay } from './rpc-error.js';

/** Tells the loss of a claim from the server's other refusals with the same code. */
export class ClaimLostError extends RpcError {}

export const queueErrors = {
  waitTimedOut: (timeoutMs: number): RpcError =>
    new RpcError(Code.deadlineExceeded, `timed out: still waiting after ${timeoutMs} ms`),
  claimLost: (id: string): RpcError =>
    new ClaimLostError(Code.failedPrecondition, `the claim of job ${id} has ended; nothing was written`),
  consumerReplaced: (name: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `this process is no longer the consumer of the outbox ${JSON.stringify(name)}`,
    ),
  malformedRecord: (key: string, cause: unknown): RpcError =>
    new RpcError(Code.dataLoss, `the key ${JSON.stringify(key)} has a malformed value: repair or delete it`, false, {
      cause,
    }),
  sagaNotFound: (id: string): RpcError => new RpcError(Code.notFound, `there is no saga ${JSON.stringify(id)}`),
  unknownStep: (step: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `this process has no definition of the step ${JSON.stringify(step)}: define the saga with the same steps in every process`,
    ),
} as const;

/** The error of a call that has had an effect, or will have one, although its last request has had none. */
export const afterEffect = (error: unknown, effect: string): unknown =>
  error instanceof RpcError && error.retryable
    ? withRetryDelay(
        new RpcError(error.code, `${error.message}; ${effect}`, false, { cause: error }),
        error.retryAfterMs,
      )
    : error;
