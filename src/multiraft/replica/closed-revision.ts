// Tracks what a replica knows without contacting the leader: its closed revision, at or below which it will apply no
// more writes, and the time up to which it has applied all acknowledged writes.

import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';

/**
 * A leader's claim that no entry after `index` has a revision at or below `revision`. It takes effect once `index` is
 * applied (D1).
 */
interface Closing {
  readonly index: number;
  readonly revision: number;
}

/** Tracks the revision at or below which one group's replica on this node will apply no more writes. */
export type ClosedRevision = Pick<ClosedRevisionTracker, 'revision' | 'asOfMs' | 'reached' | 'onAdvance'>;

/** Neither `revision` nor `asOfMs` decreases while the node runs. */
export class ClosedRevisionTracker {
  readonly #store: Pick<MvccStore, 'revision' | 'appliedIndex'>;
  readonly #accept: (revision: number) => number;
  readonly #mayClose: (revision: number) => boolean;
  #closed = 0;
  #waiting: Closing[] = [];
  #asOfMs = Number.NEGATIVE_INFINITY;
  readonly #advanceListeners: (() => void)[] = [];

  /** `accept` returns how much of a closed revision holds for this replica, once its index is applied and `mayClose`. */
  constructor(
    store: Pick<MvccStore, 'revision' | 'appliedIndex'>,
    accept = (revision: number): number => revision,
    mayClose = (_revision: number): boolean => true,
  ) {
    this.#mayClose = mayClose;
    this.#accept = accept;
    this.#store = store;
  }

  /**
   * All of the group's writes at or below this revision are applied locally. The log is in revision order (B3), so this
   * is true of the last applied revision too.
   */
  get revision(): number {
    return Math.max(this.#closed, this.#store.revision);
  }

  /** A time on this node's monotonic clock. Every write that the group acknowledged before it is applied locally. */
  get asOfMs(): number {
    return this.#asOfMs;
  }

  /** Registers a listener for when `revision` may have advanced without a write to the group. */
  onAdvance(fn: () => void): void {
    this.#advanceListeners.push(fn);
  }

  #close(revision: number): void {
    if (revision <= this.#closed) return;
    this.#closed = revision;
    for (const listener of this.#advanceListeners) listener();
  }

  /**
   * Records that a ReadIndex round begun at `beganMs` is complete and applied. `revision` is the revision up to which
   * the round showed all writes to be applied, or 0 for none.
   */
  reached(revision: number, beganMs: number): void {
    // Use the round's start time, because writes acknowledged during the round may be missing.
    this.#asOfMs = Math.max(this.#asOfMs, beganMs);
    this.#close(revision);
  }

  /** Records the leader's guarantee that no entry after `index` has a revision at or below `revision`. */
  told(index: number, revision: number): void {
    if (revision <= this.#closed) return;
    if (this.#waiting.length === limits.closedRevisionsWaitingMax) this.#waiting.pop();
    this.#waiting.push({ index, revision });
    this.applied();
  }

  /** Call when the applied index may have advanced. */
  applied(): void {
    if (this.#waiting.length === 0) return;
    const { appliedIndex } = this.#store;
    this.#waiting = this.#waiting.filter(({ index, revision }) => {
      if (index > appliedIndex || !this.#mayClose(revision)) return true;
      this.#close(this.#accept(revision));
      return false;
    });
  }
}
