// The options of a client and of individual requests.

import { MAX_STALENESS_MS } from '../../../proto/metadata.js';
import type { RpcError } from '../../errors.js';
import {
  signal as abortSignal,
  atLeast,
  callback,
  type Fields,
  flag,
  milliseconds,
  nonEmptyText,
  protective,
  record,
  texts,
  wholeNumber,
} from '../base/arguments.js';
import type { CallMetadata, ClientEnvironment, TlsOptions } from '../base/environment.js';
import { type Credentials, type CredentialsSource, credentialsKind } from './credentials.js';
import type { Endpoint } from './endpoints.js';
import type { ClientTracer } from './tracing.js';

export interface ConnectionOptions {
  /**
   * Each is `host:port`, optionally with `http://` or `https://`, or a Unix socket: `unix://path`, or `unixs://path`
   * for TLS.
   */
  readonly endpoints: readonly string[];
  /**
   * The TLS settings for all endpoints. They enable TLS for endpoints without a scheme, and an `http://` or `unix://`
   * endpoint is refused with them.
   */
  readonly tls?: TlsOptions;
  /**
   * The user name and password, for clusters with authentication enabled. A function is called for each login, so that
   * a password or token can be renewed without a restart.
   *
   * If credentials that have worked are refused, the client waits up to two minutes for new ones, as in an outage.
   */
  readonly credentials?: Credentials | CredentialsSource;
  /** The timeout of a request that has no `timeoutMs` of its own. Default: 10,000. */
  readonly callTimeoutMs?: number;
  /** How long a request or stream waits for a connection to any endpoint. Default: 5,000. */
  readonly connectTimeoutMs?: number;
  /**
   * The idle time during an open call after which a keepalive ping is sent. Servers reject less than 5,000. Default:
   * 6,000.
   * It doubles for an endpoint whenever its server or proxy asks for fewer pings.
   */
  readonly keepaliveTimeMs?: number;
  /** How long to wait for the response to a keepalive ping. Default: 2,000. */
  readonly keepaliveTimeoutMs?: number;
  /**
   * How often the client asks how far its watches are. An idle watch then resumes from a position that is at most twice
   * this old, so that a compaction does not end it. 0 disables the requests. Default: 5,000.
   */
  readonly watchProgressIntervalMs?: number;
  /**
   * Retries puts, deletes and transactions whose outcome is unknown, until their deadline and for at most 50 s. Each is
   * applied once, because Hexkeep deduplicates by idempotency key. etcd does not, so such writes are not retried there.
   * Default: true.
   */
  readonly retryWrites?: boolean;
  /**
   * Batches concurrent requests into shared messages, which costs several times less CPU. Hexkeep only. Default: true.
   *
   * Up to 8,192 requests are in flight to a server. Further ones wait in the client, and are rejected once 100,000 are
   * waiting. Requests larger than 64 KiB are sent separately.
   */
  readonly pipelining?: boolean;
  /**
   * Sends a request to the leader of its key's partition, if that is among the endpoints. Hexkeep only. Default: true.
   */
  readonly routing?: boolean;
  /**
   * Sends serializable and bounded-staleness reads, watches and keep-alives to the endpoints with the lowest round-trip
   * time. Default: the value of `routing`.
   */
  readonly nearest?: boolean;
  /**
   * Ends sessions, guards and watches, and reloads caches, when the cluster has been restored or replaced. Default:
   * true.
   *
   * With etcd, the client notices only a new cluster ID, or that writes which it has seen are gone.
   */
  readonly detectRestores?: boolean;
  /**
   * A hook that is called when an attempt of a unary request starts. The function it returns is called at the end. An
   * exception in either becomes a process warning.
   */
  readonly onAttempt?: (attempt: Attempt) => ((error: RpcError | undefined) => void) | undefined;
  /**
   * An OpenTelemetry tracer. Each attempt of a unary request gets a span under the active one, and the servers' spans
   * become its children. So does each call of a service, whose trace continues in its method. Default: no tracing.
   */
  readonly tracer?: ClientTracer;
  /** Replaces the clock, randomness and channels. Default: those of Node.js and grpc-js. */
  readonly environment?: ClientEnvironment;
}

export const CALL_TIMEOUT_MS_DEFAULT = 10_000;

export const connectionOptions: Fields<ConnectionOptions> = {
  endpoints: texts,
  tls: record,
  credentials: credentialsKind,
  callTimeoutMs: milliseconds,
  connectTimeoutMs: milliseconds,
  keepaliveTimeMs: milliseconds,
  keepaliveTimeoutMs: milliseconds,
  watchProgressIntervalMs: atLeast(0),
  retryWrites: flag,
  pipelining: flag,
  routing: flag,
  nearest: flag,
  detectRestores: flag,
  onAttempt: callback,
  tracer: record,
  environment: record,
};

/** One attempt of a request at one endpoint. */
export interface Attempt {
  /** The method path, such as `/etcdserverpb.KV/Put`. */
  readonly method: string;
  readonly endpoint: string;
}

export interface CallOptions {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export const callOptions: Fields<CallOptions> = { timeoutMs: milliseconds, signal: abortSignal };

export interface WriteOptions extends CallOptions {
  /**
   * Identifies this write, in up to 128 printable characters. A retry with the same key within a minute, even from
   * another process, changes nothing and gets the first response. On etcd, the write is refused with UNIMPLEMENTED before
   * it is sent. Default: a generated key.
   */
  readonly idempotencyKey?: string;
}

export const writeOptions: Fields<WriteOptions> = {
  ...callOptions,
  idempotencyKey: protective(nonEmptyText, 'a repeated call writes again'),
};

/** Adds options that only the library itself uses. */
export interface UnaryOptions extends WriteOptions {
  readonly metadata?: CallMetadata | undefined;
  /**
   * The server may need the whole timeout, so a slow attempt is not abandoned for another endpoint. Keepalives still
   * detect an endpoint that hangs.
   *
   * @internal
   */
  readonly runsLong?: boolean | undefined;
  /** The response gets no `toJSON`, because no program sees it. @internal */
  readonly isRaw?: boolean | undefined;
  /** The endpoint of the first attempt. @internal */
  readonly endpoint?: Endpoint | undefined;
  /** Receives the endpoint of the latest attempt. @internal */
  readonly route?: { endpoint?: Endpoint };
}

/** @internal */
export type StreamOptions = Pick<UnaryOptions, 'metadata' | 'route'>;

/**
 * The retry policy of a request. A `read` is always retried, and a `write` only if the attempt had no effect. `once` is
 * a write with an idempotency key, which is retried if the server can deduplicate it.
 */
export type CallKind = 'read' | 'write' | 'once';

export interface ReadOptions extends CallOptions {
  /**
   * Allows the response to omit writes that were acknowledged up to this many milliseconds before the read was sent, so
   * that a member can serve it locally. The default, 0, is linearizable. etcd ignores this option.
   */
  readonly maxStalenessMs?: number;
}

export const readOptions: Fields<ReadOptions> = { ...callOptions, maxStalenessMs: wholeNumber };

/** Returns the metadata for `maxStalenessMs`. Throws RangeError if the value is invalid. */
export function stalenessMetadata({ maxStalenessMs = 0 }: ReadOptions): CallMetadata | undefined {
  if (!Number.isSafeInteger(maxStalenessMs) || maxStalenessMs < 0) {
    throw new RangeError(`maxStalenessMs is ${maxStalenessMs}: give a whole number of milliseconds, 0 or more`);
  }
  return maxStalenessMs === 0 ? undefined : { [MAX_STALENESS_MS]: String(maxStalenessMs) };
}
