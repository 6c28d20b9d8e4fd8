// Sends one request many times at once. grpc-js would copy it for each call; node:http2 sends all from one buffer.

import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import { KVService } from '../../proto/gen/rpc.js';

export interface Outcome {
  /** A gRPC status; -1: the stream ended without one. */
  readonly code: number;
  readonly message: string;
  /** How long the flood had made no progress when this outcome arrived. */
  readonly afterSilenceMs: number;
}

export interface FloodOptions {
  readonly path: string;
  readonly request: Uint8Array;
  readonly token: string | undefined;
  readonly count: number;
  /** The call stays open, and its first response is its outcome. */
  readonly isStream: boolean;
  /** Whether the client reads its responses. If false, they pile up at the server. */
  readonly reads: boolean;
}

/**
 * Transferred bytes that count as progress. It exceeds the total size of all calls' status trailers, so rejections
 * alone do not count.
 */
const PROGRESS_BYTES = 1024 * 1024;

export class Flood {
  readonly outcomes: Outcome[] = [];
  #lastMs = performance.now();
  #transferredBytes = 0;
  readonly #session: ClientHttp2Session;
  #isClosed = false;

  constructor(endpoint: string, { path, request, token, count, isStream, reads }: FloodOptions) {
    // In megabytes. Node counts the shared buffer once per stream.
    this.#session = connect(`http://${endpoint}`, { maxSessionMemory: 100_000, peerMaxConcurrentStreams: count });
    this.#session.on('error', () => {});
    const body = Buffer.concat([Buffer.alloc(5), request]);
    body.writeUInt32BE(request.length, 1);
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', ...(token && { token }) };
    for (let i = 0; i < count; i++) {
      const stream = this.#session.request(headers);
      let hasOutcome = false;
      const settle = (code: number, message: string): void => {
        if (hasOutcome || this.#isClosed) return;
        hasOutcome = true;
        this.outcomes.push({ code, message, afterSilenceMs: this.silenceMs() });
        this.#lastMs = performance.now();
      };
      const onStatus = ({ 'grpc-status': code, 'grpc-message': message = '' }: IncomingHttpHeaders): void => {
        if (code !== undefined) settle(Number(code), decodeURIComponent(String(message)));
      };
      stream.on('response', onStatus).on('trailers', onStatus);
      stream.on('error', () => {}).on('close', () => settle(-1, `closed with ${stream.rstCode}`));
      // Concurrent RangeStream calls take turns page by page, so all of them end late. A first chunk shows progress.
      const isServedByMessage = isStream || path === KVService.rangeStream.path;
      if (reads) stream.on('data', () => isServedByMessage && settle(0, ''));
      if (isStream) stream.write(body);
      else stream.end(body);
    }
  }

  /** The time since the last outcome, or since requests or responses were last seen moving. */
  silenceMs(): number {
    const { bytesRead = 0, bytesWritten = 0 } = this.#session.destroyed ? {} : this.#session.socket;
    if (bytesRead + bytesWritten >= this.#transferredBytes + PROGRESS_BYTES) {
      this.#transferredBytes = bytesRead + bytesWritten;
      this.#lastMs = performance.now();
    }
    return performance.now() - this.#lastMs;
  }

  close(): void {
    this.#isClosed = true;
    this.#session.destroy();
  }
}
