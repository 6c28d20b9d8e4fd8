// Ends connections whose certificate is revoked while they are open.

import type { TLSSocket } from 'node:tls';
import type { Logger, Timer } from '../../ports.js';
import { every } from '../timers.js';
import type { TlsIdentity } from './identity.js';
import type { Revocable, Revocations } from './revocations.js';

const LOOK_MS = 1_000;

interface Open {
  readonly certificates: readonly Revocable[];
  readonly onRevoked: (reason: string) => void;
}

/** Of one port, in both directions. */
export class OpenConnections {
  readonly #identity: TlsIdentity;
  readonly #open = new Map<TLSSocket, Open>();
  /** By which all were looked at. */
  #revoked: Revocations | undefined;
  #looks: Timer | undefined;

  constructor(identity: TlsIdentity) {
    this.#identity = identity;
  }

  /** One that was let in just now. `onRevoked` is told why it ends. */
  add(
    socket: TLSSocket,
    certificates: readonly Revocable[],
    logger: Logger,
    onRevoked: (reason: string) => void,
  ): void {
    if (certificates.length === 0 || socket.destroyed) return;
    this.#open.set(socket, { certificates, onRevoked });
    this.#looks ??= every(LOOK_MS, () => this.#look(logger));
    socket.once('close', () => {
      this.#open.delete(socket);
      if (this.#open.size > 0) return;
      this.#looks?.cancel();
      this.#looks = undefined;
    });
    // The list may have changed since the certificate was let in, and the others been looked at.
    this.#check(socket, this.#identity.revoked());
  }

  #look(logger: Logger): void {
    const revoked = this.#identity.revoked(logger);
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
