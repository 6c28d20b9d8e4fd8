// One gRPC call on an HTTP/2 stream: its context, request and response messages, and final status.

import { unpooled } from '../../../proto/buffers.js';
import { Code, errors, isOverloaded, type RpcError, statusOfError } from '../../errors.js';
import { limits } from '../../limits.js';
import { CallRecord } from '../../rpc/call-record.js';
import {
  type CallContext,
  type ClientStream,
  decodeRequest,
  encodeRpcResponse,
  LongMessage,
  type RpcMethod,
  type ServerStream,
} from '../../rpc/handlers.js';
import { isMemoryRefusal, type MemoryHold } from '../../rpc/memory-budget.js';
import { isPromise } from '../../value-kinds.js';
import { MESSAGE_HEADER_BYTES } from '../http2/messages.js';
import { Stream, type StreamConnection } from './http2-stream.js';
import type { RequestHead } from './request-headers.js';
import { BUFFER_OVERHEAD_BYTES, RequestReader, type RequestSink } from './request-reader.js';
import { PUSHBACK, type ResponseBlocks } from './response-headers.js';

/** A gRPC message's length field has 32 bits. */
const MESSAGE_BYTES_MAX = 0xffffffff;

const NO_BYTES: Uint8Array = Buffer.alloc(0);

type Trailers = (blocks: ResponseBlocks, withHead: boolean) => Buffer;
const OK_TRAILERS: Trailers = (blocks, withHead) => (withHead ? blocks.error(Code.ok, '', true) : blocks.ok());

function pushbackOf(afterMs: number | undefined): readonly (readonly [string, string])[] {
  return afterMs === undefined ? [] : [[PUSHBACK, String(afterMs)]];
}

/**
 * A call is open, then ended (its status is decided, but queued bytes and trailers may still wait for the client's
 * flow-control window), then closed (nothing more is sent, and the connection has dropped it).
 */
export class Call extends Stream implements CallContext, ServerStream<unknown>, ClientStream<unknown>, RequestSink {
  readonly method: RpcMethod;
  readonly memory: MemoryHold;
  readonly record: CallRecord | undefined;
  raw: Uint8Array = NO_BYTES;
  override readonly deadlineAt: number | undefined;

  #cancels: ((byCaller: boolean) => void)[] | undefined;
  #ended = false;
  /** Which side cancelled the call; undefined if it is not cancelled. */
  #cancelled: 'caller' | 'server' | undefined;
  #trailers: Trailers = OK_TRAILERS;
  #onDrain: (() => void) | undefined;
  /** Releases the LongMessage that is being sent, if any. */
  #releaseLong: (() => void) | undefined;
  /** Bytes of memory charged to the call when its handler started. */
  #requestBytes = 0;

  readonly #reader = new RequestReader(this);
  #gotMessage = false;

  // State for receiving a client stream.
  #onMessage: ((message: unknown) => void) | undefined;
  #onEnd: (() => void) | undefined;
  #inbox: Uint8Array[] = [];
  /** Bytes still charged for a delivered message. A handler that has paused since may still hold that message. */
  #deliveredBytes = 0;
  /** Bytes granted for decoding the first message in the inbox, or a promise while the grant is pending. */
  #decoding: number | Promise<void> | undefined;
  #paused = false;
  #endSeen = false;

  constructor(connection: StreamConnection, id: number, head: RequestHead, method: RpcMethod) {
    super(connection, id, head);
    this.method = method;
    const { timeoutMs } = head;
    const receivedMs = connection.now() - connection.backlog.waitedMs;
    this.deadlineAt = timeoutMs === undefined ? undefined : receivedMs + timeoutMs;
    this.record = method.kind === 'unary' ? new CallRecord(method, this, receivedMs) : undefined;
    connection.backlog.began(method);
    this.memory = method.gate?.open(this) ?? connection.memoryBudget.forAddress(connection.peer);
  }

  // ---- CallContext ----

  get metadata(): ReadonlyMap<string, string> {
    return this.head.metadata;
  }

  get peer(): string {
    return this.connection.peer;
  }

  get commonName(): string | undefined {
    return this.connection.commonName;
  }

  get deadlineMs(): number | undefined {
    return this.deadlineAt === undefined ? undefined : this.deadlineAt - this.connection.now();
  }

  onCancel(fn: (byCaller: boolean) => void): void {
    if (this.#cancelled !== undefined) fn(this.#cancelled === 'caller');
    else if (this.#cancels === undefined) this.#cancels = [fn];
    else this.#cancels.push(fn);
  }

  // ---- running the handler ----

  /** Starts a bidirectional stream's handler at once. Other handlers start when their request has arrived. */
  override start(): void {
    const overhead = this.method.kind === 'unary' ? limits.callOverheadBytes : limits.streamOverheadBytes;
    if (!this.memory.take(overhead + this.head.heldBytes)) this.refused(this.memory.budget.refusal());
    else if (this.method.kind === 'bidi') {
      const { handler, drains } = this.method;
      // A pipeline stream batches many requests, so it needs a larger flow-control window.
      if (drains === true) this.enlargeWindow(this.connection.receiveBytesMax);
      this.#guard(() => handler(this, this, this));
    }
  }

  remoteEnd(): void {
    if (this.remoteEnded) return;
    this.remoteEnded = true;
    if (!this.#reader.isWaiting) this.#requestEnded();
  }

  #requestEnded(): void {
    if (this.#ended) return;
    if (this.#reader.isInsideMessage) {
      this.refuse(Code.internal, 'the request ended inside a message');
    } else if (this.method.kind === 'bidi') {
      this.#endSeen = true;
      this.#deliver();
    } else if (!this.#gotMessage) this.refuse(Code.internal, 'the request has no message');
    else {
      try {
        const bytes = this.method.gate?.measure(this, this.raw) ?? 0;
        const granted = bytes === 0 ? undefined : this.memory.grow(bytes);
        if (granted === undefined) this.#run();
        else granted.then(() => this.#run()).catch((error: unknown) => this.refused(error));
      } catch (error) {
        this.refused(error);
      }
    }
  }

  #run(): void {
    const { method } = this;
    if (this.#ended) return;
    this.#requestBytes = this.memory.bytes;
    if (method.kind === 'serverStream') {
      this.#guard(() => method.handler(decodeRequest(this.method, this.raw), this, this));
      return;
    }
    if (method.kind !== 'unary') return;
    try {
      const result = method.handler(decodeRequest(this.method, this.raw), this);
      if (isPromise(result)) {
        this.memory.retain();
        result.then(this.#resolved, this.#rejected);
      } else this.#succeed(result);
    } catch (error) {
      this.fail(error);
    }
  }

  #guard(fn: () => void): void {
    try {
      fn();
    } catch (error) {
      this.fail(error);
    }
  }

  readonly #resolved = (result: unknown): void => {
    this.#succeed(result);
    this.memory.release();
  };

  readonly #rejected = (error: unknown): void => {
    this.fail(error);
    this.memory.release();
  };

  #succeed(result: unknown): void {
    if (result instanceof LongMessage) {
      this.#succeedLong(result);
      return;
    }
    if (this.#ended) return;
    let bytes: Uint8Array;
    try {
      bytes = encodeRpcResponse(this.method, result);
    } catch (error) {
      this.fail(error);
      return;
    }
    this.#end(Code.ok, bytes.length);
    this.connection.observer?.sent(bytes.length);
    if (this.connection.answer(this, bytes)) this.record?.complete(this.record.handledMs);
    // The response does not fit in one frame or in the client's flow-control window.
    else this.#respond(bytes.length, [bytes]);
  }

  /**
   * Queues a response. The queue's memory charge replaces the handler's grant for the response, and is released as the
   * pieces are sent.
   */
  #respond(bytes: number, pieces: readonly Uint8Array[]): void {
    const grantedBytes = this.memory.bytes - this.#requestBytes;
    // The cancel callbacks would keep the handler's references to the pieces alive.
    this.#cancels = undefined;
    this.#enqueueMessageHeader(bytes);
    for (const piece of pieces) this.enqueue(piece);
    this.memory.add(-grantedBytes);
    this.#finish(OK_TRAILERS);
  }

  #succeedLong(message: LongMessage): void {
    if (message.bytes > MESSAGE_BYTES_MAX) {
      message.release();
      this.fail(errors.responseTooLarge(message.bytes, MESSAGE_BYTES_MAX));
      return;
    }
    if (!this.#end(Code.ok, message.bytes)) {
      message.release();
      return;
    }
    this.connection.observer?.sent(message.bytes);
    this.#releaseLong = message.release;
    this.#respond(message.bytes, message.pieces);
  }

  // ---- ServerStream ----

  send(response: unknown): boolean {
    if (this.#ended) return true;
    const bytes = encodeRpcResponse(this.method, response);
    this.connection.observer?.sent(bytes.length);
    if (!this.isSending && this.connection.fits(this, bytes)) {
      this.sendHead();
      this.connection.sendMessage(this, bytes);
    } else {
      this.#enqueueMessageHeader(bytes.length);
      this.enqueue(bytes);
      this.connection.send(this);
    }
    if (!this.isSending && !this.connection.congested) return true;
    this.connection.waiting.add(this);
    return false;
  }

  onDrain(fn: () => void): void {
    this.#onDrain = fn;
  }

  end(): void {
    if (this.#end(Code.ok)) this.#finish(OK_TRAILERS);
  }

  fail(error: unknown): void {
    const { code, message, retryAfterMs } = statusOfError(this.#forStream(error));
    const extra = pushbackOf(retryAfterMs);
    const overloaded = isOverloaded(error) ? error : undefined;
    if (overloaded !== undefined) this.connection.backlog.overloaded();
    if (!this.#end(code)) return;
    this.#finish((blocks, withHead) =>
      withHead && overloaded !== undefined
        ? blocks.overloaded(overloaded)
        : blocks.error(code, message, withHead, extra),
    );
  }

  /**
   * Replaces a memory rejection on a bidirectional stream. A rejection promises that nothing took effect, which is
   * false for a pipeline that has started requests. Also, etcd's clients reopen a watch or keep-alive stream after
   * UNAVAILABLE, but not after RESOURCE_EXHAUSTED.
   */
  #forStream(error: unknown): unknown {
    const { method } = this;
    if (!isMemoryRefusal(error)) return error;
    if (method.kind !== 'bidi') return method.gate?.reported?.(this, error) ?? error;
    return method.drains === true && !this.#gotMessage ? error : errors.streamOutOfMemory();
  }

  /** Ends the call from the transport's side. The handler sees this as a cancellation. */
  refuse(code: Code, message: string, extra: readonly (readonly [string, string])[] = []): void {
    if (!this.#end(code)) return;
    this.dropQueue();
    this.#finish((blocks, withHead) => blocks.error(code, message, withHead, extra));
    this.#runCancels('server');
  }

  /** Unlike a reset, UNAVAILABLE makes clients resume their watches. The call may have ended with its response queued. */
  protected override endUnread(): void {
    const { code, message } = errors.transferStalled();
    this.refuse(code, message);
    if (this.isSending) {
      this.dropQueue();
      this.#finish((blocks, withHead) => blocks.error(code, message, withHead));
    }
    // The trailers may wait for a socket that never drains.
    this.memory.close();
  }

  cancel(): void {
    this.dropQueue();
    this.#releaseLong?.();
    this.isComplete = false;
    if (this.#end(Code.canceled)) this.#runCancels('caller');
    this.record?.complete(this.connection.now());
  }

  #runCancels(by: 'caller' | 'server'): void {
    this.#cancelled = by;
    const cancels = this.#cancels;
    this.#cancels = undefined;
    if (cancels !== undefined) for (const fn of cancels) this.#guard(() => fn(by === 'caller'));
  }

  /** Marks the call as ended. Returns false if it had already ended. */
  #end(code: Code, responseBytes = 0): boolean {
    if (this.#ended) return false;
    this.#ended = true;
    this.#inbox = [];
    this.#reader.stop();
    this.connection.backlog.ended(this.method);
    this.connection.observer?.finished(this.method, code);
    this.record?.handled(code, this.connection.now(), this.raw.length, responseBytes);
    return true;
  }

  // ---- sending ----

  #enqueueMessageHeader(bytes: number): void {
    const header = Buffer.allocUnsafe(MESSAGE_HEADER_BYTES);
    header[0] = 0;
    header.writeUInt32BE(bytes, 1);
    this.enqueue(header);
  }

  #finish(trailers: Trailers): void {
    this.#trailers = trailers;
    this.isComplete = true;
    this.connection.send(this);
  }

  protected headBlock(): Buffer {
    return this.connection.blocks.head();
  }

  protected sendEnd(withHead: boolean): void {
    this.#releaseLong?.();
    this.connection.sendHeaders(this.id, this.#trailers(this.connection.blocks, withHead), true);
    this.record?.complete(this.connection.now());
  }

  override drained(): void {
    if (this.isSending || this.connection.congested) return;
    this.connection.waiting.delete(this);
    if (!this.#ended) this.#guard(() => this.#onDrain?.());
  }

  // ---- receiving ----

  data(payload: Buffer): void {
    this.#reader.read(payload);
  }

  announced(isCompressed: boolean, bytes: number): void {
    const max = this.connection.receiveBytesMax;
    if (isCompressed) throw this.#compressionError();
    if (bytes > max) throw errors.messageTooLarge(bytes, max);
    if (bytes > limits.largeMessageBytes) this.method.gate?.announce(this, bytes);
  }

  #compressionError(): RpcError {
    const { encoding } = this.head;
    return encoding === '' || encoding === 'identity'
      ? errors.compressedWithoutEncoding()
      : errors.unsupportedEncoding(encoding);
  }

  refused(error: unknown): void {
    const { code, message, retryAfterMs } = statusOfError(this.#forStream(error));
    this.refuse(
      code,
      message,
      code === Code.unimplemented ? [['grpc-accept-encoding', 'identity']] : pushbackOf(retryAfterMs),
    );
  }

  resumed(): void {
    if (this.remoteEnded) this.#requestEnded();
    else this.returnWindow(0);
  }

  received(message: Buffer): void {
    this.connection.observer?.received(message.length);
    const { method } = this;
    if (method.kind === 'bidi') {
      if (this.#endSeen) return;
      this.#gotMessage = true;
      this.#inbox.push(message);
      this.#deliver();
    } else if (this.#gotMessage) this.refuse(Code.internal, 'the request has more than one message');
    else {
      this.#gotMessage = true;
      // A call that may be long-lived copies its request, so that it does not retain the whole read buffer.
      const isBrief = method.kind === 'unary' && method.isBulk === true;
      this.raw = isBrief || message.length === message.buffer.byteLength ? message : unpooled(message);
    }
  }

  override stop(): void {
    if (this.method.kind !== 'bidi') return;
    if (this.method.drains === true) this.#drain();
    else this.refuse(Code.unavailable, errors.stopped().message);
  }

  /** Acts as if the client had half-closed the stream. Undelivered and later messages are discarded. */
  #drain(): void {
    this.#inbox = [];
    this.#endSeen = true;
    this.#paused = false;
    this.#deliver();
  }

  onMessage(fn: (message: unknown) => void): void {
    this.#onMessage = fn;
    this.#deliver();
  }

  onEnd(fn: () => void): void {
    this.#onEnd = fn;
    this.#deliver();
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#deliver();
    this.returnWindow(0);
  }

  #deliver(): void {
    while (!this.#paused && !this.#ended) {
      this.memory.add(-this.#deliveredBytes);
      this.#deliveredBytes = 0;
      const onMessage = this.#onMessage;
      const [raw] = this.#inbox;
      if (onMessage === undefined || raw === undefined) break;
      let message: unknown;
      try {
        this.#decoding ??= this.#chargeDecoding(raw);
        if (typeof this.#decoding !== 'number') break;
        message = decodeRequest(this.method, raw);
      } catch (error) {
        this.refused(error);
        return;
      }
      this.#inbox.shift();
      this.#deliveredBytes = raw.length + BUFFER_OVERHEAD_BYTES + this.#decoding;
      this.#decoding = undefined;
      this.#guard(() => onMessage(message));
    }
    if (!this.#endSeen || this.#paused || this.#ended || this.#inbox.length > 0 || this.#onEnd === undefined) return;
    const onEnd = this.#onEnd;
    this.#onEnd = undefined;
    this.#guard(onEnd);
  }

  #chargeDecoding(raw: Uint8Array): number | Promise<void> {
    const bytes = this.method.gate?.measure(this, raw) ?? 0;
    const granted = bytes === 0 ? undefined : this.memory.grow(bytes);
    const resume = (): void => {
      this.#decoding = bytes;
      this.#deliver();
      this.returnWindow(0);
    };
    return granted?.then(resume, (error: unknown) => this.refused(error)) ?? bytes;
  }

  /** Withholds flow-control credit until the handler has consumed the received messages. */
  override returnWindow(bytes: number): void {
    const isWaiting = this.#reader.isWaiting || this.#decoding !== undefined;
    super.returnWindow(bytes, this.#paused || this.#ended || isWaiting);
  }
}
