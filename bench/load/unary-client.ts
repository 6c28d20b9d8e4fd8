// A minimal unary gRPC client, used for both products. It writes HTTP/2 frames directly to a socket, to take as little
// CPU as possible from the servers on the same machine. It disables the HPACK dynamic table, so it only has to look at
// headers to report an error.

import { connect, type Socket } from 'node:net';
import type { MethodDescriptor } from '../../proto/wire.js';
import { Flag, FRAME_HEADER_BYTES, FrameType, frame as http2Frame } from '../../src/net/http2/frames.js';
import { frame, HELLO, headerBlock } from './grpc-frames.js';

const NOTHING = Buffer.alloc(0);

interface Call {
  readonly resolve: (body: Buffer) => void;
  readonly reject: (error: Error) => void;
  body: Buffer | undefined;
  headers: Buffer | undefined;
}

/** A client with one connection. */
export class UnaryClient {
  readonly #socket: Socket;
  readonly #authority: string;
  readonly #blocks = new Map<string, Buffer>();
  readonly #calls = new Map<number, Call>();
  #nextStream = 1;
  #rest: Buffer = Buffer.alloc(0);
  #out: Buffer[] = [];
  closed = false;

  constructor(endpoint: string) {
    const [host, port] = endpoint.split(':') as [string, string];
    this.#authority = endpoint;
    this.#socket = connect({ host, port: Number(port), noDelay: true });
    this.#socket.on('data', (chunk) => this.#read(chunk));
    this.#socket.on('error', () => this.close());
    this.#socket.on('close', () => this.close());
    this.#send(HELLO);
  }

  /** Rejects if the RPC ends without a response message. */
  async unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
  ): Promise<Res> {
    if (this.closed) throw new Error('the connection is closed');
    let block = this.#blocks.get(method.path);
    if (block === undefined) {
      block = headerBlock(this.#authority, method.path);
      this.#blocks.set(method.path, block);
    }
    const stream = this.#nextStream;
    this.#nextStream += 2;
    const message = frame(method.request.encode(request));
    this.#send(
      http2Frame(FrameType.headers, Flag.endHeaders, stream, block),
      http2Frame(FrameType.data, Flag.endStream, stream, message),
    );
    const body = await new Promise<Buffer>((resolve, reject) => {
      this.#calls.set(stream, { resolve, reject, body: undefined, headers: undefined });
    });
    return method.response.decode(body.subarray(5));
  }

  /** Batches writes until the next microtask. */
  #send(...parts: Buffer[]): void {
    if (this.#out.length === 0) {
      queueMicrotask(() => {
        const out = Buffer.concat(this.#out);
        this.#out = [];
        if (!this.closed) this.#socket.write(out);
      });
    }
    this.#out.push(...parts);
  }

  #read(chunk: Buffer): void {
    let data = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    while (data.length >= FRAME_HEADER_BYTES) {
      const end = FRAME_HEADER_BYTES + data.readUIntBE(0, 3);
      if (data.length < end) break;
      this.#frame(
        data[3] as number,
        data[4] as number,
        data.readUInt32BE(5) & 0x7fffffff,
        data.subarray(FRAME_HEADER_BYTES, end),
      );
      data = data.subarray(end);
    }
    this.#rest = data;
  }

  #frame(type: number, flags: number, stream: number, payload: Buffer): void {
    if (type === FrameType.settings && (flags & Flag.ack) === 0)
      this.#send(http2Frame(FrameType.settings, Flag.ack, 0, NOTHING));
    else if (type === FrameType.ping && (flags & Flag.ack) === 0)
      this.#send(http2Frame(FrameType.ping, Flag.ack, 0, payload));
    else if (type === FrameType.goaway) this.close();
    const call = this.#calls.get(stream);
    if (call === undefined) return;
    if (type === FrameType.rstStream) return this.#end(stream, call);
    if (type === FrameType.data) call.body = call.body === undefined ? payload : Buffer.concat([call.body, payload]);
    else if (type === FrameType.headers) call.headers = payload;
    if ((type === FrameType.data || type === FrameType.headers) && (flags & Flag.endStream) !== 0)
      this.#end(stream, call);
  }

  #end(stream: number, call: Call): void {
    this.#calls.delete(stream);
    if (call.body !== undefined) call.resolve(call.body);
    // The headers are not decoded, but the error text is readable unless the server Huffman-coded it.
    else
      call.reject(new Error(`a call failed: ${call.headers?.toString('latin1').replace(/[^ -~]+/g, ' ') ?? 'reset'}`));
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.#socket.destroy();
    for (const call of this.#calls.values()) call.reject(new Error('the connection is closed'));
    this.#calls.clear();
  }
}
