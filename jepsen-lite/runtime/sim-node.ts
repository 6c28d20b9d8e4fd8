// A simulated machine: its runtime, clock, crashes and freezes.

import { createHash } from 'node:crypto';
import type { Clock, Disk, Link, Logger, Network, Runtime, Scrypt, Timer, Timers } from '../../src/runtime/ports.js';
import { checkDelay } from '../../src/timer.js';
import { SimClock } from './clock.js';
import { enterMember } from './member-limits.js';
import type { SimRandom } from './random.js';
import { SimDisk } from './sim-disk.js';
import type { SimNetwork } from './sim-network.js';
import type { SimWorld } from './sim-world.js';

const SILENT: Logger = {
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
  child: () => SILENT,
};

/** A cheap, synchronous substitute for scrypt. Real threads would complete in a nondeterministic order. */
export const simScrypt: Scrypt = async (password, salt, _cost, bytes) =>
  createHash('sha512').update(salt).update(password).digest().subarray(0, bytes);

/** The smallest timer delay, in ms (one nanosecond). */
const STEP_MS_MIN = 1e-6;

/** The link that a crashed process gets when it dials. It does nothing. */
const DEAD: Link = { send: () => true, onFrame: () => {}, onDrain: () => {}, onClose: () => {}, close: () => {} };

const machines = new WeakMap<Clock, SimNode>();

/** The machine of a simulated runtime. It is found by its clock, because tests wrap the other parts. */
export const machineOf = ({ clock }: Runtime): SimNode | undefined => machines.get(clock);

export class SimNode {
  readonly name: string;
  readonly disk: SimDisk;
  readonly clock: SimClock;
  /** The simulated load, which tests set. */
  readonly workload = { busy: 0 };
  /** When the machine last crashed or began a pause. */
  interruptedMs = Number.NEGATIVE_INFINITY;
  readonly #world: SimWorld;
  readonly #network: SimNetwork;
  readonly #random: SimRandom;
  readonly #index: number;
  #life = 0;
  #frozen = 0;
  /** Events that became due while the machine was frozen. */
  #held: (() => void)[] = [];

  constructor(name: string, world: SimWorld, network: SimNetwork) {
    this.name = name;
    this.#index = world.machines++;
    this.#world = world;
    this.#network = network;
    this.#random = world.randomOf(name);
    this.clock = new SimClock(world);
    this.disk = new SimDisk(world, (fn) => this.run(fn), name);
    machines.set(this.clock, this);
    network.attach(this);
  }

  /** Returns a runtime that works until the node's next crash. By default nothing is logged. */
  runtime(logger: Logger = SILENT): Runtime {
    enterMember(this.#index);
    return {
      clock: this.clock,
      random: this.#random.fork(),
      scrypt: simScrypt,
      timers: this.#timers(),
      disk: this.#diskOfThisLife(),
      network: this.#networkOfThisLife(),
      logger,
      workload: this.workload,
    };
  }

  /** After a crash, calls from the old process never reach the disk and never settle. */
  #diskOfThisLife(): Disk {
    const { disk } = this;
    const life = this.#life;
    const alive = <T>(call: () => Promise<T>): Promise<T> => (life === this.#life ? call() : new Promise(() => {}));
    return {
      openReserve: () => alive(() => disk.openReserve()),
      lock: (path, stores) => alive(() => disk.lock(path, stores)),
      openStore: (path) => alive(() => disk.openStore(path)),
      hasStore: (path) => alive(() => disk.hasStore(path)),
      removeStore: (path) => alive(() => disk.removeStore(path)),
      moveStore: (from, to) => alive(() => disk.moveStore(from, to)),
      openLog: (path, replay) => alive(() => disk.openLog(path, replay)),
      hasLog: (path) => alive(() => disk.hasLog(path)),
      clear: (path) => alive(() => disk.clear(path)),
      exists: (path) => alive(() => disk.exists(path)),
      writeFile: (path, data) => alive(() => disk.writeFile(path, data)),
      readFile: (path) => alive(() => disk.readFile(path)),
      remove: (path) => alive(() => disk.remove(path)),
      usedBytes: (path) => alive(() => disk.usedBytes(path)),
    };
  }

  #networkOfThisLife(): Network {
    const network = this.#network.of(this);
    const life = this.#life;
    return {
      listen: (address, accept) => (life === this.#life ? network.listen(address, accept) : new Promise(() => {})),
      dial: (address) => (life === this.#life ? network.dial(address) : DEAD),
    };
  }

  /** The number of crashes so far. Work that was started before a crash does not continue after it. */
  get life(): number {
    return this.#life;
  }

  get isFrozen(): boolean {
    return this.#frozen > 0;
  }

  /** Runs `fn` now, or when the machine thaws if it is frozen. A crash discards the delayed calls. */
  run(fn: () => void): void {
    if (this.#frozen > 0) this.#held.push(fn);
    else {
      enterMember(this.#index);
      fn();
    }
  }

  #timers(): Timers {
    const life = this.#life;
    const start = (delayMs: number, fn: () => void): Timer => this.#startTimer(delayMs, fn, life);
    return {
      after: start,
      every: (intervalMs, fn) => {
        let current: Timer;
        const again = (): void => {
          current = start(intervalMs, () => {
            again();
            fn();
          });
        };
        again();
        return { cancel: () => current.cancel() };
      },
      defer: (fn) => {
        const fire = (): void => {
          if (life === this.#life) fn();
        };
        this.#world.after(0, () => this.run(fire));
      },
    };
  }

  /** Starts a timer that follows the machine's own clock, even if the clock's rate changes meanwhile. */
  #startTimer(delayMs: number, fn: () => void, life: number): Timer {
    checkDelay(delayMs);
    const { clock } = this;
    const dueMs = clock.monotonicMs() + Math.max(0, delayMs);
    let cancelled = false;
    let timer: Timer;
    const fire = (): void => {
      if (cancelled || life !== this.#life) return;
      const leftMs = dueMs - clock.monotonicMs();
      if (leftMs > 0) wait(leftMs);
      else fn();
    };
    const wait = (leftMs: number): void => {
      // Enforce a minimum step: a delay below the precision of the simulated time would repeat forever.
      const delayMs = leftMs > 0 ? Math.max(leftMs / clock.rate, STEP_MS_MIN) : 0;
      timer = this.#world.after(delayMs, () => this.run(fire));
    };
    wait(Math.max(0, delayMs));
    return {
      cancel: () => {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  /** Pauses the machine like SIGSTOP: its clock advances, but none of its code runs. Calls nest. */
  freeze(): void {
    this.interruptedMs = this.#world.nowMs;
    if (this.#frozen++ === 0) this.#network.checkSilence();
  }

  thaw(): void {
    if (this.#frozen === 0 || --this.#frozen > 0) return;
    this.#network.checkSilence();
    const held = this.#held;
    this.#held = [];
    const life = this.#life;
    // Run each delayed event in its own tick, in the original order.
    for (const fn of held) {
      this.#world.after(0, () => {
        if (life === this.#life) this.run(fn);
      });
    }
  }

  /**
   * Kills the process abruptly: its timers stop, its queued frames may be lost, and so may unsynced data if
   * `powerFails`.
   */
  crash(powerFails = true): void {
    this.#life++;
    this.interruptedMs = this.#world.nowMs;
    this.#frozen = 0;
    this.#held = [];
    this.#network.crash(this);
    this.disk.crash(powerFails);
  }
}
