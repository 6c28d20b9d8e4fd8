// Helpers for handlers: cancellation, backpressure, and tracking of pending responses.

import type { CallerSignal } from '../coordination/dependencies.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { CallContext, ClientStream, ServerStream } from '../rpc/handlers.js';

/** A signal that aborts when the call is cancelled. */
export const callSignal = (context: CallContext): CallerSignal => new CallSignal(context);

class CallSignal implements CallerSignal {
  aborted = false;
  readonly #listeners = new Set<() => void>();

  constructor(context: CallContext) {
    context.onCancel(() => {
      this.aborted = true;
      for (const fn of [...this.#listeners]) fn();
    });
  }

  addEventListener(_type: 'abort', fn: () => void): void {
    this.#listeners.add(fn);
  }

  removeEventListener(_type: 'abort', fn: () => void): void {
    this.#listeners.delete(fn);
  }
}

/** Settles like `work`, but rejects with CANCELED if the call is cancelled first. The work itself continues. */
export const untilCancelled = <T>(work: Promise<T>, context: CallContext): Promise<T> =>
  Promise.race([work, new Promise<never>((_, reject) => context.onCancel(() => reject(errors.contextCanceled())))]);

/** Returns a send function. On backpressure, that function returns a promise to await before the next message. */
export function pacedSend<Res>(
  out: ServerStream<Res>,
  context: Pick<CallContext, 'onCancel'>,
): (message: Res | Uint8Array) => Promise<void> | undefined {
  let wake: (() => void) | undefined;
  let gone = false;
  out.onDrain(() => wake?.());
  // A cancelled stream never drains, so wake the sender.
  context.onCancel(() => {
    gone = true;
    wake?.();
  });
  return (message) => {
    if (gone || out.send(message)) return undefined;
    return new Promise((resolve) => {
      wake = resolve;
    });
  };
}

/**
 * Limits a stream's requests that await a response, and ends the stream once the input has ended and all responses are
 * sent.
 */
export class PendingResponses {
  readonly #input: Pick<ClientStream<never>, 'pause' | 'resume'>;
  readonly #out: Pick<ServerStream<never>, 'end' | 'fail'>;
  #waiting = 0;
  #isOver = false;

  constructor(input: Pick<ClientStream<never>, 'pause' | 'resume'>, out: Pick<ServerStream<never>, 'end' | 'fail'>) {
    this.#input = input;
    this.#out = out;
  }

  /** Whether the input has ended. */
  get isOver(): boolean {
    return this.#isOver;
  }

  add<T>(found: Promise<T>, answer: (found: T) => void): void {
    this.#waiting++;
    if (this.#waiting >= limits.keepAlivesPerStreamPendingMax) this.#input.pause();
    found
      .then(answer)
      .catch((error: unknown) => this.#out.fail(error))
      .finally(() => this.#onSettled());
  }

  #onSettled(): void {
    this.#waiting--;
    if (this.#waiting === limits.keepAlivesPerStreamPendingMax - 1) this.#input.resume();
    if (this.#isOver) this.#endIfDone();
  }

  end(): void {
    this.#isOver = true;
    this.#endIfDone();
  }

  #endIfDone(): void {
    if (this.#waiting === 0) this.#out.end();
  }
}
