// Reassembles gRPC messages (a flag byte, a 4-byte length and the payload) from DATA frames.

import { ConnectionError, H2Code } from './frames.js';

/** Size of a gRPC message's prefix: the compressed flag and the length. */
export const MESSAGE_HEADER_BYTES = 5;
/**
 * Maximum initial allocation for a message. The buffer then grows as data arrives, because a peer can declare a large
 * message and never send it.
 */
const INITIAL_BUFFER_BYTES_MAX = 1024 * 1024;

/** Bytes allocated for partly received messages, and their limit, shared by several readers. */
export interface AssemblyBudget {
  readonly bytesMax: number;
  bytes: number;
}

export class MessageReader {
  readonly #assembling: AssemblyBudget;
  readonly #deliver: (message: Buffer) => void;
  readonly #header = Buffer.alloc(MESSAGE_HEADER_BYTES);
  #headerFilled = 0;
  /** Declared length of the partly received message. */
  #length = 0;
  /** Buffer for the partly received message. It may still be smaller than `#length`. */
  #message: Buffer | undefined;
  #filled = 0;
  #isEnded = false;

  constructor(assembling: AssemblyBudget, deliver: (message: Buffer) => void) {
    this.#assembling = assembling;
    this.#deliver = deliver;
  }

  /**
   * A message that lies entirely within `payload` is delivered as a view into it, without a copy. Throws
   * ConnectionError.
   */
  read(payload: Buffer): void {
    let at = 0;
    while (at < payload.length && !this.#isEnded) {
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
    if (length > this.#assembling.bytesMax) throw messageTooLarge();
    this.#headerFilled = 0;
    this.#length = length;
    this.#filled = 0;
    this.#grow(Math.min(length, INITIAL_BUFFER_BYTES_MAX));
    if (length === 0) this.#finish();
  }

  #grow(size: number): void {
    const former = this.#message;
    const added = size - (former?.length ?? 0);
    if (this.#assembling.bytes + added > this.#assembling.bytesMax) throw messageTooLarge();
    this.#assembling.bytes += added;
    this.#message = Buffer.allocUnsafeSlow(size);
    former?.copy(this.#message);
  }

  /** Copies bytes from `payload` into the message and returns how many it consumed. */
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

  /** Stops delivering messages, even from a `read` in progress. */
  end(): void {
    this.#isEnded = true;
    this.#release();
  }
}

function lengthAt(bytes: Buffer, at: number): number {
  if (bytes[at] !== 0) throw new ConnectionError(H2Code.protocolError, 'compressed messages are not supported');
  return bytes.readUInt32BE(at + 1);
}

const messageTooLarge = (): ConnectionError => new ConnectionError(H2Code.enhanceYourCalm, 'message too large');
