// Pings silent HTTP/2 connections, and closes those that do not respond. Proxies see the pings as traffic, which TCP's
// own keep-alive is not.

import type { Socket } from 'node:net';
import type { Keepalive } from '../../config.js';

/** gRPC's servers raise shorter intervals to this. */
const INTERVAL_MS_MIN = 1_000;
const CHECK_MS_MIN = 100;
/** A ping may be this much later than its interval. */
const CHECK_MS_MAX = 1_000;
const CHECKS_PER_PERIOD = 4;

type Watched = Pick<Socket, 'bytesRead' | 'isPaused' | 'destroy'>;

interface Silence {
  readonly ping: () => void;
  bytesRead: number;
  /** Checks since data last arrived. */
  checks: number;
}

/**
 * Counts checks instead of time, so that a member that was paused does not close connections whose responses it has not
 * read yet.
 */
export class SilentConnections {
  /** The interval at which to call `check`. */
  readonly checkMs: number;
  readonly #pingAfter: number;
  readonly #closeAfter: number;
  readonly #sockets = new Map<Watched, Silence>();

  constructor(keepalive: Keepalive) {
    const intervalMs = Math.max(INTERVAL_MS_MIN, keepalive.intervalMs);
    const periodMs = Math.min(intervalMs, keepalive.timeoutMs);
    this.checkMs = Math.max(CHECK_MS_MIN, Math.min(CHECK_MS_MAX, periodMs / CHECKS_PER_PERIOD));
    this.#pingAfter = Math.floor(intervalMs / this.checkMs);
    // At least two checks, so that the socket is read between them.
    this.#closeAfter = this.#pingAfter + Math.max(2, Math.ceil(keepalive.timeoutMs / this.checkMs));
  }

  add(socket: Watched, ping: () => void): void {
    this.#sockets.set(socket, { ping, bytesRead: socket.bytesRead, checks: 0 });
  }

  delete(socket: Watched): void {
    this.#sockets.delete(socket);
  }

  check(): void {
    for (const [socket, silence] of this.#sockets) {
      // A socket that this member does not read may have data waiting.
      if (socket.bytesRead !== silence.bytesRead || socket.isPaused()) {
        silence.bytesRead = socket.bytesRead;
        silence.checks = 0;
      } else if (++silence.checks === this.#pingAfter) silence.ping();
      else if (silence.checks >= this.#closeAfter) socket.destroy();
    }
  }
}
