// Streams between simulated machines. A network cut stalls streams; if it lasts, keep-alive ends them on both sides, as
// with TCP. The frames of a stream stay in order, unless a `Mangler` interferes.

import { ConfigError } from '../../src/errors.js';
import type { Link, Listener, Network } from '../../src/runtime/ports.js';
import type { SimRandom } from './random.js';
import { type LinkNetwork, type Machine, type Mangler, SimLink } from './sim-link.js';
import type { SimWorld } from './sim-world.js';

export type { MangledFrame, Mangler } from './sim-link.js';

const DELAY_MIN_MS = 0.1;
const DELAY_SPREAD_MS = 0.4;
/** Time after which keep-alive ends a stalled stream. */
const KEEP_ALIVE_MS = 2_000;
const CONNECT_TIMEOUT_MS = 1_000;

export class SimNetwork implements LinkNetwork {
  readonly world: SimWorld;
  readonly #random: SimRandom;
  readonly #machines = new Map<string, Machine>();
  readonly #listeners = new Map<string, { readonly machine: Machine; readonly accept: (link: Link) => void }>();
  readonly #links = new Set<SimLink>();
  /** Links that have not reached a listener yet. */
  readonly #dialling = new Set<SimLink>();
  /** The blocked directions, as `from>to`. */
  readonly #cuts = new Set<string>();
  readonly #slow = new Map<string, number>();
  /** Multiplies the latency between all machines. */
  slowness = 1;
  /** Called for every frame, to drop, duplicate, delay or change it. */
  mangle: Mangler | undefined;
  /** Called for every frame that arrives. */
  onFrame: ((from: string, to: string, frame: Uint8Array) => void) | undefined;

  constructor(world: SimWorld) {
    this.world = world;
    this.#random = world.randomOf('network');
  }

  attach(machine: Machine): void {
    this.#machines.set(machine.name, machine);
  }

  /** Returns the Network port of one machine. */
  of(machine: Machine): Network {
    return {
      listen: (address, accept) => this.#listen(machine, address, accept),
      dial: (address) => this.#dial(machine, address),
    };
  }

  #listen(machine: Machine, address: string, accept: (link: Link) => void): Promise<Listener> {
    if (this.#listeners.has(address)) {
      return Promise.reject(
        new ConfigError(`cannot listen on ${address} for peers (in use): free the port or choose another`),
      );
    }
    const listener = { machine, accept };
    this.#listeners.set(address, listener);
    return Promise.resolve({
      close: () => {
        // After a crash the address may belong to the next process.
        if (this.#listeners.get(address) === listener) this.#listeners.delete(address);
        return Promise.resolve();
      },
    });
  }

  #dial(machine: Machine, address: string): Link {
    const near = new SimLink(this, machine, true);
    this.#dialling.add(near);
    this.world.after(this.delay(machine.name, ''), () => {
      const listener = this.#listeners.get(address);
      if (listener === undefined) return near.end('connection refused');
      const there = listener.machine;
      if (this.isApart(machine.name, there.name)) {
        this.world.after(CONNECT_TIMEOUT_MS, () => near.end('connection timed out'));
        return;
      }
      if (near.closed) return;
      const far = new SimLink(this, there, false);
      near.join(far);
      this.#dialling.delete(near);
      this.#links.add(near);
      this.#links.add(far);
      // The listening process must accept the connection, which it cannot do while frozen.
      there.run(() => {
        if (this.#listeners.get(address) !== listener || near.closed) return near.end('connection refused');
        listener.accept(far);
        near.open();
        far.open();
      });
    });
    return near;
  }

  /** A random latency for one frame, in ms. */
  delay(from: string, to: string): number {
    const slowness = this.slowness * (this.#slow.get(`${from}>${to}`) ?? 1);
    return (DELAY_MIN_MS + this.#random.float() * DELAY_SPREAD_MS) * slowness;
  }

  isCut(from: string, to: string): boolean {
    return this.#cuts.has(`${from}>${to}`);
  }

  /** Whether either direction is cut. Then no stream can be opened, and existing streams time out. */
  isApart(a: string, b: string): boolean {
    return this.isCut(a, b) || this.isCut(b, a);
  }

  /** Blocks traffic between two machines in both directions. */
  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Blocks traffic from `from` to `to`. */
  cutOneWay(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
    this.world.after(KEEP_ALIVE_MS, () => {
      if (this.isCut(from, to)) this.#endBetween(from, to, 'keep-alive timed out');
    });
  }

  #endBetween(a: string, b: string, reason: string): void {
    for (const link of [...this.#links]) if (link.isBetween(a, b)) link.end(reason);
  }

  heal(a: string, b: string): void {
    this.#cuts.delete(`${a}>${b}`);
    this.#cuts.delete(`${b}>${a}`);
    this.#resume();
  }

  healAll(): void {
    this.#cuts.clear();
    this.#slow.clear();
    this.#resume();
  }

  #resume(): void {
    for (const link of [...this.#links]) link.resume();
  }

  /** Multiplies the latency from `from` to `to` by `factor`. A factor of 1 restores it. */
  slow(from: string, to: string, factor: number): void {
    if (factor === 1) this.#slow.delete(`${from}>${to}`);
    else this.#slow.set(`${from}>${to}`, factor);
  }

  /** Resets all streams between two machines. Frames in flight are lost. */
  reset(a: string, b: string): void {
    this.#endBetween(a, b, 'connection reset');
  }

  /**
   * Called when a machine freezes. If it is still frozen after the keep-alive time, its peers close their streams to
   * it.
   */
  frozen(machine: Machine): void {
    this.world.after(KEEP_ALIVE_MS, () => {
      if (!machine.isFrozen) return;
      for (const link of [...this.#links]) if (link.other?.machine === machine) link.end('keep-alive timed out');
    });
  }

  /** Called when a machine's process crashes. Closes its listeners and streams, and notifies its peers. */
  crash(machine: Machine): void {
    for (const [address, listener] of this.#listeners) {
      if (listener.machine === machine) this.#listeners.delete(address);
    }
    for (const link of [...this.#links, ...this.#dialling]) if (link.machine === machine) link.die();
  }

  forget(link: SimLink): void {
    this.#links.delete(link);
    this.#dialling.delete(link);
  }
}
