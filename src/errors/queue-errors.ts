// The errors of the client library's work queues, outboxes and sagas. No member sends them.

import { Code, RpcError } from './rpc-error.js';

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
