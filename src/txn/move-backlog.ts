// Tracks whether a key move keeps up with the writers. If it does not, the move first stops pausing between pages, then
// throttles the writes that add to its work. docs/design/moving-keys.md explains why every move finishes.

import type { KeyValue } from '../../proto/gen/kv.js';
import { limits } from '../limits.js';

/** Bytes that must move for each byte that writers add, so that the remaining work shrinks. */
const REPAID_TIMES = 2;

/**
 * The cost of moving a key, in bytes. It includes a per-key overhead, so that a full page weighs at least
 * `movePageBytes` however small its keys are.
 */
export const weightOf = ({ key, value }: KeyValue): number =>
  key.length + value.length + limits.movePageBytes / limits.movePageKeysMin;

export interface PageReport {
  /** Weight that writers have added ahead of the cursor since the previous page. */
  readonly addedBytes: number;
  /** Weight that the cursor has passed with this page. */
  readonly passedBytes: number;
  /** Bytes of idempotency records that must still be copied before a key can move. */
  readonly recordsLeftBytes: number;
  /** No key moved, because the destination of the first key does not accept its lease. */
  readonly waitsForLease: boolean;
}

/** The backlog of one key move, during one term of its coordinator. */
export class MoveBacklog {
  #debtBytes = 0;
  /** True from the time the debt exceeds its limit until it is fully repaid. */
  #isRepaying = false;
  #recordsLeftBytes = 0;
  /**
   * Pages since the cursor last advanced that barely reduced the records left to copy. `#leaseStalls` counts those that
   * waited for a lease.
   */
  #recordStalls = 0;
  #leaseStalls = 0;

  record({ addedBytes, passedBytes, recordsLeftBytes, waitsForLease }: PageReport): void {
    // Writes made during a long wait for a lease's home partition do not count as debt.
    const added = this.#leaseStalls > limits.moveStallsRepeat / 4 ? 0 : addedBytes;
    this.#debtBytes = Math.max(0, this.#debtBytes + REPAID_TIMES * added - passedBytes);
    this.#isRepaying = this.#debtBytes > (this.#isRepaying ? 0 : limits.moveDebtBytesMax);
    if (recordsLeftBytes > 0) {
      if (recordsLeftBytes > this.#recordsLeftBytes - limits.movePageIdempotencyBytes / 2) this.#recordStalls++;
    } else if (waitsForLease) this.#leaseStalls++;
    else [this.#recordStalls, this.#leaseStalls] = [0, 0];
    this.#recordsLeftBytes = recordsLeftBytes;
  }

  /** If true, the next page should start immediately and be of maximum size. */
  get isBehind(): boolean {
    return this.#debtBytes > 0 || this.#recordsLeftBytes > 0;
  }

  get needsThrottle(): boolean {
    const { moveStallsMax, moveStallsRepeat } = limits;
    // A lease's home partition may lack a quorum for a long time, so throttle during only a quarter of the pages.
    if (this.#recordsLeftBytes === 0 && this.#leaseStalls >= moveStallsMax) {
      return (this.#leaseStalls - moveStallsMax) % moveStallsRepeat < moveStallsRepeat / 4;
    }
    return this.#isRepaying || this.#recordStalls >= moveStallsMax;
  }
}
