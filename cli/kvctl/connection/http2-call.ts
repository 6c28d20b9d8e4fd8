// One gRPC call on an HTTP/2 session: frames its messages, and turns its end into a status.

import { type ClientHttp2Session, constants, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http2';
import type { ChannelStream, ChannelStreamHandlers } from '../../../src/client/base/environment.js';
import { PUSHBACK_TRAILER, STREAM_REFUSED, statusError } from '../../../src/client/connection/status-error.js';
import { Code, clientErrors, type RpcError } from '../../../src/errors.js';
import { VERSION } from '../../../src/version.js';

/** A message starts with a compression flag and its length. */
const PREFIX_BYTES = 5;

/** gRPC's mapping for a response that has no status, such as the error page of a proxy. */
const CODES_BY_HTTP_STATUS: Readonly<Record<string, Code>> = {
  400: Code.internal,
  401: Code.unauthenticated,
  403: Code.permissionDenied,
  404: Code.unimplemented,
  429: Code.unavailable,
  502: Code.unavailable,
  503: Code.unavailable,
  504: Code.unavailable,
};

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Returns undefined for success. `headers` includes the trailers. */
function errorOf(headers: IncomingHttpHeaders, resetCode: number | undefined): RpcError | undefined {
  const { ':status': http, 'grpc-status': status, 'grpc-message': message, [PUSHBACK_TRAILER]: pushback } = headers;
  if (status === '0') return undefined;
  if (status !== undefined) {
    const code = /^\d+$/.test(String(status)) ? Number(status) : Code.unknown;
    return statusError(code, percentDecoded(String(message ?? '')), { pushback });
  }
  if (http !== undefined && String(http) !== '200')
    return statusError(CODES_BY_HTTP_STATUS[String(http)] ?? Code.unknown, `Received HTTP status code ${http}`);
  const isRefused = resetCode === constants.NGHTTP2_REFUSED_STREAM;
  return statusError(Code.unavailable, isRefused ? STREAM_REFUSED : 'Connection dropped');
}

/** Splits the body of a response into messages. */
class Messages {
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** The chunks are joined only once they hold this much, so a large message is copied once. */
  #neededBytes = PREFIX_BYTES;

  get isPartial(): boolean {
    return this.#bytes > 0;
  }

  *add(chunk: Buffer): Generator<Buffer> {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    while (this.#bytes >= this.#neededBytes) {
      const all = this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks);
      const end = PREFIX_BYTES + all.readUInt32BE(1);
      const isComplete = all.length >= end;
      const rest = isComplete ? all.subarray(end) : all;
      [this.#chunks, this.#bytes, this.#neededBytes] = [[rest], rest.length, isComplete ? PREFIX_BYTES : end];
      if (isComplete) yield all.subarray(PREFIX_BYTES, end);
    }
  }
}

export interface Http2Call extends ChannelStream {
  /** Cancels the call, and ends it with `error`. */
  abort(error: RpcError): void;
}

/** `onEnd` is called exactly once. The session must be open. */
export function startCall(
  session: ClientHttp2Session,
  path: string,
  metadata: OutgoingHttpHeaders,
  { onMessage, onEnd }: ChannelStreamHandlers,
): Http2Call {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    'user-agent': `kvctl/${VERSION}`,
    ...metadata,
  });
  const messages = new Messages();
  const headers: IncomingHttpHeaders = {};
  let hasEnded = false;
  /** Node.js copies the error code of a GOAWAY frame to all open streams, also to those that the server has processed. */
  let hasSessionFailed = false;
  const end = (error: RpcError | undefined): void => {
    if (hasEnded) return;
    hasEnded = true;
    stream.close(constants.NGHTTP2_CANCEL);
    onEnd(error);
  };
  const endWithStatus = (): void => {
    const error = errorOf(headers, hasSessionFailed ? undefined : stream.rstCode);
    end(error ?? (messages.isPartial ? statusError(Code.internal, 'the response is truncated') : undefined));
  };
  stream.on('response', (received) => Object.assign(headers, received));
  stream.on('trailers', (received) => Object.assign(headers, received));
  stream.on('data', (chunk: Buffer) => {
    if (String(headers[':status']) !== '200') return;
    for (const message of messages.add(chunk)) if (!hasEnded) onMessage(message);
  });
  // The server may end the call while the request side is still open, and then 'close' does not follow.
  stream.on('end', () => (stream.closed && headers['grpc-status'] === undefined ? undefined : endWithStatus()));
  stream.on('close', endWithStatus);
  // 'close' follows, and the reset code tells the cause.
  stream.on('error', ({ code }: NodeJS.ErrnoException) => {
    hasSessionFailed = code === 'ERR_HTTP2_SESSION_ERROR';
  });
  return {
    send(message) {
      const prefix = Buffer.alloc(PREFIX_BYTES);
      prefix.writeUInt32BE(message.length, 1);
      if (!hasEnded) stream.write(Buffer.concat([prefix, message]));
    },
    finish: () => void stream.end(),
    pause: () => void stream.pause(),
    resume: () => void stream.resume(),
    cancel: () => process.nextTick(end, clientErrors.canceled()),
    abort: end,
  };
}
