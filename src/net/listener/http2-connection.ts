// The server's side of one HTTP/2 connection (RFC 9113), as far as gRPC needs it: no push, no
// priorities, no upgrade. Each call's answer costs a few writes into a shared buffer and nothing else,
// which is why this stands in place of node:http2.

import type { Socket } from 'node:net';
import { Code, errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { PassingMap } from '../../passing-map.js';
import type { CallObserver, RpcMethod } from '../../rpc/handlers.js';
import type { MemoryBudget } from '../../rpc/memory-budget.js';
import { type FrameHandler, FrameReader } from '../http2/frame-reader.js';
import {
  ConnectionError,
  Flag,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  FrameType,
  H2Code,
  HEADER_BLOCK_BYTES_MAX,
  Setting,
  settings,
  uint32,
  WINDOW_DEFAULT,
  WINDOW_MAX,
  writeFrameHeader,
} from '../http2/frames.js';
import { HpackError } from '../http2/hpack.js';
import { MESSAGE_HEADER_BYTES } from '../http2/messages.js';
import { Output } from '../http2/output.js';
import { Backlog } from './backlog.js';
import { Call } from './grpc-call.js';
import { HttpStream } from './http-stream.js';
import { EndedEarly, type Stream } from './http2-stream.js';
import type { ServerShared } from './listener-context.js';
import { HeadReader, type RequestHead, unknownMethod } from './request-headers.js';
import { ResponseBlocks } from './response-headers.js';

/** Bytes that a caller may send before it hears from us, over all its streams. */
const CONNECTION_WINDOW = 16 * 1024 * 1024;
/** What a connection sends of long answers before others have their turn. */
const FRAMES_PER_TURN = 16;

export class Connection implements FrameHandler {
  readonly blocks = new ResponseBlocks();
  readonly output: Output;
  readonly backlog: Backlog;
  readonly commonName: string | undefined;
  readonly peer: string;
  /** Initial window of new streams, as the caller announced it. */
  peerWindow = WINDOW_DEFAULT;
  /** Calls whose handler waits for onDrain. */
  readonly waiting = new Set<Stream>();
  isClosed = false;

  readonly #socket: Socket;
  readonly #shared: ServerShared;
  readonly #reader = new FrameReader(this);
  readonly #heads: HeadReader;
  /** Not over yet. */
  readonly #streams = new PassingMap<number, Stream>();
  /** Those with bytes to send and a window of their own, in the order of their turns. */
  readonly #sending = new Set<Stream>();
  readonly #endedEarly = new EndedEarly();
  #sendWindow = WINDOW_DEFAULT;
  #receiveWindow = CONNECTION_WINDOW;
  #unreturned = 0;
  #lastStream = 0;
  #deadlines = 0;
  #choked = false;
  /** The socket has room again for those that wait for it. */
  #wakes = false;
  #goingAway = false;

  /** `commonName`: as CallContext has it. */
  constructor(socket: Socket, shared: ServerShared, onClose: () => void, commonName?: string) {
    this.#socket = socket;
    this.#shared = shared;
    this.commonName = commonName;
    const { remoteAddress = '', remotePort = 0 } = socket;
    this.peer = `${remoteAddress.includes(':') ? `[${remoteAddress}]` : remoteAddress}:${remotePort}`;
    this.#heads = new HeadReader(shared.methods);
    this.output = new Output(socket);
    this.backlog = new Backlog(socket, shared, () => this.output.frame(FrameType.ping, 0, 0, Buffer.alloc(8)));
    socket.on('data', (chunk: Buffer) => this.receive(chunk));
    socket.on('drain', () => this.#drained());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.isClosed = true;
      for (const stream of this.#streams.values()) this.#cancel(stream);
      shared.turns.delete(this);
      onClose();
    });
    const { callsPerConnectionMax: callsMax } = shared;
    const told: (readonly [id: number, value: number])[] = [
      // Small, so that a large request can be kept waiting at its caller.
      [Setting.initialWindowSize, WINDOW_DEFAULT],
      [Setting.maxHeaderListSize, HEADER_BLOCK_BYTES_MAX],
    ];
    if (callsMax !== undefined) told.push([Setting.maxConcurrentStreams, callsMax]);
    this.output.frame(FrameType.settings, 0, 0, settings(told));
    this.sendWindowUpdate(0, CONNECTION_WINDOW - WINDOW_DEFAULT);
  }

  get observer(): CallObserver | undefined {
    return this.#shared.observer;
  }

  get receiveBytesMax(): number {
    return this.#shared.receiveBytesMax;
  }

  get congested(): boolean {
    return this.output.congested;
  }

  now(): number {
    return this.#shared.now();
  }

  get memoryBudget(): MemoryBudget {
    return this.#shared.budget;
  }

  // ---- receiving ----

  receive(chunk: Buffer): void {
    if (this.isClosed) return;
    this.backlog.read(chunk.length);
    try {
      this.#reader.read(chunk);
    } catch (error) {
      if (error instanceof ConnectionError) this.#abort(error.code, error.message);
      else if (error instanceof HpackError) this.#abort(H2Code.compressionError, error.message);
      else throw error;
      return;
    }
    if (this.output.choked) {
      this.#choked = true;
      this.backlog.hold();
    }
  }

  data(id: number, payload: Buffer, framedBytes: number, isLast: boolean): void {
    this.#checkOpened(id);
    this.#receiveWindow -= framedBytes;
    if (this.#receiveWindow < 0) throw new ConnectionError(H2Code.flowControlError, 'connection window');
    this.#unreturned += framedBytes;
    // Bytes are either handed on or counted as held, so the window is given back at once.
    if (this.#unreturned >= CONNECTION_WINDOW / 2) {
      this.sendWindowUpdate(0, this.#unreturned);
      this.#receiveWindow += this.#unreturned;
      this.#unreturned = 0;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (!this.#endedEarly.excuses(id, isLast)) this.#sendReset(id, H2Code.streamClosed);
      return;
    }
    stream.receiveWindow -= framedBytes;
    if (stream.remoteEnded) this.#drop(stream, H2Code.streamClosed);
    else if (stream.receiveWindow < 0) this.#drop(stream, H2Code.flowControlError);
    else if (!stream.count(payload.length, isLast)) this.#drop(stream, H2Code.protocolError);
    else {
      stream.data(payload);
      if (isLast) stream.remoteEnd();
      else stream.returnWindow(framedBytes);
    }
  }

  /** Frames of a stream that has never begun. */
  #checkOpened(id: number): void {
    if (id > this.#lastStream || id % 2 === 0) throw new ConnectionError(H2Code.protocolError, 'an idle stream');
  }

  headers(id: number, block: Buffer, isLast: boolean): void {
    if (id > this.#lastStream) {
      if (id % 2 === 0) throw new ConnectionError(H2Code.protocolError, 'a stream of the server');
      this.#lastStream = id;
      this.#begin(id, block, isLast);
      return;
    }
    // Decoded in any case: the table must follow the caller's.
    const hasTrailers = this.#heads.readTrailers(block);
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (!this.#endedEarly.excuses(id, isLast))
        throw new ConnectionError(H2Code.streamClosed, 'HEADERS on a closed stream');
    } else if (stream.remoteEnded) this.#drop(stream, H2Code.streamClosed);
    else if (!isLast || !hasTrailers || !stream.count(0, true)) {
      this.#drop(stream, H2Code.protocolError);
    } else stream.remoteEnd();
  }

  #begin(id: number, block: Buffer, isLast: boolean): void {
    const head = this.#heads.read(block);
    const callsMax = this.#shared.callsPerConnectionMax ?? limits.callsPerConnectionMax;
    if (this.#goingAway || this.#streams.size >= callsMax) {
      this.#cutOff(id, H2Code.refusedStream, isLast);
    } else if (head === undefined || (isLast && (head.contentLength ?? 0) > 0)) {
      this.#cutOff(id, H2Code.protocolError, isLast);
    } else this.#open(id, head, isLast);
  }

  #open(id: number, head: RequestHead, isLast: boolean): void {
    const { method } = head;
    const { answering, refusal, services } = this.#shared;
    if (!head.isGrpc) {
      this.#start(new HttpStream(this, id, head, answering), isLast);
    } else if (refusal !== undefined || method === undefined || Number.isNaN(head.timeoutMs)) {
      let [code, text]: readonly [Code, string] = [Code.internal, 'malformed grpc-timeout'];
      if (refusal !== undefined) [code, text] = [Code.unauthenticated, refusal];
      else if (method === undefined) [code, text] = unknownMethod(head.path, services);
      this.sendHeaders(id, this.blocks.error(code, text, true), true);
      if (!isLast) this.#cutOff(id, H2Code.noError, false);
    } else if (this.backlog.refuses(method, head.timeoutMs)) this.#refuse(id, method, isLast);
    else {
      const call = new Call(this, id, head, method);
      if (call.deadlineAt !== undefined) this.#deadlines++;
      this.observer?.started(method);
      this.#start(call, isLast);
    }
  }

  /** At the least cost: there are many. */
  #refuse(id: number, method: RpcMethod, isLast: boolean): void {
    this.sendHeaders(id, this.blocks.overloaded(errors.overloaded(this.backlog.retryAfterMs)), true);
    if (!isLast) this.#cutOff(id, H2Code.noError, false);
    this.observer?.started(method);
    this.observer?.finished(method, Code.resourceExhausted);
  }

  #start(stream: Stream, isLast: boolean): void {
    this.#streams.set(stream.id, stream);
    stream.start();
    if (isLast) stream.remoteEnd();
  }

  reset(id: number): void {
    this.#checkOpened(id);
    const stream = this.#streams.get(id);
    this.#endedEarly.delete(id);
    if (stream !== undefined) this.#cancel(stream);
  }

  pinged(): void {
    this.backlog.pinged();
  }

  ping(payload: Buffer): void {
    this.output.frame(FrameType.ping, Flag.ack, 0, payload);
  }

  settings(values: readonly (readonly [id: number, value: number])[]): void {
    for (const [id, value] of values) this.#setting(id, value);
    this.output.frame(FrameType.settings, Flag.ack, 0, Buffer.alloc(0));
  }

  #setting(id: number, value: number): void {
    switch (id) {
      case Setting.headerTableSize:
        this.blocks.tableBytes(value);
        break;
      case Setting.enablePush:
        if (value > 1) throw new ConnectionError(H2Code.protocolError, 'ENABLE_PUSH');
        break;
      case Setting.initialWindowSize: {
        if (value > WINDOW_MAX) throw new ConnectionError(H2Code.flowControlError, 'initial window');
        const change = value - this.peerWindow;
        this.peerWindow = value;
        for (const stream of this.#streams.values()) this.#widen(stream, change);
        break;
      }
      case Setting.maxFrameSize:
        if (value < FRAME_BYTES_MAX || value > 0xffffff) throw new ConnectionError(H2Code.protocolError, 'frame size');
        break;
      default:
        break;
    }
  }

  windowUpdate(id: number, bytes: number): void {
    if (id === 0) {
      if (bytes === 0) throw new ConnectionError(H2Code.protocolError, 'WINDOW_UPDATE');
      this.#sendWindow += bytes;
      if (this.#sendWindow > WINDOW_MAX) throw new ConnectionError(H2Code.flowControlError, 'connection window');
      if (this.#sending.size > 0) this.#shared.turns.add(this);
      return;
    }
    this.#checkOpened(id);
    const stream = this.#streams.get(id);
    if (bytes === 0) {
      if (stream === undefined) this.#sendReset(id, H2Code.protocolError);
      else this.#drop(stream, H2Code.protocolError);
    } else if (stream !== undefined) {
      if (stream.sendWindow + bytes > WINDOW_MAX) this.#drop(stream, H2Code.flowControlError);
      else this.#widen(stream, bytes);
    }
  }

  /** `bytes` may be below zero. */
  #widen(stream: Stream, bytes: number): void {
    stream.sendWindow += bytes;
    if (stream.sendWindow > WINDOW_MAX) throw new ConnectionError(H2Code.flowControlError, 'window');
    if (!stream.isSending || stream.sendWindow <= 0) return;
    this.#sending.add(stream);
    this.#shared.turns.add(this);
  }

  // ---- sending ----

  /** Bytes that may be sent on `stream` now. */
  budget(stream: Stream): number {
    return Math.min(stream.sendWindow, this.#sendWindow);
  }

  /** What is short goes at once, and what is long begins to, unless others wait: then it takes turns with them. */
  send(stream: Stream): void {
    const frames = this.#sending.size === 0 ? FRAMES_PER_TURN : 1;
    for (let i = 0; i < frames && (i === 0 || this.#canSend(stream)); i++) stream.takeTurn();
    if (this.#canSend(stream)) this.#shared.turns.add(this);
    if (stream.isSending && stream.sendWindow > 0) this.#sending.add(stream);
  }

  #canSend(stream: Stream): boolean {
    return stream.isSending && this.budget(stream) > 0;
  }

  takeTurn(): boolean {
    if (this.#wakes) {
      this.#wakes = false;
      for (const stream of [...this.waiting]) stream.drained();
    }
    let frames = FRAMES_PER_TURN;
    // Who is added again while this goes on comes once more, behind the others.
    for (const stream of this.#sending) {
      // A drained socket or a wider window begins the next turn.
      if (this.#sendWindow <= 0 || this.output.isFull) return false;
      if (frames-- === 0) return true;
      this.#sending.delete(stream);
      stream.takeTurn();
      if (this.waiting.has(stream)) stream.drained();
      if (stream.isSending && stream.sendWindow > 0) this.#sending.add(stream);
    }
    return false;
  }

  startData(stream: Stream, bytes: number, isLast: boolean): void {
    stream.sendWindow -= bytes;
    this.#sendWindow -= bytes;
    const out = this.output.reserve(FRAME_HEADER_BYTES);
    const flags = isLast ? Flag.endStream : 0;
    writeFrameHeader(out, this.output.claim(FRAME_HEADER_BYTES), bytes, FrameType.data, flags, stream.id);
  }

  /** The whole response of a unary call in one piece; false if it does not fit. */
  answer(call: Call, message: Uint8Array): boolean {
    const dataBytes = MESSAGE_HEADER_BYTES + message.length;
    if (dataBytes > FRAME_BYTES_MAX || dataBytes > this.budget(call)) return false;
    const head = this.blocks.head();
    const trailers = this.blocks.ok();
    call.sendWindow -= dataBytes;
    this.#sendWindow -= dataBytes;
    const size = 3 * FRAME_HEADER_BYTES + head.length + dataBytes + trailers.length;
    const out = this.output.reserve(size);
    let at = this.output.claim(size);
    at = writeFrameHeader(out, at, head.length, FrameType.headers, Flag.endHeaders, call.id);
    out.set(head, at);
    at = writeFrameHeader(out, at + head.length, dataBytes, FrameType.data, 0, call.id);
    out[at] = 0;
    out.writeUInt32BE(message.length, at + 1);
    out.set(message, at + MESSAGE_HEADER_BYTES);
    at = writeFrameHeader(
      out,
      at + dataBytes,
      trailers.length,
      FrameType.headers,
      Flag.endHeaders | Flag.endStream,
      call.id,
    );
    out.set(trailers, at);
    this.finished(call);
    return true;
  }

  sendHeaders(id: number, block: Buffer, isLast: boolean): void {
    this.output.headers(id, block, isLast);
  }

  sendWindowUpdate(id: number, bytes: number): void {
    this.output.frame(FrameType.windowUpdate, 0, id, uint32(bytes));
  }

  #sendReset(id: number, code: H2Code): void {
    this.output.frame(FrameType.rstStream, 0, id, uint32(code));
  }

  /** Ends a stream whose caller may still be sending what nobody reads: told so, it stops. */
  #cutOff(id: number, code: H2Code, isRemoteEnded: boolean): void {
    this.#sendReset(id, code);
    if (!isRemoteEnded) this.#endedEarly.add(id);
  }

  finished(stream: Stream): void {
    if (!stream.remoteEnded) this.#cutOff(stream.id, H2Code.noError, false);
    this.#forget(stream);
  }

  #drop(stream: Stream, code: H2Code): void {
    this.#cutOff(stream.id, code, stream.remoteEnded);
    this.#cancel(stream);
  }

  #cancel(stream: Stream): void {
    this.#forget(stream);
    stream.cancel();
  }

  /** Its answer can not go on. */
  breakOff(stream: Stream): void {
    this.#drop(stream, H2Code.internalError);
  }

  #forget(stream: Stream): void {
    if (!this.#streams.delete(stream.id)) return;
    stream.memory.close();
    this.#sending.delete(stream);
    this.waiting.delete(stream);
    if (stream.deadlineAt !== undefined) this.#deadlines--;
    if (this.#goingAway && this.#streams.size === 0 && !this.isClosed) this.#hangUp();
  }

  #drained(): void {
    if (this.#choked) {
      this.#choked = false;
      this.#socket.resume();
    }
    // In a turn of its own: a caller on this machine takes everything at once, and nobody else would have one until the end.
    this.#wakes = this.waiting.size > 0;
    if (this.#sending.size > 0 || this.#wakes) this.#shared.turns.add(this);
  }

  // ---- time, and the end ----

  /** Ends the calls whose deadline has passed. */
  expire(): void {
    if (this.#deadlines === 0) return;
    const now = this.now();
    for (const stream of this.#streams.values()) {
      if (stream.deadlineAt !== undefined && stream.deadlineAt <= now)
        stream.refuse(Code.deadlineExceeded, 'context deadline exceeded');
    }
  }

  #abort(code: H2Code, reason: string): void {
    this.#sendGoaway(code, reason);
    this.output.flush();
    this.isClosed = true;
    this.#socket.end();
    this.#socket.destroySoon();
  }

  #sendGoaway(code: H2Code, reason: string): void {
    const payload = Buffer.concat([uint32(this.#lastStream), uint32(code), Buffer.from(reason, 'latin1')]);
    this.output.frame(FrameType.goaway, 0, 0, payload);
  }

  #hangUp(): void {
    this.output.flush();
    this.#socket.end();
  }

  /** Takes no new calls, and hangs up after those in flight. */
  goAway(): void {
    if (this.#goingAway || this.isClosed) return;
    this.#goingAway = true;
    this.#sendGoaway(H2Code.noError, '');
    if (this.#streams.size === 0) this.#hangUp();
    for (const stream of this.#streams.values()) stream.stop();
  }

  /** Ends every call and closes the connection. */
  cut(): void {
    for (const stream of this.#streams.values()) stream.refuse(Code.unavailable, errors.stopped().message);
    if (this.isClosed) return;
    this.output.flush();
    this.#socket.destroySoon();
  }
}
