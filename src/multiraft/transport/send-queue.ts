// The messages that wait for one peer. Control messages go into the next frame. Data goes there as far as the frame has
// room; the rest waits in flows, which keep their own order and share later frames equally.

import {
  type FragmentInit,
  Frame,
  type PeerCallInit,
  type PeerReplyInit,
  type RaftMessageInit,
} from '../../../proto/gen/peer.js';
import { invariant } from '../../errors.js';
import { CONTROL } from './traffic-classes.js';

/** Wire overhead counted for each message in addition to its payload. */
const MESSAGE_OVERHEAD_BYTES = 48;

/** The messages of one frame. */
export class Batch {
  readonly raft: RaftMessageInit[] = [];
  readonly calls: PeerCallInit[] = [];
  readonly replies: PeerReplyInit[] = [];
  readonly heartbeats: number[] = [];
  readonly heartbeatAcks: number[] = [];
  readonly fragments: FragmentInit[] = [];
  controlBytes = 0;
  dataBytes = 0;
}

/** What a stream accepts now. */
export interface Capacity {
  /** Bytes of data in the next frame. */
  readonly room: number;
  /** Bytes of fragments in one frame. */
  readonly fragmentBytes: number;
}

/** One waiting message, in a linked list. */
interface Waiting {
  readonly batch: Batch;
  next: Waiting | undefined;
}

interface Flow {
  first: Waiting | undefined;
  last: Waiting;
  /** The first message while it is being sent in fragments, and how much of it is sent. */
  encoded: Uint8Array | undefined;
  offset: number;
}

export class SendQueue {
  readonly #capacity: Capacity;
  #next = new Batch();
  /** In the order of their turns. Invariant: no flow is empty. */
  readonly #flows = new Map<number, Flow>();
  #waitingBytes = 0;

  constructor(capacity: Capacity) {
    this.#capacity = capacity;
  }

  get controlBytes(): number {
    return this.#next.controlBytes;
  }

  get dataBytes(): number {
    return this.#next.dataBytes + this.#waitingBytes;
  }

  /** Whether `take` would return any message. */
  get hasFrame(): boolean {
    return this.#next.controlBytes + this.#next.dataBytes > 0 || this.canSendBacklog;
  }

  /** Waits for room for a whole fragment, so that fragments do not get ever smaller. */
  get canSendBacklog(): boolean {
    return this.#flows.size > 0 && this.#capacity.room >= this.#capacity.fragmentBytes;
  }

  get hasAnyBacklog(): boolean {
    return this.#flows.size > 0;
  }

  hasBacklog(flow: number): boolean {
    return this.#flows.has(flow);
  }

  /** Returns the batch to which the caller must add one message with this much payload. */
  batchFor(id: number, payloadBytes: number): Batch {
    const bytes = payloadBytes + MESSAGE_OVERHEAD_BYTES;
    const next = this.#next;
    if (id === CONTROL) next.controlBytes += bytes;
    else if (this.#flows.size === 0 && next.dataBytes + bytes <= this.#capacity.room) next.dataBytes += bytes;
    else return this.#enqueue(id, bytes);
    return next;
  }

  #enqueue(id: number, bytes: number): Batch {
    const waiting: Waiting = { batch: new Batch(), next: undefined };
    waiting.batch.dataBytes = bytes;
    this.#waitingBytes += bytes;
    const flow = this.#flows.get(id);
    if (flow === undefined) this.#flows.set(id, { first: waiting, last: waiting, encoded: undefined, offset: 0 });
    else {
      flow.last.next = waiting;
      flow.last = waiting;
    }
    return waiting.batch;
  }

  /** Removes the messages of the next frame. */
  take(): Batch {
    const batch = this.#next;
    this.#next = new Batch();
    if (batch.dataBytes === 0 && this.canSendBacklog) this.#fill(batch);
    return batch;
  }

  /** Gives flows their turns until the frame is full. A turn sends about one fragment's worth. */
  #fill(batch: Batch): void {
    const { room, fragmentBytes } = this.#capacity;
    for (const [id, flow] of this.#flows) {
      invariant(flow.first !== undefined, 'an empty flow waits for its turn');
      const before = batch.dataBytes;
      while (flow.first !== undefined && flow.encoded === undefined && batch.dataBytes < fragmentBytes) {
        const { raft, calls, replies, dataBytes } = flow.first.batch;
        if (batch.dataBytes + dataBytes > room) break;
        batch.raft.push(...raft);
        batch.calls.push(...calls);
        batch.replies.push(...replies);
        batch.dataBytes += dataBytes;
        this.#shift(flow, flow.first);
      }
      if (batch.dataBytes === before) {
        // The flow keeps its turn for the next frame.
        if (before > 0) return;
        this.#addFragment(batch, id, flow, fragmentBytes);
      }
      this.#flows.delete(id);
      if (flow.first !== undefined) return void this.#flows.set(id, flow);
    }
    invariant(this.#waitingBytes === 0, 'a send queue counts waiting data although it has no flows');
  }

  #addFragment(batch: Batch, id: number, flow: Flow, bytes: number): void {
    const first = flow.first as Waiting;
    flow.encoded ??= Frame.encode(first.batch);
    const { encoded, offset } = flow;
    const data = encoded.subarray(offset, offset + bytes);
    batch.fragments.push({ flow: id, offset, size: encoded.length, data });
    batch.dataBytes += data.length;
    flow.offset += data.length;
    if (flow.offset === encoded.length) this.#shift(flow, first);
  }

  #shift(flow: Flow, { batch, next }: Waiting): void {
    this.#waitingBytes -= batch.dataBytes;
    flow.first = next;
    flow.encoded = undefined;
    flow.offset = 0;
  }
}
