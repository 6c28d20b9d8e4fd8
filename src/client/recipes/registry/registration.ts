// Keeps one instance's key in the store: after a lost session, and after the key was deleted.

import { afterEffect, clientErrors, errors } from '../../../errors.js';
import { cleanupOptions, refuseOptions } from '../../arguments.js';
import { jsonText } from '../../bytes.js';
import { reporterOf } from '../../callbacks.js';
import type { Connection } from '../../connection/connection.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { Serial } from '../../connection/serial.js';
import { backoffMs, pause, whenAborted } from '../../connection/timing.js';
import type { Kv } from '../../kv.js';
import type { Leases } from '../../lease/lease.js';
import type { Session } from '../../lease/session.js';
import { quoted, type Sync, SyncTracker } from '../../sync.js';
import { op, when } from '../../txn.js';
import type { Watches } from '../../watch/watch.js';
import { firstEvent } from '../../watch/watcher.js';

export interface RegisterOptions {
  /** The instance is removed this long after its last keep-alive. Default: 10. */
  readonly ttlSeconds?: number;
  /** Removes the instance this long after its connection is lost, as after a crash. Requires Hexkeep. */
  readonly graceMs?: number;
  /** Called when an attempt to register again fails. Another attempt follows. Default: a process warning. */
  readonly onError?: (error: unknown) => void;
}

export interface RegistryContext {
  readonly connection: Connection;
  readonly kv: Kv;
  readonly watches: Watches;
  readonly leases: Leases;
  /** The registrations that are not closed. */
  readonly open: Set<{ abandon(): void }>;
}

const TTL_SECONDS = 10;
const RETRY_PAUSE_MS_MIN = 50;
const RETRY_PAUSE_MS_MAX = 2_000;

/** An instance of a service. It stays registered, or registers again, until it is closed. */
export class Registration<T = unknown> implements AsyncDisposable {
  readonly #context: RegistryContext;
  readonly #key: Uint8Array;
  readonly #options: RegisterOptions;
  readonly #closing = new AbortController();
  readonly #sync = new SyncTracker(() => `the registration ${quoted(this.#key)}`);
  #value: Buffer;
  #session: Session | undefined;
  #isRegistered = false;
  /** Aborted to make the background loop compare the key with `#value` again. */
  #wake = new AbortController();
  readonly #writes: Serial;

  private constructor(context: RegistryContext, key: Uint8Array, info: T, options: RegisterOptions) {
    this.#context = context;
    this.#key = key;
    this.#writes = new Serial(context.connection.environment);
    this.#options = options;
    this.#value = Buffer.from(jsonText('info', info));
  }

  /**
   * Resolves once the instance is listed. After a rejection, nothing renews its key.
   *
   * @deprecated Not part of the public API.
   */
  static async open<T>(
    context: RegistryContext,
    key: Uint8Array,
    info: T,
    options: RegisterOptions,
  ): Promise<Registration<T>> {
    const registration = new Registration(context, key, info, options);
    context.open.add(registration);
    try {
      await registration.#write(true);
    } catch (error) {
      void registration.close().catch(() => {});
      throw error;
    }
    void registration.#maintain();
    return registration;
  }

  /**
   * Whether the key was this registration's when the store last responded. False while it registers again, and while a
   * later registration has the same ID.
   */
  get registered(): boolean {
    return this.#isRegistered && this.#session?.alive === true;
  }

  /** Stale while the registration cannot renew, write or watch its key, so that `registered` may be outdated. */
  get sync(): Sync {
    return this.#sync;
  }

  /**
   * Replaces the instance's information, and returns `registered`. If it rejects with RpcError, the update is retried in
   * the background.
   */
  async update(info: T): Promise<boolean> {
    this.#value = Buffer.from(jsonText('info', info));
    try {
      await this.#write(false);
      return this.registered;
    } catch (error) {
      throw afterEffect(error, 'the update is retried in the background');
    } finally {
      this.#wake.abort();
    }
  }

  /** Removes the instance. If it rejects, the instance is removed after its TTL. */
  async close(options?: CallOptions): Promise<void> {
    this.#stop();
    await this.#session?.close(cleanupOptions(options, callOptions));
  }

  /** Stops without a request, so that the instance is removed after its TTL. */
  abandon(): void {
    this.#stop();
    this.#session?.abandon();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #stop(): void {
    this.#sync.set('closed');
    this.#closing.abort();
    this.#wake.abort();
    this.#context.open.delete(this);
  }

  async #maintain(): Promise<void> {
    const { connection } = this.#context;
    const { signal } = this.#closing;
    const report = reporterOf(this.#sync.resource, this.#options.onError);
    for (let failures = 0; !signal.aborted && !connection.closed; ) {
      const wake = new AbortController();
      this.#wake = wake;
      try {
        await this.#awaitChange(await this.#write(false), wake);
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        this.#sync.set('stale', error);
        // A write may be the first to learn that the session is lost, which is no failure yet.
        if (failures > 0 || !errors.leaseNotFound.is(error)) report(error);
        const pauseMs = backoffMs(connection.environment, failures++, RETRY_PAUSE_MS_MIN, RETRY_PAUSE_MS_MAX);
        await pause(connection.environment, pauseMs, signal).catch(() => {});
      }
    }
  }

  /** Resolves when the key changes after `revision`, the session ends or `wake` aborts. */
  async #awaitChange(revision: number, wake: AbortController): Promise<void> {
    if (wake.signal.aborted || this.#session?.alive !== true) return;
    const stopListening = whenAborted(this.#session.signal, () => wake.abort());
    let stopFollowing: (() => void) | undefined;
    try {
      const watch = this.#context.watches.key(this.#key, { startRevision: revision + 1, signal: wake.signal });
      stopFollowing = this.#sync.follow([this.#session.sync, watch.sync]);
      await firstEvent(watch);
    } catch (error) {
      if (!wake.signal.aborted) throw error;
    } finally {
      stopFollowing?.();
      stopListening();
    }
  }

  #write(takesOver: boolean): Promise<number> {
    return this.#writes.run({}, () => this.#reconcile(takesOver));
  }

  /**
   * Makes the key hold `#value` under the current session, and returns the revision at which that was checked. Only the
   * first write replaces another registration's key. Otherwise two processes with one ID would keep replacing each other.
   */
  async #reconcile(takesOver: boolean): Promise<number> {
    const { kv } = this.#context;
    const { signal } = this.#closing;
    const key = this.#key;
    const session = await this.#liveSession();
    const read = op.get(key);
    let request = kv.txn().do(read);
    for (;;) {
      const { header, responses } = await request.commit({ signal }).catch((error: unknown) => {
        if (errors.leaseNotFound.is(error)) void session.close().catch(() => {});
        throw error;
      });
      const found = responses.at(-1)?.responseRange?.kvs[0];
      this.#isRegistered = found?.lease === session.lease;
      const isSettled = found !== undefined && (this.#isRegistered ? this.#value.equals(found.value) : !takesOver);
      if (isSettled) return header?.revision ?? 0;
      // The compare keeps a delayed request from undoing a later update.
      request = kv
        .txn()
        .if(when.modRevision(key, '=', found?.modRevision ?? 0))
        .do(op.put(key, this.#value, { lease: session.lease }), read)
        .else(read);
    }
  }

  async #liveSession(): Promise<Session> {
    const { signal } = this.#closing;
    if (signal.aborted) throw clientErrors.registrationClosed();
    if (this.#session?.alive === true) return this.#session;
    this.#isRegistered = false;
    if (this.#session !== undefined) this.#sync.set('stale', this.#session.signal.reason);
    const { ttlSeconds = TTL_SECONDS, graceMs } = this.#options;
    // If a placement rule covers the key, the lease is kept in its regions too.
    const home = Buffer.concat([this.#context.connection.namespace?.prefix ?? Buffer.of(), this.#key]);
    // A guarded session lasts until the server reports that its lease is gone, so an outage of the store removes no instance.
    const options = { guarded: true, home, signal, ...(graceMs === undefined ? {} : { graceMs }) };
    this.#session = await this.#context.leases.session(ttlSeconds, options);
    if (!signal.aborted) return this.#session;
    this.#session.abandon();
    throw clientErrors.registrationClosed();
  }
}

refuseOptions(Registration.prototype, ['update']);
