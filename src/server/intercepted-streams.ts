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
  readonly #access: Pick<Access, 'mayRespond'>;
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
  /** Whether a user may make the stream's only request. Undefined if the stream has many. */
  isAllowed: ((who: Principal) => boolean) | undefined;
  /** The stream stays open, and silent, for as long as this member has no authorization lease. */
  outlastsLapse = false;
  /** Responses that wait for the authorization lease. The handler sees backpressure meanwhile, which bounds them. */
  #held: unknown[] = [];
  #endsAfterHeld = false;
  #onDrain = (): void => {};
  /** Converts the error that ends the stream to the one that the client receives. */
  reported: (error: unknown) => unknown = (error) => error;
  /** True if the client cancelled the stream, false if the server did, undefined if it has not been cancelled. */
  #cancelledByCaller: boolean | undefined;

  constructor(
    context: CallContext,
    out: ServerStream<unknown>,
    isPublic: boolean,
    access: Pick<Access, 'mayRespond'>,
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
    this.#held = [];
    this.#onEnd(this);
    if (this.#cancelledByCaller !== undefined) return;
    this.#cancelledByCaller = byCaller;
    for (const fn of this.#cancels) fn(byCaller);
  }

  send(response: unknown): boolean {
    if (this.#held.length === 0 && (this.isPublic || this.#access.mayRespond())) return this.#out.send(response);
    if (this.#cancelledByCaller !== undefined) return true;
    this.#held.push(response);
    return false;
  }

  /** Sends the held responses. A stream whose caller has lost a permission was cut before the renewal (U2, U3). */
  release(): void {
    if (this.#held.length === 0) return;
    let hasRoom = true;
    for (const response of this.#held.splice(0)) hasRoom = this.send(response);
    if (this.#endsAfterHeld) this.end();
    else if (hasRoom) this.#onDrain();
  }

  onDrain(fn: () => void): void {
    this.#onDrain = fn;
    this.#out.onDrain(() => {
      if (this.#held.length === 0) fn();
    });
  }

  end(): void {
    this.#endsAfterHeld = this.#held.length > 0;
    if (this.#endsAfterHeld) return;
    this.#onEnd(this);
    this.#out.end();
  }

  fail(error: unknown): void {
    this.#held = [];
    this.#onEnd(this);
    this.#out.fail(this.reported(error));
  }

  cut(error: unknown): void {
    this.fail(error);
    this.#cancel(false);
  }
}

/**
 * A client stream whose messages are checked one by one. Later messages may overtake one whose check is
 * asynchronous, but not one that is delayed.
 */
export class CheckedInput<Req> implements ClientStream<Req> {
  readonly #input: ClientStream<Req>;
  /** Throws or rejects if the message is refused. */
  readonly #check: (message: Req) => Promise<void> | undefined;
  readonly #cut: (error: unknown) => void;
  /** Returns when to try a refused message again, or undefined if the refusal stands. Rejects if the stream has ended. */
  readonly #delayAfter: (error: unknown) => Promise<void> | undefined;
  /** A delayed message and those after it. The input is paused while there are any. */
  readonly #delayed: Req[] = [];
  #isInputPaused = false;
  #reportRefusal: (message: Req, error: unknown) => boolean = () => false;
  #waiting = 0;
  #isPaused = false;
  #onEnd = (): void => {};
  #hasEnded = false;

  constructor(
    input: ClientStream<Req>,
    check: (message: Req) => Promise<void> | undefined,
    cut: (error: unknown) => void,
    delayAfter: (error: unknown) => Promise<void> | undefined,
  ) {
    this.#delayAfter = delayAfter;
    this.#input = input;
    this.#check = check;
    this.#cut = cut;
  }

  onMessage(fn: (message: Req) => void): void {
    this.#input.onMessage((message) => this.#receive(message, fn));
  }

  #receive(message: Req, fn: (message: Req) => void): void {
    if (this.#delayed.length > 0) return void this.#delayed.push(message);
    try {
      const checked = this.#check(message);
      if (checked === undefined) fn(message);
      else void this.#wait(checked, message, fn);
    } catch (error) {
      const delay = this.#delayAfter(error);
      if (delay === undefined) this.#refused(error, message);
      else this.#retry(delay, message, fn).catch(this.#cut);
    }
  }

  async #retry(delay: Promise<void>, message: Req, fn: (message: Req) => void): Promise<void> {
    this.#delayed.push(message);
    this.#waiting++;
    this.#pace();
    await delay;
    for (const delayed of this.#delayed.splice(0)) this.#receive(delayed, fn);
    this.#settled();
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

  async #wait(checked: Promise<void>, message: Req, fn: (message: Req) => void): Promise<void> {
    this.#waiting++;
    this.#pace();
    try {
      await checked;
      fn(message);
    } catch (error) {
      this.#refused(error, message);
    }
    this.#settled();
  }

  #settled(): void {
    if (--this.#waiting === 0 && this.#hasEnded) this.#onEnd();
    this.#pace();
  }

  #pace(): void {
    const pauses = this.#isPaused || this.#delayed.length > 0 || this.#waiting >= limits.keepAlivesPerStreamPendingMax;
    if (pauses === this.#isInputPaused) return;
    this.#isInputPaused = pauses;
    if (pauses) this.#input.pause();
    else this.#input.resume();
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
    this.#pace();
  }

  resume(): void {
    this.#isPaused = false;
    this.#pace();
  }
}
