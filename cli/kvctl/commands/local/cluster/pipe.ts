// Connects two sockets through a gate in each direction that can hold or delay data. Held bytes arrive late rather than
// being lost, as with TCP retransmission. A close is held back in the same way.

import type { Socket } from 'node:net';

/** Controls one direction of all connections between two endpoints. */
export class Gate {
  #cut = false;
  delayMs = 0;
  readonly #waiting = new Set<() => void>();

  get isOpen(): boolean {
    return !this.#cut;
  }

  set cut(cut: boolean) {
    this.#cut = cut;
    if (cut) return;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of waiting) wake();
  }

  /** Calls `fn` once, immediately if the gate is open, or else when it opens. */
  whenOpen(fn: () => void): void {
    if (this.isOpen) fn();
    else this.#waiting.add(fn);
  }
}

/** Maximum bytes queued in one direction before the sender is paused. */
const QUEUED_BYTES_MAX = 4 * 1024 * 1024;

type Step = { readonly bytes: Buffer } | { readonly end: true };

/** Forwards one direction in order, after the delay, while the gate is open. */
class Flow {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #gate: Gate;
  readonly #queue: { readonly step: Step; readonly dueMs: number }[] = [];
  #bytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #waits = false;

  constructor(from: Socket, to: Socket, gate: Gate) {
    this.#from = from;
    this.#to = to;
    this.#gate = gate;
    from.on('data', (bytes: Buffer) => this.#add({ bytes }));
    // An HTTP server's sockets stay half-open after the peer has closed.
    from.once('end', () => from.destroySoon());
    from.once('close', () => this.#add({ end: true }));
    from.on('error', () => {});
    to.on('drain', () => from.resume());
  }

  #add(step: Step): void {
    this.#queue.push({ step, dueMs: performance.now() + this.#gate.delayMs });
    if ('bytes' in step) this.#bytes += step.bytes.length;
    if (this.#bytes > QUEUED_BYTES_MAX) this.#from.pause();
    this.#move();
  }

  #move(): void {
    for (let head = this.#queue[0]; head !== undefined; head = this.#queue[0]) {
      if (this.#to.destroyed) return this.#drop();
      if (!this.#gate.isOpen) return this.#wait();
      const leftMs = head.dueMs - performance.now();
      if (leftMs > 0) {
        this.#timer ??= setTimeout(() => {
          this.#timer = undefined;
          this.#move();
        }, leftMs);
        return;
      }
      this.#queue.shift();
      this.#pass(head.step);
    }
  }

  #pass(step: Step): void {
    if ('end' in step) {
      this.#to.destroySoon();
      return;
    }
    this.#bytes -= step.bytes.length;
    if (this.#to.write(step.bytes)) this.#from.resume();
    else this.#from.pause();
  }

  #wait(): void {
    if (this.#waits) return;
    this.#waits = true;
    this.#gate.whenOpen(() => {
      this.#waits = false;
      this.#move();
    });
  }

  #drop(): void {
    clearTimeout(this.#timer);
    this.#queue.length = 0;
    this.#bytes = 0;
  }
}

/** Pipes `near` and `far` into each other. Neither may have been read from. */
export function tie(near: Socket, far: Socket, outward: Gate, inward: Gate): void {
  near.setNoDelay(true);
  far.setNoDelay(true);
  new Flow(near, far, outward);
  new Flow(far, near, inward);
}
