// Shares a fixed capacity between callers. It only keeps the accounts; admission-queue.ts starts the work.

import { invariant } from '../errors.js';

/** The weight of work that takes a queue's whole capacity. Weights are integers, so that their sums are exact. */
export const WHOLE_WEIGHT = 2 ** 24;

export interface Ticket {
  readonly caller: object;
  /** A positive integer. It counts against the capacity from `begin` to `end`. */
  readonly weight: number;
}

/**
 * Invariants: a caller's tickets begin in order of arrival. The running weight exceeds the capacity by at most one ticket
 * per caller, because a caller without running work never waits for the capacity.
 */
export class FairQueue<T extends Ticket> {
  #running = 0;
  /** Has no entry for a caller without running work. */
  readonly #runningByCaller = new Map<object, number>();
  /** Has no empty set. The caller that was served last is at the end. */
  readonly #waitingByCaller = new Map<object, Set<T>>();

  get hasWaiting(): boolean {
    return this.#waitingByCaller.size > 0;
  }

  waitingOf(caller: object): number {
    return this.#waitingByCaller.get(caller)?.size ?? 0;
  }

  /** Whether a ticket that has just arrived may begin without waiting. */
  admits(ticket: T): boolean {
    if (!this.hasWaiting) return this.#fits(ticket);
    return !this.#runningByCaller.has(ticket.caller) && !this.#waitingByCaller.has(ticket.caller);
  }

  add(ticket: T): void {
    this.#waitingByCaller.getOrInsertComputed(ticket.caller, () => new Set()).add(ticket);
  }

  /**
   * The first ticket of the caller with the least running work, if it fits. Callers whose first ticket is not ready are
   * passed over.
   */
  next(isReady: (ticket: T) => boolean): T | undefined {
    let next: T | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const [caller, [first]] of this.#waitingByCaller) {
      const running = this.#runningByCaller.get(caller) ?? 0;
      if (running >= least || first === undefined || !isReady(first)) continue;
      if (running === 0) return first;
      [next, least] = [first, running];
    }
    return next !== undefined && this.#fits(next) ? next : undefined;
  }

  /**
   * Removes a waiting ticket. Returns false if it was not waiting. Its caller keeps its position, or one whose requests
   * keep timing out would never be served.
   */
  remove(ticket: T): boolean {
    const waiting = this.#waitingByCaller.get(ticket.caller);
    if (waiting === undefined || !waiting.delete(ticket)) return false;
    if (waiting.size === 0) this.#waitingByCaller.delete(ticket.caller);
    return true;
  }

  /** Counts a ticket as running, and moves its caller behind the others that wait. */
  begin({ caller, weight }: T): void {
    this.#running += weight;
    this.#runningByCaller.set(caller, (this.#runningByCaller.get(caller) ?? 0) + weight);
    const waiting = this.#waitingByCaller.get(caller);
    if (waiting === undefined) return;
    this.#waitingByCaller.delete(caller);
    this.#waitingByCaller.set(caller, waiting);
  }

  end({ caller, weight }: T): void {
    const left = (this.#runningByCaller.get(caller) ?? 0) - weight;
    invariant(left >= 0, 'a request returned capacity that it did not hold');
    this.#running -= weight;
    if (left === 0) this.#runningByCaller.delete(caller);
    else this.#runningByCaller.set(caller, left);
  }

  #fits({ caller, weight }: T): boolean {
    return this.#running + weight <= WHOLE_WEIGHT || !this.#runningByCaller.has(caller);
  }
}
