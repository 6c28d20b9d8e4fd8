// Messages of a gRPC stream (a flag, the length in 4 bytes, and so many bytes) out of the DATA frames that carry them.

import { ConnectionError, H2Code } from './frames.js';

/** Compressed flag and length. */
export const MESSAGE_HEADER_BYTES = 5;
/** Room is made for so much at once; for more when so much has come: who announces a long message need not send it. */
const TRUSTED_BYTES = 1024 * 1024;

/** Bytes of messages that have come in part, of all who share it. */
export interface Assembling {
  readonly bytesMax: number;
  bytes: number;
}

export class MessageReader {
  readonly #assembling: Assembling;
  readonly #deliver: (message: Buffer) => void;
  readonly #header = Buffer.alloc(MESSAGE_HEADER_BYTES);
  #headerFilled = 0;
  /** Of the message that has come in part. */
  #length = 0;
  /** What has come of it, and room for more. */
  #message: Buffer | undefined;
  #filled = 0;
  #isOver = false;

  constructor(assembling: Assembling, deliver: (message: Buffer) => void) {
    this.#assembling = assembling;
    this.#deliver = deliver;
  }

  /** Messages that lie in `payload` as a whole are parts of it. Throws ConnectionError. */
  read(payload: Buffer): void {
    let at = 0;
    while (at < payload.length && !this.#isOver) {
      if (this.#message !== undefined) at += this.#fill(this.#message, payload, at);
      else if (this.#headerFilled === 0 && payload.length - at >= MESSAGE_HEADER_BYTES) {
        const length = lengthAt(payload, at);
        at += MESSAGE_HEADER_BYTES;
        if (length <= payload.length - at) {
          this.#deliver(payload.subarray(at, at + length));
          at += length;
        } else this.#begin(length);
      } else {
        const taken = payload.copy(this.#header, this.#headerFilled, at);
        at += taken;
        this.#headerFilled += taken;
        if (this.#headerFilled === MESSAGE_HEADER_BYTES) this.#begin(lengthAt(this.#header, 0));
      }
    }
  }

  #begin(length: number): void {
    if (length > this.#assembling.bytesMax) throw tooMuch();
    this.#headerFilled = 0;
    this.#length = length;
    this.#filled = 0;
    this.#grow(Math.min(length, TRUSTED_BYTES));
    if (length === 0) this.#finish();
  }

  #grow(size: number): void {
    const former = this.#message;
    const added = size - (former?.length ?? 0);
    if (this.#assembling.bytes + added > this.#assembling.bytesMax) throw tooMuch();
    this.#assembling.bytes += added;
    this.#message = Buffer.allocUnsafeSlow(size);
    former?.copy(this.#message);
  }

  /** Returns how much of `payload` belongs to the message. */
  #fill(message: Buffer, payload: Buffer, at: number): number {
    const taken = payload.copy(message, this.#filled, at);
    this.#filled += taken;
    if (this.#filled === this.#length) this.#finish();
    else if (this.#filled === message.length) this.#grow(Math.min(this.#length, 2 * message.length));
    return taken;
  }

  #finish(): void {
    const message = this.#message;
    this.#release();
    if (message !== undefined) this.#deliver(message);
  }

  #release(): void {
    this.#assembling.bytes -= this.#message?.length ?? 0;
    this.#message = undefined;
  }

  /** Nothing more is delivered, also of what is being read. */
  end(): void {
    this.#isOver = true;
    this.#release();
  }
}

function lengthAt(bytes: Buffer, at: number): number {
  if (bytes[at] !== 0) throw new ConnectionError(H2Code.protocolError, 'a compressed message');
  return bytes.readUInt32BE(at + 1);
}

const tooMuch = (): ConnectionError => new ConnectionError(H2Code.enhanceYourCalm, 'message too large');
