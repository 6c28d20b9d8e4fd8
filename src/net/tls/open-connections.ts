// Closes open connections when their certificate is revoked.

import type { TLSSocket } from 'node:tls';
import { every } from '../../runtime/intervals.js';
import type { Logger, Timer } from '../../runtime/ports.js';
import type { Revocable, Revocations } from './revocations.js';

const CHECK_INTERVAL_MS = 1_000;

interface RevocationSource {
  /** The current revocation list. If a logger is given, a changed file is reloaded first. */
  revoked(logger?: Logger): Revocations;
}

interface Open {
  readonly certificates: readonly Revocable[];
  readonly onRevoked: (reason: string) => void;
}

/** The incoming and outgoing connections that use one TLS configuration. */
export class OpenConnections {
  readonly #source: RevocationSource;
  readonly #open = new Map<TLSSocket, Open>();
  /** The revocation list that all connections were last checked against. */
  #revoked: Revocations | undefined;
  #timer: Timer | undefined;

  constructor(source: RevocationSource) {
    this.#source = source;
  }

  /** Tracks a newly verified connection. `onRevoked` receives the reason before the connection is closed. */
  add(
    socket: TLSSocket,
    certificates: readonly Revocable[],
    logger: Logger,
    onRevoked: (reason: string) => void,
  ): void {
    if (certificates.length === 0 || socket.destroyed) return;
    this.#open.set(socket, { certificates, onRevoked });
    this.#timer ??= every(CHECK_INTERVAL_MS, () => this.#checkAll(logger));
    socket.once('close', () => {
      this.#open.delete(socket);
      if (this.#open.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    });
    // The list may have changed since this certificate was verified, and the periodic check may already have run for
    // that change.
    this.#check(socket, this.#source.revoked());
  }

  #checkAll(logger: Logger): void {
    const revoked = this.#source.revoked(logger);
    if (revoked === this.#revoked) return;
    this.#revoked = revoked;
    for (const socket of this.#open.keys()) this.#check(socket, revoked);
  }

  #check(socket: TLSSocket, revoked: Revocations): void {
    const { certificates = [], onRevoked } = this.#open.get(socket) ?? {};
    const reason = revoked.refusalOf(certificates);
    if (reason === undefined) return;
    onRevoked?.(reason);
    socket.destroy();
  }
}
