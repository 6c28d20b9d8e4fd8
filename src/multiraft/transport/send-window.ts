// Limits the unacknowledged data on a stream. Nothing can overtake bytes in the buffers of sockets and proxies, so the
// window admits only as much as the path delivers in one round trip plus a short delay.

import { limits } from '../../limits.js';

/** The window shrinks to the best measurement of this period, so that jitter, loss or a busy peer does not collapse it. */
const PERIOD_MS = 1_000;
/**
 * After this long with a delay, the path is drained, since the cause may be a longer route. That costs a few round
 * trips, so it is done less often on a long path.
 */
const DRAIN_AFTER = { leastMs: 2_000, roundTrips: 100, mostMs: 15_000 } as const;
/** The largest factor by which the window grows in one round trip. */
const GROWTH_MAX = 4;
/** Growing takes longer on a long path, so there an unused window is up to six times the first. */
const IDLE = { stepMs: 17, factorMax: 6 } as const;
const PACKET_BYTES = 1_500;
/** The time for which a lost packet may hold up all later frames, which is no queue. */
const RETRANSMISSION = { roundTrips: 3, mostMs: 350 } as const;
/** The share of the first window that remains on a very narrow link, and during a drain. */
const SMALLEST_SHARE = 0.5;
/** The highest rate that the window allows for on a long path: 2 Gbit/s. */
const BYTES_PER_MS_MAX = 250_000;

const smallestSize = (): number => Math.ceil(limits.peerWindowFirstBytes * SMALLEST_SHARE);

const idleSize = (roundTripMs: number): number =>
  Math.floor(limits.peerWindowFirstBytes * Math.min(Math.max(1, roundTripMs / IDLE.stepMs), IDLE.factorMax));

export class SendWindow {
  #size: number = limits.peerWindowFirstBytes;
  #inFlight = 0;
  /** The round-trip time without a queue. */
  #baseMs = Number.POSITIVE_INFINITY;
  /** For how long all measurements have shown a queue; undefined if the last one did not. */
  #queuedMs: number | undefined;
  #periodMs = 0;
  /** The largest size that a measurement of this period has justified; 0 without one. */
  #best = 0;

  get size(): number {
    return this.#isDraining ? smallestSize() : this.#size;
  }

  get #isDraining(): boolean {
    const { leastMs, roundTrips, mostMs } = DRAIN_AFTER;
    return (this.#queuedMs ?? 0) >= Math.min(leastMs + roundTrips * this.#baseMs, mostMs);
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Counts sent bytes. Returns true if they need a prompt acknowledgement: the window is filling up, or is new. */
  sent(bytes: number): boolean {
    this.#inFlight += bytes;
    return bytes > 0 && (2 * this.#inFlight >= this.size || this.#baseMs === Number.POSITIVE_INFINITY);
  }

  acknowledged(bytes: number): void {
    this.#inFlight -= bytes;
  }

  /**
   * Adapts the size to the round trip of a frame that was sent with `inFlight` bytes, including its own. Sending these
   * bytes took at least `sendingMs`.
   */
  measured(inFlight: number, roundTripMs: number, sendingMs: number): void {
    const { peerWindowBytesMax, peerQueueDelayMs, peerFrameBytesMax } = limits;
    // A larger frame could not tell a long path from a narrow one.
    if (this.#baseMs === Number.POSITIVE_INFINITY && inFlight <= PACKET_BYTES) this.#size = idleSize(roundTripMs);
    const isDrained = this.#isDraining && inFlight <= this.size;
    this.#baseMs = isDrained ? roundTripMs : Math.min(this.#baseMs, roundTripMs);
    const allowedMs = peerQueueDelayMs + Math.min(RETRANSMISSION.roundTrips * this.#baseMs, RETRANSMISSION.mostMs);
    const hasQueue = roundTripMs - this.#baseMs > allowedMs / 2;
    this.#queuedMs = hasQueue ? (this.#queuedMs ?? 0) : undefined;
    // A nearly empty window says nothing about the capacity.
    if (!hasQueue && GROWTH_MAX * inFlight < this.#size) return;
    const targetMs = this.#baseMs + allowedMs;
    // A retransmission releases at once all that has arrived behind the lost packet, which looks like a faster link. So
    // the rate of sending limits growth, as in BBR. It causes no shrinking, since it is also low after a stall.
    const growthMax = Math.min(GROWTH_MAX, Math.max(1, targetMs / sendingMs));
    const ratio = Math.min(growthMax, targetMs / roundTripMs);
    // A short path needs little, and a large window would take long to drain if the path suddenly slowed down.
    const most = Math.min(peerWindowBytesMax, peerFrameBytesMax + this.#baseMs * BYTES_PER_MS_MAX);
    this.#best = Math.max(this.#best, Math.floor(Math.min(inFlight * ratio, most)));
    this.#size = Math.max(this.#size, this.#best);
  }

  tick(ms: number): void {
    if (this.#queuedMs !== undefined) this.#queuedMs += ms;
    this.#periodMs += ms;
    if (this.#periodMs < PERIOD_MS) return;
    // An unused window is halved, because the path may have become slower since it was measured.
    const unused = Math.max(Math.floor(this.#size / 2), Math.min(this.#size, idleSize(this.#baseMs)));
    this.#size = Math.max(smallestSize(), this.#best || unused);
    this.#periodMs = 0;
    this.#best = 0;
  }
}
