// Transport-independent types for RPC handlers. The listener (src/net/listener) and the simulator each connect the
// handlers to their own transport.

import type { Codec } from '../../proto/wire.js';
import type { Keepalive, TlsConfig } from '../config.js';
import { errors } from '../errors.js';
import type { Logger } from '../runtime/ports.js';
import { isBytes } from '../value-kinds.js';
import type { CallRecord } from './call-record.js';
import type { MemoryBudget, MemoryHold } from './memory-budget.js';

export interface CallContext {
  /** Request metadata; keys in lower case. */
  readonly metadata: ReadonlyMap<string, string>;
  /** The encoded request, for unary and server-streaming calls. It may be retained but must not be modified. */
  readonly raw: Uint8Array;
  /** `host:port` of the client, for logs. */
  readonly peer: string;
  /**
   * Common name of the client's verified certificate. Undefined without a certificate and, as in etcd, for JSON gateway
   * requests.
   */
  readonly commonName: string | undefined;
  /** The authenticated user, when authentication is enabled. */
  readonly user?: string | undefined;
  /** The call's charge against the member's memory budget; undefined if the transport has no budget. */
  readonly memory?: MemoryHold | undefined;
  /** The record of a unary call; undefined if the transport keeps none. */
  readonly record?: CallRecord | undefined;
  /** Milliseconds left until the client's deadline; undefined if there is none. */
  readonly deadlineMs: number | undefined;
  /**
   * `fn` runs if the call ends before its handler ends it: on cancellation, deadline, connection loss or a malformed
   * message. `byCaller` is true if the client cancelled or disconnected, and false if the server aborted the call.
   * If that has happened already, `fn` runs at once.
   */
  onCancel(fn: (byCaller: boolean) => void): void;
}

export interface ServerStream<Res> {
  /** Sends a message, which may already be encoded. If it returns false, wait for `onDrain` before sending more. */
  send(response: Res | Uint8Array): boolean;
  onDrain(fn: () => void): void;
  end(): void;
  /** Ends the call with this error (RpcError keeps its code, anything else becomes Unknown). */
  fail(error: unknown): void;
}

export interface ClientStream<Req> {
  onMessage(fn: (request: Req) => void): void;
  /** `fn` runs when the client half-closes the stream, but not after a cancellation. */
  onEnd(fn: () => void): void;
  /**
   * Stops delivering messages until `resume`, which applies backpressure to the client. A few messages that were
   * already read may still be delivered.
   */
  pause(): void;
  resume(): void;
}

/** A large encoded message, held in pieces so that it need not be copied into one buffer. */
export class LongMessage {
  /** Concatenated, the pieces form the message. */
  readonly pieces: readonly Uint8Array[];
  /** Whether each piece holds whole protobuf fields, in field-number order. */
  readonly hasWholeFields: boolean;
  readonly bytes: number;
  /** The recipient must call this once the message is sent or discarded. It is idempotent. */
  readonly release: () => void;

  constructor(pieces: readonly Uint8Array[], bytes: number, release: () => void, hasWholeFields = true) {
    this.pieces = pieces;
    this.hasWholeFields = hasWholeFields;
    this.bytes = bytes;
    this.release = release;
  }
}

/** A response, either as an object or already encoded. */
export type Answer<Res> = Res | Uint8Array | LongMessage;
/** A handler may return its response synchronously, which avoids the cost of a promise. */
export type UnaryResult<Res> = Answer<Res> | Promise<Answer<Res>>;
export type UnaryHandler<Req, Res> = (request: Req, context: CallContext) => UnaryResult<Res>;
export type ServerStreamHandler<Req, Res> = (request: Req, out: ServerStream<Res>, context: CallContext) => void;
export type BidiHandler<Req, Res> = (input: ClientStream<Req>, out: ServerStream<Res>, context: CallContext) => void;

// biome-ignore lint/suspicious/noExplicitAny: a table holds methods of every type.
type Any = any;

/** What is known about a call before its request message arrives. */
export type CallOrigin = Pick<CallContext, 'peer' | 'commonName' | 'metadata'>;

/** Admission checks that a transport runs before it spends memory on a call. */
export interface RequestGate {
  /** @internal Converts a refusal for lack of memory to the error that this caller receives. */
  reported?(origin: CallOrigin, refusal: unknown): unknown;
  /**
   * Starts tracking the call's memory, initially 0 bytes. It is charged to the client's user, or to its address if
   * there is no user. The transport must close the result.
   */
  open(origin: CallOrigin): MemoryHold;
  /**
   * Called before a message of `bytes` is received. Throws RpcError if the message would be rejected whatever it
   * contains.
   */
  announce(origin: CallOrigin, bytes: number): void;
  /**
   * Called before a message is decoded; returns the extra bytes that decoding needs. Throws like `announce`, and also
   * if the request has too many operations.
   */
  measure(origin: CallOrigin, raw: Uint8Array): number;
}

/**
 * One RPC in a listener's method table. Without a gate, calls are charged to the client's address and are not rejected
 * early.
 */
export type RpcMethod = {
  readonly gate?: RequestGate;
  /** Receives the record of each unary call that has ended. */
  readonly completed?: (call: CallRecord) => void;
} & MethodOfKind;

type MethodOfKind =
  | {
      readonly kind: 'unary';
      readonly path: string;
      readonly request: Codec<Any, Any>;
      readonly response: Codec<Any, Any>;
      readonly handler: UnaryHandler<Any, Any>;
      /** True for methods that read or write keys. Under overload they are rejected so that other calls can proceed. */
      readonly isBulk?: boolean;
    }
  | {
      readonly kind: 'serverStream';
      readonly path: string;
      readonly request: Codec<Any, Any>;
      readonly response: Codec<Any, Any>;
      readonly handler: ServerStreamHandler<Any, Any>;
    }
  | {
      readonly kind: 'bidi';
      readonly path: string;
      readonly request: Codec<Any, Any>;
      readonly response: Codec<Any, Any>;
      readonly handler: BidiHandler<Any, Any>;
      /**
       * If true, at shutdown the handler sees a half-close, gets no more messages and may finish the work it has
       * started. By default the stream is aborted, because it would never end by itself.
       */
      readonly drains?: boolean;
    };

/** Encodes a handler's response into a single buffer. */
export function encodeRpcResponse({ response }: RpcMethod, answer: unknown): Uint8Array {
  if (isBytes(answer)) return answer;
  if (!(answer instanceof LongMessage)) return response.encode(answer);
  answer.release();
  return Buffer.concat(answer.pieces, answer.bytes);
}

/** Decodes a request message. Throws RpcError with grpc-go's error text. */
export function decodeRequest({ request }: RpcMethod, raw: Uint8Array): unknown {
  try {
    return request.decode(raw);
  } catch (error) {
    throw errors.malformedRequest((error as Error).message);
  }
}

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  /** Names in lower case. */
  readonly headers: Readonly<Partial<Record<string, string>>>;
  /**
   * The body, as it arrives. Leaving it unread applies backpressure to the client. Any part still unread when the
   * response ends is discarded.
   */
  readonly body: AsyncIterable<Uint8Array>;
  /** `host:port` of the client. */
  readonly peer: string;
  /** True for HTTP/1.1 without TLS, the only protocol that DNS rebinding can reach. */
  readonly isPlaintextHttp1?: boolean;
  /** `fn` runs if the client disconnects before the response has ended. */
  onClose(fn: () => void): void;
  /**
   * `fn` runs if the server shuts down before the response has ended. It runs at once, so that open-ended responses can
   * finish, and again with `isLast` shortly before the connection is closed.
   */
  onStop(fn: (isLast: boolean) => void): void;
  /** Resolves when the last byte of the response is sent or the client disconnects. */
  readonly over?: Promise<void>;
}

/** A streaming response body. */
export interface HttpOutput {
  /** If it returns false, wait for `onDrain` before writing more. */
  write(text: string): boolean;
  onDrain(fn: () => void): void;
  end(): void;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array | ((out: HttpOutput) => void);
}

/** Plain HTTP/1.1 routes by exact path; a path that is not listed gives 404. */
export type HttpRoutes = ReadonlyMap<string, (request: HttpRequest) => Promise<HttpResponse>>;

/** Live counts of client connections. */
export interface ConnectionCounts {
  readonly open: number;
  /** Connections beyond this limit are rejected. */
  readonly max: number;
  readonly refused: number;
  /** Connections rejected because of their client certificates. */
  readonly untrusted: number;
}

/** Observes every call, for metrics. */
export interface CallObserver {
  started(method: RpcMethod): void;
  /** The call has ended; `code` is the gRPC status sent to the client. */
  finished(method: RpcMethod, code: number): void;
  /** A unary call or a range stream took `durationMs`, including the sending of its response. */
  timed?(method: RpcMethod, durationMs: number, responseBytes: number, code?: number, isReadOnlyTxn?: boolean): void;
  /** A client has made a unary call or opened a stream. `version` is the release of etcd that it names. */
  requested?(type: 'unary' | 'stream', version: string | undefined): void;
  /** Counts message bytes, excluding framing. */
  received(bytes: number): void;
  sent(bytes: number): void;
  /** Called once, by a listener that limits its connections. */
  connections?(counts: ConnectionCounts): void;
  /** Called once with a live map from each limit's name to the number of requests it has rejected. */
  limits?(refused: ReadonlyMap<string, number>): void;
  /** Called once with a live view of the memory budget. */
  memory?(budget: Pick<MemoryBudget, 'bytes' | 'bytesMax' | 'refused' | 'delayed'>): void;
}

/** @internal */
export interface RpcListenerOptions {
  /**
   * Each address is `host:port`, `https://host:port` for TLS, `unix://path` or `unixs://path`. Port 0 picks a free
   * port.
   */
  readonly listen: readonly string[];
  readonly tls?: TlsConfig | undefined;
  /** Logs clients that are rejected because of their certificates. */
  readonly logger?: Logger;
  readonly methods: readonly RpcMethod[];
  readonly http: HttpRoutes;
  /** The transport rejects larger gRPC request messages with RESOURCE_EXHAUSTED. */
  readonly receiveBytesMax: number;
  /**
   * Maximum concurrent calls per connection. It is advertised to clients, which queue further calls. The default,
   * `limits.callsPerConnectionMax`, is enforced but not advertised.
   */
  readonly callsPerConnectionMax?: number | undefined;
  /** Pings on silent HTTP/2 connections. Default: none. */
  readonly keepalive?: Keepalive | undefined;
  /** Those of `listen` that serve metrics and probes. They accept a few connections beyond the connection limit. */
  readonly probeAddresses?: readonly string[];
  readonly observer?: CallObserver;
  /** The memory budget that all listeners of a member share. By default the listener creates its own. */
  readonly budget?: MemoryBudget;
  /**
   * Until this resolves, gRPC clients see no usable connection, but plain HTTP is served. By default gRPC is served at
   * once.
   */
  readonly grpcAfter?: Promise<void> | undefined;
}

/** @internal */
export interface RpcListener {
  /** The bound addresses, in the order of the `listen` option. */
  readonly addresses: readonly string[];
  /** Maximum number of client connections; undefined if unlimited. */
  readonly connectionsMax?: number;
  /**
   * Stops accepting connections, gives calls in flight `graceMs` to finish, then aborts them. If called again, the
   * latest grace period applies.
   */
  close(graceMs: number): Promise<void>;
}
