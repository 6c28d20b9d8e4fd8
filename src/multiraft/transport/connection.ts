// One connection on the peer port: decodes its frames, and bounds the time of its handshake and of its close.

import { Frame, type FrameInit } from '../../../proto/gen/peer.js';
import type { Link, Runtime, Timer } from '../../runtime/ports.js';
import { decodeFrame } from './wire.js';

export const HANDSHAKE_TIMEOUT_MS = 5_000;
/** How long the other side has to close a connection that is no longer used. */
const LINGER_MS = 1_000;

export const MALFORMED = 'it sent a malformed frame';
export const CLOSES_MALFORMED = 'a peer sent a malformed frame; closing its stream';

export class Connection {
  readonly link: Link;
  /** The address that this side has dialed. Undefined for an accepted connection. */
  address: string | undefined;
  /** Whether it was accepted without a proof, because the cluster had no login. */
  isUnproven = false;
  /** Replaced as the handshake advances. */
  onFrame: (frame: Frame, bytes: number) => void = () => {};
  onClose: (reason: string) => void = () => {};
  readonly #runtime: Pick<Runtime, 'timers' | 'logger'>;
  readonly #open: Set<Connection>;
  #timer: Timer | undefined;
  /** Why this side has stopped using the connection. */
  #reason: string | undefined;

  /** The connection is in `open` from `start` until it closes or is released. */
  constructor(link: Link, runtime: Pick<Runtime, 'timers' | 'logger'>, open: Set<Connection>) {
    this.link = link;
    this.#runtime = runtime;
    this.#open = open;
  }

  /** False once it has closed, lingers or is released. */
  get isInUse(): boolean {
    return this.#reason === undefined && this.#open.has(this);
  }

  /** Call after setting the listeners, which may run at once. */
  start(): void {
    this.#open.add(this);
    this.#closeAfter(HANDSHAKE_TIMEOUT_MS, 'no response');
    this.link.onClose((reason) => {
      this.release();
      this.onClose(this.#reason ?? reason);
    });
    this.link.onFrame((bytes) => this.#receive(bytes));
  }

  #receive(bytes: Uint8Array): void {
    if (this.#reason !== undefined) return;
    try {
      this.onFrame(decodeFrame(bytes), bytes.length);
    } catch (error) {
      this.closeMalformed(error);
    }
  }

  /** Handles input of the peer. An error costs the peer its stream, and never reaches the event loop. */
  guard(handle: () => void): void {
    try {
      handle();
    } catch (error) {
      this.closeMalformed(error);
    }
  }

  send(frame: FrameInit): void {
    this.link.send(Frame.encode(frame));
  }

  /** Ends the timeout of the handshake. */
  established(): void {
    this.#timer?.cancel();
  }

  /** Leaves the link to another owner. */
  release(): void {
    this.#timer?.cancel();
    this.#open.delete(this);
  }

  close(reason: string): void {
    this.#reason ??= reason;
    this.link.close();
  }

  closeMalformed(error: unknown): void {
    this.#runtime.logger.warn({ error: String(error) }, CLOSES_MALFORMED);
    this.close(MALFORMED);
  }

  /** Ignores further frames and closes later, because the dialing side drops unsent data when it closes. */
  linger(reason: string): void {
    this.#reason ??= reason;
    this.#closeAfter(LINGER_MS, reason);
  }

  #closeAfter(ms: number, reason: string): void {
    this.#timer?.cancel();
    this.#timer = this.#runtime.timers.after(ms, () => this.close(reason));
  }
}
