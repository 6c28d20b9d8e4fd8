// Streams as their handlers see them, behind the interceptor.

import type { Principal } from '../auth/permissions.js';
import { Code, statusOfError } from '../errors.js';
import { limits } from '../limits.js';
import type { CallContext, ClientStream, ServerStream } from '../rpc/handlers.js';
import { type Access, isAccessError } from './access.js';
import { DelegatingContext } from './passed-context.js';

/** A stream that the server can terminate with `cut`. The handler sees that as a cancellation. */
export class InterceptedStream extends DelegatingContext implements CallContext, ServerStream<unknown> {
  readonly #out: ServerStream<unknown>;
  readonly #onEnd: (call: InterceptedStream) => void;
  readonly #access: Pick<Access, 'checkMayRespond'>;
  readonly #cancels: ((byCaller: boolean) => void)[] = [];
  /** The method needs no authentication, so changes to users do not affect the stream. */
  readonly isPublic: boolean;
  /**
   * The authenticated caller, if authentication is enabled. Invariant: the caller is permitted everything requested on
   * this stream. The stream is terminated before the loss of a permission takes effect.
   */
  caller: Principal | undefined;
  /** Leases that have passed the permission check on this stream. */
  readonly leases = new Set<bigint>();
  /** Converts the error that ends the stream to the one that the client receives. */
  reported: (error: unknown) => unknown = (error) => error;
  /** True if the client cancelled the stream, false if the server did, undefined if it has not been cancelled. */
  #cancelledByCaller: boolean | undefined;

  constructor(
    context: CallContext,
    out: ServerStream<unknown>,
    isPublic: boolean,
    access: Pick<Access, 'checkMayRespond'>,
    onEnd: (call: InterceptedStream) => void,
  ) {
    super(context);
    this.#out = out;
    this.isPublic = isPublic;
    this.#access = access;
    this.#onEnd = onEnd;
    context.onCancel((byCaller) => this.#cancel(byCaller));
  }

  onCancel(fn: (byCaller: boolean) => void): void {
    if (this.#cancelledByCaller === undefined) this.#cancels.push(fn);
    else fn(this.#cancelledByCaller);
  }

  #cancel(byCaller: boolean): void {
    this.#onEnd(this);
    if (this.#cancelledByCaller !== undefined) return;
    this.#cancelledByCaller = byCaller;
    for (const fn of this.#cancels) fn(byCaller);
  }

  send(response: unknown): boolean {
    try {
      if (!this.isPublic) this.#access.checkMayRespond();
    } catch (error) {
      this.cut(error);
      return true;
    }
    return this.#out.send(response);
  }

  onDrain(fn: () => void): void {
    this.#out.onDrain(fn);
  }

  end(): void {
    this.#onEnd(this);
    this.#out.end();
  }

  fail(error: unknown): void {
    this.#onEnd(this);
    this.#out.fail(this.reported(error));
  }

  cut(error: unknown): void {
    this.fail(error);
    this.#cancel(false);
  }
}

/**
 * A client stream whose messages are admitted one by one. Later messages may overtake one whose admission is
 * asynchronous.
 */
export class AdmittedInput<Req> implements ClientStream<Req> {
  readonly #input: ClientStream<Req>;
  /** Throws or rejects if the message is not admitted. */
  readonly #admit: (message: Req) => Promise<void> | undefined;
  readonly #cut: (error: unknown) => void;
  #reportRefusal: (message: Req, error: unknown) => boolean = () => false;
  #waiting = 0;
  #isPaused = false;
  #onEnd = (): void => {};
  #hasEnded = false;

  constructor(
    input: ClientStream<Req>,
    admit: (message: Req) => Promise<void> | undefined,
    cut: (error: unknown) => void,
  ) {
    this.#input = input;
    this.#admit = admit;
    this.#cut = cut;
  }

  onMessage(fn: (message: Req) => void): void {
    this.#input.onMessage((message) => {
      try {
        const admitted = this.#admit(message);
        if (admitted === undefined) fn(message);
        else void this.#wait(admitted, message, fn);
      } catch (error) {
        this.#refused(error, message);
      }
    });
  }

  /**
   * Sets the handler for messages rejected by permissions or limits. `fn` returns true if it has reported the error to
   * the client, and false to end the stream with the error.
   */
  onRefused(fn: (message: Req, error: unknown) => boolean): void {
    this.#reportRefusal = fn;
  }

  #refused(error: unknown, message: Req): void {
    const isAboutMessage = isAccessError(error) || statusOfError(error).code === Code.resourceExhausted;
    if (!isAboutMessage || !this.#reportRefusal(message, error)) this.#cut(error);
  }

  async #wait(admitted: Promise<void>, message: Req, fn: (message: Req) => void): Promise<void> {
    if (++this.#waiting === limits.keepAlivesPerStreamPendingMax) this.#input.pause();
    try {
      await admitted;
      fn(message);
    } catch (error) {
      this.#refused(error, message);
    }
    if (this.#waiting-- === limits.keepAlivesPerStreamPendingMax && !this.#isPaused) this.#input.resume();
    if (this.#waiting === 0 && this.#hasEnded) this.#onEnd();
  }

  onEnd(fn: () => void): void {
    this.#onEnd = fn;
    this.#input.onEnd(() => {
      this.#hasEnded = true;
      if (this.#waiting === 0) fn();
    });
  }

  pause(): void {
    this.#isPaused = true;
    this.#input.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#waiting < limits.keepAlivesPerStreamPendingMax) this.#input.resume();
  }
}
