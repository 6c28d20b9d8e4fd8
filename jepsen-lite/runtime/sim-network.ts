// Streams between simulated machines. A network cut stalls streams; if it lasts, keep-alive ends them on both sides, as
// with TCP. The frames of a stream stay in order, unless a `Mangler` interferes.

import { ConfigError } from '../../src/errors.js';
import type { Link, Listener, Network } from '../../src/runtime/ports.js';
import type { CallObserver } from './call-observer.js';
import type { SimRandom } from './random.js';
import { type LinkNetwork, type Machine, type Mangler, SimLink } from './sim-link.js';
import { type PathShape, SimPath } from './sim-path.js';
import type { SimWorld } from './sim-world.js';

export type { MangledFrame, Mangler } from './sim-link.js';

const DELAY_MIN_MS = 0.1;
const DELAY_SPREAD_MS = 0.4;
const CONNECT_TIMEOUT_MS = 1_000;

/** How a firewall treats new connections: it responds with a reset, or not at all. */
export type DialBlock = 'refused' | 'dropped';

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
  /** The time at which each stalled direction resumes. */
  readonly #stalls = new Map<string, number>();
  readonly #paths = new Map<string, SimPath>();
  readonly #dialBlocks = new Map<string, DialBlock>();
  /** When each direction last had a fault that may have left no state behind, such as a reset. */
  readonly #disturbedMs = new Map<string, number>();
  /** By the name of the machine that is called. */
  readonly callObservers = new Map<string, CallObserver>();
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
    const to = this.#listeners.get(address)?.machine.name ?? '';
    const roundTripMs = this.#latencyMs(machine.name, to) + this.#latencyMs(to, machine.name);
    this.world.after(this.delay(machine.name, '') + roundTripMs, () => this.#connect(near, address));
    return near;
  }

  #connect(near: SimLink, address: string): void {
    const listener = this.#listeners.get(address);
    if (listener === undefined) return near.end('connection refused');
    const there = listener.machine;
    const direction = `${near.machine.name}>${there.name}`;
    const block = this.#dialBlocks.get(direction);
    if (block === 'dropped' || this.isApart(near.machine.name, there.name)) {
      const stallMs = (this.#stalls.get(direction) ?? Infinity) - this.world.nowMs;
      if (stallMs < CONNECT_TIMEOUT_MS) this.world.after(stallMs + DELAY_MIN_MS, () => this.#connect(near, address));
      else this.world.after(CONNECT_TIMEOUT_MS, () => near.end('connection timed out'));
      return;
    }
    if (block === 'refused') return near.end('connection refused');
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
  }

  /** A random latency for one frame, in ms. */
  delay(from: string, to: string): number {
    const factor = this.#slow.get(`${from}>${to}`) ?? 1;
    const delayMs = (DELAY_MIN_MS + this.#random.float() * DELAY_SPREAD_MS) * (this.slowness * factor);
    // The frame holds up those behind it, even if the fault ends first.
    if (factor > 1) this.noteDisturbance(from, to, delayMs);
    return delayMs + this.#latencyMs(from, to);
  }

  #latencyMs(from: string, to: string): number {
    return this.pathOf(from, to)?.latencyMs ?? 0;
  }

  pathOf(from: string, to: string): SimPath | undefined {
    return this.#paths.size === 0 ? undefined : this.#paths.get(`${from}>${to}`);
  }

  /** Whether the direction is cut or stalled. */
  isCut(from: string, to: string): boolean {
    if (this.#cuts.size === 0 && this.#stalls.size === 0) return false;
    const direction = `${from}>${to}`;
    return this.#cuts.has(direction) || this.#stalls.has(direction);
  }

  /** Whether either direction is cut. Then no stream can be opened, and existing streams time out. */
  isApart(a: string, b: string): boolean {
    return this.isCut(a, b) || this.isCut(b, a);
  }

  noteDisturbance(from: string, to: string, forMs = 0): void {
    const direction = `${from}>${to}`;
    this.#disturbedMs.set(direction, Math.max(this.#disturbedMs.get(direction) ?? 0, this.world.nowMs + forMs));
  }

  /** The two machines of each direction that has a fault, or has had one since `sinceMs`. */
  badLinksSince(sinceMs: number): string[][] {
    return [
      ...[this.#cuts, this.#slow, this.#stalls, this.#dialBlocks].flatMap((faults) => [...faults.keys()]),
      ...[...this.#paths].flatMap(([direction, { isFaulty }]) => (isFaulty ? direction : [])),
      ...[...this.#disturbedMs].flatMap(([direction, atMs]) => (atMs >= sinceMs ? direction : [])),
    ].map((direction) => direction.split('>'));
  }

  /** Blocks traffic between two machines in both directions. */
  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Blocks traffic from `from` to `to`. */
  cutOneWay(from: string, to: string): void {
    this.noteDisturbance(from, to);
    this.#cuts.add(`${from}>${to}`);
    this.checkSilence();
  }

  /** Holds up traffic and dials between two machines for `ms`. Nothing is lost unless a timeout closes the stream. */
  stall(a: string, b: string, ms: number): void {
    const directions = [`${a}>${b}`, `${b}>${a}`];
    const endMs = this.world.nowMs + ms;
    for (const each of directions) this.#stalls.set(each, Math.max(endMs, this.#stalls.get(each) ?? 0));
    this.checkSilence();
    this.world.after(ms, () => {
      for (const each of directions) if (this.#stalls.get(each) === endMs) this.#stalls.delete(each);
      this.#resume();
    });
  }

  /** Limits the bandwidth from `from` to `to`, or adds latency. Without a shape, it restores the local network. */
  shape(from: string, to: string, shape?: PathShape): void {
    if (shape === undefined) this.#paths.delete(`${from}>${to}`);
    else this.#paths.set(`${from}>${to}`, new SimPath(shape, this.#random));
  }

  /** Makes the dials of `from` to `to` fail, or work again without a `block`. Existing streams are not affected. */
  blockDials(from: string, to: string, block?: DialBlock): void {
    if (block === undefined) this.#dialBlocks.delete(`${from}>${to}`);
    else this.#dialBlocks.set(`${from}>${to}`, block);
  }

  /** Silences the current streams between two machines for good, as when a NAT forgets them. New streams work. */
  blackhole(a: string, b: string): void {
    this.noteDisturbance(a, b);
    for (const link of this.#links) if (link.isBetween(a, b)) link.blackhole();
  }

  heal(a: string, b: string): void {
    this.#cuts.delete(`${a}>${b}`);
    this.#cuts.delete(`${b}>${a}`);
    this.#resume();
  }

  healAll(): void {
    this.#cuts.clear();
    this.#slow.clear();
    this.#stalls.clear();
    this.#paths.clear();
    this.#dialBlocks.clear();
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
    this.noteDisturbance(a, b);
    for (const link of [...this.#links]) if (link.isBetween(a, b)) link.end('connection reset');
  }

  /** Starts and stops the keep-alive timeouts of all streams. A machine calls it when it freezes or thaws. */
  checkSilence(): void {
    for (const link of this.#links) link.checkSilence();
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
