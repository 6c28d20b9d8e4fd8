// How the handlers of calls wait: for a slow caller, for one that goes, and for answers that are on their way.

import type { CallerSignal } from '../coordination/services.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { CallContext, ClientStream, ServerStream } from '../rpc/handlers.js';

/** Aborted when the caller has gone. */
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

/** As `work`, which goes on by itself when its caller is not answered any more. Then it rejects with canceled. */
export const whileWanted = <T>(work: Promise<T>, context: CallContext): Promise<T> =>
  Promise.race([work, new Promise<never>((_, reject) => context.onCancel(() => reject(errors.contextCanceled())))]);

/** Sends; gives a promise when the stream wants a pause before the next message. */
export function pacedSend<Res>(
  out: ServerStream<Res>,
  context: CallContext,
): (message: Res | Uint8Array) => Promise<void> | undefined {
  let wake: (() => void) | undefined;
  let gone = false;
  out.onDrain(() => wake?.());
  // Nobody drains a stream whose caller has gone.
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

/** Bounds the requests of a stream whose answers are on their way, and ends the answers when the last is given and no more requests come. */
export class Unanswered {
  readonly #input: Pick<ClientStream<never>, 'pause' | 'resume'>;
  readonly #out: Pick<ServerStream<never>, 'end' | 'fail'>;
  #waiting = 0;
  #isOver = false;

  constructor(input: Pick<ClientStream<never>, 'pause' | 'resume'>, out: Pick<ServerStream<never>, 'end' | 'fail'>) {
    this.#input = input;
    this.#out = out;
  }

  /** No more requests come. */
  get isOver(): boolean {
    return this.#isOver;
  }

  add<T>(found: Promise<T>, answer: (found: T) => void): void {
    this.#waiting++;
    if (this.#waiting >= limits.keepAlivesPerStreamPendingMax) this.#input.pause();
    found
      .then(answer)
      .catch((error: unknown) => this.#out.fail(error))
      .finally(() => this.#answered());
  }

  #answered(): void {
    this.#waiting--;
    if (this.#waiting === limits.keepAlivesPerStreamPendingMax - 1) this.#input.resume();
    if (this.#isOver) this.#endWhenAnswered();
  }

  end(): void {
    this.#isOver = true;
    this.#endWhenAnswered();
  }

  #endWhenAnswered(): void {
    if (this.#waiting === 0) this.#out.end();
  }
}
