// Keeps one instance's key in the store: after a lost session, and after the key was deleted.

import { unpooled } from '../../../../proto/buffers.js';
import { afterEffect, clientErrors, errors } from '../../../errors.js';
import { cleanupOptions, refuseOptions } from '../../base/arguments.js';
import { whenAborted } from '../../base/cancellation.js';
import { Serial } from '../../base/serial.js';
import { jsonText } from '../../base/storable.js';
import { quoted, type Sync } from '../../base/sync.js';
import type { Connection } from '../../connection/connection.js';
import { inBackground } from '../../connection/direct-writes.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import type { Kv } from '../../kv/kv.js';
import { op, when } from '../../kv/txn.js';
import type { Session } from '../../lease/session.js';
import type { Watches } from '../../watch/watch.js';
import { firstEvent } from '../../watch/watcher.js';
import { Host } from '../shared/host.js';
import { Supervisor } from '../shared/supervisor.js';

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
  /** Aborts when the registry closes, which it also does with its client. */
  readonly closed: AbortSignal;
}

/** An instance of a service. It stays registered, or registers again, until it is closed. */
export class Registration<T = unknown> implements AsyncDisposable {
  readonly #context: RegistryContext;
  readonly #key: Uint8Array;
  readonly #supervisor: Supervisor;
  #value: Buffer;
  #isRegistered = false;
  /** Aborted to make the background loop compare the key with `#value` again. */
  #wake = new AbortController();
  readonly #writes: Serial;

  private constructor(context: RegistryContext, key: Uint8Array, info: T, options: RegisterOptions) {
    this.#context = context;
    this.#key = key;
    const { environment } = context.connection;
    this.#writes = new Serial(environment);
    this.#value = unpooled(Buffer.from(jsonText('info', info)));
    const { ttlSeconds, graceMs, onError } = options;
    const host = Host.of(context.connection);
    const resource = `the registration ${quoted(key)}`;
    const openSession = (stop: AbortSignal) => host.session(key, stop, graceMs, ttlSeconds);
    const closed = host.closed.aborted ? host.closed : context.closed;
    this.#supervisor = new Supervisor({ resource, environment, closed, openSession, onError }, 'current');
  }

  /**
   * Resolves once the instance is listed. After a rejection, nothing renews its key.
   *
   * @internal
   */
  static async open<T>(
    context: RegistryContext,
    key: Uint8Array,
    info: T,
    options: RegisterOptions,
  ): Promise<Registration<T>> {
    const registration = new Registration(context, key, info, options);
    try {
      await registration.#write(true);
    } catch (error) {
      void registration.close().catch(() => {});
      throw error;
    }
    void registration.#supervisor.repeat(() => registration.#maintain());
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
    return this.#supervisor.sync;
  }

  /**
   * Replaces the instance's information, and returns `registered`. If it rejects with RpcError, the update is retried in
   * the background.
   */
  async update(info: T): Promise<boolean> {
    this.#value = unpooled(Buffer.from(jsonText('info', info)));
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
    this.#supervisor.end(clientErrors.registrationClosed());
    await this.#session?.close(cleanupOptions(options, callOptions));
  }

  /** Stops without a request, so that the instance is removed after its TTL. */
  abandon(): void {
    this.#supervisor.end(clientErrors.registrationClosed());
    this.#session?.abandon();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  get #session(): Session | undefined {
    return this.#supervisor.session;
  }

  async #maintain(): Promise<void> {
    const wake = new AbortController();
    this.#wake = wake;
    const revision = await this.#write(false).catch((error: unknown) => {
      // A write may be the first to learn that the session is lost, which is no failure yet.
      if (!errors.leaseNotFound.is(error)) throw error;
      return this.#write(false);
    });
    await this.#awaitChange(revision, wake);
  }

  /** Resolves when the key changes after `revision`, the session ends or `wake` aborts. */
  async #awaitChange(revision: number, wake: AbortController): Promise<void> {
    if (wake.signal.aborted || this.#session?.alive !== true) return;
    const stopListening = whenAborted(this.#session.signal, () => wake.abort());
    let stopFollowing: (() => void) | undefined;
    try {
      const watch = this.#context.watches.key(this.#key, { startRevision: revision + 1, signal: wake.signal });
      stopFollowing = this.#supervisor.sync.follow([this.#session.sync, watch.sync]);
      await firstEvent(watch);
    } catch (error) {
      if (!wake.signal.aborted) throw error;
    } finally {
      stopFollowing?.();
      stopListening();
    }
  }

  /** A transaction or a method may cause this write, because a repetition changes nothing. */
  #write(takesOver: boolean): Promise<number> {
    return this.#writes.run({}, () => inBackground(() => this.#reconcile(takesOver)));
  }

  /**
   * Makes the key hold `#value` under the current session, and returns the revision at which that was checked. Only the
   * first write replaces another registration's key. Otherwise two processes with one ID would keep replacing each other.
   */
  async #reconcile(takesOver: boolean): Promise<number> {
    const { kv } = this.#context;
    const { signal } = this.#supervisor;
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
    if (this.#supervisor.signal.aborted) throw clientErrors.registrationClosed();
    if (this.#session?.alive === true) return this.#session;
    this.#isRegistered = false;
    if (this.#session !== undefined) this.#supervisor.sync.set('stale', this.#session.signal.reason);
    return this.#supervisor.open();
  }
}

refuseOptions(Registration.prototype, ['update']);
