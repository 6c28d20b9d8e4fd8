// Keeps the cells of a worker within a budget of memory, by unloading those that have rested longest.

import type { ClientEnvironment, ClientTimer } from '../../../base/environment.js';

export const MEMORY_BYTES_DEFAULT = 64 * 2 ** 20;
/** A cell is also unloaded when it has rested for this long. */
const IDLE_MS = 120_000;

export interface Resident {
  /** Its share of the budget. */
  readonly heapBytes: number;
  /** Frees its memory, and calls `resize`. */
  unload(): void;
}

export class Budget {
  readonly #environment: ClientEnvironment;
  readonly #bytesMax: number;
  #bytes = 0;
  /** Since when each cell that may be unloaded has rested, the longest first. */
  readonly #resting = new Map<Resident, number>();
  /** Set while cells rest. */
  #sweep: ClientTimer | undefined;
  #isTrimDue = false;

  constructor(environment: ClientEnvironment, bytesMax: number) {
    this.#environment = environment;
    this.#bytesMax = bytesMax;
  }

  /** Whether the cells that work exceed it by themselves. */
  get isExceeded(): boolean {
    let excess = this.#bytes - this.#bytesMax;
    if (excess <= 0) return false;
    // A cell that has just left its place is not unloaded yet.
    for (const { heapBytes } of this.#resting.keys()) {
      excess -= heapBytes;
      if (excess <= 0) return false;
    }
    return true;
  }

  resize(growth: number): void {
    this.#bytes += growth;
    if (growth > 0) this.#trimSoon();
  }

  /** The cell may be unloaded from now on. */
  rest(cell: Resident): void {
    this.#resting.delete(cell);
    this.#resting.set(cell, this.#environment.nowMs());
    this.#sweep ??= this.#environment.after(IDLE_MS, () => this.#unloadIdle());
    this.#trimSoon();
  }

  /** The cell is not unloaded until it rests again. */
  keep(cell: Resident): void {
    this.#resting.delete(cell);
  }

  /** The caller may be in the middle of a change of its cell. */
  #trimSoon(): void {
    if (this.#bytes <= this.#bytesMax || this.#isTrimDue) return;
    this.#isTrimDue = true;
    void Promise.resolve().then(() => {
      this.#isTrimDue = false;
      this.#unloadWhile(() => this.#bytes > this.#bytesMax);
    });
  }

  #unloadIdle(): void {
    const nowMs = this.#environment.nowMs();
    this.#unloadWhile((sinceMs) => nowMs - sinceMs >= IDLE_MS);
    const [sinceMs] = this.#resting.values();
    const delayMs = sinceMs === undefined ? undefined : Math.max(1_000, sinceMs + IDLE_MS - nowMs);
    this.#sweep = delayMs === undefined ? undefined : this.#environment.after(delayMs, () => this.#unloadIdle());
  }

  #unloadWhile(isNeeded: (sinceMs: number) => boolean): void {
    for (const [cell, sinceMs] of this.#resting) {
      if (!isNeeded(sinceMs)) return;
      this.#resting.delete(cell);
      cell.unload();
    }
  }

  /** Call it when a lane has closed its cells, so that no timer keeps the process alive. */
  stopIfEmpty(): void {
    if (this.#resting.size > 0) return;
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }
}
