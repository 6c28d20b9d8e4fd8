// Manages leases, and creates sessions that keep a lease alive.

import { SessionsService } from '../../../proto/gen/hexkeep.js';
import {
  type LeaseGrantRequestInit,
  type LeaseKeepAliveResponse,
  LeaseService,
  SpaceReserve,
} from '../../../proto/gen/rpc.js';
import { LEASE_HOME } from '../../../proto/metadata.js';
import { Code, clientErrors, errors, RpcError } from '../../errors.js';
import {
  bytes,
  check,
  checkOption,
  checkOptions,
  type Fields,
  flag,
  id as identifier,
  type Kind,
  milliseconds,
  seconds,
} from '../base/arguments.js';
import { type Bytes, toBytes } from '../base/bytes.js';
import { withCallerStack } from '../base/caller-stack.js';
import { whenAborted } from '../base/cancellation.js';
import { withToJson } from '../base/json.js';
import { sharingTimeout } from '../base/serial.js';
import { pause } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import { isTokenOutdated, RENEWALS_MAX } from '../connection/login.js';
import { type CallOptions, callOptions, type UnaryOptions } from '../connection/options.js';
import { etcdLine, KeepAlives, type RenewalLine, sessionLine } from './keep-alive.js';
import { Session } from './session.js';

/** The default timeout of a single renewal. */
const RENEW_MS = 5_000;
const RETRY_PAUSE_MS = 50;
/** grpc-js sends one message of a stream in each event-loop tick, so sessions that share one delay each other in a busy process. */
const STREAMS_MAX = 32;

/**
 * With default timeouts, a session of this TTL survives the loss of any one member. At worst that happens when a renewal is
 * due, which leaves 6.2 s: 2.5 s to give up on a silent member while the others elect a leader, and as much again to spare.
 */
export const SESSION_TTL_SECONDS_DEFAULT = 10;

/** The minimum TTL of etcd with its default election timeout. */
const ETCD_TTL_SECONDS_MIN = 2;
/** A full store grants sessions, because workers need one to empty it. */
const SESSION_RESERVE = SpaceReserve.FULL_RESERVE;

export interface GrantOptions extends CallOptions {
  /**
   * A key or prefix, without regard to namespaces. If a placement rule covers it, the lease is kept in the rule's
   * regions, so that renewals from there need no other region. Otherwise, and with etcd, it has no effect.
   */
  readonly home?: Bytes;
}

const key: Kind = { takes: 'a string or bytes', accepts: (value) => typeof value === 'string' || bytes.accepts(value) };

export function withHome({ home, ...options }: GrantOptions): UnaryOptions {
  if (home === undefined) return options;
  const encoded = Buffer.from(toBytes(home, 'home')).toString('hex').replace(/../g, '%$&');
  return { ...options, metadata: { [LEASE_HOME]: encoded } };
}

export interface SessionOptions extends GrantOptions {
  /** Adopts this lease and its TTL, instead of granting a new one. */
  readonly lease?: bigint;
  /** How long the server keeps the lease after the connection is lost. Requires Hexkeep. */
  readonly graceMs?: number;
  /**
   * Declares that all writes that depend on the session are transactions that check the lock is still held
   * (`HeldLock.guard`). The session then ends only when the server reports that the lease is gone, not when the local
   * clock says that it may have expired. It therefore survives leader elections and CPU starvation.
   */
  readonly guarded?: boolean;
}

const sessionOptions: Fields<SessionOptions> = {
  ...callOptions,
  lease: identifier,
  home: key,
  graceMs: milliseconds,
  guarded: flag,
};

/** Sends one renewal over a new stream, and resolves to a function that closes the stream. */
type Renewal<T> = (
  onResponse: (response: T) => void,
  onEnd: (error: RpcError | undefined) => void,
  signal: AbortSignal,
) => Promise<() => void>;

export class Leases {
  readonly #connection: Connection;
  readonly #keepAlives = new Map<RenewalLine, KeepAlives[]>();
  readonly #sessions = new Set<Session>();
  /** Counts the calls of `close`, which also apply to the sessions that are being opened. */
  #closings = 0;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Grants a lease. The server may raise `ttlSeconds` to its minimum; the result has the granted TTL. If a placement
   * rule covers the key `home`, and `id` is not given, the lease is kept in the rule's regions.
   */
  async grant(
    ttlSeconds: number,
    options: CallOptions & { readonly id?: bigint; readonly home?: Bytes } = {},
  ): Promise<{ id: bigint; ttlSeconds: number }> {
    check('ttlSeconds', ttlSeconds, seconds);
    checkOptions(options, { ...callOptions, id: identifier, home: key });
    return this.#grant({ TTL: ttlSeconds, ID: options.id }, options);
  }

  async #grant(request: LeaseGrantRequestInit, options: GrantOptions): Promise<{ id: bigint; ttlSeconds: number }> {
    const response = await this.#connection.unary(LeaseService.leaseGrant, request, 'write', withHome(options));
    return withToJson({ id: response.ID, ttlSeconds: response.TTL });
  }

  /** Revokes a lease and deletes its keys at one revision. Rejects with NOT_FOUND if the lease does not exist. */
  async revoke(id: bigint, options: CallOptions = {}): Promise<void> {
    check('id', id, identifier);
    checkOptions(options, callOptions);
    await this.#connection.unary(LeaseService.leaseRevoke, { ID: id }, 'write', options);
  }

  /**
   * Returns the remaining `ttlSeconds`, which is -1 if the lease does not exist. `options.keys` also lists its keys.
   */
  async timeToLive(
    id: bigint,
    options: CallOptions & { readonly keys?: boolean } = {},
  ): Promise<{ ttlSeconds: number; grantedTtlSeconds: number; keys: Uint8Array[] }> {
    check('id', id, identifier);
    checkOptions(options, { ...callOptions, keys: flag });
    const request = { ID: id, keys: options.keys };
    const response = await this.#connection.unary(LeaseService.leaseTimeToLive, request, 'read', options);
    return { ttlSeconds: response.TTL, grantedTtlSeconds: response.grantedTTL, keys: response.keys };
  }

  async list(options: CallOptions = {}): Promise<bigint[]> {
    checkOptions(options, callOptions);
    const response = await this.#connection.unary(LeaseService.leaseLeases, {}, 'read', options);
    return withToJson(response.leases.map((lease) => lease.ID));
  }

  /** Renews a lease once. Resolves to the new TTL in seconds, or to 0 if the lease does not exist. */
  async keepAliveOnce(id: bigint, timeoutMs = RENEW_MS): Promise<number> {
    return (await this.renew(id, timeoutMs)).TTL;
  }

  /** Like `keepAliveOnce`, but returns the server's whole response. */
  async renew(id: bigint, timeoutMs = RENEW_MS): Promise<LeaseKeepAliveResponse> {
    check('id', id, identifier);
    checkOption('timeoutMs', timeoutMs, milliseconds);
    return this.#renew(id, { timeoutMs });
  }

  #renew(id: bigint, options: CallOptions): Promise<LeaseKeepAliveResponse> {
    return this.#renewWithRetries(options, async (onResponse, onEnd, signal) => {
      const stream = await this.#connection.stream(
        LeaseService.leaseKeepAlive,
        { onMessage: onResponse, onEnd },
        signal,
      );
      stream.send({ ID: id });
      return () => stream.close();
    });
  }

  /** Renews through the Sessions service, which returns fractional seconds. etcd's API only has whole seconds. */
  #renewFractional(lease: bigint, graceMs: number, options: CallOptions): Promise<number> {
    return this.#renewWithRetries(options, async (onResponse, onEnd, signal) => {
      const handlers = { onAnswer: (_: bigint, ttlSeconds: number) => onResponse(ttlSeconds), onEnd };
      const stream = await sessionLine(this.#connection, handlers, signal);
      stream.renew({ lease, graceMs });
      // A half-close keeps the lease alive until the session renews it over its own stream.
      return () => stream.leave();
    });
  }

  async #renewWithRetries<T>({ timeoutMs = RENEW_MS, signal }: CallOptions, renewal: Renewal<T>): Promise<T> {
    const deadlineMs = this.#connection.environment.nowMs() + timeoutMs;
    for (let logins = 0; ;) {
      try {
        return await this.#renewOnce(deadlineMs - this.#connection.environment.nowMs(), signal, renewal);
      } catch (error) {
        const isOutage = error instanceof RpcError && error.code === Code.unavailable;
        const isRetryable = isOutage || (isTokenOutdated(error) && logins++ < RENEWALS_MAX);
        if (!isRetryable || this.#connection.environment.nowMs() + RETRY_PAUSE_MS >= deadlineMs)
          throw withCallerStack(error);
        await pause(this.#connection.environment, RETRY_PAUSE_MS, signal);
      }
    }
  }

  async #renewOnce<T>(timeoutMs: number, signal: AbortSignal | undefined, renewal: Renewal<T>): Promise<T> {
    const isCancelled = (): boolean => signal?.aborted === true;
    if (isCancelled()) throw clientErrors.canceled();
    const stop = new AbortController();
    const stopListening = whenAborted(signal, () => stop.abort());
    const timer = this.#connection.environment.after(timeoutMs, () => stop.abort());
    let end: (() => void) | undefined;
    try {
      return await new Promise<T>((resolve, reject) => {
        stop.signal.addEventListener('abort', () =>
          reject(isCancelled() ? clientErrors.canceled() : clientErrors.renewalTimedOut()),
        );
        const onEnd = (error?: RpcError): void => reject(error ?? clientErrors.streamEnded());
        renewal(resolve, onEnd, stop.signal).then((opened) => {
          end = opened;
          if (stop.signal.aborted) end();
        }, reject);
      });
    } finally {
      timer.cancel();
      stopListening();
      end?.();
    }
  }

  /**
   * Creates a session: a lease that is kept alive until it is closed or lost. With `lease`, the session adopts that
   * lease and its TTL instead of granting a new one. The default TTL, 10 seconds, outlasts the restart or crash of any
   * one member.
   *
   * With `graceMs`, the server revokes the lease that long after the connection is lost. A holder that crashes is then
   * replaced quickly, and one that is merely unresponsive after its TTL. `graceMs` and TTLs from 0.1 to under 2 seconds
   * require Hexkeep. Unless it is `guarded`, such a session may end when a member crashes.
   *
   * If a placement rule covers the key `home`, the lease is kept in the rule's regions.
   */
  async session(ttlSeconds: number = SESSION_TTL_SECONDS_DEFAULT, options: SessionOptions = {}): Promise<Session> {
    check('ttlSeconds', ttlSeconds, seconds);
    checkOptions(options, sessionOptions);
    const remaining = sharingTimeout(this.#connection.environment, options);
    const again = (): Promise<Session> => this.#open(ttlSeconds, remaining());
    const session = await this.#open(ttlSeconds, options, again);
    // The grant may have been the client's first request after a restore. Its lease is then revoked as a precaution.
    return session.binding?.isOver === true ? again() : session;
  }

  async #open(ttlSeconds: number, options: SessionOptions, again?: () => Promise<Session>): Promise<Session> {
    const { lease, guarded, ...rest } = options;
    const { graceMs = ttlSeconds < ETCD_TTL_SECONDS_MIN ? ttlSeconds * 1_000 : undefined, ...call } = rest;
    // The TTL is counted from before the request, so the lease always expires earlier on the client than on the server.
    const sentAtMs = this.#connection.environment.nowMs();
    const closings = this.#closings;
    const before = this.#connection.binding;
    const grant = graceMs === undefined ? this.#grantWhole : this.#grantFractional;
    const granted = await (lease === undefined
      ? grant.call(this, ttlSeconds, call)
      : this.#adopt(lease, graceMs, call));
    if (this.#closings !== closings) throw withCallerStack(clientErrors.closed());
    // Connecting, a login or an election can leave too little of the TTL for the first renewal. An unused lease expires.
    const isLate = this.#connection.environment.nowMs() - sentAtMs > (granted.ttlSeconds * 1_000) / 2;
    if (isLate && guarded !== true && again !== undefined) return again();
    const keepAlives = this.#leastLoaded(graceMs === undefined ? etcdLine : sessionLine);
    // The renewal of an adopted lease is retried until it succeeds in the current binding.
    const binding = lease === undefined ? before : this.#connection.binding;
    const held = { ...granted, graceMs, isAdopted: lease !== undefined, isGuarded: guarded, binding };
    const session = new Session(this.#connection, keepAlives, held, sentAtMs, (over) => this.#sessions.delete(over));
    if (session.alive) this.#sessions.add(session);
    return session;
  }

  #leastLoaded(line: RenewalLine): KeepAlives {
    const all = this.#keepAlives.getOrInsertComputed(line, () => []);
    if (all.length < STREAMS_MAX && all.every(({ size }) => size > 0)) all.push(new KeepAlives(this.#connection, line));
    return all.reduce((least, other) => (other.size < least.size ? other : least));
  }

  #grantWhole(ttlSeconds: number, options: GrantOptions): Promise<{ id: bigint; ttlSeconds: number }> {
    return this.#grant({ TTL: ttlSeconds, reserve: SESSION_RESERVE }, options);
  }

  async #grantFractional(ttlSeconds: number, options: GrantOptions): Promise<{ id: bigint; ttlSeconds: number }> {
    const request = { ttlMs: Math.round(ttlSeconds * 1_000), reserve: SESSION_RESERVE };
    try {
      const { lease, ttlMs } = await this.#connection.unary(SessionsService.grant, request, 'write', withHome(options));
      return { id: lease, ttlSeconds: ttlMs / 1_000 };
    } catch (error) {
      if (!(error instanceof RpcError) || error.code !== Code.unimplemented) throw error;
      throw clientErrors.shortLeasesUnsupported(ETCD_TTL_SECONDS_MIN);
    }
  }

  async #adopt(
    id: bigint,
    graceMs: number | undefined,
    options: CallOptions,
  ): Promise<{ id: bigint; ttlSeconds: number }> {
    const ttlSeconds =
      graceMs === undefined ? (await this.#renew(id, options)).TTL : await this.#renewFractional(id, graceMs, options);
    if (ttlSeconds <= 0) throw errors.leaseNotFound();
    return { id, ttlSeconds };
  }

  /** Abandons all sessions without revoking their leases. */
  close(): void {
    this.#closings++;
    for (const session of [...this.#sessions]) session.abandon();
    for (const keepAlives of [...this.#keepAlives.values()].flat()) keepAlives.close();
  }
}
