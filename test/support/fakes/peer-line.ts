// A peer link whose remote end is the test, which can send arbitrary bytes and read what the link sends.

import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { FRAME_HEADER_BYTES, FrameType, frame, H2Code, PREFACE } from '../../../src/net/http2/frames.js';
import type { AssemblyBudget } from '../../../src/net/http2/messages.js';
import { AcceptedLink } from '../../../src/net/peer/inbound.js';
import { EXCHANGE } from '../../../src/net/peer/link.js';
import { CallingLink } from '../../../src/net/peer/outbound.js';
import type { Link } from '../../../src/runtime/ports.js';
import { block, type ReceivedFrame } from './h2-caller.js';

export class PeerLine {
  readonly assembling: AssemblyBudget = { bytesMax: 100_000, bytes: 0 };
  readonly link: Link;
  readonly frames: string[] = [];
  readonly closed: string[] = [];
  /** While true, the link's writes do not complete. */
  isStuck = false;
  readonly #socket: Duplex;
  #heard: Buffer = Buffer.alloc(0);

  /**
   * `side` is the link's role; the test plays the other. `listens` says whether a frame listener is attached to the
   * link.
   */
  constructor(side: 'caller' | 'server', listens = true) {
    const socket = new Duplex({
      read() {},
      write: (chunk, _encoding, done) => {
        if (this.isStuck) return;
        this.#heard = Buffer.concat([this.#heard, chunk]);
        done();
      },
    });
    this.#socket = Object.assign(socket, { setNoDelay: () => socket });
    const { assembling } = this;
    if (side === 'caller') {
      const link = new CallingLink({ authority: 'a:1', scheme: 'http', assembling, onEnd() {} });
      link.open(socket as unknown as Socket);
      this.link = link;
    } else this.link = new AcceptedLink(socket as unknown as Socket, assembling, () => {}, false);
    this.link.onClose((reason) => this.closed.push(reason));
    if (listens) this.listen();
    if (side === 'server') this.send(PREFACE);
    this.send(frame(FrameType.settings, 0, 0, Buffer.alloc(0)));
  }

  listen(): void {
    this.link.onFrame((bytes) => this.frames.push(String(bytes)));
  }

  /** Opens the stream as a real member would. */
  begin(side: 'caller' | 'server'): this {
    const call = [
      [':method', 'POST'],
      [':scheme', 'http'],
      [':path', EXCHANGE],
    ] as const;
    return this.send(frame(FrameType.headers, 4, 1, block(side === 'server' ? call : [[':status', '200']])));
  }

  send(bytes: Uint8Array): this {
    this.#socket.emit('data', Buffer.from(bytes));
    return this;
  }

  /** The HTTP/2 frames that the link has sent so far. */
  async heard(): Promise<ReceivedFrame[]> {
    await new Promise(setImmediate);
    const found: ReceivedFrame[] = [];
    const start = this.#heard.indexOf(PREFACE) === 0 ? PREFACE.length : 0;
    for (let at = start; at < this.#heard.length;) {
      const end = at + FRAME_HEADER_BYTES + this.#heard.readUIntBE(at, 3);
      const [type = 0, flags = 0] = this.#heard.subarray(at + 3);
      const payload = this.#heard.subarray(at + FRAME_HEADER_BYTES, end);
      found.push({ type, flags, stream: this.#heard.readUInt32BE(at + 5), payload });
      at = end;
    }
    return found;
  }

  /** Total payload bytes that the link has sent in DATA frames. */
  async dataBytes(): Promise<number> {
    return (await this.heard()).reduce(
      (sum, { type, payload }) => sum + (type === FrameType.data ? payload.length : 0),
      0,
    );
  }

  /** Total bytes by which the link has increased the stream's flow-control window. */
  async widened(): Promise<number> {
    const updates = (await this.heard()).filter(({ type, stream }) => type === FrameType.windowUpdate && stream === 1);
    return updates.reduce((sum, { payload }) => sum + payload.readUInt32BE(0), 0);
  }

  /** The last frame, with its code if it has one. */
  async last(): Promise<string> {
    const { type, payload } = (await this.heard()).at(-1) as ReceivedFrame;
    const name = Object.entries(FrameType).find(([, value]) => value === type)?.[0] ?? '';
    if (type !== FrameType.goaway) return name;
    const code = payload.readUInt32BE(4);
    return `${name} ${Object.entries(H2Code).find(([, value]) => value === code)?.[0]}`;
  }

  leave(): void {
    this.#socket.destroy();
  }
}
