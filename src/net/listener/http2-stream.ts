// A stream of a connection: it keeps what does not fit into its caller's window, and takes turns with the others.

import type { Code } from '../../errors.js';
import type { MemoryHold } from '../../rpc/memory-budget.js';
import { FRAME_BYTES_MAX, WINDOW_DEFAULT } from '../http2/frames.js';
import type { Connection } from './http2-connection.js';
import type { RequestHead } from './request-headers.js';

/** What every stream has: both windows, the bytes that wait for the caller's, and the length that its request has announced. */
export abstract class Stream {
  readonly id: number;
  readonly head: RequestHead;
  /** The connection closes it when it forgets the stream. */
  abstract readonly memory: MemoryHold;
  /** Of the connection's clock; undefined: none. */
  readonly deadlineAt: number | undefined = undefined;
  /** Bytes of DATA that the caller still takes on this stream. Below zero after it has lowered its windows. */
  sendWindow: number;
  /** Bytes of DATA that the caller may still send. */
  receiveWindow = WINDOW_DEFAULT;
  /** The caller's last byte is here. */
  remoteEnded = false;
  protected readonly connection: Connection;
  /** Nothing more will be queued. */
  protected isComplete = false;

  /** Bytes of the body that were announced and have not come. */
  #announced: number | undefined;
  /** Invariant: `receiveWindow` and `#unreturned` add up to it between frames. */
  #windowBytes = WINDOW_DEFAULT;
  /** Bytes taken from the caller's window and not given back; below zero after `expect`. */
  #unreturned = 0;
  #headSent = false;
  // What waits for the caller's window, and how much of queue[0] is already sent.
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #queueAt = 0;

  constructor(connection: Connection, id: number, head: RequestHead) {
    this.connection = connection;
    this.id = id;
    this.head = head;
    this.sendWindow = connection.peerWindow;
    this.#announced = head.contentLength;
  }

  /** The head is here. */
  start(): void {}
  /** Bytes of the request's body. The windows are the connection's business. */
  abstract data(payload: Buffer): void;
  /** After this nothing more comes. */
  abstract remoteEnd(): void;
  /** The caller has gone, or the stream was reset. Nothing may be sent on it. */
  abstract cancel(): void;
  /** This side ends the stream. */
  abstract refuse(code: Code, message: string): void;
  /** The server stops: what has no end of its own ends now. */
  stop(): void {}
  /** Called when windows or the socket have room again, for streams that wait for that. */
  drained(): void {}

  protected abstract headBlock(): Buffer;
  protected abstract sendEnd(withHead: boolean): void;

  // ---- receiving ----

  /** False: the body is not as long as the head says (RFC 9113, section 8.1.1). */
  count(bytes: number, isLast: boolean): boolean {
    if (this.#announced === undefined) return true;
    this.#announced -= bytes;
    return isLast ? this.#announced === 0 : this.#announced >= 0;
  }

  /** `bytes` of the caller's window are used up. They are given back in large steps, and not while `isHeld`. */
  returnWindow(bytes: number, isHeld = false): void {
    this.#unreturned += bytes;
    if (isHeld || this.remoteEnded || this.#unreturned < this.#windowBytes / 2) return;
    this.#openWindow(this.#unreturned);
  }

  /** Lets the caller send `bytes` more without waiting for this side. */
  expect(bytes: number): void {
    if (bytes > this.receiveWindow && !this.remoteEnded) this.#openWindow(bytes - this.receiveWindow);
  }

  protected enlargeWindow(bytes: number): void {
    this.#windowBytes += bytes;
    this.#unreturned += bytes;
    this.#openWindow(bytes);
  }

  #openWindow(bytes: number): void {
    this.receiveWindow += bytes;
    this.#unreturned -= bytes;
    this.connection.sendWindowUpdate(this.id, bytes);
  }

  // ---- sending ----

  get isSending(): boolean {
    return this.#queuedBytes > 0;
  }

  /** The bytes are charged to `memory` until the last of them is sent. */
  protected enqueue(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    this.memory.add(bytes.length);
  }

  /** Bytes already begun in a frame are never in the queue: a frame is handed on whole. */
  protected dropQueue(): void {
    this.memory.add(-this.#queuedBytes - this.#queueAt);
    this.#queue = [];
    this.#queueAt = 0;
    this.#queuedBytes = 0;
  }

  /** Sends a frame, if there is window for one; and the end of the stream when nothing is left to send before it. */
  takeTurn(): void {
    if (this.#queuedBytes > 0) {
      this.sendHead();
      const size = Math.min(this.#queuedBytes, this.connection.budget(this), FRAME_BYTES_MAX);
      if (size > 0) this.#sendData(size);
    }
    if (this.#queuedBytes > 0 || !this.isComplete) return;
    this.isComplete = false;
    this.sendEnd(!this.#headSent);
    this.connection.finished(this);
  }

  /** Goes before the first byte by itself. */
  protected sendHead(): void {
    if (this.#headSent) return;
    this.#headSent = true;
    this.connection.sendHeaders(this.id, this.headBlock(), false);
  }

  /** One DATA frame of `bytes` from the queue. */
  #sendData(bytes: number): void {
    const { output } = this.connection;
    this.connection.startData(this, bytes, false);
    this.#queuedBytes -= bytes;
    if (this.isComplete) this.memory.progressed();
    for (let left = bytes; left > 0; ) {
      const part = this.#queue[0] as Uint8Array;
      const size = Math.min(left, part.length - this.#queueAt);
      output.write(part.subarray(this.#queueAt, this.#queueAt + size));
      left -= size;
      this.#queueAt += size;
      if (this.#queueAt === part.length) {
        this.#queue.shift();
        this.memory.add(-part.length);
        this.#queueAt = 0;
      }
    }
  }
}

const ENDED_EARLY_MAX = 1_000;

/** Streams that this side ended before their callers had sent all they had, and who may not have heard of it. */
export class EndedEarly {
  /** The newest, whose end is often the next frame: then it is never kept. */
  #last = 0;
  readonly #streams = new Set<number>();

  /** The oldest are forgotten. */
  add(id: number): void {
    if (this.#last !== 0) this.#streams.add(this.#last);
    this.#last = id;
    if (this.#streams.size > ENDED_EARLY_MAX)
      for (const oldest of this.#streams) return void this.#streams.delete(oldest);
  }

  delete(id: number): void {
    if (id === this.#last) this.#last = 0;
    else this.#streams.delete(id);
  }

  /** Whether a frame on a stream that is over may have been sent before its caller heard of that. */
  excuses(id: number, isLast: boolean): boolean {
    const isCut = id === this.#last || this.#streams.has(id);
    if (isLast) this.delete(id);
    return isCut;
  }
}

// ---- long answers go in slices: between two of them everything else has its turn, and other connections have theirs ----

/** In one turn of the event loop so many connections send a slice each. */
const CONNECTIONS_PER_TURN = 4;

export class Turns {
  readonly #waiting = new Set<Connection>();
  #isSet = false;

  add(sender: Connection): void {
    this.#waiting.add(sender);
    this.#set();
  }

  delete(sender: Connection): void {
    this.#waiting.delete(sender);
  }

  #set(): void {
    if (this.#isSet || this.#waiting.size === 0) return;
    this.#isSet = true;
    setImmediate(this.#take);
  }

  readonly #take = (): void => {
    this.#isSet = false;
    const now: Connection[] = [];
    for (const sender of this.#waiting) if (now.push(sender) === CONNECTIONS_PER_TURN) break;
    for (const sender of now) {
      this.#waiting.delete(sender);
      // There is more, and room for it.
      if (sender.takeTurn()) this.#waiting.add(sender);
    }
    this.#set();
  };
}
