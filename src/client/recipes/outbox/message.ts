// What the handler of an outbox is called with.

import type { CompareInit, RequestOpInit } from '../../../../proto/gen/rpc.js';
import type { StmAttempt } from '../../stm/stm.js';

/** A message that is being delivered. */
export interface OutboxMessage<T = unknown> {
  /** The same in every delivery, so that a receiver can drop duplicates. */
  readonly id: string;
  readonly value: T;
  /** The revision of the transaction that added the message. */
  readonly revision: number;
  /** The consumer's fencing token. Each later consumer has a larger one. */
  readonly token: number;
  /** Aborts when this process stops being the consumer, or the handler times out. */
  readonly signal: AbortSignal;
  /** Comparisons that hold only while this process is the consumer and the message is not acknowledged. */
  guards(): CompareInit[];
  /** The acknowledgement as an operation: `txn().if(...message.guards()).do(message.ackOp(), …)`. */
  ackOp(): RequestOpInit;
  /** Acknowledges the message in the commit of `atomically`, which fails with FAILED_PRECONDITION unless `guards` hold. */
  ackIn(attempt: StmAttempt): void;
}

/** One or more messages in commit order, which are acknowledged together. */
export interface OutboxBatch<T = unknown> extends Omit<OutboxMessage<T>, 'id' | 'value' | 'revision'> {
  readonly messages: readonly Pick<OutboxMessage<T>, 'id' | 'value' | 'revision'>[];
}
