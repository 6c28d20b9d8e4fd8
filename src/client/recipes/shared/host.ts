// What the workers and registrations of one client or namespace share: their leases, and their end when it closes.

import { Code, type RpcError } from '../../../errors.js';
import type { Bytes } from '../../base/bytes.js';
import type { Connection } from '../../connection/connection.js';
import { storedKey } from '../../connection/namespace.js';
import { Leases } from '../../lease/lease.js';
import type { Session } from '../../lease/session.js';

const hosts = new WeakMap<Connection, Host>();

export class Host {
  readonly #connection: Connection;
  readonly #leases: Leases;
  readonly #closing = new AbortController();
  readonly closed: AbortSignal = this.#closing.signal;

  private constructor(connection: Connection) {
    this.#connection = connection;
    this.#leases = new Leases(connection);
  }

  static of(connection: Connection): Host {
    const host = hosts.get(connection) ?? new Host(connection);
    hosts.set(connection, host);
    return host;
  }

  /**
   * Opens a guarded session, which lasts until the server reports that its lease is gone, and so outlasts an outage. If a
   * placement rule covers `key`, the lease is kept in its regions too.
   */
  session(key: Bytes, signal: AbortSignal, graceMs?: number, ttlSeconds?: number): Promise<Session> {
    const home = storedKey(this.#connection, key);
    return this.#leases.session(ttlSeconds, { guarded: true, home, signal, ...(graceMs !== undefined && { graceMs }) });
  }

  /** Like `session`, but without the grace period on etcd, which has none. */
  workerSession(key: Bytes, signal: AbortSignal, graceMs: number): Promise<Session> {
    return this.session(key, signal, graceMs).catch((error: RpcError) => {
      if (error.code !== Code.unimplemented) throw error;
      return this.session(key, signal);
    });
  }

  close(): void {
    this.#closing.abort();
    this.#leases.close();
  }
}
