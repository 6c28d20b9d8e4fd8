// One side of a stream between two simulated machines.

import type { Link } from '../../src/runtime/ports.js';
import type { SimWorld } from './sim-world.js';

/** Number of queued frames above which `send` signals backpressure. */
const BUFFER_FRAMES = 256;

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
  delay(from: string, to: string): number;
  isCut(from: string, to: string): boolean;
  isApart(a: string, b: string): boolean;
  forget(link: SimLink): void;
}

export class SimLink implements Link {
  readonly #network: LinkNetwork;
  readonly machine: Machine;
  readonly #hasDialled: boolean;
  other: SimLink | undefined;
  closed = false;
  #isOpen = false;
  #queue: Uint8Array[] = [];
  #isDelivering = false;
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
    this.#pump();
    this.#full = this.#queue.length > BUFFER_FRAMES;
    return !this.#full;
  }

  get #isCut(): boolean {
    const { other } = this;
    return other !== undefined && this.#network.isCut(this.machine.name, other.machine.name);
  }

  /** Delivers the queued frames. Only one delivery is in flight at a time, so frames stay in order. */
  #pump(): void {
    const { other } = this;
    if (!this.#isOpen || this.#isDelivering || this.closed || this.#queue.length === 0 || other === undefined) return;
    if (this.#isCut) return;
    this.#isDelivering = true;
    this.#network.world.after(this.#network.delay(this.machine.name, other.machine.name), () => {
      this.#isDelivering = false;
      // If the network was cut during the delay, the frames stay queued.
      if (this.closed || this.#isCut) return;
      const frames = this.#queue;
      this.#queue = [];
      for (const frame of frames) this.#deliver(other, frame);
      if (this.#full) {
        this.#full = false;
        this.machine.run(() => {
          if (!this.closed) this.#onDrain?.();
        });
      }
      this.#pump();
    });
  }

  #deliver(other: SimLink, frame: Uint8Array): void {
    const mangled = this.#network.mangle?.(this.machine.name, other.machine.name, frame);
    if (mangled === undefined) return other.#arrive(frame);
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

  /** Resumes delivery after a network cut has healed. */
  resume(): void {
    const { other } = this;
    // The other side closed during the cut, so its machine now responds with a reset.
    if (other?.closed === true && !this.#network.isApart(this.machine.name, other.machine.name)) {
      this.end('connection reset');
    } else this.#pump();
  }

  close(): void {
    // Queued frames arrive before the close, except on the dialling side: gRPC drops them when the client cancels its
    // call.
    const { other } = this;
    const rest = this.#hasDialled ? [] : this.#queue;
    this.#queue = [];
    this.#finish('closed by this member');
    if (other === undefined) return;
    this.#network.world.after(this.#network.delay(this.machine.name, other.machine.name), () => {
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
      this.#network.world.after(this.#network.delay(this.machine.name, other.machine.name), () => {
        if (!this.#network.isApart(this.machine.name, other.machine.name)) other.end('connection reset');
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
    this.#network.forget(this);
    this.#onClose?.(reason);
  }
}
