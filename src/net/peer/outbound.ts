// The client side of a connection between members.

import type { Socket } from 'node:net';
import { H2Code, PREFACE, Setting } from '../http2/frames.js';
import { type Header, literal, TABLE_EMPTIED } from '../http2/hpack.js';
import type { AssemblyBudget } from '../http2/messages.js';
import { EXCHANGE, PeerLink } from './link.js';

/** A connection attempt in progress, which can be aborted. */
export interface Attempt {
  destroy(): void;
}

export interface CallingOptions {
  /** `host:port` */
  readonly authority: string;
  readonly scheme: 'http' | 'https';
  readonly assembling: AssemblyBudget;
  /** Called once, when the link closes. */
  readonly onEnd: () => void;
}

/** The ID of the first client-initiated HTTP/2 stream, the only one that a link uses. */
const STREAM = 1;

export class CallingLink extends PeerLink {
  readonly #options: CallingOptions;
  #attempt: Attempt | undefined;
  #hasHead = false;

  constructor(options: CallingOptions) {
    super('caller', options.assembling);
    this.#options = options;
  }

  /** Registers the pending connection attempt, which is aborted if the link closes first. */
  await(attempt: Attempt): void {
    if (this.isClosed) attempt.destroy();
    else this.#attempt = attempt;
  }

  /** Starts the gRPC call on a socket that is connected and, with TLS, verified. */
  open(socket: Socket): void {
    if (this.isClosed) {
      socket.destroy();
      return;
    }
    this.#attempt = undefined;
    this.attach(socket, PREFACE, [[Setting.enablePush, 0]]);
    const { authority, scheme } = this.#options;
    const head: readonly Header[] = [
      [':method', 'POST'],
      [':scheme', scheme],
      [':path', EXCHANGE],
      [':authority', authority],
      ['te', 'trailers'],
      ['content-type', 'application/grpc'],
    ];
    this.sendHeaders(
      STREAM,
      Buffer.concat([TABLE_EMPTIED, ...head.map(([name, value]) => literal(name, value))]),
      false,
    );
    this.begin(STREAM);
  }

  /** Closes the link because the connection failed. */
  fail(reason: string): void {
    this.finish(reason);
  }

  protected override onHeaders(stream: number, headers: readonly Header[] | undefined, isLast: boolean): void {
    if (stream !== STREAM) return;
    const fields = new Map(headers);
    const status = fields.get(':status');
    if (!this.#hasHead && status !== '200') {
      this.finish(`the other side is not a member: it responded with HTTP status ${status ?? 'unknown'}`);
      return;
    }
    this.#hasHead = true;
    if (!isLast) return;
    const code = fields.get('grpc-status') ?? '0';
    const message = fields.get('grpc-message') ?? '';
    this.finish(code === '0' ? 'closed by the other side' : `refused by the other side: ${message} (code ${code})`);
  }

  protected override endCall(stream: number): void {
    this.sendReset(stream, H2Code.cancel);
  }

  protected override ended(): void {
    this.#attempt?.destroy();
    this.#attempt = undefined;
    this.#options.onEnd();
  }
}
