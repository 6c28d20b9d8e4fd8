// Keeps a replica's history readable below its compaction revision, until the watches that were up to date have read it.
// They read a mass deletion from history, and a compaction may be the next entry in the log.
//
// The history is pinned before it is known to be needed, because a watch over several partitions also needs that of the
// partitions that know nothing of the deletion.

import { limits } from '../../limits.js';
import type { HistoryPin } from '../../mvcc/read/pinned-history.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { Timer, Timers } from '../../runtime/ports.js';

interface Kept {
  readonly pin: HistoryPin;
  /** How long the pin has been below the compaction revision. */
  ageMs: number;
}

export class KeptHistory {
  readonly #store: Pick<MvccStore, 'pinHistory' | 'isShortOfSpace'>;
  readonly #timers: Pick<Timers, 'after'>;
  readonly #neededAfter: () => number;
  /** Oldest first. Invariant: empty while closed; otherwise only the last is at the store's compaction revision. */
  readonly #kept: Kept[] = [];
  #timer: Timer | undefined;

  /** `neededAfter` returns the revision after which events are still needed. */
  constructor(
    store: Pick<MvccStore, 'pinHistory' | 'isShortOfSpace' | 'onCompact' | 'onReset'>,
    timers: Pick<Timers, 'after'>,
    neededAfter: () => number,
  ) {
    this.#store = store;
    this.#timers = timers;
    this.#neededAfter = neededAfter;
    store.onCompact(() => {
      if (this.#kept.length === 0) return;
      this.#pin();
      this.trim();
    });
    store.onReset(() => {
      if (this.#kept.length === 0) return;
      this.close();
      this.open();
    });
  }

  /** Whether the removal of compacted history is being delayed. */
  get isKeeping(): boolean {
    return this.#kept.length > 1;
  }

  /** The pin for a read from `revision` on: the newest that covers it, since older ones may be released during the read. */
  pinFor(revision: number): HistoryPin | undefined {
    return this.#kept.findLast(({ pin }) => pin.compactRevision < revision)?.pin;
  }

  /** Idempotent, like `close`. */
  open(): void {
    if (this.#kept.length === 0) this.#pin();
  }

  close(): void {
    for (const { pin } of this.#kept.splice(0)) pin.release();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Releases the history that is no longer needed, has been kept for too long, or takes space that writes wait for. */
  trim(): void {
    if (!this.isKeeping) return;
    const needed = this.#store.isShortOfSpace ? Number.POSITIVE_INFINITY : this.#neededAfter();
    for (let [oldest, next] = this.#kept; oldest !== undefined && next !== undefined; [oldest, next] = this.#kept) {
      if (needed < next.pin.compactRevision && oldest.ageMs < limits.watchKeptHistoryMsMax) return this.#trimLater();
      oldest.pin.release();
      this.#kept.shift();
    }
  }

  #pin(): void {
    this.#kept.push({ pin: this.#store.pinHistory(), ageMs: 0 });
  }

  #trimLater(): void {
    this.#timer ??= this.#timers.after(limits.watchKeptHistoryCheckMs, () => {
      this.#timer = undefined;
      for (const kept of this.#kept.slice(0, -1)) kept.ageMs += limits.watchKeptHistoryCheckMs;
      this.trim();
    });
  }
}
