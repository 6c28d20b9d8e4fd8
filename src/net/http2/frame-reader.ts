// From bytes to frames whose form is right (RFC 9113, sections 3.4, 4 and 6). Whether one may come now on its stream is the
// connection's business.

import {
  ConnectionError,
  Flag,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  FrameType,
  H2Code,
  HEADER_BLOCK_BYTES_MAX,
  PREFACE,
} from './frames.js';

/** Told of each frame. PRIORITY asks for nothing that we do. */
export interface FrameHandler {
  /** Nothing more is read once this is true. */
  readonly isClosed: boolean;
  /** `framedBytes`: with the padding, as windows count them. The payload may lie in the buffer that was read. */
  data(stream: number, payload: Buffer, framedBytes: number, isLast: boolean): void;
  /** A whole header block. It may lie in the buffer that was read. */
  headers(stream: number, block: Buffer, isLast: boolean): void;
  reset(stream: number, code: number): void;
  settings(values: readonly (readonly [id: number, value: number])[]): void;
  ping(payload: Buffer): void;
  /** The oldest ping of this side is answered. */
  pinged?(): void;
  windowUpdate(stream: number, bytes: number): void;
  /** The other side takes no new stream. */
  goaway?(code: number, reason: string): void;
}

/** Frames that one header block may come in. Empty ones count too: else a caller could send them without end. */
const BLOCK_FRAMES_MAX = 64;
/** Of what the other side says of its reason. */
const GOAWAY_REASON_MAX = 200;

/** Whoever calls begins with the preface; its reader has none to expect. */
export type ReadingSide = 'server' | 'caller';

export class FrameReader {
  readonly #handler: FrameHandler;
  /** Bytes of the preface that are still to come. */
  #prefaceLeft: number;
  #hasSettings = false;
  /** A frame that has come in part: room for its header, then for all of it; and what is filled of that. */
  #partial: Buffer | undefined;
  #filled = 0;
  /** A header block that continues in CONTINUATION frames. */
  #block: { readonly stream: number; readonly isLast: boolean; readonly parts: Buffer[]; bytes: number } | undefined;

  constructor(handler: FrameHandler, side: ReadingSide = 'server') {
    this.#handler = handler;
    this.#prefaceLeft = side === 'server' ? PREFACE.length : 0;
  }

  /** Throws ConnectionError. */
  read(chunk: Buffer): void {
    let at = this.#prefaceLeft === 0 ? 0 : this.#preface(chunk);
    while (at < chunk.length) {
      if (this.#partial === undefined) {
        const left = chunk.length - at;
        const size = left < FRAME_HEADER_BYTES ? FRAME_HEADER_BYTES : sizeAt(chunk, at);
        if (size <= left) {
          this.#frame(chunk, at, size);
          if (this.#handler.isClosed) return;
          at += size;
          continue;
        }
        this.#partial = Buffer.allocUnsafe(size);
        this.#filled = 0;
      }
      at += this.#fill(this.#partial, chunk, at);
      if (this.#handler.isClosed) return;
    }
  }

  /** Takes what `partial` lacks, and reads it when it is whole. Returns how much that was. */
  #fill(partial: Buffer, chunk: Buffer, at: number): number {
    const taken = chunk.copy(partial, this.#filled, at);
    this.#filled += taken;
    if (this.#filled < partial.length) return taken;
    const size = sizeAt(partial, 0);
    if (size === partial.length) {
      this.#partial = undefined;
      this.#frame(partial, 0, size);
    } else {
      // Only now its length is known.
      this.#partial = Buffer.allocUnsafe(size);
      partial.copy(this.#partial);
    }
    return taken;
  }

  #preface(chunk: Buffer): number {
    const size = Math.min(chunk.length, this.#prefaceLeft);
    const from = PREFACE.length - this.#prefaceLeft;
    if (PREFACE.compare(chunk, 0, size, from, from + size) !== 0) throw broken('preface');
    this.#prefaceLeft -= size;
    return size;
  }

  #frame(bytes: Buffer, at: number, size: number): void {
    const stream = bytes.readUInt32BE(at + 5) & 0x7fffffff;
    const payload = bytes.subarray(at + FRAME_HEADER_BYTES, at + size);
    this.#dispatch(bytes[at + 3] as number, bytes[at + 4] as number, stream, payload);
  }

  #dispatch(type: number, flags: number, stream: number, payload: Buffer): void {
    if (this.#block !== undefined && (type !== FrameType.continuation || stream !== this.#block.stream)) {
      throw broken('a header block that is interrupted');
    }
    if (!this.#hasSettings) {
      if (type !== FrameType.settings || (flags & Flag.ack) !== 0) throw broken('preface without SETTINGS');
      this.#hasSettings = true;
    }
    const isLast = (flags & Flag.endStream) !== 0;
    switch (type) {
      case FrameType.data:
        ofStream(stream);
        this.#handler.data(stream, unpad(flags, payload), payload.length, isLast);
        break;
      case FrameType.headers:
        ofStream(stream);
        this.#headers(stream, isLast, (flags & Flag.endHeaders) !== 0, withoutPriority(stream, flags, payload));
        break;
      case FrameType.continuation:
        this.#continuation((flags & Flag.endHeaders) !== 0, payload);
        break;
      case FrameType.priority:
        ofStream(stream);
        ofLength(payload, 5);
        checkDependency(stream, payload);
        break;
      case FrameType.rstStream:
        ofStream(stream);
        ofLength(payload, 4);
        this.#handler.reset(stream, payload.readUInt32BE(0));
        break;
      case FrameType.settings:
        ofConnection(stream);
        this.#settings((flags & Flag.ack) !== 0, payload);
        break;
      case FrameType.ping:
        ofConnection(stream);
        ofLength(payload, 8);
        if ((flags & Flag.ack) === 0) this.#handler.ping(payload);
        else this.#handler.pinged?.();
        break;
      case FrameType.windowUpdate:
        ofLength(payload, 4);
        this.#handler.windowUpdate(stream, payload.readUInt32BE(0) & 0x7fffffff);
        break;
      case FrameType.goaway:
        ofConnection(stream);
        if (payload.length < 8) throw wrongLength();
        this.#handler.goaway?.(payload.readUInt32BE(4), payload.toString('latin1', 8, 8 + GOAWAY_REASON_MAX));
        break;
      case FrameType.pushPromise:
        throw broken('PUSH_PROMISE');
      // Frames of unknown types are for those who know them.
      default:
        break;
    }
  }

  #headers(stream: number, isLast: boolean, isWhole: boolean, block: Buffer): void {
    if (isWhole) this.#handler.headers(stream, block, isLast);
    else this.#block = { stream, isLast, parts: [Buffer.from(block)], bytes: block.length };
  }

  #continuation(isWhole: boolean, payload: Buffer): void {
    const block = this.#block;
    if (block === undefined) throw broken('CONTINUATION of nothing');
    block.bytes += payload.length;
    block.parts.push(Buffer.from(payload));
    if (block.bytes > HEADER_BLOCK_BYTES_MAX || block.parts.length > BLOCK_FRAMES_MAX) {
      throw new ConnectionError(H2Code.enhanceYourCalm, 'header block too large');
    }
    if (!isWhole) return;
    this.#block = undefined;
    this.#handler.headers(block.stream, Buffer.concat(block.parts), block.isLast);
  }

  #settings(isAck: boolean, payload: Buffer): void {
    if (isAck) {
      ofLength(payload, 0);
      return;
    }
    if (payload.length % 6 !== 0) throw wrongLength();
    const values: [number, number][] = [];
    for (let at = 0; at < payload.length; at += 6)
      values.push([payload.readUInt16BE(at), payload.readUInt32BE(at + 2)]);
    this.#handler.settings(values);
  }
}

/** Of the frame that begins at `at`, whose header is there. */
function sizeAt(bytes: Buffer, at: number): number {
  const length = bytes.readUIntBE(at, 3);
  if (length > FRAME_BYTES_MAX) throw new ConnectionError(H2Code.frameSizeError, 'frame too large');
  return FRAME_HEADER_BYTES + length;
}

const broken = (what: string): ConnectionError => new ConnectionError(H2Code.protocolError, what);
const wrongLength = (): ConnectionError => new ConnectionError(H2Code.frameSizeError, 'length of a frame');

function ofStream(stream: number): void {
  if (stream === 0) throw broken('a frame without its stream');
}

function ofConnection(stream: number): void {
  if (stream !== 0) throw broken('a frame of the connection on a stream');
}

function ofLength(payload: Buffer, bytes: number): void {
  if (payload.length !== bytes) throw wrongLength();
}

function unpad(flags: number, payload: Buffer): Buffer {
  if ((flags & Flag.padded) === 0) return payload;
  const padding = payload[0];
  if (padding === undefined || padding >= payload.length) throw broken('padding');
  return payload.subarray(1, payload.length - padding);
}

function withoutPriority(stream: number, flags: number, payload: Buffer): Buffer {
  const block = unpad(flags, payload);
  if ((flags & Flag.priority) === 0) return block;
  if (block.length < 5) throw wrongLength();
  checkDependency(stream, block);
  return block.subarray(5);
}

/** RFC 7540, section 5.3.1. */
function checkDependency(stream: number, priority: Buffer): void {
  if ((priority.readUInt32BE(0) & 0x7fffffff) === stream) throw broken('a stream that depends on itself');
}
