// Plain HTTP on an HTTP/2 stream, which browsers and curl use over TLS.

import { Code, statusOfError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { HttpResponse } from '../../rpc/handlers.js';
import type { MemoryHold } from '../../rpc/memory-budget.js';
import { Exchange, type HttpHandler, plain } from './exchange.js';
import { Stream, type StreamConnection } from './http2-stream.js';
import type { RequestHead } from './request-headers.js';

/** Converts headers to their HTTP/1.1 names and joins repeated headers into one value (RFC 9113, section 8.2.3). */
function headersOf({ headers }: RequestHead): Readonly<Partial<Record<string, string>>> {
  const all: Partial<Record<string, string>> = {};
  for (const [name, value] of headers) {
    const known = name === ':authority' ? 'host' : name;
    if (known.startsWith(':')) continue;
    const before = all[known];
    all[known] = before === undefined ? value : `${before}${known === 'cookie' ? '; ' : ', '}${value}`;
  }
  return all;
}

/** A request body, readable as it arrives. */
class Body implements AsyncIterable<Uint8Array> {
  readonly #chunks: Buffer[] = [];
  readonly #taken: (bytes: number) => void;
  #wake: () => void = () => {};
  #isComplete = false;
  #isDropped = false;

  /** `taken` is called once for each added chunk, when the chunk is read or discarded. */
  constructor(taken: (bytes: number) => void) {
    this.#taken = taken;
  }

  get isEmpty(): boolean {
    return this.#chunks.length === 0;
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#wake();
  }

  end(): void {
    this.#isComplete = true;
    this.#wake();
  }

  /** Discards buffered chunks, because the response has ended or the stream was cancelled. */
  drop(): void {
    this.#isDropped = true;
    for (const { length } of this.#chunks.splice(0)) this.#taken(length);
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    for (;;) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) {
        this.#taken(chunk.length);
        yield chunk;
      } else if (this.#isComplete) return;
      else if (this.#isDropped) throw new Error('the client disconnected');
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }
}

export class HttpStream extends Stream {
  /** Memory charged for the stream's buffers. The route charges its own work separately. */
  readonly memory: MemoryHold;
  readonly #handleRequest: HttpHandler;
  readonly #exchange = new Exchange(this);
  readonly #body = new Body((bytes) => {
    this.memory.add(-bytes);
    this.returnWindow(0);
  });
  #response: HttpResponse | undefined;
  #onDrain = (): void => {};

  constructor(connection: StreamConnection, id: number, head: RequestHead, httpHandler: HttpHandler) {
    super(connection, id, head);
    this.#handleRequest = httpHandler;
    this.memory = connection.memoryBudget.forAddress(connection.peer);
  }

  override start(): void {
    if (!this.#take(limits.streamOverheadBytes + this.head.heldBytes)) return;
    const { httpMethod: method, path: target } = this.head;
    const { peer } = this.connection;
    const request = { method, target, headers: headersOf(this.head), body: this.#body, peer };
    this.#handleRequest(request, this.#exchange)
      .then((response) => this.#respond(response))
      .catch((error: unknown) => this.fail(error));
  }

  // ---- receiving ----

  data(payload: Buffer): void {
    if (payload.length === 0 || this.#response !== undefined) return;
    if (this.#take(payload.length)) this.#body.add(payload);
  }

  /** Charges `bytes` to the memory budget. If that fails, rejects the request and returns false. */
  #take(bytes: number): boolean {
    if (this.memory.take(bytes)) return true;
    this.refuse(Code.resourceExhausted, this.memory.budget.refusal().message);
    return false;
  }

  remoteEnd(): void {
    this.remoteEnded = true;
    this.#body.end();
  }

  /** Withholds flow-control credit until the route has read the buffered body. */
  override returnWindow(bytes: number): void {
    super.returnWindow(bytes, !this.#body.isEmpty);
  }

  // ---- sending ----

  #respond(response: HttpResponse): void {
    if (this.#exchange.isOver) return;
    this.#response = response;
    const { body } = response;
    const hasBody = this.head.httpMethod !== 'HEAD';
    if (hasBody && typeof body === 'function') {
      this.sendHead();
      body({ write: (text) => this.#write(text), onDrain: (fn) => this.#drain(fn), end: () => this.#end() });
      return;
    }
    if (hasBody && typeof body !== 'function') this.enqueue(typeof body === 'string' ? Buffer.from(body) : body);
    this.#end();
  }

  #write(text: string): boolean {
    if (this.#exchange.isOver) return true;
    this.enqueue(Buffer.from(text));
    this.connection.send(this);
    if (!this.isSending && !this.connection.congested) return true;
    this.connection.waiting.add(this);
    return false;
  }

  #drain(fn: () => void): void {
    this.#onDrain = fn;
  }

  override drained(): void {
    if (this.isSending || this.connection.congested) return;
    this.connection.waiting.delete(this);
    this.#onDrain();
  }

  #end(): void {
    if (this.#exchange.isOver) return;
    this.isComplete = true;
    this.connection.send(this);
  }

  /** Responds with 500, or resets the stream if the response has already started. */
  fail(error: unknown): void {
    if (this.#response === undefined) this.#respond(plain(500, `${statusOfError(error).message}\n`));
    else if (!this.#exchange.isOver) this.connection.abortStream(this);
  }

  protected headBlock(): Buffer {
    const { status, headers, body } = this.#response as HttpResponse;
    const length = typeof body === 'function' ? [] : [['content-length', String(Buffer.byteLength(body))] as const];
    return this.connection.blocks.plain(status, [...Object.entries(headers), ...length]);
  }

  protected sendEnd(withHead: boolean): void {
    if (withHead) this.connection.sendHeaders(this.id, this.headBlock(), true);
    else this.connection.startData(this, 0, true);
    this.#close(true);
  }

  // ---- closing ----

  #close(isAnswered: boolean): void {
    this.#exchange.close(isAnswered);
    this.#body.drop();
  }

  cancel(): void {
    this.isComplete = false;
    this.dropQueue();
    this.#close(false);
  }

  override stop(): void {
    this.#exchange.stop(false);
  }

  /** Tells a streaming response to finish now. If no response has started, responds with 429 or 503. */
  refuse(code: Code, message: string): void {
    this.#exchange.stop(true);
    if (this.#response === undefined) this.#respond(plain(code === Code.resourceExhausted ? 429 : 503, `${message}\n`));
  }
}
