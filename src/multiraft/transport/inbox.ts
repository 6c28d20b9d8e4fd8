// Delivers the frames of one stream in order. It buffers them while the sender's lineage (the IDs of its cluster
// bootstrap and data directories) is being written to disk.

import type { Frame } from '../../../proto/gen/peer.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';

export interface InboxEvents {
  take(frame: Frame, bytes: number): void;
  /** Called when the buffer limit is exceeded. Frames are dropped from then on, so the stream must be closed. */
  overflowed(): void;
}

export class Inbox {
  readonly #events: InboxEvents;
  #held: { readonly frame: Frame; readonly bytes: number }[] | undefined;
  #heldBytes = 0;

  constructor(events: InboxEvents) {
    this.#events = events;
  }

  receive(frame: Frame, bytes: number): void {
    if (this.#held === undefined) return this.#events.take(frame, bytes);
    if (this.#heldBytes > limits.peerQueueBytesMax) return;
    this.#heldBytes += bytes;
    if (this.#heldBytes > limits.peerQueueBytesMax) this.#events.overflowed();
    else this.#held.push({ frame, bytes });
  }

  /**
   * Buffers frames until `saved` resolves to true; on false they are never delivered. Must not be called while already
   * buffering.
   */
  holdUntil(saved: Promise<boolean> | undefined): void {
    if (saved === undefined) return;
    invariant(this.#held === undefined, 'buffered frames would be lost');
    const held: { readonly frame: Frame; readonly bytes: number }[] = [];
    this.#held = held;
    void saved.then((isSaved) => {
      if (!isSaved || this.#heldBytes > limits.peerQueueBytesMax) return;
      this.#held = undefined;
      this.#heldBytes = 0;
      for (const { frame, bytes } of held) this.receive(frame, bytes);
    });
  }
}
