// Keeps the record of a server stream that stands for one response, as a transport does for a unary call.

import { Code, statusOfError } from '../errors.js';
import type { CallRecord } from '../rpc/call-record.js';
import type { CallContext, ServerStream } from '../rpc/handlers.js';
import type { Clock } from '../runtime/ports.js';
import { isBytes } from '../value-kinds.js';
import { encodedBytes } from './memory/message-size.js';

export class RecordedStream implements ServerStream<unknown> {
  readonly #out: ServerStream<unknown>;
  readonly #record: CallRecord;
  readonly #clock: Clock;
  readonly #requestBytes: number;
  #responseBytes = 0;
  /** The time spent waiting for the client to read, without the wait in progress. */
  #blockedMs = 0;
  #blockedSinceMs: number | undefined;

  constructor(out: ServerStream<unknown>, context: CallContext, record: CallRecord, clock: Clock) {
    this.#out = out;
    this.#record = record;
    this.#clock = clock;
    this.#requestBytes = context.raw.length;
    context.onCancel(() => this.#complete(Code.canceled));
  }

  send(response: unknown): boolean {
    this.#responseBytes += isBytes(response) ? response.length : encodedBytes(response);
    const hasSpace = this.#out.send(response);
    if (!hasSpace) this.#blockedSinceMs ??= this.#clock.monotonicMs();
    return hasSpace;
  }

  onDrain(fn: () => void): void {
    this.#out.onDrain(() => {
      this.#unblock(this.#clock.monotonicMs());
      fn();
    });
  }

  end(): void {
    this.#complete(Code.ok);
    this.#out.end();
  }

  fail(error: unknown): void {
    this.#complete(statusOfError(error).code);
    this.#out.fail(error);
  }

  #unblock(nowMs: number): void {
    this.#blockedMs += nowMs - (this.#blockedSinceMs ?? nowMs);
    this.#blockedSinceMs = undefined;
  }

  /** Reading and sending alternate. The record has their sums, as if all sending had come last. */
  #complete(code: number): void {
    if (!Number.isNaN(this.#record.durationMs)) return;
    const nowMs = this.#clock.monotonicMs();
    this.#unblock(nowMs);
    this.#record.handled(code, nowMs - this.#blockedMs, this.#requestBytes, this.#responseBytes);
    this.#record.complete(nowMs);
  }
}
