// The state of one RPC on a `Connection`, and the reassembly of its response messages from DATA frames.

/** A gRPC message starts with a compression flag and its length. */
export const PREFIX_BYTES = 5;

export interface Receiver {
  /** `message` may be a view of the connection's read buffer, and is valid only during the call. */
  onMessage(message: Buffer): void;
  /** Called once. `error` is undefined if the status is OK. */
  onEnd(error: Error | undefined): void;
}

export class Call {
  readonly path: string;
  readonly receiver: Receiver;
  /** Whether the request is a single message, which ends the client's side of the stream. */
  readonly isSingle: boolean;
  /** The stream ID; 0 until the headers are sent. */
  id = 0;
  /** Bytes sent minus the server's window updates. The server's initial window size limits it. */
  sentBytes = 0;
  /** Bytes received since our last window update. */
  receivedBytes = 0;
  isEnded = false;
  /** The incomplete prefix or message, and how much of it has arrived. */
  #partial: Buffer | undefined;
  #filled = 0;
  #isPrefix = false;

  constructor(path: string, receiver: Receiver, isSingle: boolean) {
    this.path = path;
    this.receiver = receiver;
    this.isSingle = isSingle;
  }

  /** Takes the payload of a DATA frame. Messages that lie within one frame are not copied. */
  take(data: Buffer, from: number, to: number): void {
    let at = from;
    while (at < to && !this.isEnded) {
      if (this.#partial !== undefined) {
        const copied = data.copy(this.#partial, this.#filled, at, to);
        at += copied;
        this.#filled += copied;
        if (this.#filled === this.#partial.length) this.#complete(this.#partial);
      } else if (to - at < PREFIX_BYTES) this.#await(PREFIX_BYTES, true);
      else {
        const length = data.readUInt32BE(at + 1);
        at += PREFIX_BYTES;
        if (to - at < length) this.#await(length, false);
        else {
          this.receiver.onMessage(data.subarray(at, at + length));
          at += length;
        }
      }
    }
  }

  #await(bytes: number, isPrefix: boolean): void {
    this.#partial = Buffer.allocUnsafe(bytes);
    this.#filled = 0;
    this.#isPrefix = isPrefix;
    if (bytes === 0) this.#complete(this.#partial);
  }

  #complete(part: Buffer): void {
    this.#partial = undefined;
    if (this.#isPrefix) this.#await(part.readUInt32BE(1), false);
    else this.receiver.onMessage(part);
  }
}
