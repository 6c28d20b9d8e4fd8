// RPC handlers without a server library: the front (server/http2), the simulation, any later one joins
// them to a wire.

import type { Codec } from '../../proto/wire.js';
import type { TlsConfig } from '../config.js';
import { errors } from '../errors.js';
import type { Logger } from '../runtime/ports.js';
import type { MemoryBudget, MemoryHold } from './memory-budget.js';

export interface CallContext {
  /** Request metadata; keys in lower case. */
  readonly metadata: ReadonlyMap<string, string>;
  /** The request as it came, for unary and server-streaming calls. May be kept, not changed. */
  readonly raw: Uint8Array;
  /** `host:port` of the caller, for logs. */
  readonly peer: string;
  /** Of the caller's certificate, which the server has verified; undefined without one, and for JSON, as with etcd. */
  readonly commonName: string | undefined;
  /** Who calls, while users count. */
  readonly user?: string | undefined;
  /** What the call holds of the member's memory budget; undefined on a transport that has none. */
  readonly memory?: MemoryHold | undefined;
  /** Milliseconds left until the caller's deadline; undefined without one. */
  readonly deadlineMs: number | undefined;
  /**
   * Runs when the call ends before its handler ended it: cancelled, deadline passed, connection lost, malformed message.
   * `byCaller`: it cancelled the call, or its end of the connection is gone; else this side gave the call up.
   */
  onCancel(fn: (byCaller: boolean) => void): void;
}

export interface ServerStream<Res> {
  /** Takes a message or its encoding. False: wait for onDrain before sending more. */
  send(response: Res | Uint8Array): boolean;
  onDrain(fn: () => void): void;
  end(): void;
  /** Ends the call with this error (RpcError keeps its code, anything else becomes Unknown). */
  fail(error: unknown): void;
}

export interface ClientStream<Req> {
  onMessage(fn: (request: Req) => void): void;
  /** The caller half-closed; not called after a cancel. */
  onEnd(fn: () => void): void;
  /** No message after this (but for a few already taken from the wire) until resume: the caller is slowed down. */
  pause(): void;
  resume(): void;
}

/** A long message, encoded, of which nobody has to make one piece. */
export class LongMessage {
  /** Joined they are the message. Each holds whole fields of it, and they stand in the order of their numbers. */
  readonly pieces: readonly Uint8Array[];
  readonly bytes: number;
  /** Whoever got it calls this when it has gone out, or will not. Once more does no harm. */
  readonly release: () => void;

  constructor(pieces: readonly Uint8Array[], bytes: number, release: () => void) {
    this.pieces = pieces;
    this.bytes = bytes;
    this.release = release;
  }
}

/** An answer, or its encoding. */
export type Answer<Res> = Res | Uint8Array | LongMessage;
/** What is at hand is returned as it is: it costs no promise. */
export type UnaryResult<Res> = Answer<Res> | Promise<Answer<Res>>;
export type UnaryHandler<Req, Res> = (request: Req, context: CallContext) => UnaryResult<Res>;
export type ServerStreamHandler<Req, Res> = (request: Req, out: ServerStream<Res>, context: CallContext) => void;
export type BidiHandler<Req, Res> = (input: ClientStream<Req>, out: ServerStream<Res>, context: CallContext) => void;

// biome-ignore lint/suspicious/noExplicitAny: a table holds methods of every type.
type Any = any;

/** What is known of a call before its request. */
export type CallOrigin = Pick<CallContext, 'peer' | 'commonName' | 'metadata'>;

/** What a transport asks before it spends memory on a call. */
export interface RequestGate {
  /** An empty hold on the account of the caller's user, or else of its address. The transport closes it. */
  open(origin: CallOrigin): MemoryHold;
  /** Before a message of `bytes` is received. Throws RpcError if it would be refused whatever it contains. */
  announce(origin: CallOrigin, bytes: number): void;
  /** Before a message is decoded: the bytes that decoding will add. Throws as `announce`, and for too many operations. */
  measure(origin: CallOrigin, raw: Uint8Array): number;
}

/** One RPC of the table that a front serves. Without a gate, a call is charged to its address and nothing is refused early. */
export type RpcMethod = { readonly gate?: RequestGate } & MethodOfKind;

type MethodOfKind =
  | {
      readonly kind: 'unary';
      readonly path: string;
      readonly request: Codec<Any, Any>;
      readonly response: Codec<Any, Any>;
      readonly handler: UnaryHandler<Any, Any>;
      /** Reads or writes keys, and leaves others their turn where there is too much to do. */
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
       * When the server stops, its handler is told that the caller has half-closed, and may finish what it has begun; it gets
       * no message after that. Default: the stream is cut, for it has no end of its own.
       */
      readonly drains?: boolean;
    };

/** An answer of a handler, in one piece. */
export function encodeAnswer({ response }: RpcMethod, answer: unknown): Uint8Array {
  if (answer instanceof Uint8Array) return answer;
  if (!(answer instanceof LongMessage)) return response.encode(answer);
  answer.release();
  return Buffer.concat(answer.pieces, answer.bytes);
}

/** A message of a caller. Throws RpcError with the text of Go's servers. */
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
  /** As it comes. A caller whose body is not read is slowed down; what is left when the answer has ended is thrown away. */
  readonly body: AsyncIterable<Uint8Array>;
  /** `host:port` of the caller. */
  readonly peer: string;
  /** True for HTTP/1.1 without TLS, the only protocol that DNS rebinding can reach. */
  readonly isPlaintextHttp1?: boolean;
  /** Runs when the caller goes before the answer has ended. */
  onClose(fn: () => void): void;
  /**
   * Runs when the server stops before the answer has ended: at once, for answers that have no end of their own, and again
   * with `isLast` shortly before the connection is cut, for the others.
   */
  onStop(fn: (isLast: boolean) => void): void;
  /** Resolves when the last byte of the response has left, or the caller has gone. */
  readonly over?: Promise<void>;
}

/** A body that is written piece by piece. */
export interface HttpOutput {
  /** False: wait for onDrain before writing more. */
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

/** Of clients; kept up to date. */
export interface ConnectionCounts {
  readonly open: number;
  /** More are refused. */
  readonly max: number;
  readonly refused: number;
  /** Refused for their certificates. */
  readonly untrusted: number;
}

/** Told of every call; counts for metrics. */
export interface CallObserver {
  started(method: RpcMethod): void;
  /** The call is over; `code` is the gRPC status that the caller got. */
  finished(method: RpcMethod, code: number): void;
  /** Message bytes, frames not counted. */
  received(bytes: number): void;
  sent(bytes: number): void;
  /** Told once by a front that bounds its connections. */
  connections?(counts: ConnectionCounts): void;
  /** Told once: how many requests each limit has refused, by its name; kept up to date. */
  limits?(refused: ReadonlyMap<string, number>): void;
  /** Told once; kept up to date. */
  memory?(budget: Pick<MemoryBudget, 'bytes' | 'bytesMax' | 'refused' | 'delayed'>): void;
}

export interface FrontOptions {
  /** `host:port`, for TLS with `https://` before it; port 0 picks a free one. Or `unix://path`, `unixs://path`. */
  readonly listen: readonly string[];
  readonly tls?: TlsConfig | undefined;
  /** Of callers that were refused for their certificates. */
  readonly logger?: Logger;
  readonly methods: readonly RpcMethod[];
  readonly http: HttpRoutes;
  /** gRPC requests beyond this are refused by the transport with RESOURCE_EXHAUSTED. */
  readonly receiveBytesMax: number;
  /** Calls that one connection may have open; callers are told, and wait. Default limits.callsPerConnectionMax, of which nobody is told. */
  readonly callsPerConnectionMax?: number | undefined;
  readonly observer?: CallObserver;
  /** Shared by all listeners of a member. Default: one of its own. */
  readonly budget?: MemoryBudget;
  /** Until this resolves, gRPC clients see no usable connection; plain HTTP is served. Default: they are served at once. */
  readonly grpcAfter?: Promise<void> | undefined;
}

export interface Front {
  /** Addresses that it listens on, in the order asked for. */
  readonly addresses: readonly string[];
  /** So many clients may be connected; undefined: any number. */
  readonly connectionsMax?: number;
  /** Stops accepting, lets calls in flight finish for `graceMs`, then cuts them. Called again, the last grace counts. */
  close(graceMs: number): Promise<void>;
}
