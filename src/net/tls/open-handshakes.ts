// Limits the TLS handshakes that end in one event-loop tick.
//
// OpenSSL verifies a client's second flight as soon as the socket is read, and these flights arrive together after a
// stall of the network. Node has no public way to delay that: `pause` does not stop the reading, and TLS over a
// JavaScript stream would slow the connection for its whole life. So this file uses two undocumented properties of
// sockets, which src/net/listener/connection-input.long.test.ts checks.

import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { limits } from '../../limits.js';
import { realTimers } from '../../runtime/real.js';

interface SocketInternals {
  /** The plain socket below a TLS socket. */
  readonly _parent?: Socket | null;
  /** `reading` is whether Node wants the socket to be read. The two methods do not change it. */
  readonly _handle?: { readonly reading?: boolean; readStart?(): number; readStop?(): number } | null;
}

function setReading(socket: Socket, isReading: boolean): void {
  const handle = (socket as SocketInternals)._handle;
  if (socket.destroyed || handle?.reading !== true) return;
  if (isReading) handle.readStart?.();
  else handle.readStop?.();
}

export const plainSocketOf = (socket: TLSSocket): Socket => (socket as SocketInternals)._parent ?? socket;

/** The handshakes in progress at one listener. Their number is not limited, so silent clients cannot block others. */
export class OpenHandshakes {
  readonly #sockets = new Set<Socket>();
  /** The sockets that are not read for the rest of this tick. */
  #stopped: Socket[] = [];
  #endedInTick = 0;

  /** `socket` is the plain socket. */
  add(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  }

  /** Call this when a handshake has succeeded or failed. */
  ended(socket: TLSSocket): void {
    this.#sockets.delete(plainSocketOf(socket));
    if (this.#endedInTick++ === 0) realTimers.defer(this.#endTick);
    if (this.#endedInTick !== limits.tickHandshakeEndsMax) return;
    this.#stopped = [...this.#sockets];
    for (const open of this.#stopped) setReading(open, false);
  }

  readonly #endTick = (): void => {
    this.#endedInTick = 0;
    for (const socket of this.#stopped.splice(0)) setReading(socket, true);
  };

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
