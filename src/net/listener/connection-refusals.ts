// Rejects connections with an error in the client's own protocol.

import type { Socket } from 'node:net';
import { realTimers } from '../../runtime/real.js';
import { FrameType, frame, H2Code, uint32 } from '../http2/frames.js';

/**
 * At most this many rejected connections stay open to receive an error, each for REFUSED_TIMEOUT_MS. Others are closed
 * at once.
 */
const REFUSED_MAX = 32;
const REFUSED_TIMEOUT_MS = 1_000;

/** Counts those of all listeners, which share the descriptors of the process. */
let refusedCount = 0;

const NONE = Buffer.alloc(0);

/** A GOAWAY frame, preceded by the SETTINGS frame that a server must send first. */
const overHttp2 = (reason: string): Buffer =>
  Buffer.concat([
    frame(FrameType.settings, 0, 0, NONE),
    frame(FrameType.goaway, 0, 0, Buffer.concat([uint32(0), uint32(H2Code.enhanceYourCalm), Buffer.from(reason)])),
  ]);

const overHttp1 = (reason: string, status: string): string =>
  [
    `HTTP/1.1 ${status}`,
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${Buffer.byteLength(reason) + 1}`,
    'Connection: close',
    '',
    `${reason}\n`,
  ].join('\r\n');

/**
 * Sends the error. The client should then disconnect; otherwise the timeout in Refusals closes the socket. `status` is
 * used for HTTP/1.1 only.
 */
export function refuse(socket: Socket, isHttp2: boolean, reason: string, status: string): void {
  socket.on('error', () => socket.destroy());
  // Keep reading and discarding input. Otherwise the client would get a TCP reset instead of the error.
  socket.resume();
  socket.end(isHttp2 ? overHttp2(reason) : overHttp1(reason, status));
}

/** Tracks rejected connections until they close. */
export class Refusals {
  readonly #open = new Set<Socket>();

  /** `sendError` starts sending the reason. It is not called if too many rejected connections are open. */
  add(socket: Socket, sendError: () => void): void {
    if (socket.destroyed || refusedCount >= REFUSED_MAX) {
      socket.destroy();
      return;
    }
    refusedCount++;
    this.#open.add(socket);
    const timeout = realTimers.after(REFUSED_TIMEOUT_MS, () => socket.destroy());
    socket.once('close', () => {
      timeout.cancel();
      refusedCount--;
      this.#open.delete(socket);
    });
    sendError();
  }

  close(): void {
    for (const socket of this.#open) socket.destroy();
  }
}
