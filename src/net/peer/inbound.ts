// The server side of a connection between members.

import type { Socket } from 'node:net';
import { Code } from '../../errors.js';
import type { Link } from '../../runtime/ports.js';
import { startTimer } from '../../timer.js';
import { ConnectionError, H2Code } from '../http2/frames.js';
import { type Header, literal, TABLE_EMPTIED } from '../http2/hpack.js';
import type { AssemblyBudget } from '../http2/messages.js';
import { EXCHANGE, PeerLink } from './link.js';

/** A connection that has not started its gRPC call within this time is closed. */
const CALL_TIMEOUT_MS = 10_000;

const block = (...fields: readonly Header[]): Buffer =>
  Buffer.concat([TABLE_EMPTIED, ...fields.map(([name, value]) => literal(name, value))]);
const RESPONSE_HEADERS: readonly Header[] = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
];
const HEAD = block(...RESPONSE_HEADERS);
const OK = block(['grpc-status', '0']);
const UNKNOWN = block(
  ...RESPONSE_HEADERS,
  ['grpc-status', String(Code.unimplemented)],
  ['grpc-message', 'unknown method'],
);

export class AcceptedLink extends PeerLink {
  readonly isCertified: boolean;
  readonly #accept: (link: Link) => void;
  #lastStream = 0;

  /** `accept` is called when the peer starts its gRPC call. */
  constructor(socket: Socket, assembling: AssemblyBudget, accept: (link: Link) => void, isCertified: boolean) {
    super('server', assembling);
    this.isCertified = isCertified;
    this.#accept = accept;
    const late = startTimer(CALL_TIMEOUT_MS, () => {
      if (this.stream === 0) socket.destroy();
    });
    socket.on('close', () => late.cancel());
    this.attach(socket, Buffer.alloc(0), []);
  }

  protected override onHeaders(stream: number, headers: readonly Header[] | undefined, isLast: boolean): void {
    if (stream === this.stream) {
      // A second HEADERS frame on the stream must be the trailers.
      if (!isLast) throw new ConnectionError(H2Code.protocolError, 'HEADERS');
      this.finish('closed by the other side');
      return;
    }
    if (stream <= this.#lastStream || stream % 2 === 0)
      throw new ConnectionError(H2Code.protocolError, 'invalid or reused stream ID');
    this.#lastStream = stream;
    const fields = new Map(headers);
    if (this.stream !== 0) this.sendReset(stream, H2Code.refusedStream);
    else if (fields.get(':method') !== 'POST' || fields.get(':path') !== EXCHANGE) {
      this.sendHeaders(stream, UNKNOWN, true);
      if (!isLast) this.sendReset(stream, H2Code.noError);
    } else {
      this.sendHeaders(stream, HEAD, false);
      this.begin(stream);
      this.#accept(this);
      if (isLast) this.finish('closed by the other side');
    }
  }

  protected override endCall(stream: number): void {
    this.sendHeaders(stream, OK, true);
  }
}
