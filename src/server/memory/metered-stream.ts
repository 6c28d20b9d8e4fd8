// Meters the responses of a stream: a large response is encoded only after the memory budget has granted its size.

import { limits } from '../../limits.js';
import type { CallContext, ServerStream } from '../../rpc/handlers.js';
import type { MemoryHold } from '../../rpc/memory-budget.js';
import { isBytes } from '../../value-kinds.js';
import { encodedBytes } from './message-size.js';

/** While a response waits for memory, the handler sees backpressure. Responses keep their order. */
export class MeteredStream implements ServerStream<unknown> {
  readonly #out: ServerStream<unknown>;
  readonly #memory: MemoryHold;
  readonly #giveUp: (error: unknown) => void;
  /** Unsent responses. The first is waiting for memory. */
  #queue: unknown[] = [];
  /** Bytes granted for responses that are still in the transport's buffers. */
  #heldBytes = 0;
  #onDrain = (): void => {};
  #endsAfterQueue = false;
  #isOver = false;

  /** `onFailure` notifies the handler that the server has ended the stream. */
  constructor(out: ServerStream<unknown>, memory: MemoryHold, context: CallContext, onFailure: () => void) {
    this.#out = out;
    this.#memory = memory;
    this.#giveUp = (error) => {
      if (this.#isOver) return;
      this.fail(error);
      onFailure();
    };
    context.onCancel(() => this.#drop());
    out.onDrain(() => {
      this.#release();
      if (this.#queue.length === 0) this.#onDrain();
    });
  }

  send(response: unknown): boolean {
    if (this.#isOver) return true;
    if (this.#queue.length > 0) {
      this.#queue.push(response);
      return false;
    }
    const bytes = isBytes(response) ? 0 : encodedBytes(response);
    if (bytes <= limits.largeMessageBytes) return this.#out.send(response);
    const granted = this.#memory.grow(bytes);
    if (granted === undefined) return this.#pass(response, bytes);
    this.#queue.push(response);
    granted.then(() => this.#resume(bytes)).catch(this.#giveUp);
    return false;
  }

  #pass(response: unknown, bytes: number): boolean {
    this.#heldBytes += bytes;
    const hasRoom = this.#out.send(response);
    if (hasRoom) this.#release();
    return hasRoom;
  }

  #resume(bytes: number): void {
    if (this.#isOver) return;
    const [first, ...rest] = this.#queue.splice(0);
    let hasRoom = this.#pass(first, bytes);
    for (const response of rest) hasRoom = this.send(response);
    if (this.#queue.length > 0) return;
    if (this.#endsAfterQueue) this.end();
    else if (hasRoom) this.#onDrain();
  }

  #release(): void {
    this.#memory.add(-this.#heldBytes);
    this.#heldBytes = 0;
  }

  #drop(): void {
    this.#isOver = true;
    this.#queue = [];
  }

  onDrain(fn: () => void): void {
    this.#onDrain = fn;
  }

  end(): void {
    if (this.#queue.length > 0) this.#endsAfterQueue = true;
    else this.#out.end();
  }

  fail(error: unknown): void {
    this.#drop();
    this.#out.fail(error);
  }
}
