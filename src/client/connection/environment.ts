// What the client library needs of the outside world. The default is gRPC on Node (`grpc-environment.ts`);
// simulations bring their own clock, randomness and network.

import { type Code, errors, RpcError, retryAfterMs } from '../../errors.js';
import { type Fields, flag, pem, text } from '../arguments.js';

export interface ClientTimer {
  /** Its function is not called after this. Idempotent. */
  cancel(): void;
}

/** What both ends of an encrypted connection prove who they are with. All in PEM; everything is optional. */
export interface TlsOptions {
  /** Who may have signed the server's certificate. Default: those whom Node trusts. */
  readonly ca?: string | Uint8Array;
  /** The client's own certificate, and its key: both or none. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  /** The name that the server's certificate must be for, if not that of the endpoint. */
  readonly serverName?: string;
  /** Accept any certificate: whoever is in between can read and change everything. */
  readonly insecureSkipVerify?: boolean;
}

export const tlsOptions: Fields<TlsOptions> = {
  ca: pem,
  cert: pem,
  key: pem,
  serverName: text,
  insecureSkipVerify: flag,
};

export interface ChannelSettings {
  /** Undefined: not encrypted. */
  readonly tls?: TlsOptions | undefined;
  /** Milliseconds without traffic on an open call after which the connection is probed. */
  readonly keepaliveTimeMs: number;
  /** Milliseconds that a probe may stay unanswered before the connection counts as dead. */
  readonly keepaliveTimeoutMs: number;
  /** Milliseconds for which somebody may wait for a connection without asking for it again. */
  readonly connectTimeoutMs: number;
}

export interface ClientEnvironment {
  /** Monotonic milliseconds, unrelated to the time of day; may have a fraction. */
  nowMs(): number;
  /** Uniform in [0, 1). */
  random(): number;
  after(delayMs: number, fn: () => void): ClientTimer;
  /** Runs `fn` once, after the work that is already queued in this turn of the event loop. */
  defer(fn: () => void): void;
  /** A connection to one server, which connects at its first use. `onChange`: its state has changed. */
  channel(address: string, settings: ChannelSettings, onChange: () => void): Channel;
}

export interface CancellableCall {
  cancel(): void;
}

/** Callbacks of a streaming call. `onEnd` is called once: `undefined` means that the server is done. */
export interface ChannelStreamHandlers {
  readonly onMessage: (message: Uint8Array) => void;
  readonly onEnd: (error: RpcError | undefined) => void;
}

export interface ChannelStream {
  send(message: Uint8Array): void;
  /** No more requests; responses go on. */
  finish(): void;
  /** Stops reading: flow control makes the server wait. */
  pause(): void;
  resume(): void;
  /** Ends the call; `onEnd` may still be called. */
  cancel(): void;
}

/** Of a request; names in lower case. */
export type CallMetadata = Readonly<Record<string, string>>;

/** States: idle, connecting, ready, unreachable (tries again by itself), closed. */
export interface Channel {
  /** Asks for a connection if there is none; tells whether there is one. */
  connect(): boolean;
  readonly isUnreachable: boolean;
  /** Why it is unreachable, if that is known: for people. */
  trouble?(): Promise<string | undefined>;
  /** `done` is called exactly once, also after `cancel`. `deadlineMs` is a time of `nowMs`. */
  unary(
    path: string,
    request: Uint8Array,
    deadlineMs: number,
    done: (error: RpcError | undefined, response: Uint8Array | undefined) => void,
    metadata?: CallMetadata,
  ): CancellableCall;
  /** `needsLeader`: the server cuts the stream when it loses its leader. */
  stream(path: string, needsLeader: boolean, handlers: ChannelStreamHandlers, metadata?: CallMetadata): ChannelStream;
  close(): void;
}

/** Texts of refusals before anything was proposed. */
const REFUSED = new Set([
  'etcdserver: no leader',
  'etcdserver: not capable',
  'etcdserver: too many requests',
  errors.memberCorrupt().message,
]);

/** An error as a server told it. `notSent`: it never heard of the call. */
export const errorOf = (code: number, text: string, notSent = false, options?: ErrorOptions): RpcError =>
  new RpcError(code as Code, text, notSent || REFUSED.has(text) || retryAfterMs(text) !== undefined, options);
