// The simulation's scheduler: virtual time, and events that run in an order determined by the seed. All promise
// callbacks run between two events, so nothing depends on the real clock.

import { crc32 } from 'node:zlib';
import type { Timer } from '../../src/runtime/ports.js';
import { SimRandom } from './random.js';

/**
 * Events per event-loop tick. Immediates that are set together run in one tick, and promise callbacks run after each of
 * them. Every tick polls for I/O, and with one tick per event that took a fifth of the run time.
 */
const EVENTS_PER_TICK = 32;

interface Scheduled {
  readonly atMs: number;
  /** Ties are broken by the order of scheduling. */
  readonly order: number;
  readonly fn: () => void;
  cancelled: boolean;
}

export class SimWorld {
  readonly random: SimRandom;
  /** What a correct wall clock reads at the start of the simulation. */
  epochMs = 0;
  /** What the monotonic clocks read at the start of the simulation. */
  uptimeMs = 0;
  /** The number of machines that have been created. */
  machines = 0;
  readonly #seed: number;
  #nowMs = 0;
  #order = 0;
  /** Binary heap by (atMs, order). */
  readonly #heap: Scheduled[] = [];
  /** Events scheduled with no delay. They run after all heap events that are already due. */
  #soon: Scheduled[] = [];
  /** Number of events in `#soon` that have run. */
  #soonDone = 0;

  constructor(seed: number) {
    this.random = new SimRandom(seed);
    this.#seed = seed;
  }

  /**
   * Returns an independent random generator for a name. Other components do not affect its sequence, so a run with
   * fewer components stays as close as possible to the original.
   */
  randomOf(name: string): SimRandom {
    return new SimRandom(crc32(name, this.#seed >>> 0));
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  after(delayMs: number, fn: () => void): Timer {
    const atMs = this.#nowMs + Math.max(0, delayMs);
    const item: Scheduled = { atMs, order: this.#order++, fn, cancelled: false };
    if (atMs === this.#nowMs) this.#soon.push(item);
    else this.#push(item);
    return {
      cancel: () => {
        item.cancelled = true;
      },
    };
  }

  /** Runs everything that is due within the next `ms` of virtual time. */
  advance(ms: number): Promise<void> {
    return this.#runSteps(ms, () => true);
  }

  /** Most steps have no event, so they share their ticks. */
  #runSteps(stepMs: number, isLastStep: () => boolean): Promise<void> {
    let end = this.#nowMs + stepMs;
    return new Promise((resolve, reject) => {
      let over = false;
      const runEvent = (): void => {
        if (over) return;
        try {
          if (this.#next(end)) return;
          over = isLastStep();
          end += stepMs;
          if (over) resolve();
        } catch (error) {
          over = true;
          reject(error);
        }
      };
      const scheduleEvents = (): void => {
        if (over) return;
        for (let i = 0; i < EVENTS_PER_TICK; i++) setImmediate(runEvent);
        setImmediate(scheduleEvents);
      };
      scheduleEvents();
    });
  }

  /** Runs the next event. If none is due by `end`, advances the time to `end` and returns false. */
  #next(end: number): boolean {
    for (;;) {
      const next = this.#take(end);
      if (next === undefined) {
        this.#nowMs = end;
        return false;
      }
      if (next.cancelled) continue;
      this.#nowMs = next.atMs;
      next.fn();
      return true;
    }
  }

  #take(end: number): Scheduled | undefined {
    const first = this.#heap[0];
    // Heap events that are due now were scheduled earlier than those in `#soon`, so they go first.
    if (this.#soonDone < this.#soon.length && (first === undefined || first.atMs > this.#nowMs)) {
      return this.#soon[this.#soonDone++];
    }
    if (this.#soonDone > 0 && this.#soonDone === this.#soon.length) {
      this.#soon = [];
      this.#soonDone = 0;
    }
    if (first === undefined || first.atMs > end) return undefined;
    this.#pop();
    return first;
  }

  /** Advances time in steps until `holds` returns true. Throws after `limitMs` of virtual time. */
  async until(what: string, limitMs: number, holds: () => boolean, stepMs = 5): Promise<void> {
    const end = this.#nowMs + limitMs;
    const isOver = (): boolean => {
      if (holds()) return true;
      if (this.#nowMs >= end) throw new Error(`not within ${limitMs} ms of simulated time: ${what}`);
      return false;
    };
    if (!isOver()) await this.#runSteps(stepMs, isOver);
  }

  /** Advances time until the promise settles, and returns its value. */
  async wait<T>(promise: Promise<T>, limitMs: number): Promise<T> {
    let settled = false;
    const done = promise.finally(() => {
      settled = true;
    });
    done.catch(() => {});
    await this.until('a promise settles', limitMs, () => settled, 1);
    return done;
  }

  #push(item: Scheduled): void {
    const heap = this.#heap;
    let at = heap.push(item) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!earlier(item, heap[parent] as Scheduled)) break;
      heap[at] = heap[parent] as Scheduled;
      at = parent;
    }
    heap[at] = item;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Scheduled;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && earlier(heap[child + 1] as Scheduled, heap[child] as Scheduled)) child++;
      if (!earlier(heap[child] as Scheduled, last)) break;
      heap[at] = heap[child] as Scheduled;
      at = child;
    }
    heap[at] = last;
  }
}

const earlier = (a: Scheduled, b: Scheduled): boolean => a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
