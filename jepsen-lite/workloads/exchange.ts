// A stream that is read one response at a time.

import type { MethodDescriptor } from '../../proto/wire.js';
import type { Connection } from '../../src/client/connection/connection.js';
import type { ClientStream } from '../../src/client/connection/stream.js';
import { Code, RpcError } from '../../src/errors.js';

const RESPONSE_MS = 4_000;

export class Exchange<Req, ReqInit, Res, ResInit> {
  readonly #connection: Connection;
  readonly #method: MethodDescriptor<Req, ReqInit, Res, ResInit>;
  readonly #opening = new AbortController();
  readonly #responses: Res[] = [];
  #stream: ClientStream<ReqInit> | undefined;
  #error: RpcError | undefined;
  #wake: (() => void) | undefined;

  constructor(connection: Connection, method: MethodDescriptor<Req, ReqInit, Res, ResInit>) {
    this.#connection = connection;
    this.#method = method;
  }

  /**
   * Sends `request`, if any, and resolves to the next response. The first call opens the stream. Rejects with RpcError
   * if the stream ends or stays silent.
   */
  async next(request?: ReqInit): Promise<Res> {
    const timer = this.#connection.environment.after(RESPONSE_MS, () => {
      this.#opening.abort();
      this.#end(new RpcError(Code.deadlineExceeded, 'the stream is silent'));
    });
    try {
      this.#stream ??= await this.#open();
      if (request !== undefined) {
        this.#stream.send(request);
        if (!this.#method.requestStream) this.#stream.finish();
      }
      if (this.#responses.length === 0 && this.#error === undefined) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
      const response = this.#responses.shift();
      if (response === undefined) throw this.#error;
      return response;
    } finally {
      timer.cancel();
    }
  }

  close(): void {
    this.#stream?.close();
  }

  #open(): Promise<ClientStream<ReqInit>> {
    const onMessage = (response: Res): void => {
      this.#responses.push(response);
      this.#wake?.();
    };
    const onEnd = (error = new RpcError(Code.unavailable, 'the stream has ended')): void => this.#end(error);
    return this.#connection.stream(this.#method, { onMessage, onEnd }, this.#opening.signal);
  }

  #end(error: RpcError): void {
    this.#error ??= error;
    this.#wake?.();
  }
}
