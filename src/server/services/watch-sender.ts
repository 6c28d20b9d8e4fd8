// Encodes and sends the responses of one watch stream.
//
// All events of a revision belong in one response, which can therefore have millions. Such a response is encoded in
// slices, so that the member keeps sending heartbeats. The stream sees backpressure meanwhile, which keeps its order.

import type { Event } from '../../../proto/gen/kv.js';
import { WatchResponse, type WatchResponseInit } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';
import type { ServerStream } from '../../rpc/handlers.js';
import type { MemoryHold } from '../../rpc/memory-budget.js';
import { nextTick } from '../../runtime/sleep.js';
import { type EncodedSlice, encodedSlices, eventBytes } from '../../watch/response.js';
import type { Api } from '../api.js';
import type { EventEncoder } from './event-encoder.js';

export interface SenderHandlers {
  /** Called for the events of a response, or for each slice of them. `bytes` is an estimate. */
  sending(events: readonly Event[], bytes: number): void;
  /** Called when `send` may be called again after it returned false. */
  drained(): void;
  failed(error: unknown): void;
}

/** An upper bound on the encoded size. */
const bytesOf = (events: readonly Event[]): number => events.reduce((sum, event) => sum + eventBytes(event), 0);

const encodeSlice = (events: Event[]): EncodedSlice => ({
  events,
  bytes: bytesOf(events),
  encoded: WatchResponse.encode({ events }),
});

export class WatchSender {
  readonly #api: Api;
  readonly #encoder: EventEncoder;
  readonly #out: ServerStream<WatchResponseInit>;
  readonly #memory: MemoryHold | undefined;
  readonly #handlers: SenderHandlers;
  /** Bytes granted for a sliced response, until the transport has sent it. */
  #heldBytes = 0;
  #isEncoding = false;
  #isClosed = false;

  constructor(
    api: Api,
    encoder: EventEncoder,
    out: ServerStream<WatchResponseInit>,
    memory: MemoryHold | undefined,
    handlers: SenderHandlers,
  ) {
    this.#api = api;
    this.#encoder = encoder;
    this.#out = out;
    this.#memory = memory;
    this.#handlers = handlers;
    out.onDrain(() => this.#drained());
  }

  /** Whether a large response is being encoded, or waits for the memory for that. */
  get isEncoding(): boolean {
    return this.#isEncoding;
  }

  /** Returns false on backpressure. */
  send(response: WatchResponse): boolean {
    const bytes = bytesOf(response.events);
    if (response.events.length > limits.watchSliceEvents) {
      this.#sendInSlices(response, bytes).catch((error: unknown) => {
        if (!this.#isClosed) this.#handlers.failed(error);
      });
      return false;
    }
    if (bytes > 0) this.#handlers.sending(response.events, bytes);
    if (bytes <= limits.largeMessageBytes) return this.#out.send(this.#encoder.encode(response));
    // A large response is encoded when the memory budget has granted it.
    const header = this.#api.answers.header(response.header?.revision ?? 0);
    return this.#out.send({ ...response, header });
  }

  /** Abandons the response that is being encoded. */
  close(): void {
    this.#isClosed = true;
  }

  async #sendInSlices(response: WatchResponse, bytes: number): Promise<void> {
    this.#isEncoding = true;
    await this.#memory?.grow(bytes);
    this.#heldBytes = bytes;
    // Concatenated protobuf messages decode as one message that has the events of all.
    const head = this.#encoder.encode({ ...response, events: [] });
    const message = Buffer.allocUnsafe(head.length + bytes);
    message.set(head);
    let length = head.length;
    const shared = encodedSlices.get(response.events);
    for (let at = 0, i = 0; at < response.events.length; at += limits.watchSliceEvents, i++) {
      await nextTick(this.#api.services.runtime.timers);
      if (this.#isClosed) return;
      const slice = shared?.[i] ?? encodeSlice(response.events.slice(at, at + limits.watchSliceEvents));
      if (shared !== undefined) shared[i] = slice;
      this.#handlers.sending(slice.events, slice.bytes);
      message.set(slice.encoded, length);
      length += slice.encoded.length;
    }
    this.#isEncoding = false;
    if (this.#out.send(message.subarray(0, length))) this.#drained();
  }

  #drained(): void {
    if (this.#isEncoding || this.#isClosed) return;
    this.#memory?.add(-this.#heldBytes);
    this.#heldBytes = 0;
    this.#handlers.drained();
  }
}
