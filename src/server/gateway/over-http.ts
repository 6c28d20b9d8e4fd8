// Maps gRPC metadata and errors to HTTP, as etcd does. Errors also have the fields that clients of etcd before 3.6 read.

import { IDEMPOTENCY_KEY } from '../../../proto/metadata.js';
import { Code, statusOfError } from '../../errors.js';
import type { HttpRequest, HttpResponse } from '../../rpc/handlers.js';

export const CORS = {
  'access-control-allow-headers': 'accept, content-type, authorization',
  'access-control-allow-methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'access-control-allow-origin': '*',
};

export const HEADERS = { ...CORS, 'content-type': 'application/json' };

const STATUS: Readonly<Partial<Record<number, readonly [status: number, text: string]>>> = {
  [Code.canceled]: [408, 'Request Timeout'],
  [Code.invalidArgument]: [400, 'Bad Request'],
  [Code.deadlineExceeded]: [504, 'Gateway Timeout'],
  [Code.notFound]: [404, 'Not Found'],
  [Code.alreadyExists]: [409, 'Conflict'],
  [Code.permissionDenied]: [403, 'Forbidden'],
  [Code.resourceExhausted]: [429, 'Too Many Requests'],
  [Code.failedPrecondition]: [400, 'Bad Request'],
  [Code.aborted]: [409, 'Conflict'],
  [Code.outOfRange]: [400, 'Bad Request'],
  [Code.unimplemented]: [501, 'Not Implemented'],
  [Code.unavailable]: [503, 'Service Unavailable'],
  [Code.unauthenticated]: [401, 'Unauthorized'],
};

const statusOf = (code: number): readonly [status: number, text: string] =>
  STATUS[code] ?? [500, 'Internal Server Error'];

/** The complete HTTP response for an error. */
export function refusal(error: unknown): HttpResponse {
  const { code, message, retryAfterMs: afterMs } = statusOfError(error);
  return {
    status: statusOf(code)[0],
    headers: afterMs === undefined ? HEADERS : { ...HEADERS, 'retry-after': String(Math.ceil(afterMs / 1_000)) },
    body: JSON.stringify({ error: message, message, code }),
  };
}

/** The final line that reports an error on a stream whose HTTP status has already been sent. */
export function lastLine(error: unknown): string {
  const { code, message } = statusOfError(error);
  const [status, text] = statusOf(code);
  return `${JSON.stringify({ error: { code, grpc_code: code, http_code: status, message, http_status: text } })}\n`;
}

const METADATA = 'grpc-metadata-';

/**
 * Extracts gRPC metadata from HTTP headers. The auth token, the idempotency key and the trace context have their own
 * headers; all others use the `grpc-metadata-` prefix.
 */
export function metadataOf({ headers }: Pick<HttpRequest, 'headers'>): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  for (const [name, value = ''] of Object.entries(headers)) {
    if (name.startsWith(METADATA)) metadata.set(name.slice(METADATA.length), value);
  }
  const { authorization, [IDEMPOTENCY_KEY]: key, traceparent, tracestate } = headers;
  // A browser cannot set headers on a WebSocket, so it offers the subprotocols `Bearer` and its token.
  const token = authorization ?? /^Bearer, *(\S+)$/.exec(headers['sec-websocket-protocol'] ?? '')?.[1];
  if (token !== undefined) metadata.set('token', token);
  if (key !== undefined) metadata.set(IDEMPOTENCY_KEY, key);
  if (traceparent !== undefined) metadata.set('traceparent', traceparent);
  if (tracestate !== undefined) metadata.set('tracestate', tracestate);
  return metadata;
}
