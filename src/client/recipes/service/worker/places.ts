// Limits the cells of one lane that work at the same time. Each lane has its own places, so those of an unavailable partition
// cannot take them all.

import type { ClientEnvironment } from '../../../base/environment.js';
import type { Budget } from './budget.js';

export const PLACES_MAX = 64;
/** While the worker's budget is exceeded. */
export const PLACES_MIN = 4;
/** The size of a cell is known only after its load. So a series of loads begins with so many at a time, and each allows one more. */
const LOADS_MIN = 2;
/** More cells wait only if they have calls, and to pass all of them each time would take quadratic time. */
const PASSED_MAX = 4 * PLACES_MAX;
/** While so many cells back off, the lane takes up no further ones, which would only fail in the same way. */
export const FAILING_CELLS_MAX = 4 * PLACES_MAX;
/** A method or a commit that takes longer no longer keeps other cells of its lane waiting for a place. */
export const SLOW_MS = 250;
/** So many slow cells let others have their places. */
export const SLOW_CELLS_MAX = 4 * PLACES_MAX;

/** A cell may be unloaded while it waits. */
interface Entrant {
  readonly needsLoad: boolean;
}

/** After `toLoad`, the cell must call `loaded` when it has tried that, or has given it up. */
type Admission = 'toLoad' | 'toWork';

export class Places {
  readonly #budget: Budget;
  #taken = 0;
  /** The cells that have lent their places. */
  #slow = 0;
  /** The cells that have got a place for which they have yet to be loaded. */
  #loads = 0;
  #loadsMax = LOADS_MIN;
  #failing = 0;
  /** The cells that wait, in their order. */
  readonly #waiting = new Map<(admission: Admission) => void, Entrant>();
  /** The searches that wait for fewer failing cells. */
  readonly #held: (() => void)[] = [];

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  get #hasFree(): boolean {
    return this.#taken - Math.min(this.#slow, SLOW_CELLS_MAX) < (this.#budget.isExceeded ? PLACES_MIN : PLACES_MAX);
  }

  /** Whether a cell waits for a place. */
  get isWanted(): boolean {
    return this.#waiting.size > 0;
  }

  /** Whether so many wait that the lane should leave the work of further cells in the store. */
  get isCrowded(): boolean {
    return this.#waiting.size >= PLACES_MAX || this.#failing >= FAILING_CELLS_MAX;
  }

  tryEnter(entrant: Entrant): Admission | undefined {
    return this.#waiting.size === 0 && this.#hasFree ? this.#take(entrant) : undefined;
  }

  #take({ needsLoad }: Entrant): Admission | undefined {
    if (needsLoad && this.#loads >= this.#loadsMax) return undefined;
    this.#taken++;
    this.#loads += Number(needsLoad);
    return needsLoad ? 'toLoad' : 'toWork';
  }

  loaded(): void {
    this.#loads--;
    this.#loadsMax = this.#budget.isExceeded ? LOADS_MIN : Math.min(PLACES_MAX, this.#loadsMax + 1);
    this.#admit();
    if (this.#loads === 0 && this.#waiting.size === 0) this.#loadsMax = LOADS_MIN;
  }

  /** Counts a cell whose store has failed, until the returned function is called. */
  fail(): () => void {
    this.#failing++;
    return () => {
      if (--this.#failing < FAILING_CELLS_MAX) for (const resolve of this.#held.splice(0)) resolve();
    };
  }

  /** Call it after `tryEnter` has failed. */
  enter(entrant: Entrant): Promise<Admission> {
    return new Promise((resolve) => {
      this.#waiting.set(resolve, entrant);
      if (!entrant.needsLoad) this.#admit();
    });
  }

  leave(): void {
    this.#taken--;
    this.#admit();
  }

  /** Lends the place of a slow cell, until the returned function is called. */
  lend(): () => void {
    this.#slow++;
    this.#admit();
    return () => void this.#slow--;
  }

  /** Settles like `wait`, and lends a cell's place if that is slow. */
  lendIfSlow<T>(environment: ClientEnvironment, wait: Promise<T>): Promise<T> {
    let takeBack: (() => void) | undefined;
    const timer = environment.after(SLOW_MS, () => {
      takeBack = this.lend();
    });
    return wait.finally(() => {
      timer.cancel();
      takeBack?.();
    });
  }

  #admit(): void {
    if (this.#waiting.size === 0 || !this.#hasFree) return;
    let passed = 0;
    for (const [admit, entrant] of this.#waiting) {
      // A loaded cell passes those that wait only for other loads.
      const admission = this.#take(entrant);
      if (admission === undefined && ++passed === PASSED_MAX) return;
      if (admission === undefined) continue;
      this.#waiting.delete(admit);
      admit(admission);
      if (!this.#hasFree) return;
    }
  }

  /**
   * Resolves when the cells that wait now have got their places, or at once if they are few. Cells that keep returning to the line
   * therefore cannot starve those that the lane has yet to find.
   */
  async turn(): Promise<void> {
    if (this.#failing >= FAILING_CELLS_MAX) await new Promise<void>((resolve) => void this.#held.push(resolve));
    if (this.#waiting.size < PLACES_MAX) return;
    await this.enter({ needsLoad: true });
    this.#loads--;
    this.leave();
  }
}
