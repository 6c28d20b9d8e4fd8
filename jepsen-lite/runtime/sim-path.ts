// One direction between two simulated machines, with limited bandwidth or a long distance. Its connections share it.

import type { SimRandom } from './random.js';

export interface PathShape {
  /** By default the bandwidth is unlimited. */
  readonly bytesPerSecond?: number;
  /** The one-way delay, in addition to that of the local network. */
  readonly latencyMs?: number;
  /** Bytes that a connection's socket and the routers hold before `send` signals backpressure. */
  readonly bufferBytes?: number;
  /** The fraction of packets that are lost and retransmitted. */
  readonly lossShare?: number;
}

/** The largest send buffer that Linux gives a socket by default. */
const BUFFER_BYTES = 4 * 2 ** 20;
/** A segment stands for the packets of this time, because an event for each packet would be slow to simulate. */
const SEGMENT_MS = 10;
const PACKET_BYTES = 1_500;

export class SimPath {
  readonly latencyMs: number;
  readonly bufferBytes: number;
  readonly segmentBytes: number;
  readonly #bytesPerMs: number;
  readonly #lossShare: number;
  readonly #random: SimRandom;
  #busyUntilMs = 0;

  constructor(
    { bytesPerSecond = Infinity, latencyMs = 0, bufferBytes = BUFFER_BYTES, lossShare = 0 }: PathShape,
    random: SimRandom,
  ) {
    this.#lossShare = lossShare;
    this.#random = random;
    this.latencyMs = latencyMs;
    this.bufferBytes = bufferBytes;
    this.#bytesPerMs = bytesPerSecond / 1_000;
    this.segmentBytes = Math.ceil(this.#bytesPerMs * SEGMENT_MS);
  }

  /** Distance alone is not a fault. */
  get isFaulty(): boolean {
    return Number.isFinite(this.#bytesPerMs) || this.#lossShare > 0;
  }

  /** Queues a segment behind those of other connections. Returns the milliseconds until its last byte has left. */
  transmit(nowMs: number, bytes: number): number {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs) + bytes / this.#bytesPerMs;
    return this.#busyUntilMs - nowMs;
  }

  /** How much later a segment is complete because of a lost packet: not at all, or by one to three round trips. */
  retransmissionMs(bytes: number): number {
    if (this.#lossShare === 0) return 0;
    const isComplete = this.#random.float() < (1 - this.#lossShare) ** Math.ceil(bytes / PACKET_BYTES);
    return isComplete ? 0 : 2 * this.latencyMs * (1 + 2 * this.#random.float());
  }
}
