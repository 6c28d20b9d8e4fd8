// Parses bytes into well-formed frames (RFC 9113, sections 3.4, 4 and 6). The connection checks whether a frame is
// allowed in its stream's current state.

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

/** Receives each parsed frame. PRIORITY frames are validated and then ignored. */
export interface FrameHandler {
  /** The reader stops parsing once this is true. */
  readonly isClosed: boolean;
  /** `framedBytes` includes padding, as flow control counts it. The payload may be a view into the read buffer. */
  data(stream: number, payload: Buffer, framedBytes: number, isLast: boolean): void;
  /** A complete header block. It may be a view into the read buffer. */
  headers(stream: number, block: Buffer, isLast: boolean): void;
  reset(stream: number, code: number): void;
  settings(values: readonly (readonly [id: number, value: number])[]): void;
  ping(payload: Buffer): void;
  /** The peer acknowledged our oldest outstanding PING. */
  pinged?(): void;
  windowUpdate(stream: number, bytes: number): void;
  /** The peer accepts no new streams. */
  goaway?(code: number, reason: string): void;
}

/** Maximum frames per header block. Empty frames count too, or a peer could send them forever. */
const BLOCK_FRAMES_MAX = 64;
/** Maximum bytes kept of a GOAWAY frame's debug text. */
const GOAWAY_REASON_MAX = 200;

/** Only clients send the connection preface, so only a server's reader expects one. */
export type ReadingSide = 'server' | 'caller';

export class FrameReader {
  readonly #handler: FrameHandler;
  /** Bytes of the preface not yet received. */
  #prefaceLeft: number;
  #hasSettings = false;
  /**
   * Buffer for a partly received frame, sized first for its header and then for the whole frame. `#filled` counts the
   * bytes received.
   */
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

  /**
   * Copies the bytes that `partial` still lacks and parses the frame once it is complete. Returns the bytes consumed.
   */
  #fill(partial: Buffer, chunk: Buffer, at: number): number {
    const taken = chunk.copy(partial, this.#filled, at);
    this.#filled += taken;
    if (this.#filled < partial.length) return taken;
    const size = sizeAt(partial, 0);
    if (size === partial.length) {
      this.#partial = undefined;
      this.#frame(partial, 0, size);
    } else {
      // The header is complete, so the frame's length is now known.
      this.#partial = Buffer.allocUnsafe(size);
      partial.copy(this.#partial);
    }
    return taken;
  }

  #preface(chunk: Buffer): number {
    const size = Math.min(chunk.length, this.#prefaceLeft);
    const from = PREFACE.length - this.#prefaceLeft;
    if (PREFACE.compare(chunk, 0, size, from, from + size) !== 0) throw protocolError('invalid connection preface');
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
      throw protocolError('header block interrupted by another frame');
    }
    if (!this.#hasSettings) {
      if (type !== FrameType.settings || (flags & Flag.ack) !== 0)
        throw protocolError('preface not followed by SETTINGS');
      this.#hasSettings = true;
    }
    const isLast = (flags & Flag.endStream) !== 0;
    switch (type) {
      case FrameType.data:
        requireStream(stream);
        this.#handler.data(stream, unpad(flags, payload), payload.length, isLast);
        break;
      case FrameType.headers:
        requireStream(stream);
        this.#headers(stream, isLast, (flags & Flag.endHeaders) !== 0, withoutPriority(stream, flags, payload));
        break;
      case FrameType.continuation:
        this.#continuation((flags & Flag.endHeaders) !== 0, payload);
        break;
      case FrameType.priority:
        requireStream(stream);
        requireLength(payload, 5);
        checkDependency(stream, payload);
        break;
      case FrameType.rstStream:
        requireStream(stream);
        requireLength(payload, 4);
        this.#handler.reset(stream, payload.readUInt32BE(0));
        break;
      case FrameType.settings:
        requireNoStream(stream);
        this.#settings((flags & Flag.ack) !== 0, payload);
        break;
      case FrameType.ping:
        requireNoStream(stream);
        requireLength(payload, 8);
        if ((flags & Flag.ack) === 0) this.#handler.ping(payload);
        else this.#handler.pinged?.();
        break;
      case FrameType.windowUpdate:
        requireLength(payload, 4);
        this.#handler.windowUpdate(stream, payload.readUInt32BE(0) & 0x7fffffff);
        break;
      case FrameType.goaway:
        requireNoStream(stream);
        if (payload.length < 8) throw wrongLength();
        this.#handler.goaway?.(payload.readUInt32BE(4), payload.toString('latin1', 8, 8 + GOAWAY_REASON_MAX));
        break;
      case FrameType.pushPromise:
        throw protocolError('unexpected PUSH_PROMISE');
      // Frames of unknown types must be ignored.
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
    if (block === undefined) throw protocolError('CONTINUATION without HEADERS');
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
      requireLength(payload, 0);
      return;
    }
    if (payload.length % 6 !== 0) throw wrongLength();
    const values: [number, number][] = [];
    for (let at = 0; at < payload.length; at += 6)
      values.push([payload.readUInt16BE(at), payload.readUInt32BE(at + 2)]);
    this.#handler.settings(values);
  }
}

/** Total size of the frame that starts at `at`. Its header must be complete. */
function sizeAt(bytes: Buffer, at: number): number {
  const length = ((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number);
  if (length > FRAME_BYTES_MAX) throw new ConnectionError(H2Code.frameSizeError, 'frame too large');
  return FRAME_HEADER_BYTES + length;
}

const protocolError = (what: string): ConnectionError => new ConnectionError(H2Code.protocolError, what);
const wrongLength = (): ConnectionError => new ConnectionError(H2Code.frameSizeError, 'invalid frame length');

function requireStream(stream: number): void {
  if (stream === 0) throw protocolError('stream frame with stream ID 0');
}

function requireNoStream(stream: number): void {
  if (stream !== 0) throw protocolError('connection frame with a nonzero stream ID');
}

function requireLength(payload: Buffer, bytes: number): void {
  if (payload.length !== bytes) throw wrongLength();
}

function unpad(flags: number, payload: Buffer): Buffer {
  if ((flags & Flag.padded) === 0) return payload;
  const padding = payload[0];
  if (padding === undefined || padding >= payload.length) throw protocolError('invalid padding');
  return payload.subarray(1, payload.length - padding);
}

function withoutPriority(stream: number, flags: number, payload: Buffer): Buffer {
  const block = unpad(flags, payload);
  if ((flags & Flag.priority) === 0) return block;
  if (block.length < 5) throw wrongLength();
  checkDependency(stream, block);
  return block.subarray(5);
}

/** A stream must not depend on itself (RFC 7540, section 5.3.1). */
function checkDependency(stream: number, priority: Buffer): void {
  if ((priority.readUInt32BE(0) & 0x7fffffff) === stream) throw protocolError('stream depends on itself');
}
