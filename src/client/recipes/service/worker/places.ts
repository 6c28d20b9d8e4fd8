// Limits the cells of one lane that work at the same time. Each lane has its own places, so those of an unavailable partition
// cannot take them all.

import type { ClientEnvironment } from '../../../base/environment.js';
import type { Budget } from './budget.js';

export const PLACES_MAX = 64;
/** While the worker's budget is exceeded. */
export const PLACES_MIN = 4;
/** The size of a cell is known only after its load, so the number of those that work rises gradually once some have had to wait. */
const ADMITTED_AT_ONCE_MAX = 2;
/** A method or a commit that takes longer no longer keeps other cells of its lane waiting for a place. */
export const SLOW_MS = 250;
/** So many slow cells let others have their places. */
export const SLOW_CELLS_MAX = 4 * PLACES_MAX;

export class Places {
  readonly #budget: Budget;
  #taken = 0;
  /** The cells that have lent their places. */
  #slow = 0;
  /** The cells that wait, in their order. */
  readonly #waiting = new Set<() => void>();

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
    return this.#waiting.size >= PLACES_MAX;
  }

  tryEnter(): boolean {
    const isFree = this.#waiting.size === 0 && this.#hasFree;
    if (isFree) this.#taken++;
    return isFree;
  }

  /** Call it after `tryEnter` has failed. */
  enter(): Promise<void> {
    return new Promise((resolve) => void this.#waiting.add(resolve));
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
    let left = ADMITTED_AT_ONCE_MAX;
    for (const admit of this.#waiting) {
      if (left-- === 0 || !this.#hasFree) return;
      this.#waiting.delete(admit);
      this.#taken++;
      admit();
    }
  }

  /**
   * Resolves when the cells that wait now have got their places, or at once if they are few. Cells that keep returning to the line
   * therefore cannot starve those that the lane has yet to find.
   */
  async turn(): Promise<void> {
    if (!this.isCrowded) return;
    await this.enter();
    this.leave();
  }
}
