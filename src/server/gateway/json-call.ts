// One RPC over the JSON gateway: decodes its requests, encodes its responses, and handles deadlines and cancellation.

import { EMPTY } from '../../../proto/wire.js';
import { Code, errors, statusOfError } from '../../errors.js';
import { limits } from '../../limits.js';
import { parseTimeout } from '../../net/listener/request-headers.js';
import { CallRecord } from '../../rpc/call-record.js';
import {
  type CallContext,
  type CallObserver,
  type ClientStream,
  decodeRequest,
  encodeRpcResponse,
  type HttpOutput,
  type HttpRequest,
  type HttpResponse,
  LongMessage,
  type RpcMethod,
  type ServerStream,
} from '../../rpc/handlers.js';
import type { MemoryBudget, MemoryHold } from '../../rpc/memory-budget.js';
import type { Runtime, Timer } from '../../runtime/ports.js';
import type { CallSlots } from './call-slots.js';
import { readJson } from './json.js';
import { JsonSplitter } from './json-pieces.js';
import { encodeJson } from './message-reader.js';
import type { MessageType } from './message-types.js';
import { jsonOf, jsonOfPieces } from './message-writer.js';
import { HEADERS, lastLine, metadataOf, refusal } from './over-http.js';

/** Dependencies shared by all gateway calls. */
export interface GatewayShared {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Maximum size of a request in its protobuf encoding. */
  readonly receiveBytesMax: number;
  readonly observer: CallObserver | undefined;
  readonly budget: MemoryBudget;
  readonly slots: CallSlots | undefined;
}

/** Estimated memory for parsing: bytes per JSON object, array or element, and the number of copies of the text. */
const JSON_ITEM_BYTES = 128;
const JSON_COPIES = 3;

/** An RPC that the gateway serves, with its message types. */
export interface GatewayMethod {
  readonly method: RpcMethod;
  readonly request: MessageType;
  readonly response: MessageType;
}

/**
 * A call has three states: nothing sent yet (an error can still set the HTTP status), response started, and finished.
 */
export class GatewayCall implements CallContext, ServerStream<unknown>, ClientStream<unknown> {
  readonly metadata: ReadonlyMap<string, string>;
  readonly peer: string;
  readonly commonName = undefined;
  readonly memory: MemoryHold;
  readonly record: CallRecord | undefined;
  raw: Uint8Array = EMPTY;
  readonly #shared: GatewayShared;
  readonly #served: GatewayMethod;
  readonly #request: HttpRequest;
  readonly #respond: (response: HttpResponse) => void;
  readonly #cancels: ((byCaller: boolean) => void)[] = [];
  /** True if the client cancelled the call, false if the server did, undefined if it has not been cancelled. */
  #cancelledByCaller: boolean | undefined;
  #endsAtMs: number | undefined;
  #expiry: Timer | undefined;
  #isOver = false;
  // State of a streamed response. Text written before the HTTP output is available is buffered in #early.
  #hasResponded = false;
  #early = '';
  #http: HttpOutput | undefined;
  #onDrain: (() => void) | undefined;
  /** The large response of a unary call, while it is being sent. */
  #long: LongMessage | undefined;
  // State of the request stream.
  #onMessage: ((message: unknown) => void) | undefined;
  #onEnd: (() => void) | undefined;
  /** Bytes charged to the memory budget for the most recently read message. */
  #messageBytes = 0;
  /** The incomplete message. */
  readonly #pieces = new JsonSplitter();
  /** Set while the server waits for more of a large message. */
  #stallCheck: Timer | undefined;
  #isPaused = false;
  #wake: (() => void) | undefined;

  static answer(shared: GatewayShared, served: GatewayMethod, request: HttpRequest): Promise<HttpResponse> {
    return new Promise((respond) => new GatewayCall(shared, served, request, respond).#run());
  }

  private constructor(
    shared: GatewayShared,
    served: GatewayMethod,
    request: HttpRequest,
    respond: (response: HttpResponse) => void,
  ) {
    this.#shared = shared;
    this.#served = served;
    this.#request = request;
    this.#respond = respond;
    this.metadata = metadataOf(request);
    this.peer = request.peer;
    const { method } = served;
    this.record = method.kind === 'unary' ? new CallRecord(method, this, this.#nowMs) : undefined;
    this.memory = served.method.gate?.open(this) ?? shared.budget.forAddress(this.peer);
  }

  get #nowMs(): number {
    return this.#shared.runtime.clock.monotonicMs();
  }

  get deadlineMs(): number | undefined {
    return this.#endsAtMs === undefined ? undefined : this.#endsAtMs - this.#shared.runtime.clock.monotonicMs();
  }

  onCancel(fn: (byCaller: boolean) => void): void {
    if (this.#cancelledByCaller === undefined) this.#cancels.push(fn);
    else fn(this.#cancelledByCaller);
  }

  #run(): void {
    const { method } = this.#served;
    this.#shared.observer?.started(method);
    this.#request.onClose(() => {
      if (this.#isOver) return;
      this.#finish(Code.canceled);
      this.#cancelHandler(true);
    });
    this.#request.onStop((isLast) => {
      if (isLast || method.kind === 'bidi') this.#abort(errors.stopped());
    });
    const messages = this.#messages();
    this.memory.retain();
    this.#serve(messages)
      // Close the generator, which may hold a partly received message.
      .finally(() => messages.return(undefined))
      .catch((error: unknown) => this.#abort(error))
      .finally(() => this.memory.release());
  }

  async #serve(messages: AsyncGenerator<Uint8Array, undefined>): Promise<void> {
    if (!this.memory.take(limits.streamOverheadBytes)) throw this.memory.budget.refusal();
    this.#enforceDeadline();
    const first = await messages.next();
    // As in etcd, a client that is still sending its request has no slot.
    if (!this.#isOver) await this.#shared.slots?.take(this);
    if (this.#isOver) return;
    const { method } = this.#served;
    if (method.kind === 'bidi') {
      method.handler(this, this, this);
      for (let next = first; next.done !== true; next = await messages.next()) {
        await this.#untilHandlerReady();
        if (this.#isOver) return;
        this.#onMessage?.(decodeRequest(method, next.value));
        this.memory.add(-this.#messageBytes);
      }
      await this.#untilHandlerReady();
      if (!this.#isOver) this.#onEnd?.();
      return;
    }
    // As in etcd, everything after the first message is ignored.
    await messages.return(undefined);
    this.raw = first.value ?? EMPTY;
    const request = decodeRequest(method, this.raw);
    if (method.kind === 'serverStream') method.handler(request, this, this);
    else this.#succeed(await method.handler(request, this));
  }

  // ---- requests ----

  /** Yields the messages of the request body in their protobuf encoding. */
  async *#messages(): AsyncGenerator<Uint8Array, undefined> {
    const shared = this.#shared;
    const pieces = this.#pieces;
    const { memory } = this;
    const max = shared.receiveBytesMax * limits.jsonBytesPerByte;
    let held = 0;
    for await (const chunk of this.#request.body) {
      if (this.#isOver) return;
      this.#stallCheck?.cancel();
      if (held + chunk.length > limits.largeMessageBytes && held <= limits.largeMessageBytes) {
        // The length of the message is not known yet, only that it is large.
        this.#served.method.gate?.announce(this, limits.largeMessageBytes + 1);
      }
      await memory.grow(chunk.length);
      const texts = pieces.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length));
      for (const text of texts) yield await this.#encoded(text, pieces.takeItems());
      memory.add(pieces.bytes - held - chunk.length);
      held = pieces.bytes;
      if (held > max) throw errors.jsonTooLarge(max);
      if (held > limits.smallCallBytes && !this.#isOver)
        this.#stallCheck = shared.budget.transfers.watch({ position: () => held, end: () => this.#endStalled() });
    }
    this.#stallCheck?.cancel();
    const rest = pieces.rest();
    if (rest !== undefined) yield await this.#encoded(rest, pieces.takeItems());
  }

  /** Frees the incomplete message here, because the wait for the body lasts until the client disconnects. */
  #endStalled(): void {
    this.memory.add(-this.#pieces.bytes);
    this.#pieces.discard();
    this.#abort(errors.transferStalled());
  }

  /** Converts a JSON message to protobuf, and charges the memory budget for it and its decoded form. */
  async #encoded(text: string, items: number): Promise<Uint8Array> {
    const { observer, receiveBytesMax } = this.#shared;
    const { memory } = this;
    const parsingBytes = JSON_COPIES * text.length + JSON_ITEM_BYTES * items;
    await memory.grow(parsingBytes);
    const encoded = encodeJson(this.#served.request, parsed(text));
    if (encoded.length > receiveBytesMax) throw errors.messageTooLarge(encoded.length, receiveBytesMax);
    observer?.received(encoded.length);
    this.#messageBytes = encoded.length + (this.#served.method.gate?.measure(this, encoded) ?? 0);
    if (this.#messageBytes > parsingBytes) await memory.grow(this.#messageBytes - parsingBytes);
    else memory.add(this.#messageBytes - parsingBytes);
    return encoded;
  }

  /** Resolves when the handler is ready for the next message, or the call has finished. */
  async #untilHandlerReady(): Promise<void> {
    while (!this.#isOver && (this.#isPaused || this.#onMessage === undefined)) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  onMessage(fn: (message: unknown) => void): void {
    this.#onMessage = fn;
    this.#wake?.();
  }

  onEnd(fn: () => void): void {
    this.#onEnd = fn;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#wake?.();
  }

  // ---- responses ----

  #encode(response: unknown): Generator<string, void> {
    const { method, response: type } = this.#served;
    if (response instanceof LongMessage) {
      this.#shared.observer?.sent(response.bytes);
      this.record?.handled(Code.ok, this.#nowMs, this.raw.length, response.bytes);
      return jsonOfPieces(type, response.hasWholeFields ? response.pieces : [Buffer.concat(response.pieces)]);
    }
    const encoded = encodeRpcResponse(method, response);
    // The response of a write was not charged in advance.
    if (method.kind === 'unary') this.memory.add(Math.max(0, encoded.length - this.memory.bytes));
    this.#shared.observer?.sent(encoded.length);
    this.record?.handled(Code.ok, this.#nowMs, this.raw.length, encoded.length);
    return jsonOf(type, encoded);
  }

  /**
   * Sends the response of a unary call. A large response is sent in chunks, yielding to the event loop between them.
   */
  #succeed(response: unknown): void {
    this.#shared.slots?.release(this);
    if (response instanceof LongMessage) this.#long = response;
    if (this.#isOver) {
      this.#long?.release();
      return;
    }
    const pieces = this.#encode(response);
    const first = pieces.next().value ?? '';
    const second = pieces.next();
    if (second.done === true) {
      this.#finish(Code.ok);
      this.#respond({ status: 200, headers: HEADERS, body: first });
      return;
    }
    this.#write(first + second.value);
    const { timers } = this.#shared.runtime;
    const sendNextChunk = (): void => {
      if (this.#isOver) return;
      this.memory.progressed();
      const piece = pieces.next();
      if (piece.done === true) this.end();
      else if (this.#write(piece.value)) timers.defer(next);
    };
    const next = (): void => this.#guard(sendNextChunk);
    this.onDrain(next);
    timers.defer(next);
  }

  send(response: unknown): boolean {
    if (this.#isOver) return true;
    return this.#write(`{"result":${[...this.#encode(response)].join('')}}\n`);
  }

  /** Returns false on backpressure: wait for onDrain before writing more. */
  #write(text: string): boolean {
    if (this.#http !== undefined) return this.#http.write(text);
    this.#early += text;
    if (!this.#hasResponded) {
      this.#hasResponded = true;
      this.#respond({ status: 200, headers: HEADERS, body: (http) => this.#connect(http) });
    }
    return true;
  }

  #connect(http: HttpOutput): void {
    this.#http = http;
    // Resume in a later event-loop tick. A local client drains at once, and would otherwise starve all others until its
    // response ends.
    const notifyDrained = (): void => {
      if (!this.#isOver) this.#guard(() => this.#onDrain?.());
    };
    http.onDrain(() => this.#shared.runtime.timers.defer(notifyDrained));
    http.write(this.#early);
    this.#early = '';
    if (this.#isOver) http.end();
  }

  onDrain(fn: () => void): void {
    this.#onDrain = fn;
  }

  end(): void {
    if (this.#isOver) return;
    this.#finish(Code.ok);
    if (this.#hasResponded) this.#http?.end();
    else this.#respond({ status: 200, headers: HEADERS, body: '' });
  }

  fail(error: unknown): void {
    if (this.#isOver) return;
    this.#finish(statusOfError(error).code);
    if (!this.#hasResponded) {
      this.#respond(refusal(error));
      return;
    }
    this.#write(lastLine(error));
    this.#http?.end();
  }

  // ---- deadline and termination ----

  /** Enforces the `grpc-timeout` header, as for a gRPC call. */
  #enforceDeadline(): void {
    const given = this.#request.headers['grpc-timeout'];
    if (given === undefined) return;
    const timeoutMs = parseTimeout(given);
    if (Number.isNaN(timeoutMs)) throw errors.invalidTimeout(given);
    const { clock, timers } = this.#shared.runtime;
    this.#endsAtMs = clock.monotonicMs() + timeoutMs;
    this.#expiry = timers.after(timeoutMs, () => this.#abort(errors.contextDeadlineExceeded()));
  }

  /** Ends the call from the server side: sends the error to the client and cancels the handler. */
  #abort(error: unknown): void {
    if (this.#isOver) return;
    this.fail(error);
    this.#cancelHandler(false);
  }

  #cancelHandler(byCaller: boolean): void {
    this.#cancelledByCaller = byCaller;
    for (const fn of this.#cancels) this.#guard(() => fn(byCaller));
  }

  /** Runs an event callback so that an exception fails this call instead of crashing the process. */
  #guard(fn: () => void): void {
    try {
      fn();
    } catch (error) {
      this.#abort(error);
    }
  }

  #finish(code: Code): void {
    this.#isOver = true;
    this.#shared.slots?.release(this);
    this.#stallCheck?.cancel();
    this.#long?.release();
    // The response stays in the transport's buffers until the client reads it, so its memory stays charged until then.
    const { over } = this.#request;
    if (over !== undefined) {
      this.memory.retain();
      void over.then(() => this.memory.release());
    }
    this.memory.close();
    this.#expiry?.cancel();
    this.#wake?.();
    this.#shared.observer?.finished(this.#served.method, code);
    const { record } = this;
    if (record === undefined) return;
    if (Number.isNaN(record.handledMs)) record.handled(code, this.#nowMs, this.raw.length, 0);
    record.complete(this.#nowMs);
  }
}

function parsed(text: string): ReturnType<typeof readJson> {
  try {
    return readJson(text);
  } catch (error) {
    throw errors.invalidJson((error as Error).message);
  }
}
