// The frames between two processes. A stream outlives its connections: frames are numbered and kept until
// they are acknowledged, and are sent again on the next connection. Invariant: until the stream ends, the receiver
// processes each frame exactly once, in order.

import { type BeatInit, Frame } from '../../../proto/gen/peer.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Clock, Link } from '../../runtime/ports.js';
import { type Capacity, SendQueue } from './send-queue.js';
import { SendWindow } from './send-window.js';

/** An idle side sends an empty frame after this long, so that silence always means a fault. */
const KEEP_ALIVE_MS = 200;
/** Data that has queued for `afterMs` without a break is a backlog, which is reported for `forMs` more. */
const BACKLOG = { afterMs: 500, forMs: 3_000 } as const;
const FRAGMENTS_PER_WINDOW = 8;

export interface StreamTiming {
  readonly clock: Clock;
  /** A peer that has been silent for this long is suspected. */
  readonly silenceMs: number;
}

interface SentFrame {
  readonly bytes: Uint8Array;
  readonly dataBytes: number;
}

/** A frame that the peer acknowledges at once, so that it measures the path. */
interface Sample {
  readonly sequence: number;
  readonly atMs: number;
  readonly inFlight: number;
  /** The age of the oldest unacknowledged sample when this one was sent. */
  readonly sendingMs: number;
}

export class Stream implements Capacity {
  readonly queue: SendQueue = new SendQueue(this);
  readonly #timing: StreamTiming;
  readonly #wantsFlush: () => void;
  readonly #window = new SendWindow();
  #link: Link | undefined;
  #isCongested = false;
  /** The newest frames, up to number `#sent`. */
  readonly #unacknowledged: SentFrame[] = [];
  readonly #samples: Sample[] = [];
  #sent = 0;
  #received = 0;
  /** The frames up to this number arrived on earlier connections. */
  #receivedEarlier = 0;
  #owesFrame = false;
  #idleMs = 0;
  #queuedMs = 0;
  #backlogLeftMs = 0;
  #linkBytes: number | undefined;
  #silentMs = 0;
  #unacknowledgedMs = 0;
  /** For how long the peer has reported that nothing reaches it; undefined if it does not. */
  #unheardMs: number | undefined;

  constructor(wantsFlush: () => void, timing: StreamTiming) {
    this.#wantsFlush = wantsFlush;
    this.#timing = timing;
  }

  get link(): Link | undefined {
    return this.#link;
  }

  /** For how long no byte has arrived. Time for which this process was paused does not count. */
  get silentMs(): number {
    return this.#silentMs;
  }

  /** Like `silentMs`, for the worse of the two directions. */
  get outageMs(): number {
    return Math.max(this.#silentMs, this.#unheardMs ?? 0);
  }

  /** For how long frames have waited without any being acknowledged. Unlike silence, this outlasts a handshake. */
  get unacknowledgedMs(): number {
    return this.#unacknowledgedMs;
  }

  /** Whether the link has recently been too slow for the data. */
  get hasBacklog(): boolean {
    return this.#backlogLeftMs > 0;
  }

  get room(): number {
    const { size, inFlight } = this.#window;
    return Math.min(size - inFlight, limits.peerFrameBytesMax);
  }

  get fragmentBytes(): number {
    return Math.min(Math.floor(this.#window.size / FRAGMENTS_PER_WINDOW), limits.peerFrameBytesMax);
  }

  get canSend(): boolean {
    return this.#link !== undefined && !this.#isCongested;
  }

  /** Whether a frame is due even without a new message. */
  get needsFrame(): boolean {
    return this.#owesFrame || this.queue.canSendBacklog;
  }

  /** Continues on `link`. The caller must pass no more frames of earlier connections to `receive`. */
  connect(link: Link): void {
    this.#link = link;
    this.#linkBytes = link.receivedBytes;
    this.#isCongested = false;
    this.#receivedEarlier = this.#received;
    this.#unheardMs = undefined;
    this.#heard();
    link.onDrain(() => {
      if (this.#link !== link) return;
      this.#isCongested = false;
      this.#wantsFlush();
    });
    for (const { bytes } of this.#unacknowledged) this.#write(bytes);
    this.#wantsFlush();
  }

  disconnect(): void {
    this.#link = undefined;
  }

  /** Sends the next frame of the queue, and returns its size. Requires `canSend`. */
  send(beat: BeatInit | undefined, wallMs: number): number {
    invariant(this.canSend, 'a frame was sent without a connection that accepts it');
    const { raft, calls, replies, heartbeats, heartbeatAcks, fragments, dataBytes } = this.queue.take();
    const wantsAck = this.#window.sent(dataBytes);
    const bytes = Frame.encode({
      raft,
      calls,
      replies,
      heartbeats,
      heartbeatAcks,
      fragments,
      beat,
      wallMs,
      sequence: ++this.#sent,
      acknowledged: this.#received,
      hearsNothing: this.#hearsNothing,
      wantsAck,
    });
    this.#unacknowledged.push({ bytes, dataBytes });
    if (wantsAck) this.#addSample(this.#timing.clock.monotonicMs());
    this.#owesFrame = false;
    this.#idleMs = 0;
    this.#write(bytes);
    return bytes.length;
  }

  #addSample(atMs: number): void {
    const sendingMs = atMs - (this.#samples[0]?.atMs ?? atMs);
    this.#samples.push({ sequence: this.#sent, atMs, inFlight: this.#window.inFlight, sendingMs });
  }

  #write(bytes: Uint8Array): void {
    if (this.#link?.send(bytes) === false) this.#isCongested = true;
  }

  /**
   * Processes a frame's sequence numbers. Returns false if it has arrived on an earlier connection. Throws RangeError if
   * no correct peer can have sent it. The stream must then end, because messages are missing or would be repeated.
   */
  receive({ sequence, acknowledged, wantsAck, hearsNothing }: Frame): boolean {
    if (sequence === 0) return true;
    this.#heard();
    if (sequence <= this.#receivedEarlier) return false;
    if (sequence !== this.#received + 1) throw new RangeError(`frame ${sequence} follows frame ${this.#received}`);
    if (acknowledged > this.#sent) throw new RangeError(`frame ${acknowledged} is acknowledged but was never sent`);
    this.#received = sequence;
    this.#unheardMs = hearsNothing ? (this.#unheardMs ?? 0) : undefined;
    this.#release(acknowledged);
    if (wantsAck) this.#owesFrame = true;
    if (this.needsFrame) this.#wantsFlush();
    return true;
  }

  #release(acknowledged: number): void {
    const count = this.#unacknowledged.length - (this.#sent - acknowledged);
    if (count <= 0) return;
    this.#unacknowledgedMs = 0;
    for (const { dataBytes } of this.#unacknowledged.splice(0, count)) this.#window.acknowledged(dataBytes);
    while (this.#samples[0] !== undefined && this.#samples[0].sequence <= acknowledged) {
      const { atMs, inFlight, sendingMs } = this.#samples.shift() as Sample;
      this.#window.measured(inFlight, this.#timing.clock.monotonicMs() - atMs, sendingMs);
    }
  }

  get #hearsNothing(): boolean {
    return this.#silentMs >= this.#timing.silenceMs;
  }

  #heard(): void {
    if (this.#hearsNothing) this.#owesFrame = true;
    this.#silentMs = 0;
  }

  tick(ms: number): void {
    const hasLeaked = this.#unacknowledged.length === 0 && (this.#window.inFlight !== 0 || this.#samples.length > 0);
    invariant(!hasLeaked, 'a stream counts data in flight although all its frames are acknowledged');
    this.#window.tick(ms);
    this.#queuedMs = this.queue.hasAnyBacklog ? this.#queuedMs + ms : 0;
    this.#backlogLeftMs = this.#queuedMs >= BACKLOG.afterMs ? BACKLOG.forMs : this.#backlogLeftMs - ms;
    this.#silentMs += ms;
    if (this.#unacknowledged.length > 0) this.#unacknowledgedMs += ms;
    if (this.#unheardMs !== undefined) this.#unheardMs += ms;
    if (this.#link !== undefined && this.#link.receivedBytes !== this.#linkBytes) {
      this.#linkBytes = this.#link.receivedBytes;
      this.#heard();
    }
    this.#idleMs += ms;
    if (this.#idleMs >= KEEP_ALIVE_MS) this.#owesFrame = true;
    if (this.canSend && this.needsFrame) this.#wantsFlush();
  }
}
