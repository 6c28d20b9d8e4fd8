// Leases, and sessions that keep one alive.

import { SessionsService } from '../../../proto/gen/hexkeep.js';
import { type LeaseKeepAliveResponse, LeaseService } from '../../../proto/gen/rpc.js';
import { Code, RpcError } from '../../errors.js';
import {
  check,
  checkOption,
  checkOptions,
  type Fields,
  flag,
  id as identifier,
  milliseconds,
  seconds,
} from '../arguments.js';
import { withCallerStack } from '../caller-stack.js';
import type { Connection } from '../connection/connection.js';
import { type CallOptions, callOptions } from '../connection/options.js';
import { canceledError, pause, whenAborted } from '../connection/timing.js';
import { withToJson } from '../json.js';
import { etcdLine, KeepAlives, sessionLine } from './keep-alive.js';
import { Session } from './session.js';

/** How long one renewal is tried. */
const RENEW_MS = 5_000;
const RETRY_PAUSE_MS = 50;

/** etcd raises shorter ones to it, at its default election timeout. */
const ETCD_TTL_SECONDS_MIN = 2;

export interface SessionOptions extends CallOptions {
  readonly lease?: bigint;
  /** Milliseconds. */
  readonly graceMs?: number;
  /**
   * Every write that must not come late is guarded (`HeldLock.guard`). So the session is over when the server says so, not
   * already when this clock can not exclude it: a moment without a leader, or without a processor, costs the holder nothing.
   */
  readonly guarded?: boolean;
}

const sessionOptions: Fields<SessionOptions> = {
  ...callOptions,
  lease: identifier,
  graceMs: milliseconds,
  guarded: flag,
};

/** Sends one renewal over a stream of its own; resolves to what ends that. */
type Renewal<T> = (
  answered: (answer: T) => void,
  onEnd: (error: RpcError | undefined) => void,
  signal: AbortSignal,
) => Promise<() => void>;

export class Leases {
  readonly #connection: Connection;
  readonly #keepAlives: KeepAlives;
  readonly #sessionKeepAlives: KeepAlives;
  readonly #sessions = new Set<Session>();

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#keepAlives = new KeepAlives(connection, etcdLine);
    this.#sessionKeepAlives = new KeepAlives(connection, sessionLine);
  }

  /** `ttlSeconds` may be raised to the server's minimum; the granted one is returned. */
  async grant(
    ttlSeconds: number,
    options: CallOptions & { readonly id?: bigint } = {},
  ): Promise<{ id: bigint; ttlSeconds: number }> {
    check('ttlSeconds', ttlSeconds, seconds);
    checkOptions(options, { ...callOptions, id: identifier });
    const request = { TTL: ttlSeconds, ID: options.id };
    const response = await this.#connection.unary(LeaseService.leaseGrant, request, 'write', options);
    return withToJson({ id: response.ID, ttlSeconds: response.TTL });
  }

  /** Deletes its keys, at one revision. Rejects with NOT_FOUND when there is no such lease. */
  async revoke(id: bigint, options: CallOptions = {}): Promise<void> {
    check('id', id, identifier);
    checkOptions(options, callOptions);
    await this.#connection.unary(LeaseService.leaseRevoke, { ID: id }, 'write', options);
  }

  /** `ttlSeconds` is what remains; -1 when there is no such lease. `keys` only when asked for. */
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

  /** Renews once. Resolves to the new TTL in seconds; 0 when the lease is gone. */
  async keepAliveOnce(id: bigint, timeoutMs = RENEW_MS): Promise<number> {
    return (await this.renew(id, timeoutMs)).TTL;
  }

  /** As `keepAliveOnce`, with the server's whole answer. */
  async renew(id: bigint, timeoutMs = RENEW_MS): Promise<LeaseKeepAliveResponse> {
    check('id', id, identifier);
    checkOption('timeoutMs', timeoutMs, milliseconds);
    return this.#renew(id, { timeoutMs });
  }

  #renew(id: bigint, options: CallOptions): Promise<LeaseKeepAliveResponse> {
    return this.#renewBy(options, async (answered, onEnd, signal) => {
      const stream = await this.#connection.stream(LeaseService.leaseKeepAlive, { onMessage: answered, onEnd }, signal);
      stream.send({ ID: id });
      return () => stream.close();
    });
  }

  /** In seconds and parts of them, which etcd's answers do not tell. */
  #renewExactly(lease: bigint, graceMs: number, options: CallOptions): Promise<number> {
    return this.#renewBy(options, async (answered, onEnd, signal) => {
      const handlers = { onAnswer: (_: bigint, ttlSeconds: number) => answered(ttlSeconds), onEnd };
      const line = await sessionLine(this.#connection, handlers, signal);
      line.renew({ lease, graceMs });
      // The session renews it from now on, over a line of its own.
      return () => line.leave();
    });
  }

  async #renewBy<T>({ timeoutMs = RENEW_MS, signal }: CallOptions, ask: Renewal<T>): Promise<T> {
    const deadlineMs = this.#connection.environment.nowMs() + timeoutMs;
    for (;;) {
      try {
        return await this.#renewOnce(deadlineMs - this.#connection.environment.nowMs(), signal, ask);
      } catch (error) {
        const again = error instanceof RpcError && error.code === Code.unavailable;
        if (!again || this.#connection.environment.nowMs() + RETRY_PAUSE_MS >= deadlineMs) throw withCallerStack(error);
        await pause(this.#connection.environment, RETRY_PAUSE_MS);
      }
    }
  }

  async #renewOnce<T>(timeoutMs: number, signal: AbortSignal | undefined, ask: Renewal<T>): Promise<T> {
    const isCancelled = (): boolean => signal?.aborted === true;
    if (isCancelled()) throw canceledError();
    const late = new AbortController();
    const stopListening = whenAborted(signal, () => late.abort());
    const timer = this.#connection.environment.after(timeoutMs, () => late.abort());
    let end: (() => void) | undefined;
    try {
      return await new Promise<T>((resolve, reject) => {
        late.signal.addEventListener('abort', () =>
          reject(
            isCancelled() ? canceledError() : new RpcError(Code.deadlineExceeded, 'the lease was not renewed in time'),
          ),
        );
        const onEnd = (error?: RpcError): void =>
          reject(error ?? new RpcError(Code.unavailable, 'the server ended the stream'));
        ask(resolve, onEnd, late.signal).then((opened) => {
          end = opened;
          if (late.signal.aborted) end();
        }, reject);
      });
    } finally {
      timer.cancel();
      stopListening();
      end?.();
    }
  }

  /**
   * A lease that is kept alive until it is closed or lost. With `lease` an existing one is taken over, else a new one is
   * granted.
   *
   * With `graceMs` the server ends it so soon after the connection is lost: a holder that dies is replaced at once, one that
   * is only silent after its TTL. That, and a TTL below two seconds (from 0.1), takes Hexkeep as the server.
   */
  async session(ttlSeconds: number, options: SessionOptions = {}): Promise<Session> {
    check('ttlSeconds', ttlSeconds, seconds);
    checkOptions(options, sessionOptions);
    const { lease, guarded, ...rest } = options;
    const { graceMs = ttlSeconds < ETCD_TTL_SECONDS_MIN ? ttlSeconds * 1_000 : undefined, ...call } = rest;
    // Counted from before the request: by this clock the lease can only end earlier than by the server's.
    const sentAtMs = this.#connection.environment.nowMs();
    const grant = graceMs === undefined ? this.grant : this.#grantExactly;
    const granted = await (lease === undefined
      ? grant.call(this, ttlSeconds, call)
      : this.#adopt(lease, graceMs, call));
    const keepAlives = graceMs === undefined ? this.#keepAlives : this.#sessionKeepAlives;
    const held = { ...granted, graceMs, isAdopted: lease !== undefined, isGuarded: guarded };
    const session = new Session(this.#connection, keepAlives, held, sentAtMs, (over) => this.#sessions.delete(over));
    if (session.alive) this.#sessions.add(session);
    return session;
  }

  async #grantExactly(ttlSeconds: number, options: CallOptions): Promise<{ id: bigint; ttlSeconds: number }> {
    const request = { ttlMs: Math.round(ttlSeconds * 1_000) };
    try {
      const { lease, ttlMs } = await this.#connection.unary(SessionsService.grant, request, 'write', options);
      return { id: lease, ttlSeconds: ttlMs / 1_000 };
    } catch (error) {
      if (!(error instanceof RpcError) || error.code !== Code.unimplemented) throw error;
      const remedy = `ask for ${ETCD_TTL_SECONDS_MIN} seconds or more, and no grace`;
      throw new RpcError(error.code, `this server has no leases that end with their connection: ${remedy}`);
    }
  }

  async #adopt(
    id: bigint,
    graceMs: number | undefined,
    options: CallOptions,
  ): Promise<{ id: bigint; ttlSeconds: number }> {
    const ttlSeconds =
      graceMs === undefined ? (await this.#renew(id, options)).TTL : await this.#renewExactly(id, graceMs, options);
    if (ttlSeconds <= 0) throw new RpcError(Code.notFound, 'etcdserver: requested lease not found');
    return { id, ttlSeconds };
  }

  /** Sessions end without giving up their leases. */
  close(): void {
    for (const session of [...this.#sessions]) session.abandon();
    this.#keepAlives.close();
    this.#sessionKeepAlives.close();
  }
}
