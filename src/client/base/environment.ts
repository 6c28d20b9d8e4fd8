// The clock, randomness and network that the client library uses. The default is gRPC on Node.js
// (`grpc-environment.ts`), and simulations supply their own.

import type { RpcError } from '../../errors.js';
import type { TestLink } from '../../runtime/test-links.js';
import { callback, type Fields, flag, pem, text } from './arguments.js';

export interface ClientTimer {
  /** Prevents the timer's callback from running. It is idempotent. */
  cancel(): void;
}

/** The TLS settings of a client. Certificates and keys are in PEM format. */
export interface TlsOptions {
  /** The trusted CAs: roots, intermediates or the server's own certificate. Default: the system's CA store. */
  readonly ca?: string | Uint8Array;
  /** The client certificate. `cert` and `key` must be given together. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  /** The name to verify the server's certificate against. Default: the host of the endpoint. */
  readonly serverName?: string;
  /** Accepts any server certificate, which allows a man-in-the-middle attack. */
  readonly insecureSkipVerify?: boolean;
  /**
   * Called for each new connection, so that renewed certificates need no restart. Its result replaces `ca`, `cert` and
   * `key`. If it fails, takes over 3 s or returns an unusable pair, the last good result is used, with a process warning.
   */
  readonly load?: () => Certificates | Promise<Certificates>;
}

export type Certificates = Pick<TlsOptions, 'ca' | 'cert' | 'key'>;

export const tlsOptions: Fields<TlsOptions> = {
  ca: pem,
  cert: pem,
  key: pem,
  serverName: text,
  insecureSkipVerify: flag,
  load: callback,
};

export interface ChannelSettings {
  /** Undefined for a plaintext connection. */
  readonly tls?: TlsOptions | undefined;
  /** The idle time in milliseconds, during an open call, after which a keepalive ping is sent. */
  readonly keepaliveTimeMs: number;
  /** The milliseconds to wait for the response to a keepalive ping before the connection is considered dead. */
  readonly keepaliveTimeoutMs: number;
  /** The longest time in milliseconds that a request waits for a connection after calling `Channel.connect`. */
  readonly connectTimeoutMs: number;
}

export interface ClientEnvironment {
  /** Returns monotonic milliseconds, which may be fractional and are unrelated to the time of day. */
  nowMs(): number;
  /** Returns milliseconds since 1970, for due times that processes share. Default: the system's clock. */
  wallMs?(): number;
  /** Returns the default name of a service's worker. @internal */
  processName?(): string;
  /** Returns a uniformly distributed number in [0, 1). Identities are drawn from it, so no two processes may get the same ones. */
  random(): number;
  after(delayMs: number, fn: () => void): ClientTimer;
  /** Runs `fn` after the work that is already queued in this tick of the event loop. */
  defer(fn: () => void): void;
  /** Creates a channel to one server, which connects on first use. `onChange` is called when its state changes. */
  channel(address: string, settings: ChannelSettings, onChange: () => void): Channel;
  /** Set if the cluster is an embedded one in this process. @internal */
  readonly testLink?: TestLink;
  /** See the function `skippable`. @internal */
  readonly skippable?: ClientEnvironment;
}

/**
 * The environment for waits that a test may skip with `advanceTime` of `hexkeep/embedded`: due times and the backoff of
 * handlers. Its `nowMs` and `after` count skipped time, so timeouts and renewals must not use it.
 */
export const skippable = (environment: ClientEnvironment): ClientEnvironment => environment.skippable ?? environment;

/** Milliseconds since 1970. */
export const wallMs = (environment: ClientEnvironment): number => environment.wallMs?.() ?? Date.now();

export interface CancellableCall {
  cancel(): void;
}

/** The callbacks of a stream. `onEnd` is called once, with undefined if the server ended the stream normally. */
export interface ChannelStreamHandlers {
  readonly onMessage: (message: Uint8Array) => void;
  readonly onEnd: (error: RpcError | undefined) => void;
}

export interface ChannelStream {
  send(message: Uint8Array): void;
  /** Half-closes the stream: no more requests are sent, but responses still arrive. */
  finish(): void;
  /** Stops reading, so that flow control makes the server wait. */
  pause(): void;
  resume(): void;
  /** Cancels the stream. `onEnd` may still be called. */
  cancel(): void;
}

/** The gRPC metadata of a request, with lower-case names. */
export type CallMetadata = Readonly<Record<string, string>>;

/** A connection to one server. States: idle, connecting, ready, unreachable (it reconnects automatically), closed. */
export interface Channel {
  /** Starts connecting if necessary, and returns whether the channel is connected. */
  connect(): boolean;
  readonly isUnreachable: boolean;
  /** Describes why the server is unreachable, if that is known. */
  trouble?(): Promise<string | undefined>;
  /** Sends a request. `done` is called exactly once, even after `cancel`. `deadlineMs` is on the clock of `nowMs`. */
  unary(
    path: string,
    request: Uint8Array,
    deadlineMs: number,
    done: (error: RpcError | undefined, response: Uint8Array | undefined) => void,
    metadata?: CallMetadata,
  ): CancellableCall;
  /** Opens a stream. With `needsLeader`, the server ends it when the member has no leader. */
  stream(path: string, needsLeader: boolean, handlers: ChannelStreamHandlers, metadata?: CallMetadata): ChannelStream;
  close(): void;
}
