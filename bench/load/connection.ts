// The gRPC connection of the load generator, used for both products. The generator shares the machine with the servers,
// so it writes HTTP/2 frames directly to the socket, and sends all requests that one read causes in one write.

import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { MethodDescriptor } from '../../proto/wire.js';
import {
  Flag,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  FrameType,
  H2Code,
  HEADER_BLOCK_BYTES_MAX,
  frame as http2Frame,
  PREFACE,
  Setting,
  settings,
  uint32,
  WINDOW_DEFAULT,
  WINDOW_MAX,
  writeFrameHeader,
} from '../../src/net/http2/frames.js';
import { HpackDecoder } from '../../src/net/http2/hpack.js';
import { Call, PREFIX_BYTES, type Receiver } from './call.js';
import { frame } from './grpc-frames.js';
import { HeaderEncoder } from './header-encoder.js';

const BUFFER_BYTES = 256 * 1024;
const STREAM_WINDOW_BYTES = 4 * 1024 * 1024;
const NOTHING = Buffer.alloc(0);

export interface ConnectionOptions {
  /** Sent with every request. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** The CA certificate, in PEM, for an `https://` endpoint. */
  readonly ca?: string | undefined;
}

export interface Stream<ReqInit> {
  send(request: ReqInit): void;
  /** Ends the RPC without calling `onEnd`. */
  cancel(): void;
}

/** A framed message, or its remainder, that waits for flow control or for the limit on concurrent streams. */
interface Waiting {
  readonly call: Call;
  bytes: Buffer;
}

export class Connection {
  readonly #socket: Socket;
  readonly #encoder: HeaderEncoder;
  readonly #decoder = new HpackDecoder(HEADER_BLOCK_BYTES_MAX);
  readonly #calls = new Map<number, Call>();
  readonly #waiting: Waiting[] = [];
  #nextId = 1;
  #callsMax = Number.POSITIVE_INFINITY;
  #streamWindow = WINDOW_DEFAULT;
  #sendWindow = WINDOW_DEFAULT;
  #receivedBytes = 0;
  /** An incomplete frame from the previous read. */
  #rest = NOTHING;
  /** Frames are appended at `#outEnd`. The socket owns the bytes before `#outStart`, so they are never overwritten. */
  #out = Buffer.allocUnsafe(BUFFER_BYTES);
  #outStart = 0;
  #outEnd = 0;
  #isFlushDue = false;
  /** The last header block that was decoded without changing the table, and its error. Most blocks repeat. */
  readonly #seen: [Decoded | undefined, Decoded | undefined] = [undefined, undefined];
  #failure: Error | undefined;

  /** `endpoint` is `host:port`, with `https://` in front for TLS. */
  constructor(endpoint: string, { metadata = {}, ca }: ConnectionOptions = {}) {
    const isTls = endpoint.startsWith('https://');
    const authority = endpoint.replace('https://', '');
    const [host, port] = authority.split(':') as [string, string];
    this.#encoder = new HeaderEncoder(isTls ? 'https' : 'http', authority, metadata);
    const buffer = Buffer.allocUnsafe(BUFFER_BYTES);
    const onread = { buffer, callback: (bytes: number): boolean => this.#read(buffer, bytes) };
    const target = { host, port: Number(port), onread };
    this.#socket = isTls ? connectTls({ ...target, ca, ALPNProtocols: ['h2'] }) : connect(target);
    this.#socket.setNoDelay(true);
    this.#socket.on('error', (error) => this.#fail(error));
    this.#socket.on('close', () => this.#fail(new Error(`${authority} closed the connection`)));
    this.#append(PREFACE);
    this.#append(http2Frame(FrameType.settings, 0, 0, settings([[Setting.initialWindowSize, STREAM_WINDOW_BYTES]])));
    this.#append(http2Frame(FrameType.windowUpdate, 0, 0, uint32(WINDOW_MAX - WINDOW_DEFAULT)));
  }

  /** Bytes sent and received so far. */
  get transferredBytes(): number {
    return this.#socket.bytesRead + this.#socket.bytesWritten;
  }

  /** Starts an RPC with one encoded request. The caller may reuse `request` at once. */
  call(path: string, request: Uint8Array, receiver: Receiver): void {
    this.#send(new Call(path, receiver, true), request);
  }

  /** Rejects with the server's message if the status is not OK. */
  unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
  ): Promise<Res> {
    return new Promise((resolve, reject) => {
      let response: Res | undefined;
      this.call(method.path, method.request.encode(request), {
        onMessage: (message) => {
          // Decoded fields are views of the message, so it must not remain in the read buffer.
          response = method.response.decode(message.length > FRAME_BYTES_MAX ? message : Buffer.from(message));
        },
        onEnd: (error) => {
          if (error === undefined && response !== undefined) resolve(response);
          else reject(error ?? new Error(`${method.path} ended without a response`));
        },
      });
    });
  }

  /** Opens a streaming RPC with its first `send`. The byte fields of a response are valid only during `onResponse`. */
  stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    onResponse: (response: Res) => void,
    onEnd: (error: Error | undefined) => void = () => {},
  ): Stream<ReqInit> {
    const onMessage = (message: Buffer): void => onResponse(method.response.decode(message));
    const call = new Call(method.path, { onMessage, onEnd }, !method.requestStream);
    return {
      send: (request) => this.#send(call, method.request.encode(request)),
      cancel: () => {
        call.isEnded = true;
        if (this.#calls.delete(call.id))
          this.#append(http2Frame(FrameType.rstStream, 0, call.id, uint32(H2Code.cancel)));
      },
    };
  }

  /** Fails the RPCs that are in flight. */
  close(): void {
    this.#fail(new Error('the connection is closed'));
  }

  #fail(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#socket.destroy();
    for (const call of [...this.#calls.values(), ...this.#waiting.splice(0).map((w) => w.call)]) this.#end(call, error);
  }

  #end(call: Call, error: Error | undefined): void {
    if (call.isEnded) return;
    call.isEnded = true;
    this.#calls.delete(call.id);
    call.receiver.onEnd(error);
  }

  // ---- Sending ----

  #send(call: Call, message: Uint8Array): void {
    if (this.#failure !== undefined) return this.#end(call, this.#failure);
    if (call.isEnded) return;
    const bytes = PREFIX_BYTES + message.length;
    if (this.#waiting.length > 0 || !this.#open(call) || bytes > this.#sendable(call)) {
      this.#waiting.push({ call, bytes: frame(message) });
      return this.#sendWaiting();
    }
    const at = this.#dataFrame(call, bytes, call.isSingle);
    this.#out[at] = 0;
    this.#out.writeUInt32BE(message.length, at + 1);
    this.#out.set(message, at + PREFIX_BYTES);
  }

  #sendWaiting(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const { call, bytes } = next;
      if (!call.isEnded) {
        const length = this.#open(call) ? Math.min(bytes.length, this.#sendable(call)) : 0;
        if (length <= 0) return;
        const at = this.#dataFrame(call, length, call.isSingle && length === bytes.length);
        bytes.copy(this.#out, at, 0, length);
        next.bytes = bytes.subarray(length);
      }
      if (call.isEnded || next.bytes.length === 0) this.#waiting.shift();
    }
  }

  #sendable(call: Call): number {
    return Math.min(FRAME_BYTES_MAX, this.#sendWindow, this.#streamWindow - call.sentBytes);
  }

  /** Sends the call's headers unless they were sent. Returns false if the server allows no more streams. */
  #open(call: Call): boolean {
    if (call.id !== 0) return true;
    if (this.#calls.size >= this.#callsMax) return false;
    call.id = this.#nextId;
    this.#nextId += 2;
    this.#calls.set(call.id, call);
    const block = this.#encoder.encode(call.path);
    const at = this.#reserve(FRAME_HEADER_BYTES + block.length);
    this.#out.set(block, writeFrameHeader(this.#out, at, block.length, FrameType.headers, Flag.endHeaders, call.id));
    return true;
  }

  /** Appends a DATA frame and returns the offset at which the caller must write its payload. */
  #dataFrame(call: Call, length: number, isLast: boolean): number {
    this.#sendWindow -= length;
    call.sentBytes += length;
    const at = this.#reserve(FRAME_HEADER_BYTES + length);
    return writeFrameHeader(this.#out, at, length, FrameType.data, isLast ? Flag.endStream : 0, call.id);
  }

  #append(bytes: Buffer): void {
    const at = this.#reserve(bytes.length);
    this.#out.set(bytes, at);
  }

  /** Returns the offset of `bytes` free bytes in `#out`, which it may replace. */
  #reserve(bytes: number): number {
    if (this.#outEnd + bytes > this.#out.length) {
      this.#write();
      this.#out = Buffer.allocUnsafe(BUFFER_BYTES);
      this.#outStart = this.#outEnd = 0;
    }
    if (!this.#isFlushDue) {
      this.#isFlushDue = true;
      // From a microtask, the next tick comes after all other microtasks, which may send more requests.
      process.nextTick(this.#flush);
    }
    this.#outEnd += bytes;
    return this.#outEnd - bytes;
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false;
    this.#write();
  };

  #write(): void {
    if (this.#outEnd > this.#outStart && this.#failure === undefined)
      this.#socket.write(this.#out.subarray(this.#outStart, this.#outEnd));
    this.#outStart = this.#outEnd;
  }

  // ---- Receiving ----

  #read(buffer: Buffer, bytes: number): boolean {
    const data = this.#rest.length === 0 ? buffer : Buffer.concat([this.#rest, buffer.subarray(0, bytes)]);
    const size = this.#rest.length + bytes;
    let at = 0;
    try {
      while (size - at >= FRAME_HEADER_BYTES) {
        const end = at + FRAME_HEADER_BYTES + data.readUIntBE(at, 3);
        if (end > size) break;
        this.#frame(data, at, end);
        at = end;
      }
    } catch (error) {
      this.#fail(error as Error);
    }
    this.#rest = at === size ? NOTHING : Buffer.from(data.subarray(at, size));
    this.#sendWaiting();
    return true;
  }

  #frame(data: Buffer, at: number, end: number): void {
    const flags = data[at + 4] as number;
    const call = this.#calls.get(data.readUInt32BE(at + 5));
    const from = at + FRAME_HEADER_BYTES;
    switch (data[at + 3]) {
      case FrameType.data:
        this.#acknowledge(call, end - from);
        return call?.take(data, from, end);
      case FrameType.headers: {
        const isLast = (flags & Flag.endStream) !== 0;
        const { error } = this.#headers(data, from, end, isLast ? 1 : 0);
        if (isLast && call !== undefined) this.#end(call, error === undefined ? error : failure(call, error));
        return;
      }
      case FrameType.rstStream:
        if (call !== undefined) this.#end(call, failure(call, `reset with code ${data.readUInt32BE(from)}`));
        return;
      case FrameType.windowUpdate:
        if (data.readUInt32BE(at + 5) === 0) this.#sendWindow += data.readUInt32BE(from);
        else if (call !== undefined) call.sentBytes -= data.readUInt32BE(from);
        return;
      case FrameType.settings:
        if ((flags & Flag.ack) === 0) this.#settings(data, from, end);
        return;
      case FrameType.ping:
        if ((flags & Flag.ack) === 0) this.#append(http2Frame(FrameType.ping, Flag.ack, 0, data.subarray(from, end)));
        return;
      case FrameType.goaway:
        throw new Error(`the server sent GOAWAY with code ${data.readUInt32BE(from + 4)}`);
    }
  }

  #settings(data: Buffer, from: number, end: number): void {
    for (let at = from; at < end; at += 6) {
      const [id, value] = [data.readUInt16BE(at), data.readUInt32BE(at + 2)];
      if (id === Setting.maxConcurrentStreams) this.#callsMax = value;
      else if (id === Setting.initialWindowSize) this.#streamWindow = value;
    }
    this.#append(http2Frame(FrameType.settings, Flag.ack, 0, NOTHING));
  }

  /** Reopens the connection's and the stream's receive windows when they are half used. */
  #acknowledge(call: Call | undefined, bytes: number): void {
    this.#receivedBytes += bytes;
    if (this.#receivedBytes > WINDOW_MAX / 2) {
      this.#append(http2Frame(FrameType.windowUpdate, 0, 0, uint32(this.#receivedBytes)));
      this.#receivedBytes = 0;
    }
    if (call === undefined) return;
    call.receivedBytes += bytes;
    if (call.receivedBytes <= STREAM_WINDOW_BYTES / 2) return;
    this.#append(http2Frame(FrameType.windowUpdate, 0, call.id, uint32(call.receivedBytes)));
    call.receivedBytes = 0;
  }

  /** Decodes a header block, unless it repeats the previous one of its kind: 0 for headers, 1 for trailers. */
  #headers(data: Buffer, from: number, end: number, kind: 0 | 1): Decoded {
    const { changes } = this.#decoder;
    const seen = this.#seen[kind];
    if (seen?.changes === changes && equals(seen.block, data, from, end)) return seen;
    const block = Buffer.from(data.subarray(from, end));
    const fields = new Map(this.#decoder.decode(block));
    const status = fields.get('grpc-status');
    const error = status === '0' ? undefined : `status ${status ?? 'missing'}: ${fields.get('grpc-message') ?? ''}`;
    this.#seen[kind] = { block, changes, error };
    return this.#seen[kind];
  }
}

interface Decoded {
  readonly block: Buffer;
  /** The decoder's count of table changes before it decoded the block. */
  readonly changes: number;
  readonly error: string | undefined;
}

const failure = (call: Call, reason: string): Error => new Error(`${call.path}: ${reason}`);

/** For a few bytes, a loop is faster than the native `Buffer.compare`. */
function equals(block: Buffer, data: Buffer, from: number, end: number): boolean {
  if (block.length !== end - from) return false;
  for (let i = 0; i < block.length; i++) if (block[i] !== data[from + i]) return false;
  return true;
}
