// The earliest wake-ups of a lane. It hands each to its cell when its time has come. Keys are given as their `nameOf`.
//
// Invariant: each stored wake-up is in the heap, has been handed to its cell, or is not before `#horizon`.

import { DeadlineHeap, type HeapItem } from '../../../../deadline-heap.js';
import { nameOfText } from '../../../base/bytes.js';
import { whenAborted } from '../../../base/cancellation.js';
import { wallMs } from '../../../base/environment.js';
import { backOff } from '../../shared/back-off.js';
import type { Change } from '../stored/entry.js';
import { Alarm } from './alarm.js';
import type { LaneAccess } from './serving.js';

const PAGE_KEYS = 64;
/** Beyond this many, all but the first page are dropped. */
export const WAKE_UPS_MAX = 4 * PAGE_KEYS;

interface WakeUp extends HeapItem {
  readonly name: string;
}

export class WakeUps {
  readonly #lane: LaneAccess;
  readonly #onDue: (name: string) => void;
  readonly #prefix: string;
  readonly #known = new Map<string, WakeUp>();
  readonly #heap = new DeadlineHeap<WakeUp>();
  readonly #alarm: Alarm;
  /** Undefined if none is unread. */
  #horizon: string | undefined;
  /** The changes beyond the horizon that arrive while a page is read. */
  #meanwhile: Change[] | undefined;
  #wake = (): void => {};

  constructor(lane: LaneAccess, onDue: (name: string) => void) {
    this.#lane = lane;
    this.#onDue = onDue;
    this.#prefix = nameOfText(lane.keys.due);
    this.#horizon = this.#prefix;
    this.#alarm = new Alarm(lane.serving.connection.environment, () => this.#wake());
  }

  apply(change: Change): void {
    const { name, entry } = change;
    if (this.#horizon !== undefined && name >= this.#horizon) return void this.#meanwhile?.push(change);
    this.#remove(name);
    if (entry !== undefined) this.#add(name);
    if (this.#known.size > WAKE_UPS_MAX && this.#meanwhile === undefined) this.#dropLatest();
    if (this.#known.size === 0 || this.#heap.peek()?.name === name) this.#wake();
  }

  #add(name: string): void {
    const dueMs = Number.parseInt(name.slice(this.#prefix.length), 10) || 0;
    const wakeUp = { name, checkAtMs: dueMs, place: -1 };
    this.#known.set(name, wakeUp);
    this.#heap.push(wakeUp);
  }

  #remove(name: string): void {
    const wakeUp = this.#known.get(name);
    if (wakeUp !== undefined) this.#heap.remove(wakeUp);
    this.#known.delete(name);
  }

  #dropLatest(): void {
    const dropped = [...this.#known.keys()].sort().slice(PAGE_KEYS);
    for (const name of dropped) this.#remove(name);
    this.#horizon = dropped[0];
  }

  /** Runs until the lane ends. */
  async run(): Promise<void> {
    const { serving, watch, places } = this.#lane;
    whenAborted(watch.signal, () => this.#wake());
    for (let failures = 0; !watch.signal.aborted;) {
      if (this.#known.size === 0 && this.#horizon !== undefined) {
        failures = (await this.#readPage(this.#horizon)) ? 0 : failures + 1;
        if (failures > 0) await backOff(serving.connection, failures - 1, watch.signal);
      } else if (this.#nextDue() !== undefined) {
        await places.turn();
        if (!watch.signal.aborted) this.#handOver();
      } else {
        this.#alarm.ringBy(this.#heap.peek()?.checkAtMs);
        await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    }
    this.#alarm.cancel();
  }

  #nextDue(): WakeUp | undefined {
    const next = this.#heap.peek();
    return next !== undefined && next.checkAtMs <= wallMs(this.#lane.serving.connection.environment) ? next : undefined;
  }

  #handOver(): void {
    for (let [count, next] = [0, this.#nextDue()]; next !== undefined && count < PAGE_KEYS; count++) {
      this.#remove(next.name);
      this.#onDue(next.name);
      next = this.#nextDue();
    }
  }

  /** Resolves to false if the read has failed. */
  async #readPage(from: string): Promise<boolean> {
    const { keys, serving, watch } = this.#lane;
    const meanwhile: Change[] = [];
    this.#meanwhile = meanwhile;
    const page = await watch.readFirst(keys.due, PAGE_KEYS, from).catch((error: unknown) => {
      if (!watch.signal.aborted) serving.report(error);
    });
    this.#meanwhile = undefined;
    if (page === undefined) return false;
    for (const { name } of page.found) this.#add(name);
    this.#horizon = page.more ? `${page.found.at(-1)?.name}\0` : undefined;
    for (const change of meanwhile) if (change.revision > page.revision) this.apply(change);
    return true;
  }
}
