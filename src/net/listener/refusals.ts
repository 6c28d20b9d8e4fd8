// Callers that are not served, and are told so in their own protocol.

import type { Socket } from 'node:net';
import { realTimers } from '../../runtime/real.js';
import { FrameType, frame, H2Code, uint32 } from '../http2/frames.js';

/** So many are told at a time, and for so long; the others are just closed. */
const REFUSED_MAX = 32;
const REFUSED_TIMEOUT_MS = 1_000;

const NONE = Buffer.alloc(0);

/** GOAWAY, behind the SETTINGS that every server begins with. */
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

/** The caller closes the connection when it has read that; else its time is over soon. `status`: of HTTP/1.1. */
export function refuse(socket: Socket, isHttp2: boolean, reason: string, status: string): void {
  socket.on('error', () => socket.destroy());
  // What the caller goes on sending is read: else it would hear of a reset instead.
  socket.resume();
  socket.end(isHttp2 ? overHttp2(reason) : overHttp1(reason, status));
}

/** Their connections, each until it is closed. */
export class Refusals {
  readonly #open = new Set<Socket>();

  /** `tell` begins to say why. */
  add(socket: Socket, tell: () => void): void {
    if (this.#open.size >= REFUSED_MAX) {
      socket.destroy();
      return;
    }
    this.#open.add(socket);
    const cut = realTimers.after(REFUSED_TIMEOUT_MS, () => socket.destroy());
    socket.once('close', () => {
      cut.cancel();
      this.#open.delete(socket);
    });
    tell();
  }

  close(): void {
    for (const socket of this.#open) socket.destroy();
  }
}
