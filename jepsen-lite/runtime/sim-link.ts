// One side of a stream between two simulated machines.

import type { Link, Timer } from '../../src/runtime/ports.js';
import type { CallObserver, StartedCall } from './call-observer.js';
import type { SimPath } from './sim-path.js';
import type { SimWorld } from './sim-world.js';

/** Number of queued frames above which `send` signals backpressure, unless the path is shaped. */
const BUFFER_FRAMES = 256;
/** The HTTP/2 and gRPC headers before each frame. */
const HEADER_BYTES = 14;
/** By default, keep-alive ends a stream after this long without a response. */
const KEEP_ALIVE_MS = 2_000;

/** The part of a simulated machine that the network needs. */
export interface Machine {
  readonly name: string;
  readonly isFrozen: boolean;
  run(fn: () => void): void;
}

/**
 * Returns the frames to deliver in place of `frame`, each with an extra delay, or undefined to deliver it unchanged.
 */
export type Mangler = (from: string, to: string, frame: Uint8Array) => readonly MangledFrame[] | undefined;

export interface MangledFrame {
  readonly frame: Uint8Array;
  readonly lateMs: number;
}

/** What a link needs from the `SimNetwork` that carries it. */
export interface LinkNetwork {
  readonly world: SimWorld;
  readonly mangle: Mangler | undefined;
  readonly onFrame: ((from: string, to: string, frame: Uint8Array) => void) | undefined;
  readonly callObservers: ReadonlyMap<string, CallObserver>;
  noteDisturbance(from: string, to: string): void;
  delay(from: string, to: string): number;
  pathOf(from: string, to: string): SimPath | undefined;
  isCut(from: string, to: string): boolean;
  forget(link: SimLink): void;
}

export class SimLink implements Link {
  readonly #network: LinkNetwork;
  readonly machine: Machine;
  readonly #hasDialled: boolean;
  other: SimLink | undefined;
  closed = false;
  /** Payload bytes so far, including those of a partly received frame. */
  receivedBytes = 0;
  #isOpen = false;
  /** Whether a NAT drops the packets of this connection. */
  #isBlackholed = false;
  #silenceMs = KEEP_ALIVE_MS;
  /** Runs while the other side cannot respond to pings. */
  #silence: Timer | undefined;
  /** Frames that have not arrived completely. */
  #queue: Uint8Array[] = [];
  // Offsets in the stream of sent bytes. Invariant: #queueStart <= #arrived <= #transmitted <= #written.
  #queueStart = 0;
  #arrived = 0;
  #transmitted = 0;
  #written = 0;
  /** Payload bytes of the frames before `#queueStart`. */
  #deliveredBytes = 0;
  #isTransmitting = false;
  /** A lost packet holds up all later ones until its retransmission, at this time. */
  #retransmitsAtMs = 0;
  #full = false;
  /** Frames that arrived before `onFrame` registered a listener. */
  readonly #early: Uint8Array[] = [];
  #onFrame: ((frame: Uint8Array) => void) | undefined;
  #onDrain: (() => void) | undefined;
  #onClose: ((reason: string) => void) | undefined;

  constructor(network: LinkNetwork, machine: Machine, hasDialled: boolean) {
    this.#network = network;
    this.machine = machine;
    this.#hasDialled = hasDialled;
  }

  join(far: SimLink): void {
    this.other = far;
    far.other = this;
    this.checkSilence();
  }

  isBetween(a: string, b: string): boolean {
    const [x, y] = [this.machine.name, this.other?.machine.name];
    return (x === a && y === b) || (x === b && y === a);
  }

  open(): void {
    this.#isOpen = true;
    this.#pump();
  }

  send(frame: Uint8Array): boolean {
    if (this.closed) return true;
    this.#queue.push(frame);
    this.#written += HEADER_BYTES + frame.length;
    this.#pump();
    const isFull = this.#bufferUse > 1;
    this.#full ||= isFull;
    return !isFull;
  }

  get #path(): SimPath | undefined {
    return this.other && this.#network.pathOf(this.machine.name, this.other.machine.name);
  }

  /** The used fraction of the send buffer. */
  get #bufferUse(): number {
    const path = this.#path;
    if (path === undefined) return this.#queue.length / BUFFER_FRAMES;
    return (this.#written - this.#transmitted) / path.bufferBytes;
  }

  get #isCut(): boolean {
    const { other } = this;
    return other !== undefined && (this.#isBlackholed || this.#network.isCut(this.machine.name, other.machine.name));
  }

  get #isApart(): boolean {
    return this.other !== undefined && (this.#isCut || this.other.#isCut);
  }

  #pump(): void {
    const { other } = this;
    if (!this.#isOpen || this.#isTransmitting || this.closed || this.#queue.length === 0 || other === undefined) return;
    if (this.#isCut) return;
    const path = this.#path;
    if (path === undefined) this.#transmitAll(other);
    else if (this.#transmitted < this.#written) this.#transmitSegment(other, path);
  }

  /** On a local network, one event delivers all the frames that have been queued by then. */
  #transmitAll(other: SimLink): void {
    this.#isTransmitting = true;
    this.#afterDelay(other, () => {
      this.#isTransmitting = false;
      // If the network was cut during the delay, the frames stay queued.
      if (this.closed || this.#isCut) return;
      this.#transmitted = this.#written;
      this.#deliverUpTo(other, this.#written);
      this.#continueSending();
    });
  }

  /** The next segment leaves right after this one, so many can be in flight. */
  #transmitSegment(other: SimLink, path: SimPath): void {
    const { world } = this.#network;
    const end = Math.min(this.#written, this.#transmitted + path.segmentBytes);
    this.#isTransmitting = true;
    world.after(path.transmit(world.nowMs, end - this.#transmitted), () => {
      this.#isTransmitting = false;
      const heldMs = Math.max(this.#retransmitsAtMs - world.nowMs, path.retransmissionMs(end - this.#transmitted));
      this.#retransmitsAtMs = world.nowMs + heldMs;
      this.#transmitted = end;
      this.#afterDelay(other, () => this.#deliverUpTo(other, end), heldMs);
      this.#continueSending();
    });
  }

  #afterDelay(other: SimLink, fn: () => void, extraMs = 0): void {
    this.#network.world.after(extraMs + this.#network.delay(this.machine.name, other.machine.name), fn);
  }

  #continueSending(): void {
    if (this.#full && this.#bufferUse <= 0.5) {
      this.#full = false;
      this.machine.run(() => {
        if (!this.closed) this.#onDrain?.();
      });
    }
    this.#pump();
  }

  /** Delivers the bytes before `offset`. During a cut, `resume` delivers them later, like a retransmission. */
  #deliverUpTo(other: SimLink, offset: number): void {
    this.#arrived = Math.max(this.#arrived, offset);
    if (this.closed || this.#isCut) return;
    let complete = 0;
    for (const { length } of this.#queue) {
      if (this.#queueStart + HEADER_BYTES + length > this.#arrived) break;
      this.#queueStart += HEADER_BYTES + length;
      this.#deliveredBytes += length;
      complete++;
    }
    const receivedBytes = this.#deliveredBytes + Math.max(0, this.#arrived - this.#queueStart - HEADER_BYTES);
    other.machine.run(() => {
      other.receivedBytes = Math.max(other.receivedBytes, receivedBytes);
    });
    for (const frame of this.#queue.splice(0, complete)) this.#deliver(other, frame);
  }

  #deliver(other: SimLink, frame: Uint8Array): void {
    const mangled = this.#network.mangle?.(this.machine.name, other.machine.name, frame);
    if (mangled === undefined) return other.#arrive(frame);
    this.#network.noteDisturbance(this.machine.name, other.machine.name);
    for (const part of mangled) {
      if (part.lateMs <= 0) other.#arrive(part.frame);
      else this.#network.world.after(part.lateMs, () => other.#arrive(part.frame));
    }
  }

  #arrive(frame: Uint8Array): void {
    this.machine.run(() => {
      if (this.closed) return;
      this.#network.onFrame?.(this.other?.machine.name ?? '', this.machine.name, frame);
      if (this.#onFrame === undefined) this.#early.push(frame);
      else this.#onFrame(frame);
    });
  }

  /** Shows a client's call to the observer of the machine at the other end. */
  observeCall(call: Omit<StartedCall, 'client' | 'member'>): ReturnType<CallObserver> | undefined {
    const member = this.other?.machine.name ?? '';
    return this.#network.callObservers.get(member)?.({ ...call, client: this.machine.name, member });
  }

  onFrame(fn: (frame: Uint8Array) => void): void {
    this.#onFrame = fn;
    for (const frame of this.#early.splice(0)) fn(frame);
  }

  onDrain(fn: () => void): void {
    this.#onDrain = fn;
  }

  onClose(fn: (reason: string) => void): void {
    this.#onClose = fn;
  }

  setSilenceTimeout(ms: number): void {
    this.#silenceMs = ms;
    this.#stopSilenceTimer();
    this.checkSilence();
  }

  /** Starts or stops the keep-alive timeout. Call it when the other side may have become reachable or unreachable. */
  checkSilence(): void {
    if (this.closed || !(this.#isApart || this.other?.machine.isFrozen)) return this.#stopSilenceTimer();
    this.#silence ??= this.#network.world.after(this.#silenceMs, () => this.end('keep-alive timed out'));
  }

  #stopSilenceTimer(): void {
    this.#silence?.cancel();
    this.#silence = undefined;
  }

  /** Drops everything that this side sends from now on, including its close. */
  blackhole(): void {
    this.#isBlackholed = true;
    this.checkSilence();
  }

  /** Resumes delivery after a network cut has healed. */
  resume(): void {
    const { other } = this;
    this.checkSilence();
    if (other === undefined) return;
    // The other side closed during the cut, so its machine now responds with a reset.
    if (other.closed && !this.#isApart) return this.end('connection reset');
    if (this.#arrived > this.#queueStart) this.#afterDelay(other, () => this.#deliverUpTo(other, this.#arrived));
    this.#pump();
  }

  close(): void {
    // Queued frames arrive before the close, except on the dialling side: gRPC drops them when the client cancels its
    // call.
    const { other } = this;
    const rest = this.#hasDialled ? [] : this.#queue;
    this.#queue = [];
    this.#finish('closed by this member');
    if (other === undefined) return;
    const { world } = this.#network;
    const restMs = rest.length === 0 ? 0 : (this.#path?.transmit(world.nowMs, this.#written - this.#transmitted) ?? 0);
    world.after(restMs + this.#network.delay(this.machine.name, other.machine.name), () => {
      if (this.#isCut) return;
      for (const frame of rest) this.#deliver(other, frame);
      other.end('closed by the other side');
    });
  }

  /** Breaks the link because of a network event. A frozen machine notices only when it thaws. */
  end(reason: string): void {
    this.machine.run(() => {
      const { other } = this;
      if (this.closed) return;
      this.#finish(reason);
      if (other === undefined) return;
      // Notify the other side. During a network cut it is notified by `resume` instead, once the cut heals.
      this.#afterDelay(other, () => {
        if (!this.#isApart) other.end('connection reset');
      });
    });
  }

  /** Closes the link because its process crashed. Only the other side is notified. */
  die(): void {
    this.#onClose = undefined;
    this.close();
  }

  #finish(reason: string): void {
    if (this.closed) return;
    this.closed = true;
    this.#stopSilenceTimer();
    this.#network.forget(this);
    this.#onClose?.(reason);
  }
}
