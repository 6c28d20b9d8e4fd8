// A gRPC client on plain node:http2, for scenarios in which the client's CPU time matters little.

import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import type { MethodDescriptor } from '../../proto/wire.js';
import { frame } from './grpc-frames.js';

/** A client with one connection. */
export class WireClient {
  readonly #session: ClientHttp2Session;

  constructor(endpoint: string) {
    this.#session = connect(`http://${endpoint}`, { settings: { initialWindowSize: 1 << 20 } });
    // A connection error is reported through the RPCs that it fails.
    this.#session.on('error', () => undefined);
    this.#session.on('connect', () => this.#session.setLocalWindowSize(1 << 24));
  }

  get closed(): boolean {
    return this.#session.closed || this.#session.destroyed;
  }

  #open(path: string): ClientHttp2Stream {
    return this.#session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
  }

  /** Rejects with the server's message when the status is not OK. */
  unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
  ): Promise<Res> {
    return new Promise((resolve, reject) => {
      const stream = this.#open(method.path);
      const chunks: Buffer[] = [];
      let status: string | undefined;
      let message = '';
      const take = (headers: Record<string, unknown>): void => {
        if (headers['grpc-status'] === undefined) return;
        status = String(headers['grpc-status']);
        message = String(headers['grpc-message'] ?? '');
      };
      stream.on('response', take);
      stream.on('trailers', take);
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('error', reject);
      stream.on('close', () => {
        if (status !== '0') {
          reject(new Error(`${method.path}: status ${status ?? 'none'} ${decodeURIComponent(message)}`));
          return;
        }
        const body = chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
        resolve(method.response.decode(body.subarray(5)));
      });
      stream.end(frame(method.request.encode(request)));
    });
  }

  /** Discards the response as it arrives and resolves to its size in bytes. Rejects if the RPC fails. */
  drain<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
  ): Promise<number> {
    return new Promise((resolve, reject) => {
      const stream = this.#open(method.path);
      let bytes = 0;
      let status: unknown;
      stream.on('response', (headers) => {
        status = headers['grpc-status'];
      });
      stream.on('trailers', (headers) => {
        status = headers['grpc-status'];
      });
      stream.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
      });
      stream.on('error', reject);
      stream.on('close', () => {
        if (status === '0') resolve(bytes);
        else reject(new Error(`${method.path}: status ${status}`));
      });
      stream.end(frame(method.request.encode(request)));
    });
  }

  /** Opens a bidirectional stream. `onMessage` receives each response, and `onEnd` is called when the stream closes. */
  stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    onMessage: (message: Res) => void,
    onEnd: () => void = () => undefined,
  ): { send(message: ReqInit): void } {
    const stream = this.#open(method.path);
    let chunks: Buffer[] = [];
    let bytes = 0;
    /** Bytes that must be buffered before parsing can continue. */
    let awaited = 5;
    stream.on('error', () => undefined);
    stream.on('close', onEnd);
    stream.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes < awaited) return;
      let pending = Buffer.concat(chunks);
      for (awaited = 5; pending.length >= awaited; awaited = 5) {
        awaited += pending.readUInt32BE(1);
        if (pending.length < awaited) break;
        onMessage(method.response.decode(pending.subarray(5, awaited)));
        pending = pending.subarray(awaited);
      }
      chunks = [pending];
      bytes = pending.length;
    });
    return { send: (message) => void stream.write(frame(method.request.encode(message))) };
  }

  close(): void {
    this.#session.destroy();
  }
}
