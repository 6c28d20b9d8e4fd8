// What callers say about a client, and about one call.

import { MAX_STALENESS_MS } from '../../../proto/metadata.js';
import type { RpcError } from '../../errors.js';
import {
  signal as abortSignal,
  callback,
  type Fields,
  flag,
  milliseconds,
  record,
  text,
  texts,
  wholeNumber,
} from '../arguments.js';
import type { CallMetadata, ClientEnvironment, TlsOptions } from './environment.js';
import type { Credentials } from './login.js';

export interface ConnectionOptions {
  /** `host:port`, or with `http://` or `https://` before it. A Unix socket is `unix://path`, with TLS `unixs://path`. */
  readonly endpoints: readonly string[];
  /** For encrypted connections: to endpoints that begin with `https://`, and with this option to those without either. */
  readonly tls?: TlsOptions;
  /** Who calls, for clusters that have users (etcd). */
  readonly credentials?: Credentials;
  /** A call without a deadline of its own fails after this. Default 10,000. */
  readonly callTimeoutMs?: number;
  /** How long a call or a stream waits for any endpoint to answer at all. Default 5,000. */
  readonly connectTimeoutMs?: number;
  /** Time without traffic on an open call after which the connection is probed. Default 6,000; servers object to less than 5,000. */
  readonly keepaliveTimeMs?: number;
  /** Time that a probe may stay unanswered. Default 2,000. */
  readonly keepaliveTimeoutMs?: number;
  /**
   * Repeat puts, deletions and transactions whose outcome is open until it is known, within their deadline, and for 50 s at
   * most. Each takes effect once: Hexkeep knows repetitions by their idempotency keys. With servers that do not (etcd) nothing is repeated.
   * Default: true.
   */
  readonly retryWrites?: boolean;
  /**
   * Calls that are under way at the same time share messages, which makes each several times cheaper. Only of Hexkeep.
   * Default: true.
   */
  readonly pipelining?: boolean;
  /** Ask the member that leads a key's partition, if it is among the endpoints. Only of Hexkeep. Default: true. */
  readonly routing?: boolean;
  /** Called when an attempt of a unary call begins; what it returns is called when that ends. For tracing. */
  readonly onAttempt?: (attempt: Attempt) => ((error: RpcError | undefined) => void) | undefined;
  /** Clock, randomness and channels; default: those of Node and gRPC. */
  readonly environment?: ClientEnvironment;
}

export const connectionOptions: Fields<ConnectionOptions> = {
  endpoints: texts,
  tls: record,
  credentials: record,
  callTimeoutMs: milliseconds,
  connectTimeoutMs: milliseconds,
  keepaliveTimeMs: milliseconds,
  keepaliveTimeoutMs: milliseconds,
  retryWrites: flag,
  pipelining: flag,
  routing: flag,
  onAttempt: callback,
  environment: record,
};

/** One try of a call at one endpoint. */
export interface Attempt {
  /** As `/etcdserverpb.KV/Put`. */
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
   * Names this write: up to 128 printable characters. Whoever repeats it within a minute, maybe another process, changes
   * nothing and gets the first answer. Only of Hexkeep. Default: a name of the library's own.
   */
  readonly idempotencyKey?: string;
}

export const writeOptions: Fields<WriteOptions> = { ...callOptions, idempotencyKey: text };

/** What only the library itself adds to a call. */
export interface UnaryOptions extends WriteOptions {
  readonly metadata?: CallMetadata | undefined;
}

/**
 * `read`: may be repeated whatever happened. `write`: only when the first attempt had no effect. `once`: a write that has a
 * name, and may be repeated where the server knows it by that.
 */
export type CallKind = 'read' | 'write' | 'once';

export interface ReadOptions extends CallOptions {
  /**
   * The answer may lack what was acknowledged so shortly before the read was sent, in whole ms; so the member that is
   * asked may answer by itself. Default 0: linearizable, as etcd always is with this.
   */
  readonly maxStalenessMs?: number;
}

export const readOptions: Fields<ReadOptions> = { ...callOptions, maxStalenessMs: wholeNumber };

/** Throws RangeError. */
export function stalenessMetadata({ maxStalenessMs = 0 }: ReadOptions): CallMetadata | undefined {
  if (!Number.isSafeInteger(maxStalenessMs) || maxStalenessMs < 0) {
    throw new RangeError(`maxStalenessMs is ${maxStalenessMs}: give a whole number of milliseconds, 0 or more`);
  }
  return maxStalenessMs === 0 ? undefined : { [MAX_STALENESS_MS]: String(maxStalenessMs) };
}
