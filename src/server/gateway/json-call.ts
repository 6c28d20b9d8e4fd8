// One call that came over HTTP: its messages as JSON, its answers as JSON, and how it ends.

import { EMPTY } from '../../../proto/wire.js';
import { Code, errors, toldOf } from '../../errors.js';
import { limits } from '../../limits.js';
import { parseTimeout } from '../../net/listener/request-headers.js';
import {
  type CallContext,
  type CallObserver,
  type ClientStream,
  decodeRequest,
  encodeAnswer,
  type HttpOutput,
  type HttpRequest,
  type HttpResponse,
  LongMessage,
  type RpcMethod,
  type ServerStream,
} from '../../rpc/handlers.js';
import type { MemoryBudget, MemoryHold } from '../../rpc/memory-budget.js';
import type { Runtime, Timer } from '../../runtime/ports.js';
import { readJson } from './json.js';
import { JsonPieces } from './json-pieces.js';
import { encodeJson } from './message-reader.js';
import type { MessageType } from './message-types.js';
import { jsonOf, jsonOfPieces } from './message-writer.js';
import { HEADERS, lastLine, metadataOf, refusal } from './over-http.js';

/** What all calls share. */
export interface GatewayShared {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Of a request as gRPC carries it. */
  readonly receiveBytesMax: number;
  readonly observer: CallObserver | undefined;
  readonly budget: MemoryBudget;
}

/** Parsing takes this for each object, list and element of JSON, and this many times the text. */
const JSON_ITEM_BYTES = 128;
const JSON_COPIES = 3;

/** A method that the gateway has. */
export interface GatewayMethod {
  readonly method: RpcMethod;
  readonly request: MessageType;
  readonly response: MessageType;
}

/** States: silent (nothing is answered yet: an error has its status), speaking, over. */
export class GatewayCall implements CallContext, ServerStream<unknown>, ClientStream<unknown> {
  readonly metadata: ReadonlyMap<string, string>;
  readonly peer: string;
  readonly commonName = undefined;
  readonly memory: MemoryHold;
  raw: Uint8Array = EMPTY;
  readonly #shared: GatewayShared;
  readonly #served: GatewayMethod;
  readonly #request: HttpRequest;
  readonly #respond: (response: HttpResponse) => void;
  readonly #cancels: ((byCaller: boolean) => void)[] = [];
  /** Ended by the caller, or by this side; undefined: by its handler, or not yet. */
  #cutByCaller: boolean | undefined;
  #endsAtMs: number | undefined;
  #expiry: Timer | undefined;
  #isOver = false;
  // The answers of a stream. What is said before the connection takes them waits in #early.
  #hasSpoken = false;
  #early = '';
  #http: HttpOutput | undefined;
  #onDrain: (() => void) | undefined;
  /** The answer to a unary call, while it goes out. */
  #long: LongMessage | undefined;
  // Its requests.
  #onMessage: ((message: unknown) => void) | undefined;
  #onEnd: (() => void) | undefined;
  /** Charged for the message that was read last. */
  #messageBytes = 0;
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
    this.memory = served.method.gate?.open(this) ?? shared.budget.forAddress(this.peer);
  }

  get deadlineMs(): number | undefined {
    return this.#endsAtMs === undefined ? undefined : this.#endsAtMs - this.#shared.runtime.clock.monotonicMs();
  }

  onCancel(fn: (byCaller: boolean) => void): void {
    if (this.#cutByCaller === undefined) this.#cancels.push(fn);
    else fn(this.#cutByCaller);
  }

  #run(): void {
    const { method } = this.#served;
    this.#shared.observer?.started(method);
    this.#request.onClose(() => {
      if (this.#isOver) return;
      this.#finish(Code.canceled);
      this.#tellHandler(true);
    });
    this.#request.onStop((isLast) => {
      if (isLast || method.kind === 'bidi') this.#giveUp(errors.stopped());
    });
    const messages = this.#messages();
    this.memory.retain();
    this.#serve(messages)
      // It may hold a message that has come in part.
      .finally(() => messages.return(undefined))
      .catch((error: unknown) => this.#giveUp(error))
      .finally(() => this.memory.release());
  }

  async #serve(messages: AsyncGenerator<Uint8Array, undefined>): Promise<void> {
    if (!this.memory.take(limits.streamOverheadBytes)) throw this.memory.budget.refusal();
    this.#keepDeadline();
    const first = await messages.next();
    if (this.#isOver) return;
    const { method } = this.#served;
    if (method.kind === 'bidi') {
      method.handler(this, this, this);
      for (let next = first; next.done !== true; next = await messages.next()) {
        await this.#readiness();
        if (this.#isOver) return;
        this.#onMessage?.(decodeRequest(method, next.value));
        this.memory.add(-this.#messageBytes);
      }
      await this.#readiness();
      if (!this.#isOver) this.#onEnd?.();
      return;
    }
    // As in etcd, what follows the first message is nobody's.
    await messages.return(undefined);
    this.raw = first.value ?? EMPTY;
    const request = decodeRequest(method, this.raw);
    if (method.kind === 'serverStream') method.handler(request, this, this);
    else this.#succeed(await method.handler(request, this));
  }

  // ---- requests ----

  /** The messages of the body, encoded. */
  async *#messages(): AsyncGenerator<Uint8Array, undefined> {
    const shared = this.#shared;
    const pieces = new JsonPieces();
    const { memory } = this;
    const max = shared.receiveBytesMax * limits.jsonBytesPerByte;
    let held = 0;
    for await (const chunk of this.#request.body) {
      if (held + chunk.length > limits.largeMessageBytes && held <= limits.largeMessageBytes) {
        // The length of the message is not known yet, only that it is large.
        this.#served.method.gate?.announce(this, limits.largeMessageBytes + 1);
      }
      await memory.grow(chunk.length);
      const texts = pieces.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length));
      for (const text of texts) yield await this.#encoded(text, pieces.takeItems());
      memory.add(pieces.bytes - held - chunk.length);
      held = pieces.bytes;
      if (held > max) {
        throw errors.jsonTooLarge(max);
      }
    }
    const rest = pieces.rest();
    if (rest !== undefined) yield await this.#encoded(rest, pieces.takeItems());
  }

  /** Charges the message and its decoded form. */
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

  /** Resolves when the handler takes the next message. */
  async #readiness(): Promise<void> {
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

  // ---- answers ----

  #encode(response: unknown): Generator<string, void> {
    const { method, response: type } = this.#served;
    if (response instanceof LongMessage) {
      this.#shared.observer?.sent(response.bytes);
      return jsonOfPieces(type, response.pieces);
    }
    const encoded = encodeAnswer(method, response);
    // The response of a write was not charged in advance.
    if (method.kind === 'unary') this.memory.add(Math.max(0, encoded.length - this.memory.bytes));
    this.#shared.observer?.sent(encoded.length);
    return jsonOf(type, encoded);
  }

  /** Of a unary call. A long answer goes in pieces, between which others have their turn. */
  #succeed(response: unknown): void {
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
    this.#say(first + second.value);
    const { timers } = this.#shared.runtime;
    const go = (): void => {
      if (this.#isOver) return;
      this.memory.progressed();
      const piece = pieces.next();
      if (piece.done === true) this.end();
      else if (this.#say(piece.value)) timers.defer(next);
    };
    const next = (): void => this.#guard(go);
    this.onDrain(next);
    timers.defer(next);
  }

  send(response: unknown): boolean {
    if (this.#isOver) return true;
    return this.#say(`{"result":${[...this.#encode(response)].join('')}}\n`);
  }

  /** False: wait for onDrain. */
  #say(text: string): boolean {
    if (this.#http !== undefined) return this.#http.write(text);
    this.#early += text;
    if (!this.#hasSpoken) {
      this.#hasSpoken = true;
      this.#respond({ status: 200, headers: HEADERS, body: (http) => this.#connect(http) });
    }
    return true;
  }

  #connect(http: HttpOutput): void {
    this.#http = http;
    // In a turn of its own: a caller on this machine takes everything at once, and nobody else would have one until the end.
    const goOn = (): void => {
      if (!this.#isOver) this.#guard(() => this.#onDrain?.());
    };
    http.onDrain(() => this.#shared.runtime.timers.defer(goOn));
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
    if (this.#hasSpoken) this.#http?.end();
    else this.#respond({ status: 200, headers: HEADERS, body: '' });
  }

  fail(error: unknown): void {
    if (this.#isOver) return;
    this.#finish(toldOf(error).code);
    if (!this.#hasSpoken) {
      this.#respond(refusal(error));
      return;
    }
    this.#say(lastLine(error));
    this.#http?.end();
  }

  // ---- the end ----

  /** `grpc-timeout`, as of a gRPC call. */
  #keepDeadline(): void {
    const given = this.#request.headers['grpc-timeout'];
    if (given === undefined) return;
    const timeoutMs = parseTimeout(given);
    if (Number.isNaN(timeoutMs)) throw errors.invalidTimeout(given);
    const { clock, timers } = this.#shared.runtime;
    this.#endsAtMs = clock.monotonicMs() + timeoutMs;
    this.#expiry = timers.after(timeoutMs, () => this.#giveUp(errors.contextDeadlineExceeded()));
  }

  /** This side ends the call: its caller and its handler are told. */
  #giveUp(error: unknown): void {
    if (this.#isOver) return;
    this.fail(error);
    this.#tellHandler(false);
  }

  #tellHandler(byCaller: boolean): void {
    this.#cutByCaller = byCaller;
    for (const fn of this.#cancels) this.#guard(() => fn(byCaller));
  }

  /** What runs in an event of its own would end the process with its exception, not the call. */
  #guard(fn: () => void): void {
    try {
      fn();
    } catch (error) {
      this.#giveUp(error);
    }
  }

  #finish(code: Code): void {
    this.#isOver = true;
    this.#long?.release();
    // The response may stay in the transport's buffers for as long as the caller likes.
    const { over } = this.#request;
    if (over !== undefined) {
      this.memory.retain();
      void over.then(() => this.memory.release());
    }
    this.memory.close();
    this.#expiry?.cancel();
    this.#wake?.();
    this.#shared.observer?.finished(this.#served.method, code);
  }
}

function parsed(text: string): ReturnType<typeof readJson> {
  try {
    return readJson(text);
  } catch (error) {
    throw errors.invalidJson((error as Error).message);
  }
}
