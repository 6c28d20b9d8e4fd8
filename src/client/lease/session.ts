// A session keeps a lease alive and detects when the lease is lost.

import { AsyncResource } from 'node:async_hooks';
import { setMaxListeners } from 'node:events';
import { LeaseService } from '../../../proto/gen/rpc.js';
import { afterEffect, Code, clientErrors, errors, type RpcError } from '../../errors.js';
import { cleanupOptions } from '../base/arguments.js';
import { withCancellation } from '../base/cancellation.js';
import type { ClientTimer } from '../base/environment.js';
import { withToJson } from '../base/json.js';
import { type Sync, SyncTracker } from '../base/sync.js';
import { persistently } from '../base/timing.js';
import type { ClusterBinding } from '../connection/cluster-binding.js';
import type { Connection } from '../connection/connection.js';
import { CALL_TIMEOUT_MS_DEFAULT, type CallOptions, callOptions } from '../connection/options.js';
import type { KeepAlives } from './keep-alive.js';

/**
 * The client treats a lease as expired this fraction of the TTL before the server does, but at most a second before.
 */
const MARGIN_OF_TTL = 0.05;
const MARGIN_MS_MAX = 1_000;

/**
 * The fraction of the grace period that the client relies on after losing the stream. The rest allows for the client
 * and the server noticing the loss at different times.
 */
const TRUSTED_PART_OF_GRACE = 0.5;

/** The longest time for which the revocation of a lost session's lease is retried. */
const REVOKE_MS_MAX = 600_000;

export interface Granted {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** Set for a lease that the server revokes this long after its stream is lost. */
  readonly graceMs?: number | undefined;
  /** The lease existed before the session, so other clients may be keeping it alive too. */
  readonly isAdopted?: boolean;
  /** The session ignores the local clock and ends only when the server reports the lease as gone. */
  readonly isGuarded?: boolean | undefined;
  /** The binding in which the lease was granted or adopted. @internal */
  readonly binding?: ClusterBinding | undefined;
}

/**
 * Keeps a lease alive. `signal` aborts when the lease expires by the client's monotonic clock. That happens before the
 * server can pass the session's locks on, provided that both clocks run at the same rate and the process is not
 * suspended. Guards (`HeldLock.guard`) protect writes even then. A `guarded` session relies on guards alone, and lasts
 * until the server reports that the lease is gone. Every session ends when the client notices that the cluster has been
 * restored or replaced.
 *
 * States: alive; ended (lost, closed or abandoned, as `signal.reason` says).
 */
export class Session {
  readonly lease: bigint;
  /** How long the server keeps the lease after the connection is lost. If undefined, it keeps the lease for its TTL. */
  readonly graceMs: number | undefined;
  readonly #connection: Connection;
  readonly #keepAlives: KeepAlives;
  readonly #onEnded: (session: Session) => void;
  readonly #abort = new AbortController();
  /** Sessions share connections and streams, whose callbacks have the `AsyncLocalStorage` context of the first. */
  readonly #abortInOwnContext = AsyncResource.bind((reason: RpcError) => this.#abort.abort(reason));
  readonly #sync = new SyncTracker(() => `the session of lease ${this.lease.toString(16)}`);
  readonly #isAdopted: boolean;
  readonly #isGuarded: boolean;
  readonly #binding: ClusterBinding | undefined;
  readonly #stopListening: (() => void) | undefined;
  #ttlSeconds: number;
  #endsAtMs = Number.POSITIVE_INFINITY;
  /** When the newest successful renewal was sent. */
  #renewedAtMs = Number.NEGATIVE_INFINITY;
  #expiry: ClientTimer | undefined;
  /** Invariant: once `alive` has been false, it stays false. */
  #wasSeenExpired = false;
  /** The state of the revocation that `close` has requested, until it is confirmed. */
  #revocation: 'pending' | 'failed' | undefined;

  /**
   * `sentAtMs` is when the grant request was sent. The lease cannot have started earlier.
   *
   * @internal
   */
  constructor(
    connection: Connection,
    keepAlives: KeepAlives,
    granted: Granted,
    sentAtMs: number,
    onEnded: (session: Session) => void,
  ) {
    // Every lock and leadership of the session adds a listener, and there can be any number of them.
    setMaxListeners(0, this.#abort.signal);
    this.#connection = connection;
    this.#keepAlives = keepAlives;
    this.lease = granted.id;
    this.graceMs = granted.graceMs;
    this.#isAdopted = granted.isAdopted === true;
    this.#isGuarded = granted.isGuarded === true;
    this.#ttlSeconds = granted.ttlSeconds;
    this.#onEnded = onEnded;
    this.#binding = granted.binding;
    if (granted.binding?.isOver === true) this.#restored();
    else this.#stopListening = granted.binding?.onEnd('sessions', () => this.#restored());
    this.renewed(sentAtMs, granted.ttlSeconds);
    if (!this.#abort.signal.aborted) keepAlives.add(this);
    connection.environment.testLink?.sessions.add(this);
  }

  /** @internal */
  get binding(): ClusterBinding | undefined {
    return this.#binding;
  }

  /** The TTL that the server granted, which may be longer than the requested one. */
  get ttlSeconds(): number {
    return this.#ttlSeconds;
  }

  /** Aborts when the lease is lost or the session is closed. The reason is an RpcError. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Stale while renewals fail. That is the only sign of an outage that a `guarded` session gives. */
  get sync(): Sync {
    return this.#sync;
  }

  /** Called by the keep-alive loop. @internal */
  unconfirmed(reason: RpcError): void {
    this.#sync.set('stale', reason);
  }

  /** Checks the clock, so the result is correct even if the event loop was blocked until after the lease expired. */
  get alive(): boolean {
    this.#wasSeenExpired ||= this.#connection.environment.nowMs() >= this.#endsAtMs;
    return !this.#abort.signal.aborted && !this.#wasSeenExpired;
  }

  /**
   * Called by the keep-alive loop: the lease now lasts for its TTL from `sentAtMs`.
   *
   * @internal
   */
  renewed(sentAtMs: number, ttlSeconds: number): void {
    // Ignores the response if a newer renewal has already succeeded.
    if (this.#abort.signal.aborted || sentAtMs < this.#renewedAtMs) return;
    // Unless a caller has seen the expiry, even a late response counts: it proves that the server has kept the lease.
    if (this.#wasSeenExpired) {
      this.#expire();
      return;
    }
    this.#renewedAtMs = sentAtMs;
    this.#sync.set('current');
    this.#ttlSeconds = ttlSeconds;
    if (this.#isGuarded) return;
    const ttlMs = ttlSeconds * 1_000;
    this.#endsAtMs = sentAtMs + ttlMs - Math.min(MARGIN_MS_MAX, ttlMs * MARGIN_OF_TTL);
    this.#arm();
  }

  #arm(): void {
    this.#expiry?.cancel();
    const leftMs = this.#endsAtMs - this.#connection.environment.nowMs();
    if (leftMs <= 0) this.#expire();
    else this.#expiry = this.#connection.environment.after(leftMs + 1, () => this.#onExpiry());
  }

  /** Timers fire before input is read, so a busy process may have an unread response to a renewal that it sent in time. */
  #onExpiry(): void {
    if (!this.#keepAlives.hasRenewalInFlight(this, this.#endsAtMs)) this.#arm();
    else this.#connection.environment.defer(() => this.signal.aborted || this.#arm());
  }

  /**
   * Called by the keep-alive loop: the server's grace period may be running until another stream renews the lease.
   *
   * @internal
   */
  disconnected(): void {
    if (this.#isGuarded || this.#abort.signal.aborted) return;
    if (this.graceMs === undefined || this.graceMs >= this.#ttlSeconds * 1_000) return;
    const trustedUntilMs = this.#connection.environment.nowMs() + this.graceMs * TRUSTED_PART_OF_GRACE;
    if (trustedUntilMs >= this.#endsAtMs) return;
    this.#endsAtMs = trustedUntilMs;
    this.#arm();
  }

  /**
   * Called by the keep-alive loop when the server reports that the lease does not exist.
   *
   * @internal
   */
  gone(): void {
    this.#end(errors.leaseNotFound());
  }

  /**
   * Ends the session by the local clock. The server may keep the lease much longer, so it is revoked to unblock
   * waiters, unless it was adopted and other clients may still use it.
   */
  #expire(): void {
    this.#end(clientErrors.sessionTimedOut());
    if (!this.#isAdopted) this.#revokeInBackground();
  }

  /**
   * A restore brings the lease back with the keys that it had then, such as those of locks that have been released since.
   * They block other clients until the lease is revoked or its TTL has passed.
   */
  #restored(): void {
    this.#end(clientErrors.sessionRestored());
    this.#revokeInBackground();
  }

  /** The outage that has ended the session may still last, and a new leader or a promoted standby restarts the TTL. */
  #revokeInBackground(): void {
    const { environment } = this.#connection;
    const revoke = (signal: AbortSignal) => persistently(environment, signal, (options) => this.#revoke(options));
    const timeoutMs = Math.min(this.#ttlSeconds * 1_000 + CALL_TIMEOUT_MS_DEFAULT, REVOKE_MS_MAX);
    withCancellation(environment, [], timeoutMs, clientErrors.canceled, revoke).catch(() => {});
  }

  #end(reason: RpcError): void {
    if (this.#abort.signal.aborted) return;
    this.#stopListening?.();
    this.#expiry?.cancel();
    this.#keepAlives.remove(this);
    this.#onEnded(this);
    this.#sync.set('closed', reason.code === Code.canceled ? undefined : reason);
    this.#abortInOwnContext(reason);
  }

  /**
   * Revokes the lease, which releases its keys and locks. Does nothing if the session was lost or abandoned. Rejects with
   * RpcError if the revocation is not confirmed: the lease then expires after its TTL, unless another call succeeds.
   */
  async close(options?: CallOptions): Promise<void> {
    if (this.#abort.signal.aborted && this.#revocation === undefined) return;
    this.#revocation = 'pending';
    this.#end(clientErrors.sessionClosed());
    try {
      await this.#revoke(cleanupOptions(options, callOptions));
      this.#revocation = undefined;
    } catch (error) {
      this.#revocation &&= 'failed';
      throw afterEffect(error, 'the session has ended, and its lease will expire');
    }
  }

  async #revoke(options: CallOptions = {}): Promise<void> {
    try {
      // Revocation is idempotent, so it is retried like a read.
      await this.#connection.unary(LeaseService.leaseRevoke, { ID: this.lease }, 'read', options);
    } catch (error) {
      if ((error as RpcError).code !== Code.notFound) throw error;
    }
  }

  /** Stops renewing the lease without revoking it, so that it expires after its TTL. */
  abandon(): void {
    this.#end(clientErrors.sessionAbandoned());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // The program already knows of that failure.
    if (this.#revocation !== 'failed') await this.close();
  }
}

withToJson(Session.prototype);
